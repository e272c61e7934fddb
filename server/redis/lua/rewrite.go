package lua

import (
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// rewriter turns a syntax tree into one that calls this package's operators, and that avoids the
// forms that gopher-lua miscompiles. testdata/scripts.txt has an example of each such form.
type rewriter struct {
	sites     []site
	constants []value
	positions map[value]int // in constants

	locals    []string // the script's variables that are in scope, innermost last
	enclosing int      // how many of them belong to enclosing functions
	line      int      // the last source line seen
	depth     int
	functions int  // how many have been seen
	varargs   bool // whether "..." has been seen
}

func newRewriter() *rewriter {
	return &rewriter{sites: []site{{}}, positions: map[value]int{}}
}

// chunk returns a chunk whose only function is the script.
func (r *rewriter) chunk(stmts []ast.Stmt) []ast.Stmt {
	main := &ast.FunctionExpr{Stmts: r.block(stmts)}
	main.ParList = &ast.ParList{Names: []string{"KEYS", "ARGV"}, HasVargs: r.varargs}
	return []ast.Stmt{&ast.ReturnStmt{Exprs: []ast.Expr{main}}}
}

func (r *rewriter) enter(node ast.PositionHolder) {
	r.line = max(r.line, node.Line())
	r.depth++
	checkLimit(r.line, r.depth, maxSyntaxDepth, "syntax levels")
}

func (r *rewriter) leave() { r.depth-- }

// mark attaches a site to a node.
func (r *rewriter) mark(node ast.PositionHolder, at site) {
	node.SetLine(len(r.sites))
	r.sites = append(r.sites, at)
}

// localPrefix keeps the script's variables apart from those of the rewriter and the compiler.
const localPrefix = "."

// declare brings variables into scope, and returns their new names.
func (r *rewriter) declare(names ...string) (renamed []string) {
	r.locals = append(r.locals, names...)
	for _, name := range names {
		renamed = append(renamed, localPrefix+name)
	}
	return renamed
}

func (r *rewriter) endScope(outer int) { r.locals = r.locals[:outer] }

func ident(name string) ast.Expr    { return &ast.IdentExpr{Value: name} }
func do(stmts ...ast.Stmt) ast.Stmt { return &ast.DoBlockStmt{Stmts: stmts} }

func local(name string, values ...ast.Expr) ast.Stmt {
	return &ast.LocalAssignStmt{Names: []string{name}, Exprs: values}
}

func (r *rewriter) block(stmts []ast.Stmt) []ast.Stmt {
	defer r.endScope(len(r.locals))
	return r.statements(stmts)
}

func (r *rewriter) statements(stmts []ast.Stmt) (out []ast.Stmt) {
	for _, stmt := range stmts {
		// Only its last line tells "local function f" from "local f = function".
		if s, ok := stmt.(*ast.LocalAssignStmt); ok && s.LastLine() != 0 {
			out = append(out, local(r.declare(s.Names...)[0]))
			stmt = &ast.AssignStmt{Lhs: []ast.Expr{ident(s.Names[0])}, Rhs: s.Exprs}
		}
		out = append(out, r.statement(stmt))
	}
	return out
}

func (r *rewriter) statement(stmt ast.Stmt) ast.Stmt {
	r.enter(stmt)
	defer r.leave()
	r.mark(stmt, site{line: r.line})
	stmt.SetLastLine(stmt.Line())
	switch s := stmt.(type) {
	case *ast.AssignStmt:
		return r.assign(s.Lhs, s.Rhs)
	case *ast.FuncDefStmt:
		target := s.Name.Func
		if target == nil {
			target = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: &ast.StringExpr{Value: s.Name.Method}}
			s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
		}
		line := r.line
		assignment := r.assign([]ast.Expr{target}, []ast.Expr{s.Func})
		r.sites[len(r.sites)-1].line = line // Lua reports the first line of a definition
		return assignment
	case *ast.LocalAssignStmt:
		s.Exprs = r.expressions(s.Exprs)
		s.Names = r.declare(s.Names...)
	case *ast.FuncCallStmt:
		s.Expr = r.expression(s.Expr)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.IfStmt:
		s.Condition = r.expression(s.Condition)
		s.Then = r.block(s.Then)
		s.Else = r.block(s.Else)
	case *ast.ReturnStmt:
		s.Exprs = r.expressions(s.Exprs)
		if last := len(s.Exprs) - 1; last > 0 {
			s.Exprs[last] = r.charged(s.Exprs[last])
		}
	case *ast.BreakStmt:
	case *ast.GotoStmt, *ast.LabelStmt:
		reject(r.line, "Lua 5.1 has no goto or labels")
	default:
		return r.loop(stmt)
	}
	return stmt
}

