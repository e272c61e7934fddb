package lua

import (
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// The limits of a run. A step is one instruction of the interpreter, or other work that takes
// about as long.
//
// A rate limiter's script takes a few hundred steps. Scripts of over quickSteps run one at a time on
// a node, so that they cannot hold up other commands.
const (
	maxSteps      = 4_000_000
	quickSteps    = 15_000
	maxMemory     = 32 << 20 // bytes allocated, including garbage
	maxCallDepth  = 1000
	maxStackSlots = 32 << 10
	maxPcallDepth = 32
	maxNesting    = 1000 // of a reply, a JSON value or a pattern
	maxResults    = 8000 // of one library function, as in Lua
	maxErrorBytes = 16 << 10
)

// What work and values cost.
const (
	bytesPerStep = 32 // copied, compared or hashed
	numberSteps  = 8  // to format or parse a number
	commandSteps = 30
	errorSteps   = 200
	slotBytes    = 64 // an array element, its boxed value and room to grow
	entryBytes   = 192
	objectBytes  = 96 // a table, function or upvalue
)

var (
	errSteps      = exceeded(maxSteps, "steps")
	errMemory     = exceeded(maxMemory>>20, "MiB of memory")
	errCallDepth  = exceeded(maxCallDepth, "nested calls")
	errStackSlots = exceeded(maxStackSlots, "values on the stack")
	errPcallDepth = exceeded(maxPcallDepth, "nested protected calls")
	errPattern    = exceeded(maxNesting, "repetitions and captures in a pattern")
	errReplyDepth = exceeded(maxNesting, "nested tables in a reply")
	errReplySize  = exceeded(keyspace.MaxReplyBytes>>10, "KiB in a reply")
)

func exceeded(limit int, unit string) string {
	return fmt.Sprintf("ERR Script exceeded the limit of %d %s, and its writes were undone.", limit, unit)
}

// budget is what a run has left.
type budget struct {
	steps, memory int
	// upvalues counts the variables that closures have captured. The interpreter may walk a list
	// of them in any instruction, so they make instructions cost more.
	upvalues int
}

func newBudget(quick bool) budget {
	if quick {
		return budget{steps: quickSteps, memory: maxMemory}
	}
	return budget{steps: maxSteps, memory: maxMemory}
}

func (b *budget) instructionSteps() int { return 1 + b.upvalues>>7 }

// Done charges for one instruction. The interpreter calls it on its context before each.
func (m *machine) Done() <-chan struct{} {
	m.spend(m.instructionSteps())
	return nil
}

func (m *machine) spend(steps int) {
	m.steps -= steps
	if m.steps < 0 {
		m.stop(errSteps)
	}
}

// allocate charges for memory, and for the time to fill it.
func (m *machine) allocate(bytes int) {
	m.memory -= bytes
	if m.memory < 0 {
		m.stop(errMemory)
	}
	m.spend(bytes / bytesPerStep)
}

// scan charges for comparing or hashing v.
func (m *machine) scan(v value) {
	if s, ok := v.(lua.LString); ok {
		m.spend(len(s) / bytesPerStep)
	}
}

// write appends to a string that is being built.
func (m *machine) write(b *strings.Builder, s string) {
	m.spend(1)
	m.allocate(2 * len(s))
	b.Grow(len(s)) // doubles the capacity, which leaves less garbage than append does
	b.WriteString(s)
}
