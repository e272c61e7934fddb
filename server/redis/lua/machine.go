package lua

import (
	"context"
	"errors"
	"strings"
	"sync"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// value is nil, a boolean, number, string or function of gopher-lua, a *table, or cjson.null.
type value = lua.LValue

// machine runs one script at a time. It is the context of its interpreters, which is how it
// counts their instructions and how a builtin finds it.
type machine struct {
	context.Context
	run

	// threads has an interpreter for each level of pcall. An error detaches all the closures of an
	// interpreter from their variables, so the code that catches it must be in another.
	threads            []*lua.LState
	onError            func(*lua.LState) // unwind, bound once
	keyTable, argTable table
	command            []string
	commandReply       []byte
}

// run is the state that each run begins afresh.
type run struct {
	budget
	script     *Script
	host       Host
	keys, args []string
	out        *protocol.Writer
	replyStart int             // the length of out.Buf before the run
	hostOut    protocol.Writer // its version is set by redis.setresp

	state  *lua.LState // threads[depth-1]
	depth  int
	random uint64 // the state of math.random, if seeded
	seeded bool

	thrown     value // the last error
	thrownLine int
	stopped    string // the error of a limit
}

var machines = sync.Pool{New: func() any {
	m := &machine{Context: context.Background()}
	m.onError = m.unwind
	return m
}}

// release returns m to the pool, unless its stacks may be damaged or refer to much garbage.
func (m *machine) release() {
	if (m.stopped != "" && m.stopped != errSteps) || maxMemory-m.memory > 1<<20 || len(m.threads) > 4 {
		return
	}
	m.run = run{}
	m.keyTable.reset()
	m.argTable.reset()
	machines.Put(m)
}

// thread returns the interpreter for the next protected call.
func (m *machine) thread() *lua.LState {
	if m.depth == len(m.threads) {
		state := lua.NewState(lua.Options{
			SkipOpenLibs: true, CallStackSize: maxCallDepth,
			RegistrySize: 256, RegistryGrowStep: maxStackSlots / 8, RegistryMaxSize: maxStackSlots,
		})
		state.SetContext(m)
		// Method lookups and calls are not rewritten, so they reach this package as metamethods.
		hooks := state.CreateTable(0, 2)
		hooks.RawSetString("__index", opIndex)
		hooks.RawSetString("__call", opCall)
		for _, sample := range []value{lua.LNil, lua.LTrue, lua.LNumber(0), lua.LString(""), opCall, globals, null{}} {
			state.SetMetatable(sample, hooks)
		}
		m.threads = append(m.threads, state)
	}
	return m.threads[m.depth]
}

// protect calls an entry point with the values on the thread's stack, and leaves the results there.
// If it returns false, m.stopped or m.thrown is the reason.
func (m *machine) protect(thread *lua.LState, entry *lua.LFunction) bool {
	caller := m.state
	m.state = thread
	m.depth++
	thread.Insert(entry, 1)
	err := thread.PCall(thread.GetTop()-1, lua.MultRet, nil)
	m.depth--
	m.state = caller
	if err != nil && !errors.Is(err, errUnwind) {
		reason, _, _ := strings.Cut(err.Error(), "\n")
		m.stopped = "ERR Script stopped by an internal error: " + reason
	}
	return err == nil
}

// builtin makes a Lua function. f pushes its results and returns their number.
func builtin(f func(*machine) int) *lua.LFunction {
	return &lua.LFunction{IsG: true, GFunction: func(state *lua.LState) int { return f(state.Context().(*machine)) }}
}

// function makes a Lua function that has one result.
func function(f func(*machine) value) *lua.LFunction {
	return &lua.LFunction{IsG: true, GFunction: func(state *lua.LState) int {
		state.Push(f(state.Context().(*machine)))
		return 1
	}}
}

// entryPoint makes a builtin for protect. It installs the error hook, which PCall replaces.
func entryPoint(f func(*machine) int) *lua.LFunction {
	return builtin(func(m *machine) int {
		m.state.Panic = m.onError
		return f(m)
	})
}

func (m *machine) push(values ...value) int {
	for _, v := range values {
		m.state.Push(v)
	}
	return len(values)
}

// call returns the first result of f.
func (m *machine) call(f value, args ...value) value {
	m.spend(4)
	m.state.Push(f)
	m.state.Call(m.push(args...), 1)
	result := m.state.Get(-1)
	m.state.Pop(1)
	return result
}

// apply calls the first argument with the others, and returns all its results.
func (m *machine) apply() int {
	m.spend(m.argCount())
	m.state.Call(m.argCount()-1, lua.MultRet)
	m.spend(m.argCount())
	return m.argCount()
}
