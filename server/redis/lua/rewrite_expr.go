package lua

import (
	"slices"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// constant returns a placeholder that link replaces with v: a string that holds v's position.
func (r *rewriter) constant(v value) ast.Expr {
	position, ok := r.positions[v]
	if !ok {
		position = len(r.constants)
		r.positions[v] = position
		r.constants = append(r.constants, v)
		checkLimit(r.line, len(r.constants), maxConstants, "different constants")
	}
	return &ast.StringExpr{Value: strconv.Itoa(position)}
}

// valueOf returns the constant that a rewritten expression stands for, or Go's nil.
func (r *rewriter) valueOf(e ast.Expr) value {
	if placeholder, ok := e.(*ast.StringExpr); ok {
		position, _ := strconv.Atoi(placeholder.Value)
		return r.constants[position]
	}
	return nil
}

func (r *rewriter) isNumber(e ast.Expr) bool {
	_, ok := r.valueOf(e).(lua.LNumber)
	return ok
}

// origin names an expression that has not been rewritten yet.
func (r *rewriter) origin(e ast.Expr) variable {
	switch e := e.(type) {
	case *ast.IdentExpr:
		switch {
		case slices.Contains(r.locals[r.enclosing:], e.Value):
			return variable{"local", e.Value}
		case slices.Contains(r.locals[:r.enclosing], e.Value):
			return variable{"upvalue", e.Value}
		}
		return variable{"global", e.Value}
	case *ast.AttrGetExpr:
		if key, ok := e.Key.(*ast.StringExpr); ok {
			return variable{"field", key.Value}
		}
		return variable{"field", "?"}
	}
	return variable{}
}

// invoke returns a call of an operator with rewritten arguments.
func (r *rewriter) invoke(operator value, origins []variable, args ...ast.Expr) *ast.FuncCallExpr {
	call := &ast.FuncCallExpr{Func: r.constant(operator), Args: args, AdjustRet: true}
	r.mark(call, site{line: r.line, operands: origins})
	return call
}

// operation rewrites the operands, and returns a call of the operator.
func (r *rewriter) operation(operator value, operands ...ast.Expr) *ast.FuncCallExpr {
	origins := make([]variable, len(operands))
	for i, e := range operands {
		origins[i] = r.origin(e)
		operands[i] = r.single(e)
	}
	return r.invoke(operator, origins, operands...)
}

// single rewrites an expression of which only the first value is used.
func (r *rewriter) single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return r.expression(e)
}

// charged makes a rewritten expression that may have many values pay for each.
func (r *rewriter) charged(e ast.Expr) ast.Expr {
	call, isCall := e.(*ast.FuncCallExpr)
	if dots, isDots := e.(*ast.Comma3Expr); (isDots && !dots.AdjustRet) || (isCall && !call.AdjustRet) {
		call = r.invoke(opValues, nil, e)
		call.AdjustRet = false
		return call
	}
	return e
}

func (r *rewriter) expressions(list []ast.Expr) []ast.Expr {
	for i, e := range list {
		list[i] = r.expression(e)
	}
	return list
}

