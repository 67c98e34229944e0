package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

func TestTheRulesOfTheTableStayPlain(t *testing.T) {
	isOther := func(s *source) bool { return s.folder != "gate" || s.isTest() }
	report(t, unplain(slices.DeleteFunc(allSources(t), isOther)))
}

func TestWhatIsNotPlainIsFound(t *testing.T) {
	for statement, want := range map[string]int{
		"if ok := t.f(); !ok {}":  0,
		"if a && t.f() {}":        1,
		"switch { case !t.f(): }": 1,
		"if n++; n > 3 {}":        1,
		"if x = y; x {}":          1,
		"_ = c.Level() >= 3":      1,
	} {
		s := mustParse(t, "gate/x.go", "package gate\nfunc (t *Table) f() bool { "+statement+" }\n")
		if got := unplain([]*source{s}); len(got) != want {
			t.Errorf("%s: %q", statement, got)
		}
	}
}

// unplain finds bare comparisons of the level, and conditions with a side effect. A method of Table counts as
// one, because those that only read belong to state.
func unplain(sources []*source) (wrong []string) {
	changes := methodsOfTable(sources)
	for _, s := range sources {
		check := func(init ast.Stmt, conditions ...ast.Expr) {
			if declared, ok := init.(*ast.AssignStmt); init != nil && (!ok || declared.Tok != token.DEFINE) {
				wrong = append(wrong, s.at(init)+": give this statement a line of its own")
			}
			for _, condition := range conditions {
				for node := range ast.Preorder(condition) {
					if call, ok := node.(*ast.CallExpr); ok && changes[types.ExprString(call.Fun)] {
						wrong = append(wrong, s.at(call)+": this condition may change the table")
					}
				}
			}
		}
		for node := range ast.Preorder(s.syntax) {
			switch x := node.(type) {
			case *ast.IfStmt:
				check(x.Init, x.Cond)
			case *ast.SwitchStmt:
				check(x.Init)
			case *ast.CaseClause:
				check(nil, x.List...)
			case *ast.BinaryExpr:
				if _, isNumber := x.Y.(*ast.BasicLit); isNumber && strings.HasSuffix(types.ExprString(x.X), "Level()") {
					wrong = append(wrong, s.at(x)+": name this difference in behaviour.go")
				}
			}
		}
	}
	return wrong
}

func methodsOfTable(sources []*source) map[string]bool {
	methods := make(map[string]bool)
	for _, s := range sources {
		for _, d := range s.syntax.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && types.ExprString(f.Recv.List[0].Type) == "*Table" {
				methods["t."+f.Name.Name] = true
			}
		}
	}
	return methods
}
