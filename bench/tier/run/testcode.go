package main

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// testCode has the declarations in a package's files of tests, by the names that lead to them.
type testCode map[string][]declaration

type declaration struct {
	text string   // with the imports of its file
	uses []string // each name in it
}

func readTestCode(dir string) (testCode, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	code := testCode{}
	for _, file := range files {
		if err := code.read(file); err != nil {
			return nil, err
		}
	}
	return code, nil
}

func (c testCode) read(file string) error {
	source, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	syntax, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	text := func(n ast.Node) string { return string(source[n.Pos()-syntax.FileStart : n.End()-syntax.FileStart]) }
	imports := ""
	for _, spec := range syntax.Imports {
		imports += text(spec)
	}
	for _, d := range syntax.Decls {
		for _, name := range namesOf(d) {
			c[name] = append(c[name], declaration{text: imports + text(d), uses: namesIn(d)})
		}
	}
	return nil
}

// namesOf returns the names that lead to a declaration. An exported method also goes with its
// type, since another package may call it through an interface.
func namesOf(d ast.Decl) (names []string) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		names = append(names, d.Name.Name)
		if d.Recv != nil && d.Name.IsExported() {
			names = append(names, namesIn(d.Recv.List[0].Type)...)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

func namesIn(root ast.Node) (names []string) {
	for node := range ast.Preorder(root) {
		if name, ok := node.(*ast.Ident); ok {
			names = append(names, name.Name)
		}
	}
	return names
}

// fingerprint returns a hash of the code that a test can reach. It follows names and ignores
// their scopes, so it includes more than the test uses. It misses directives, and the side effects
// of imports and variables that the test does not reach.
func (c testCode) fingerprint(test string) string {
	reached := map[string]bool{}
	queue := []string{"TestMain", "init", "_", test}
	for ; len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		if reached[name] {
			continue
		}
		reached[name] = true
		for _, d := range c[name] {
			queue = append(queue, d.uses...)
		}
	}
	hash := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		for _, d := range c[name] {
			fmt.Fprintln(hash, d.text)
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
