package main

import (
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A declaration is a function, a method, or a group of types, variables or constants.
type declaration struct {
	file  string
	names []string
	words []string // its tokens, without comments
}

// A source has the declarations of a suite.
type source []declaration

func readSuite(repository fs.FS, dir string) (all source, err error) {
	files, err := fs.Glob(repository, dir+"/*.go")
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		text, err := fs.ReadFile(repository, file)
		if err != nil {
			return nil, err
		}
		found, err := parseSource(file, text)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func parseSource(file string, text []byte) (found source, err error) {
	syntax, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, d := range syntax.Decls {
		if names := declaredBy(d); len(names) > 0 {
			found = append(found, declaration{file, names, wordsOf(text[d.Pos()-syntax.FileStart : d.End()-syntax.FileStart])})
		}
	}
	return found, nil
}

func declaredBy(d ast.Decl) (names []string) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		names = append(names, d.Name.Name)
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
	return slices.DeleteFunc(names, func(name string) bool { return name == "_" })
}

func wordsOf(text []byte) (words []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, 0)
	for {
		_, kind, literal := s.Scan()
		switch {
		case kind == token.EOF:
			return words
		case kind.IsLiteral():
			words = append(words, literal)
		default:
			words = append(words, kind.String())
		}
	}
}

// changedNames returns the names of the declarations that are new, differ, or name a changed data file. One that has only
// moved to another file, or has other comments, is unchanged.
func (s source) changedNames(c changes) (names []string, err error) {
	var before source
	for file, text := range c {
		if text == "" {
			continue
		}
		found, err := parseSource(file, []byte(text))
		if err != nil {
			return nil, err
		}
		before = append(before, found...)
	}
	data := c.dataFiles()
	for _, d := range s {
		_, inChangedFile := c[d.file]
		if inChangedFile && !slices.ContainsFunc(before, d.equals) || slices.ContainsFunc(data, d.namesFile) {
			names = append(names, d.names...)
		}
	}
	return names, nil
}

func (d declaration) equals(other declaration) bool { return slices.Equal(d.words, other.words) }

func (d declaration) namesFile(file string) bool {
	return slices.ContainsFunc(d.words, func(word string) bool { return strings.HasSuffix(word, path.Base(file)+`"`) })
}

// users returns the names of all that uses these names, directly or not, with the most direct users first. It compares
// only names, so it takes methods of the same name for one.
func (s source) users(names []string) (users []string) {
	rest := slices.Clone(s)
	queue := slices.Clone(names)
	for len(queue) > 0 {
		used := queue[0]
		queue = queue[1:]
		var unused source
		for _, d := range rest {
			if !slices.Contains(d.words, used) {
				unused = append(unused, d)
				continue
			}
			users = append(users, d.names...)
			queue = append(queue, d.names...)
		}
		rest = unused
	}
	return users
}
