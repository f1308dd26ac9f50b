package main

import (
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/bench/tier"
)

// An id names a test, or a subtest as go test does, and the directory of its package.
type id struct{ dir, name string }

func (i id) String() string { return strings.TrimSpace(i.dir + " " + i.name) }

// A test is a test function, a fuzz target or an example.
type test struct {
	id
	tiers []tier.Name // those of its package, and those that its body names
}

func (t test) in(tiers ...tier.Name) bool {
	return slices.ContainsFunc(tiers, func(name tier.Name) bool { return slices.Contains(t.tiers, name) })
}

// A set is a list of tests.
type set []test

func (s set) where(keep func(test) bool) set {
	return s.without(func(t test) bool { return !keep(t) })
}

func (s set) without(drop func(test) bool) set { return slices.DeleteFunc(slices.Clone(s), drop) }

func (s set) of(dir string) set { return s.where(func(t test) bool { return t.dir == dir }) }

func (s set) dirs() (dirs []string) {
	for _, t := range s {
		dirs = append(dirs, t.dir)
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

func (s set) names() (names []string) {
	for _, t := range s {
		names = append(names, t.name)
	}
	return names
}

var (
	testName      = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)
	exampleOutput = regexp.MustCompile(`(?im)^\s*(unordered )?output:`)
)

// scan reads the tests that a build for target has from the source of a repository.
func scan(repository fs.FS, target build.Context) (tests set, err error) {
	target.OpenFile = func(name string) (io.ReadCloser, error) { return repository.Open(name) }
	err = eachTestFile(repository, func(file string) error {
		if built, err := target.MatchFile(path.Split(file)); err != nil || !built {
			return err
		}
		found, err := scanFile(repository, file)
		tests = append(tests, found...)
		return err
	})
	return tests, err
}

func eachTestFile(repository fs.FS, visit func(file string) error) error {
	return eachFile(repository, func(file string) error {
		if !strings.HasSuffix(file, "_test.go") || strings.Contains(file, "/testdata/") {
			return nil
		}
		return visit(file)
	})
}

func scanFile(repository fs.FS, file string) (tests set, err error) {
	source, err := fs.ReadFile(repository, file)
	if err != nil {
		return nil, err
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution|parser.ParseComments)
	if err != nil {
		return nil, err
	}
	for _, declaration := range syntax.Decls {
		f, ok := declaration.(*ast.FuncDecl)
		if !ok || f.Recv != nil || !testName.MatchString(f.Name.Name) || f.Name.Name == "TestMain" {
			continue
		}
		if strings.HasPrefix(f.Name.Name, "Example") && !hasOutput(f, syntax.Comments) {
			continue // it is only compiled
		}
		dir := path.Dir(file)
		tests = append(tests, test{id{dir, f.Name.Name}, slices.Concat(tiersOf(dir), named(f))})
	}
	return tests, nil
}

func hasOutput(example *ast.FuncDecl, comments []*ast.CommentGroup) bool {
	return slices.ContainsFunc(comments, func(c *ast.CommentGroup) bool {
		return c.Pos() > example.Body.Pos() && c.End() < example.End() && exampleOutput.MatchString(c.Text())
	})
}

// named returns the tiers whose constants stand in a function, such as tier.Edge.
func named(f *ast.FuncDecl) (tiers []tier.Name) {
	for node := range ast.Preorder(f) {
		selector, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		pkg, ok := selector.X.(*ast.Ident)
		name := tier.Name(strings.ToLower(selector.Sel.Name))
		if ok && pkg.Name == "tier" && (name == tier.Timing || slices.Contains(areas(), name)) {
			tiers = append(tiers, name)
		}
	}
	return tiers
}
