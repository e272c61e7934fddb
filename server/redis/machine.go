package redis

import (
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/datatype"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
	"github.com/murmurate/murmurate/server/redis/lua"
)

// The work of a run is counted in bytes that are scanned or copied.
const (
	// quickWork bounds a run under the table's lock.
	quickWork = 256 << 10
	// argumentWork is charged for each argument of a command.
	argumentWork = 256
	// floatWork is charged for long double arithmetic, which is slow with large exponents.
	floatWork = 16 << 10
	// scriptWork is charged for a script, which has a budget of its own.
	scriptWork = quickWork / 5
)

// machine runs a program at the owner of its keys.
//
// An atomic program runs whole or not at all. Any other ends before the first command that does
// not fit in the run, and its sender sends the rest again.
type machine struct {
	program *keyspace.Program
	scripts *scriptCache
	atomic  bool
	room    int
	body    bodyReader // at the first command
	// attached are the scripts that came with the program, and sources those yet to be compiled.
	attached []*lua.Script
	sources  []string

	quick bool
	work  int
	// grown is how many bytes the values have gained.
	grown int
	out   protocol.Writer
	// initial holds the values from before an atomic program.
	initial []keyspace.Value

	// args are those of the current command. slots has the position in program.Values of each
	// of its keys, and saved the value from before the command.
	args  []string
	slots []int
	saved []keyspace.Value
	call  call
	op    decide.Command
	host  host
}

// load reads the header of p.
func (m *machine) load(p *keyspace.Program, scripts *scriptCache) {
	m.program = p
	m.scripts = scripts
	m.body = bodyReader{codec.Reader{Rest: p.Body}}
	m.atomic = m.body.flag()
	m.room = m.body.number(keyspace.MaxReplyBytes)
	for range m.body.count() {
		s := scripts.Get(m.body.text())
		source := m.body.text()
		if s != nil {
			m.attached = append(m.attached, s)
		} else {
			m.sources = append(m.sources, source)
		}
	}
}

func (m *machine) compile() {
	for _, source := range m.sources {
		if s, f := m.scripts.Add(source); f == "" {
			m.attached = append(m.attached, s)
		}
	}
}

func (m *machine) release() {
	m.program = nil
	m.scripts = nil
	m.body = bodyReader{}
	m.out.Buf = nil
	m.attached = nil
	m.sources = nil
	m.initial = emptied(m.initial)
	m.saved = emptied(m.saved)
	machines.Put(m)
}

// progress says how a command ended. Unless that is completed, it must be undone.
type progress uint8

const (
	completed progress = iota
	outOfTime
	outOfRoom
	scriptMissing
	malformed
)

// run runs the program, quickly if deadline is zero. If it reports false, nothing has changed.
func (m *machine) run(deadline time.Time) (finished bool) {
	p := m.program
	body := m.body
	m.quick = deadline.IsZero()
	m.work = 0
	m.grown = 0
	m.out.Buf = p.Reply
	if m.atomic {
		m.initial = append(m.initial[:0], p.Values...)
	}
	end := completed
	kept := len(p.Reply)
	for end == completed && len(body.Rest) > 0 {
		end = m.step(&body)
		if end == completed && !m.atomic {
			kept = len(m.out.Buf)
		}
		if end == completed && !m.quick && len(body.Rest) > 0 && (!m.atomic || time.Now().After(deadline)) {
			end = outOfTime
		}
	}
	if end != completed {
		m.out.Buf = m.out.Buf[:kept]
		copy(p.Values, m.initial)
	}
	switch {
	case end == outOfTime && kept == len(p.Reply):
		return false
	case end == scriptMissing:
		m.out.Buf = appendRecord(m.out.Buf, recordNeedsSource, "")
	case end == outOfRoom && kept == len(p.Reply):
		m.out.Buf = appendRecord(m.out.Buf, recordNeedsRoom, "")
	}
	p.Reply = m.out.Buf
	return true
}

