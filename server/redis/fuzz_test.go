package redis

import (
	"bufio"
	"bytes"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

func addSeeds(f *testing.F) {
	for _, seed := range []string{
		encode("incr", "k"), "*-1\r\n", "*2\r\n$0\r\n\r\n$1\r\n", "-9223372036854775808", `set "a\x41" 'b\''` + "\r\n",
		"multi\nincrex k byint 2 lbound 0 ubound 5 saturate px 9 enx\nhello 3 setname a\nmget a b\nexec\n",
		"cl.throttle k 1 -1 1 -5\nmurmurate.check default k 2\nset k 1 nx get exat 5\ngetex k persist\nexpire k 1 gt\n",
		"mset a x b 1\nhset h f 1\nmget a h\nrename a a\nincrex b byfloat .5\nmulti\nzadd z 1 m\nzscore z m\nexec\n",
		"eval 'return redis.call(unpack(ARGV))' 1 k incr k\nscript load return\nscript flush\n",
		"client setinfo lib-name a\nclient info\nconfig get *\ncommand info get\ninfo all\nauth a b\nselect 2\nreset\n",
	} {
		f.Add(seed)
	}
}

func FuzzParse(f *testing.F) {
	addSeeds(f)
	limits := &clientLimits{args: 8, bytes: 128}
	f.Fuzz(func(t *testing.T, in string) {
		want, err := strconv.ParseInt(in, 10, 64)
		if got, ok := protocol.ParseInt(in); ok != (err == nil && strconv.FormatInt(want, 10) == in) || (ok && got != want) {
			t.Fatalf("parseInt returned %d, %t", got, ok)
		}
		args, size, err := parse(in, nil, limits)
		switch {
		case err != nil:
			return
		case size > limits.bytes || len(args) > limits.args || (size == 0 && len(in) >= limits.bytes):
			t.Fatalf("%d arguments in %d bytes exceed the limits", len(args), size)
		case size == 0:
			return
		}
		for n := range size {
			if _, size, err := parse(in[:n], nil, limits); size != 0 || err != nil {
				t.Fatalf("the first %d bytes of a command gave %d, %v", n, size, err)
			}
		}
		text := encode(args...)
		if again, size, err := parse(text, nil, &trusted); err != nil || size != len(text) || !slices.Equal(again, args) {
			t.Fatalf("%q was read back as %q, %v", args, again, err)
		}
		if in[0] == '*' && len(args) > 0 && text != in[:size] {
			t.Fatalf("%q was read as %q", in[:size], args)
		}
	})
}

// Whatever is sent, each command gets one well-formed reply.
func FuzzCommands(f *testing.F) {
	addSeeds(f)
	n := testnode.Start(f, murmurate.Options{})
	s := New(Options{Engine: (*node.Node)(n).Engine(), CheckAll: n.CheckAllInto})
	f.Fuzz(func(t *testing.T, in string) {
		l := newPipes()
		go func() { (<-l.conns).Close() }()
		c := newConn(s, l.connect())
		defer c.endTransaction()
		c.in = []byte(in)
		var out []byte
		for more := true; more; {
			b := newBatch(c)
			more = c.execute(b)
			out = append(out, b.out.Buf...)
			b.release()
		}
		var commands, replies int
		for rest := in[:c.parsed]; rest != ""; {
			args, size, _ := parse(rest, nil, &trusted)
			commands += min(len(args), 1)
			rest = rest[size:]
		}
		for r := bufio.NewReader(bytes.NewReader(out)); ; replies++ {
			reply := readReply(r)
			if reply == "EOF" {
				break
			}
			if !strings.ContainsAny(reply[:1], "+-:$*%=_,#~(") && reply != "nil" {
				t.Fatalf("malformed reply %q", reply)
			}
		}
		// The last reply is missing after an HTTP request, and extra after a protocol error.
		if extra := replies - commands; extra != 0 && (!c.closing || extra*extra > 1) {
			t.Fatalf("%d commands got %d replies: %q", commands, replies, out)
		}
	})
}

// A damaged program from another node gets a well-formed reply.
func FuzzProgram(f *testing.F) {
	f.Add([]byte("\x01\x7f\x00" + "\x00\x02\x04incr\x00\x01\x00" + "\x01\x03\x06rename\x00\x00\x02\x00\x01"))
	f.Add([]byte("\x00\x7f\x01\x01x\x08return 1" + "\x00\x03\x04eval\x28e0e1f9fabfc9d4800c877a703b823ac0578ff8db\x010\x00"))
	r := keyspace.NewRunner()
	f.Fuzz(func(t *testing.T, body []byte) {
		p := keyspace.Program{Body: body, Values: make([]keyspace.Value, 2)}
		if !r.Run(&p, 0) {
			r.Run(&p, time.Second)
		}
		for rest := p.Reply; len(rest) > 0; {
			var ok bool
			_, _, rest, ok = cutRecord(rest)
			if !ok {
				t.Fatalf("malformed reply %q", p.Reply)
			}
		}
	})
}
