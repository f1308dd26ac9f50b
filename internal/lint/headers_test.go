package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// plainHeaders refuses a statement in the header of an if or a switch, unless it only serves that if or switch. It
// refuses a change of an atomic there too, and among the cases of a switch.
func plainHeaders(t *tree) (out []string) {
	for _, f := range t.gos {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			var first ast.Stmt
			var condition ast.Expr
			var asked []ast.Expr
			switch n := n.(type) {
			case *ast.IfStmt:
				first, condition, asked = n.Init, n.Cond, []ast.Expr{n.Cond}
			case *ast.SwitchStmt:
				first, asked = n.Init, []ast.Expr{n.Tag}
			case *ast.CaseClause:
				asked = n.List
			case *ast.TypeSwitchStmt:
				first = n.Init
			}
			if first != nil && !declares(first) && !isChecked(first, condition) {
				out = append(out, t.at(first.Pos(), "this header hides a side effect: put the statement on a line of its own"))
			}
			if a, ok := first.(*ast.AssignStmt); ok && !mentions(a.Lhs[len(a.Lhs)-1], "err") { // no atomic returns an error
				asked = append(asked, a.Rhs...)
			}
			for _, e := range asked {
				if name := changeIn(e); name != "" {
					out = append(out, t.at(e.Pos(), "this header hides a side effect: call %s on a line of its own", name))
				}
			}
			return true
		})
	}
	return out
}

// changeIn returns the name of a method in an expression that swaps or counts, or "". CompareAndSwap is a question.
func changeIn(e ast.Expr) (name string) {
	if e == nil {
		return ""
	}
	ast.Inspect(e, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok {
			if method, ok := call.Fun.(*ast.SelectorExpr); ok && (method.Sel.Name == "Swap" || method.Sel.Name == "Add" && isOne(call.Args)) {
				name = method.Sel.Name
			}
		}
		_, hasOwnLines := n.(*ast.FuncLit)
		return !hasOwnLines
	})
	return name
}

// isOne reports whether arguments are a literal 1 or -1.
func isOne(args []ast.Expr) bool {
	return len(args) == 1 && strings.TrimLeft(types.ExprString(args[0]), "+-") == "1"
}

func declares(s ast.Stmt) bool {
	a, ok := s.(*ast.AssignStmt)
	return ok && a.Tok == token.DEFINE
}

// isChecked reports whether s assigns the results of one operation, of which the last is an err or ok that the
// condition tests, as in: if n, err = f(); err != nil.
func isChecked(s ast.Stmt, condition ast.Expr) bool {
	a, ok := s.(*ast.AssignStmt)
	if !ok || a.Tok != token.ASSIGN || len(a.Rhs) != 1 || condition == nil {
		return false
	}
	last, ok := a.Lhs[len(a.Lhs)-1].(*ast.Ident)
	return ok && (last.Name == "err" || last.Name == "ok") && mentions(condition, last.Name)
}

// mentions reports whether an expression uses the variable of that name.
func mentions(e ast.Expr, name string) (found bool) {
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr: // x.err is another one
			found = found || mentions(n.X, name)
			return false
		case *ast.Ident:
			found = found || n.Name == name
		}
		return true
	})
	return found
}

// A reader takes the header of an if for a question, and misses an action in it.
func TestNoHeaderHidesASideEffect(t *testing.T) { holds(t, plainHeaders) }

func TestTheHeaderRuleCanFail(t *testing.T) {
	source := func(statement string) string { return "package x\nfunc f() {\n" + statement + "\n}" }
	for _, statement := range []string{
		"if n++; n > 3 {}",
		"if all += weight; p.done {}",
		"if x = f(); x {}",
		"if f(); x {}",
		"if c <- 1; x {}",
		"if _ = c.Close(); x {}",
		"if err = f(); x {}",
		"if err = f(); c.err != nil {}",
		"if c.err = f(); c.err != nil {}",
		"if n, err = n+1, f(); err != nil {}",
		"if x {} else if n++; y {}",
		"if err := g(func() { if n++; x {} }); err != nil {}",
		"switch n++; {}",
		"switch f(); x.(type) {}",
		"if n.Add(1) > 3 {}",
		"if x && c.open.Add(-1) == 0 {}",
		"if k.fault.Swap(&err) == nil {}",
		"if was := done.Swap(true); was {}",
		"switch n.Add(1) {}",
		"switch { case !done.Swap(true): }",
	} {
		complains(t, plainHeaders, "x_test.go:3: this header hides a side effect", "x/x_test.go", source(statement))
	}
	for _, statement := range []string{
		"if x {}",
		"if err := f(); err != nil {}",
		"if v, ok := m[k]; ok {}",
		"if err = f(); err != nil {}",
		"if c.n, err = f(); errors.Is(err, io.EOF) {}",
		"if v, ok = m[k]; !ok {}",
		"if done.CompareAndSwap(false, true) {}",
		"if now.Add(time.Second).After(end) {}",
		"if err := list.Add(1); err != nil {}",
		"if try(func() { n.Add(1) }) {}",
		"switch n := f(); n {}",
		"switch v := x.(type) {}",
		"for n = 0; n < 3; n++ {}",
	} {
		content(t, plainHeaders, "x/x.go", source(statement))
	}
}
