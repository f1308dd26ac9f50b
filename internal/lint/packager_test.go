package lint

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

const packagerDir = "origin/internal/packager"

// packagerWrites complains where another package assigns to a field of the packager's types, or to a part of one. It
// allows the types that callers fill in, and what a field only points to.
func packagerWrites(t *tree) (out []string) {
	info := &types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	checker := &treeImporter{t, info, map[string]*types.Package{}}
	var check func(e ast.Expr)
	check = func(e ast.Expr) {
		switch x := e.(type) {
		case *ast.IndexExpr:
			check(x.X)
		case *ast.SelectorExpr:
			s := info.Selections[x]
			if s == nil {
				return
			}
			owner := strings.TrimPrefix(path.Ext(s.Recv().String()), ".")
			if s.Obj().Pkg().Path() == module+"/"+packagerDir && !slices.Contains([]string{"Options", "Config", "Env"}, owner) {
				out = append(out, t.at(x.Pos(), "%s belongs to the packager: change it by one of its verbs", types.ExprString(x)))
			} else if !s.Indirect() {
				check(x.X)
			}
		}
	}
	for _, f := range t.gos {
		if f.test || f.dir == packagerDir || !slices.ContainsFunc(t.gos, func(g *goFile) bool { return g.dir == f.dir && importsPackager(g) }) {
			continue
		}
		_, _ = checker.Import(module + "/" + f.dir) // it never fails
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.AssignStmt:
				for _, e := range n.Lhs {
					check(e)
				}
			case *ast.IncDecStmt:
				check(n.X)
			}
			return true
		})
	}
	return out
}

func importsPackager(f *goFile) bool {
	return slices.ContainsFunc(f.syntax.Imports, func(i *ast.ImportSpec) bool { return strings.HasSuffix(i.Path.Value, packagerDir+`"`) })
}

// A treeImporter type-checks the packages of the origin. All others are empty to it.
type treeImporter struct {
	t    *tree
	info *types.Info
	done map[string]*types.Package
}

func (im *treeImporter) Import(name string) (*types.Package, error) {
	if !strings.HasPrefix(name, module+"/origin") {
		return noImports{}.Import(name)
	}
	if im.done[name] == nil {
		var files []*ast.File
		for _, f := range im.t.gos {
			if !f.test && module+"/"+f.dir == name {
				files = append(files, f.syntax)
			}
		}
		im.done[name], _ = (&types.Config{Importer: im, Error: func(error) {}}).Check(name, im.t.fset, files, im.info)
	}
	return im.done[name], nil
}

// A change that bypasses the packager's verbs reaches neither the disk nor the other origin.
func TestOnlyThePackagerWritesItsFields(t *testing.T) { holds(t, packagerWrites) }

func TestThePackagerRuleCanFail(t *testing.T) {
	files := func(body string) []string {
		return []string{
			packagerDir + "/x.go", "package packager\nimport \"weir/origin/internal/uploads\"\ntype Config struct{ N int }\n" +
				"type Publication struct{ Next int; ByPath map[int]int; Config Config; Store *uploads.Store }",
			"origin/internal/uploads/x.go", "package uploads\ntype Store struct{ N int }",
			"origin/x.go", "package origin\nimport \"weir/" + packagerDir + "\"\nfunc f(p *packager.Publication, c packager.Config) { " + body + " }",
		}
	}
	complains(t, packagerWrites, "p.Next belongs", files("p.Next++")...)
	complains(t, packagerWrites, "p.ByPath belongs", files("p.ByPath[1] = 1")...)
	complains(t, packagerWrites, "p.Config belongs", files("p.Config.N = 1")...)
	content(t, packagerWrites, files("c.N, p.Store.N = p.Next, 1")...)
}
