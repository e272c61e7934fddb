package lua

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// The limits of a script's source. They bound the time and memory that compiling takes.
const (
	maxSourceBytes  = 512 << 10
	maxTokens       = 32 << 10
	maxFunctions    = 1000
	maxConstants    = 2000 // the compiler searches them for each use
	maxSyntaxDepth  = 500
	maxUpvalues     = 60      // as in Lua
	maxInstructions = 1 << 17 // the longest jump
)

// Compile compiles a script, or returns the error for the client. It keeps no reference to source.
func Compile(source string) (compiled *Script, failure protocol.Failure) {
	defer func() {
		if problem := recover(); problem != nil {
			compiled = nil
			failure = protocol.Failure(fmt.Sprint("ERR Error compiling script (new function): ", problem))
		}
	}()
	checkLimit(1, len(source), maxSourceBytes, "bytes")
	body, readOnly, failure := cutShebang(source)
	if failure != "" {
		return nil, failure
	}
	r := newRewriter()
	chunk, err := lua.Compile(r.chunk(parseChunk(body)), "user_script")
	if problem, ok := errors.AsType[*lua.CompileError](err); ok {
		reject(r.sites[problem.Line].line, problem.Message)
	}
	main := chunk.FunctionPrototypes[0]
	const siteBytes = 128
	size := 2*len(source) + len(r.sites)*siteBytes + link(main, r.constants)
	return &Script{
		source: strings.Clone(source), sha: sha1Hex(source), readOnly: readOnly,
		size: size, main: &lua.LFunction{Proto: main}, sites: r.sites,
	}, ""
}

// reject makes Compile return an error.
func reject(line int, problem string) {
	panic(site{line: max(line, 1)}.prefix() + problem)
}

func checkLimit(line, n, limit int, unit string) {
	if n > limit {
		reject(line, fmt.Sprintf("script exceeds the limit of %d %s", limit, unit))
	}
}

// cutShebang removes the text of a first line such as "#!lua flags=no-writes".
func cutShebang(source string) (body string, readOnly bool, failure protocol.Failure) {
	if !strings.HasPrefix(source, "#!") {
		return source, false, ""
	}
	line, _, ok := strings.Cut(source, "\n")
	if !ok {
		return "", false, "ERR Invalid script shebang"
	}
	words := strings.Fields(line)
	if words[0] != "#!lua" {
		return "", false, protocol.Failure("ERR Unexpected engine in script shebang: " + protocol.Clip(words[0]))
	}
	for _, option := range words[1:] {
		flags, ok := strings.CutPrefix(option, "flags=")
		if !ok {
			return "", false, protocol.Failure("ERR Unknown lua shebang option: " + protocol.Clip(option))
		}
		if flags == "" {
			continue
		}
		for flag := range strings.SplitSeq(flags, ",") {
			switch flag {
			case "no-writes":
				readOnly = true
			case "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
			default:
				return "", false, protocol.Failure("ERR Unexpected flag in script shebang: " + protocol.Clip(flag))
			}
		}
	}
	return source[len(line):], readOnly, ""
}

// parseChunk counts the tokens before it parses them, since the parser has no limits.
func parseChunk(source string) []ast.Stmt {
	scanner := parse.NewScanner(strings.NewReader(source), "")
	lexer := new(parse.Lexer)
	for count := 1; ; count++ {
		token, err := scanner.Scan(lexer)
		if err != nil || token.Type == parse.EOF {
			break
		}
		checkLimit(token.Pos.Line, count, maxTokens, "tokens")
	}
	chunk, err := parse.Parse(strings.NewReader(source), "")
	if problem, ok := errors.AsType[*parse.Error](err); ok {
		if problem.Pos.Line == parse.EOF {
			problem.Pos.Line = 1 + strings.Count(source, "\n")
			problem.Token = "<eof>"
		}
		reject(problem.Pos.Line, problem.Message+" near '"+protocol.Clip(problem.Token)+"'")
	} else if err != nil {
		reject(1, err.Error())
	}
	return chunk
}

// link replaces the rewriter's placeholders with their constants, in f and the functions inside it.
// It returns their size in bytes.
func link(f *lua.FunctionProto, constants []value) int {
	checkLimit(1, len(f.DbgUpvalues), maxUpvalues, "upvalues in a function")
	checkLimit(1, len(f.Code), maxInstructions, "instructions in a function")
	for i, placeholder := range f.Constants {
		if n, err := strconv.Atoi(placeholder.String()); err == nil { // otherwise the name of a method
			f.Constants[i] = constants[n]
		}
	}
	// MOVEN runs the hundreds of moves that may follow it as one step.
	const opcodeShift = 26
	for i, instruction := range f.Code {
		if int(instruction>>opcodeShift) == lua.OP_MOVEN {
			f.Code[i] = uint32(lua.OP_MOVE)<<opcodeShift | instruction&(1<<opcodeShift-1)
		}
	}
	f.IsVarArg &^= lua.VarArgNeedsArg // Lua 5.0's table of arguments
	f.Code = slices.Clone(f.Code)     // drops spare capacity
	f.DbgSourcePositions = slices.Clone(f.DbgSourcePositions)
	f.DbgLocals = nil
	f.DbgCalls = nil
	size := 1024 + 12*len(f.Code) + slotBytes*len(f.Constants)
	for _, inner := range f.FunctionPrototypes {
		size += link(inner, constants)
	}
	return size
}