// step runs the next command and writes its records. Unless it completes, no value has changed.
func (m *machine) step(body *bodyReader) progress {
	cmd, keys := m.read(body)
	if cmd == nil {
		return malformed
	}
	m.work += m.estimate(cmd)
	if m.quick && m.work > quickWork {
		return outOfTime
	}
	start := len(m.out.Buf)
	end := completed
	kind := recordReply
	m.out.Buf = appendRecord(m.out.Buf, kind, "")
	m.host.notices = m.host.notices[:0]
	if cmd.flags&scripted != 0 {
		end = m.evaluate(cmd, keys)
	} else if f := m.invoke(&m.out, cmd, m.args, m.slots); f == datatype.ErrRangeTooLarge {
		end = outOfRoom // as if it had written the reply, so that its transaction fails as a whole
	} else if f != "" {
		m.out.Fail(f)
	} else if m.call.denied {
		kind = recordDenial
	}
	sealRecord(m.out.Buf[start:], kind)
	m.out.Buf = append(m.out.Buf, m.host.notices...)
	m.work += len(m.out.Buf) - start
	for i, slot := range m.slots {
		m.grown += m.program.Values[slot].Size() - m.saved[i].Size()
	}
	if end == completed && (len(m.out.Buf)-len(m.program.Reply)+recordHeader > m.room || m.grown > maxGrowth) {
		end = outOfRoom
	}
	if end != completed {
		m.undo()
	}
	return end
}

// read makes the next command the current one. It returns nil if this version cannot run it.
func (m *machine) read(body *bodyReader) (cmd *command, keys []string) {
	m.out.RESP3 = body.flag()
	m.args = m.args[:0]
	m.slots = m.slots[:0]
	m.saved = emptied(m.saved)
	for range body.count() {
		m.args = append(m.args, body.text())
	}
	for range body.count() {
		if slot := body.number(len(m.program.Values) - 1); !body.Bad {
			m.slots = append(m.slots, slot)
			m.saved = append(m.saved, m.program.Values[slot])
		}
	}
	if body.Bad || len(m.args) == 0 {
		return nil, nil
	}
	cmd = byName[m.args[0]]
	if cmd == nil || (cmd.run == nil && cmd.flags&scripted == 0) || !cmd.accepts(m.args) {
		return nil, nil
	}
	if keys, f := cmd.keys(m.args); f == "" && len(keys) == len(m.slots) {
		return cmd, keys
	}
	return nil, nil
}

// estimate returns the work of the current command, without that of its reply.
func (m *machine) estimate(cmd *command) int {
	work := len(m.args)*argumentWork + arithmeticWork(cmd, m.args)
	switch {
	case cmd.flags&scripted != 0:
		work += scriptWork
	case cmd.flags&scans != 0:
		work += datatype.Work(&m.saved[0], cmd.name, m.args)
	}
	return work
}

func arithmeticWork(cmd *command, args []string) int {
	if strings.HasSuffix(cmd.name, "byfloat") ||
		(cmd.name == "increx" && slices.ContainsFunc(args, func(arg string) bool { return protocol.Is(arg, "byfloat") })) {
		return floatWork
	}
	return 0
}

// undo restores the keys of the current command.
func (m *machine) undo() {
	for i, slot := range m.slots {
		m.program.Values[slot] = m.saved[i]
	}
}

// invoke calls a command's handler with the values at slots.
func (m *machine) invoke(out *protocol.Writer, cmd *command, args []string, slots []int) protocol.Failure {
	m.call = call{command: cmd, out: out, now: m.program.Now, Command: &m.op}
	if len(slots) > 0 {
		m.call.value = &m.program.Values[slots[0]]
		m.call.target = &m.program.Values[slots[len(slots)-1]]
	}
	f := cmd.run(&m.call, args)
	if datatype.IsRefusedWrite(f) {
		m.host.notify(recordRefused, string(f))
	}
	return f
}

// evaluate runs the current command, which is a script.
func (m *machine) evaluate(cmd *command, keys []string) progress {
	s := m.find(m.args[1])
	if s == nil {
		return scriptMissing
	}
	h := &m.host
	h.machine = m
	h.keys = keys
	h.readOnly = cmd.flags&reads != 0 || s.ReadOnly()
	switch s.Run(&m.out, h, keys, m.args[3+len(keys):], m.quick) {
	case lua.TooSlow:
		return outOfTime
	case lua.Stopped:
		m.undo()
		h.notices = appendRecord(h.notices, recordStopped, "")
	case lua.Finished:
	}
	return completed
}

// find prefers the attached scripts, which the cache may have dropped already.
func (m *machine) find(sha string) *lua.Script {
	if i := slices.IndexFunc(m.attached, func(s *lua.Script) bool { return s.SHA() == sha }); i >= 0 {
		return m.attached[i]
	}
	return m.scripts.Get(sha)
}
