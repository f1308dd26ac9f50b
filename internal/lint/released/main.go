// Command released writes the tests of this directory, which use every
// exported name of a release as a program outside would: while they compile,
// so does that program. From the root of the repository:
//
//	go run ./internal/lint/released COMMIT
//
// adds a release to those that the tests hold, and a test demands that for each
// line of RELEASES. A package has one file, to which a release adds only what
// is new. Types of internal packages have no name outside; their names of today
// stand in types_test.go.
package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	module = "weir"
	target = "internal/lint/released"
)

// packages are those that other programs may import, each with all below it that is not internal.
var packages = []string{"cache", "playlist", "token", "origin", "edge"}

// noPromise is the sentence by which the comment of a package below those keeps it out of a release. Such a package is
// outside an internal directory only because package node assembles it.
const noPromise = "Its exported names are for cmd/weir, and may change in any release."

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./"+target+" COMMIT")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "released:", err)
		os.Exit(1)
	}
}

// write adds the names of a commit to the tests. Those of other releases stay.
func write(ref string) error {
	hash, err := exec.Command("git", "rev-parse", "--verify", "--end-of-options", ref+"^{commit}").Output()
	if err != nil {
		return fmt.Errorf("find commit %s: %w", ref, withStderr(err))
	}
	commit := strings.TrimSpace(string(hash))
	dir, err := os.MkdirTemp("", "released")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := checkout(commit, dir); err != nil {
		return fmt.Errorf("unpack %s: %w", commit, err)
	}
	released, err := load(dir)
	if err != nil {
		return fmt.Errorf("compile %s: %w", commit, err)
	}
	for _, pkg := range released {
		if err := extend(filepath.Join(target, fileOf(pkg.Path())), render(pkg, commit)); err != nil {
			return fmt.Errorf("record %s: %w", pkg.Path(), err)
		}
	}
	return nil
}

// checkout unpacks a commit of this repository into dir.
func checkout(commit, dir string) error {
	archive, err := exec.Command("git", "archive", commit).Output()
	if err != nil {
		return withStderr(err)
	}
	tar := exec.Command("tar", "-x", "-C", dir)
	tar.Stdin = bytes.NewReader(archive)
	return tar.Run()
}

// load compiles the packages of the release in dir and returns what they export.
func load(dir string) ([]*types.Package, error) {
	args := []string{"list", "-export", "-deps", "-json=ImportPath,Export,Dir,GoFiles"}
	for _, p := range packages {
		args = append(args, "./"+p+"/...")
	}
	list := exec.Command("go", args...)
	list.Dir = dir
	out, err := list.Output()
	if err != nil {
		return nil, withStderr(err)
	}
	exports := map[string]string{} // file of export data, by import path
	var paths []string
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listedPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		exports[p.ImportPath] = p.Export
		promised, err := p.isReleased()
		if err != nil {
			return nil, err
		}
		if promised {
			paths = append(paths, p.ImportPath)
		}
	}
	imp := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	slices.Sort(paths)
	var released []*types.Package
	for _, path := range paths {
		pkg, err := imp.Import(path)
		if err != nil {
			return nil, err
		}
		released = append(released, pkg)
	}
	return released, nil
}

// A listedPackage is what go list says of a package.
type listedPackage struct {
	ImportPath, Export, Dir string
	GoFiles                 []string
}

// isReleased reports whether programs outside may rely on the package's names.
func (p *listedPackage) isReleased() (bool, error) {
	holds := func(top string) bool { return strings.HasPrefix(p.ImportPath+"/", module+"/"+top+"/") }
	if isInternal(p.ImportPath) || !slices.ContainsFunc(packages, holds) {
		return false, nil
	}
	const mode = parser.PackageClauseOnly | parser.ParseComments
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, mode)
		if err != nil {
			return false, err
		}
		if strings.Contains(strings.ReplaceAll(file.Doc.Text(), "\n", " "), noPromise) {
			return false, nil
		}
	}
	return true, nil
}

// isInternal reports whether a package is weir's, and closed to programs outside.
func isInternal(path string) bool {
	return strings.HasPrefix(path, module+"/") && strings.Contains(path+"/", "/internal/")
}

// withStderr adds to the error of a command what it wrote about it.
func withStderr(err error) error {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%w: %s", err, cmp.Or(string(bytes.TrimSpace(exit.Stderr)), "no message"))
	}
	return err
}