// assign evaluates everything into temporaries first. gopher-lua writes straight to a local
// variable, which breaks both "a, b = b, a" and "a = t.x and b".
func (r *rewriter) assign(targets, values []ast.Expr) ast.Stmt {
	var evaluate, store []ast.Stmt
	hold := func(e ast.Expr) ast.Expr {
		name := "operand" + strconv.Itoa(len(evaluate))
		evaluate = append(evaluate, local(name, e))
		return ident(name)
	}
	operands := make([][]ast.Expr, len(targets))
	origins := make([]variable, len(targets))
	for i, target := range targets {
		if field, ok := target.(*ast.AttrGetExpr); ok {
			origins[i] = r.origin(field.Object)
			operands[i] = []ast.Expr{hold(r.expression(field.Object)), hold(r.expression(field.Key))}
		} else if v := r.origin(target); v.kind == "global" {
			operands[i] = []ast.Expr{r.constant(globals), r.constant(lua.LString(v.name))}
		}
	}
	results := &ast.LocalAssignStmt{Names: make([]string, len(targets)), Exprs: r.expressions(values)}
	for i, target := range slices.Backward(targets) {
		results.Names[i] = "result" + strconv.Itoa(i)
		result := ident(results.Names[i])
		if operands[i] == nil {
			store = append(store, &ast.AssignStmt{Lhs: []ast.Expr{r.expression(target)}, Rhs: []ast.Expr{result}})
		} else {
			store = append(store, &ast.FuncCallStmt{Expr: r.invoke(opSetIndex, origins[i:i+1], append(operands[i], result)...)})
		}
	}
	return do(slices.Concat(evaluate, []ast.Stmt{results}, store)...)
}

func (r *rewriter) loop(stmt ast.Stmt) ast.Stmt {
	defer r.endScope(len(r.locals))
	functions := r.functions
	switch s := stmt.(type) {
	case *ast.WhileStmt:
		// The condition moves into the body, because it too may begin with a jump.
		test := &ast.IfStmt{Condition: r.expression(s.Condition), Else: []ast.Stmt{&ast.BreakStmt{}}}
		s.Condition = &ast.TrueExpr{}
		s.Stmts = slices.Insert(r.loopBody(s.Stmts), 1, ast.Stmt(test))
	case *ast.RepeatStmt:
		s.Stmts = r.loopBody(s.Stmts)
		s.Condition = r.expression(s.Condition)
	case *ast.NumberForStmt:
		if s.Step == nil {
			s.Step = &ast.NumberExpr{Value: "1"}
		}
		s.Init = r.forValue(s.Init, "initial value")
		s.Limit = r.forValue(s.Limit, "limit")
		s.Step = r.forValue(s.Step, "step")
		s.Name = r.declare(s.Name)[0]
		s.Stmts = r.statements(s.Stmts)
	case *ast.GenericForStmt:
		// gopher-lua does not set the missing ones of these three values to nil.
		start := &ast.LocalAssignStmt{Names: []string{"next", "state", "key"}, Exprs: r.expressions(s.Exprs)}
		s.Exprs = []ast.Expr{ident("next"), ident("state"), ident("key")}
		r.mark(s, site{line: r.line, isCall: true, operands: []variable{{name: "(for generator)"}}})
		s.Names = r.declare(s.Names...)
		s.Stmts = r.loopBody(s.Stmts)
		stmt = do(start, s)
	}
	if r.functions == functions {
		return stmt
	}
	// A break can leave captured variables on the stack, where others overwrite them. The end of
	// a block saves them, if the block has a captured variable of its own.
	r.functions++
	capture := &ast.FunctionExpr{ParList: &ast.ParList{}, Stmts: []ast.Stmt{local("copy", ident("captured"))}}
	never := &ast.IfStmt{Condition: &ast.FalseExpr{}, Then: []ast.Stmt{local("closure", capture)}}
	return do(local("captured"), never, stmt)
}

// loopBody adds a first instruction, since gopher-lua miscompiles a jump back to another jump.
func (r *rewriter) loopBody(stmts []ast.Stmt) []ast.Stmt {
	return append([]ast.Stmt{do(local("padding"))}, r.statements(stmts)...)
}

func (r *rewriter) forValue(e ast.Expr, role lua.LString) ast.Expr {
	e = r.expression(e)
	if r.isNumber(e) {
		return e
	}
	return r.invoke(opForValue, nil, e, r.constant(role))
}
