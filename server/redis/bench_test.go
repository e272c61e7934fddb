package redis

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/base/race"
)

// replay is a socket that gives the same input for as long as again says.
type replay struct {
	net.Conn
	input         string
	again         func() bool
	writes, calls int
}

func (r *replay) Read(p []byte) (int, error) {
	if !r.again() {
		r.again = func() bool { return false }
		return 0, io.EOF
	}
	return copy(p, r.input), nil
}

func (r *replay) Write(p []byte) (int, error)     { r.writes++; return len(p), nil }
func (r *replay) SetReadDeadline(time.Time) error { r.calls++; return nil }
func (r *replay) Close() error                    { return nil }

func increxPipeline(depth int) (input string) {
	for i := range depth {
		input += encode("INCREX", fmt.Sprintf("rate-limit:api:customer:%012d", i), "UBOUND", "1000000000", "EX", "60", "ENX")
	}
	return input
}

// serveReplay returns when the socket's input has ended.
func serveReplay(n *murmurate.Node, socket *replay) {
	s := New(Options{Engine: (*node.Node)(n).Engine()})
	s.admit(socket)
	s.running.Wait()
}

// BenchmarkIncrex measures the listener and the counter without system calls.
func BenchmarkIncrex(b *testing.B) {
	for _, depth := range []int{1, 32} {
		b.Run(fmt.Sprint("pipeline=", depth), func(b *testing.B) {
			node := testnode.Start(b, murmurate.Options{})
			left := b.N
			b.ReportAllocs()
			b.ResetTimer()
			serveReplay(node, &replay{input: increxPipeline(depth), again: func() bool { left -= depth; return left > -depth }})
		})
	}
}

// BenchmarkEvalsha measures a script for a fixed window in the same way.
func BenchmarkEvalsha(b *testing.B) {
	for _, depth := range []int{1, 32} {
		b.Run(fmt.Sprint("pipeline=", depth), func(b *testing.B) {
			node := testnode.Start(b, murmurate.Options{})
			l := newPipes()
			left := b.N
			serve(b, node, l, Options{})
			sha := l.dial(b).load(fixedWindow)
			input := ""
			for i := range depth {
				input += encode("EVALSHA", sha, "1", fmt.Sprintf("customer:%012d", i), "60000")
			}
			b.ReportAllocs()
			b.ResetTimer()
			serveReplay(node, &replay{input: input, again: func() bool { left -= depth; return left > -depth }})
		})
	}
}

func TestPipelineTakesOneWriteAndNoAllocation(t *testing.T) {
	const pipelines = 200
	node := testnode.Start(t, murmurate.Options{})
	input := increxPipeline(32)
	var socket *replay
	allocations := testing.AllocsPerRun(1, func() {
		left := pipelines
		socket = &replay{input: input, again: func() bool { left--; return left >= 0 }}
		serveReplay(node, socket)
	})
	if socket.writes != pipelines || socket.calls > 1 {
		t.Errorf("%d pipelines took %d writes and %d deadlines", pipelines, socket.writes, socket.calls)
	}
	if allocations >= pipelines && !race.Enabled {
		t.Errorf("%d pipelines took %.0f allocations", pipelines, allocations)
	}
}

func TestProgramsTakeNoAllocation(t *testing.T) {
	const pipelines = 500
	node := testnode.Start(t, murmurate.Options{})
	input, _ := pipeline(numbered("hsetnx k# f 1; hget k# f;", 8) + "ttl k1")
	allocations := testing.AllocsPerRun(1, func() {
		left := pipelines
		serveReplay(node, &replay{input: input, again: func() bool { left--; return left >= 0 }})
	})
	if allocations >= pipelines && !race.Enabled {
		t.Errorf("%d pipelines took %.0f allocations", pipelines, allocations)
	}
}