func (r *rewriter) expression(expr ast.Expr) ast.Expr {
	r.enter(expr)
	defer r.leave()
	expr.SetLine(0)
	switch e := expr.(type) {
	case *ast.StringExpr:
		return r.constant(lua.LString(e.Value))
	case *ast.NumberExpr:
		n, ok := parseNumber(e.Value)
		if !ok {
			reject(r.line, "malformed number near '"+protocol.Clip(e.Value)+"'")
		}
		return r.constant(lua.LNumber(n))
	case *ast.Comma3Expr:
		r.varargs = true
		r.mark(e, site{line: r.line})
		return r.charged(e)
	case *ast.IdentExpr:
		if r.origin(e).kind != "global" {
			return ident(localPrefix + e.Value)
		}
		if e.Value != "KEYS" && e.Value != "ARGV" {
			return r.lookup(variable{}, r.constant(globals), r.constant(lua.LString(e.Value)))
		}
	case *ast.AttrGetExpr:
		return r.lookup(r.origin(e.Object), r.single(e.Object), r.single(e.Key))
	case *ast.TableExpr:
		return r.constructor(e.Fields)
	case *ast.FunctionExpr:
		return r.closure(e)
	case *ast.FuncCallExpr:
		r.call(e)
	case *ast.LogicalOpExpr:
		e.Lhs = r.single(e.Lhs)
		e.Rhs = r.single(e.Rhs)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.single(e.Expr)
	case *ast.UnaryLenOpExpr:
		return r.operation(opLength, e.Expr)
	case *ast.UnaryMinusOpExpr:
		call := r.operation(opNegate, e.Expr)
		if n, ok := r.valueOf(call.Args[0]).(lua.LNumber); ok && n != 0 {
			return r.constant(-n)
		}
		return call
	case *ast.ArithmeticOpExpr:
		return r.operation(binaryOperators[e.Operator], e.Lhs, e.Rhs)
	case *ast.RelationalOpExpr:
		call := r.operation(binaryOperators[e.Operator], e.Lhs, e.Rhs)
		if !slices.ContainsFunc(call.Args, r.isNumber) {
			return call
		}
		// The interpreter compares anything with a number correctly, and in constant time.
		e.Lhs = call.Args[0]
		e.Rhs = call.Args[1]
		e.SetLine(call.Line())
	case *ast.StringConcatOpExpr:
		var operands []ast.Expr
		for more := true; more; e, more = expr.(*ast.StringConcatOpExpr) {
			operands = append(operands, e.Lhs)
			expr = e.Rhs
		}
		return r.operation(opConcat, append(operands, expr)...)
	}
	return expr
}

// lookup returns object[key]. A constant table is read-only, so its members are constants too.
func (r *rewriter) lookup(origin variable, object, key ast.Expr) ast.Expr {
	if t, ok := r.valueOf(object).(*table); ok {
		if member := t.get(r.valueOf(key)); member != lua.LNil {
			return r.constant(member)
		}
	}
	return r.invoke(opIndex, []variable{origin}, object, key)
}

func (r *rewriter) call(e *ast.FuncCallExpr) {
	var origins []variable
	if e.Func != nil {
		origins = []variable{r.origin(e.Func)}
		e.Func = r.single(e.Func)
	} else {
		origins = []variable{{"method", e.Method}, r.origin(e.Receiver)}
		e.Receiver = r.single(e.Receiver)
		r.constant(lua.LString(e.Method)) // counts toward the limit
	}
	r.mark(e, site{line: r.line, isCall: true, operands: origins})
	e.Args = r.expressions(e.Args)
}

func (r *rewriter) closure(e *ast.FunctionExpr) ast.Expr {
	r.functions++
	checkLimit(r.line, r.functions, maxFunctions, "functions")
	r.mark(e, site{line: r.line})
	outer := r.enclosing
	r.enclosing = len(r.locals)
	e.ParList.Names = r.declare(e.ParList.Names...)
	e.Stmts = r.statements(e.Stmts)
	r.endScope(r.enclosing)
	r.enclosing = outer
	r.line = e.LastLine()
	e.SetLastLine(0)
	return r.invoke(opClosure, nil, e)
}

// constructor builds a table by a chain of calls, since one call can take only so many arguments.
func (r *rewriter) constructor(fields []*ast.Field) ast.Expr {
	const maxArgs = 40
	call := r.invoke(opNewTable, nil)
	items := 0
	keyed := false
	for i, field := range fields {
		if keyed != (field.Key != nil) || len(call.Args) >= maxArgs {
			keyed = field.Key != nil
			if keyed {
				call = r.invoke(opSetPairs, nil, call)
			} else {
				call = r.invoke(opSetItems, nil, call, r.constant(lua.LNumber(items)))
			}
		}
		switch {
		case keyed:
			call.Args = append(call.Args, r.single(field.Key), r.single(field.Value))
		case i == len(fields)-1:
			call.Args = append(call.Args, r.expression(field.Value))
		default:
			call.Args = append(call.Args, r.single(field.Value))
			items++
		}
	}
	return call
}
