package lua

import (
	"crypto/sha1" //nolint:gosec // the protocol names scripts by SHA-1
	"encoding/hex"
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// Script is a compiled script. It is safe for concurrent use.
type Script struct {
	source, sha string
	readOnly    bool
	size        int
	main        *lua.LFunction // takes KEYS and ARGV
	sites       []site
}

// SHA returns the SHA-1 digest of the source in lower-case hexadecimal.
func (s *Script) SHA() string { return s.sha }

// Source returns the text that was compiled.
func (s *Script) Source() string { return s.source }

// Size estimates the bytes of memory that s holds.
func (s *Script) Size() int { return s.size }

// ReadOnly reports whether the script has the flag no-writes, which the [Host] must enforce.
func (s *Script) ReadOnly() bool { return s.readOnly }

// Host runs the commands of a script.
type Host interface {
	// Call writes exactly one reply, which may be an error. There is at least one argument,
	// and the arguments are valid only during the call.
	Call(out *protocol.Writer, args []string) (bytesScanned int)
}

// Outcome is how a run ended.
type Outcome uint8

const (
	// Finished means that the reply or the script's error was written.
	Finished Outcome = iota
	// Stopped means that the error of a limit was written. The caller undoes the script's writes.
	Stopped
	// TooSlow means that a quick run used up its steps and wrote no reply. The caller undoes the
	// script's writes, and runs it again without quick.
	TooSlow
)

// Run runs the script and writes its reply. A quick run is short enough to hold a lock for.
func (s *Script) Run(out *protocol.Writer, host Host, keys, args []string, quick bool) Outcome {
	m := machines.Get().(*machine)
	defer m.release()
	start := len(out.Buf)
	m.run = run{script: s, host: host, keys: keys, args: args, out: out, replyStart: start, budget: newBudget(quick)}
	if m.protect(m.thread(), runMain) {
		return Finished
	}
	out.Buf = out.Buf[:start]
	if quick && m.stopped == errSteps {
		return TooSlow
	}
	text := m.stopped
	outcome := Stopped
	if text == "" {
		text = errorText(m.thrown)
		outcome = Finished
	}
	if m.thrownLine > 0 {
		text += fmt.Sprintf(" script: %s, on @user_script:%d.", s.sha, m.thrownLine)
	}
	out.Fail(protocol.Failure(text))
	return outcome
}

var runMain = entryPoint(func(m *machine) int {
	m.writeReply(m.call(m.script.main, m.fill(&m.keyTable, m.keys), m.fill(&m.argTable, m.args)), 0)
	return 0
})

// fill appends texts to an empty table.
func (m *machine) fill(t *table, texts []string) *table {
	m.allocate(len(texts) * slotBytes)
	for _, s := range texts {
		t.array = append(t.array, lua.LString(s))
	}
	return t
}

func sha1Hex(s string) string {
	sum := sha1.Sum([]byte(s)) //nolint:gosec // the protocol names scripts by SHA-1
	return hex.EncodeToString(sum[:])
}
