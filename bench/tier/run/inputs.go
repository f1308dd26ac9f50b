package main

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// inputs reports whether a change to a file can change the result of a part of the release.
type inputs func(file string) bool

// These stand in for the directory of a part that runs the tests of several packages.
const (
	allFiles    = ""
	allPackages = "..." // all files but the manual
)

// judging are the files of this command that decide how a test runs, and whether it has passed.
var judging = []string{
	"bench/tier/run/parts.go",
	"bench/tier/run/report.go",
	"bench/tier/run/resume.go",
	"bench/tier/run/runner.go",
	"bench/tier/run/testcode.go",
	"bench/tier/run/timing.go",
}

func isManual(file string) bool {
	return strings.HasPrefix(file, "docs/") || strings.HasSuffix(file, ".md") || path.Base(file) == "manual.txt"
}

// A source is the commit that is checked out, with the imports of its packages.
type source struct {
	commit      string
	blobs       map[string]string   // Git's mode and hash, by file
	deps        map[string][]string // by directory: all that a package imports, also indirectly
	testImports map[string][]string // by directory: what its tests import directly
}

// readSource reads the working directory, in which all has to be committed.
func readSource() (*source, error) {
	changed, err := changedSince("HEAD")
	if err != nil {
		return nil, err
	}
	if len(changed) > 0 {
		return nil, fmt.Errorf("a release is a commit, so commit or remove %s", strings.Join(changed, ", "))
	}
	commit, err := output("git", "rev-parse", "--short=8", "HEAD")
	if err != nil {
		return nil, err
	}
	s := &source{commit: strings.TrimSpace(commit), blobs: map[string]string{}}
	files, err := output("git", "ls-files", "-z", "--stage")
	if err != nil {
		return nil, err
	}
	for _, entry := range splitAtNULs(files) {
		blob, file, _ := strings.Cut(entry, "\t")
		s.blobs[file] = blob
	}
	s.deps, err = listImports(`{{join .Deps " "}}`)
	if err != nil {
		return nil, err
	}
	s.testImports, err = listImports(`{{join .TestImports " "}} {{join .XTestImports " "}}`)
	return s, err
}

// listImports returns for each package's directory those of weir's packages that a template of go list names.
func listImports(template string) (map[string][]string, error) {
	text, err := output("go", "list", "-e", "-f", "{{.ImportPath}} "+template, "./...")
	if err != nil {
		return nil, err
	}
	imports := map[string][]string{}
	for line := range strings.Lines(text) {
		importer, imported, _ := strings.Cut(strings.TrimPrefix(line, "weir/"), " ")
		for name := range strings.FieldsSeq(imported) {
			if dir, ok := strings.CutPrefix(name, "weir/"); ok {
				imports[importer] = append(imports[importer], dir)
			}
		}
	}
	return imports, nil
}

var startsWeir = regexp.MustCompile(`\btier\.(WithBinary|BinaryKey|Build)\b`)

// inputsOf returns the inputs of a package's tests: its own files, the code that they import or start,
// the pages of the manual and the manifests that they name, and every other file that is not code.
func (s *source) inputsOf(dir string) (inputs, error) {
	switch dir {
	case allFiles:
		return func(string) bool { return true }, nil
	case allPackages:
		return func(file string) bool { return !isManual(file) }, nil
	}
	text, err := goText(dir)
	if err != nil {
		return nil, err
	}
	roots := append([]string{dir}, s.testImports[dir]...)
	if isSuite(dir) || strings.HasPrefix(dir, "bench/load/") || startsWeir.MatchString(text) {
		roots = append(roots, "cmd/weir")
	}
	used := map[string]bool{}
	for _, root := range roots {
		used[root] = true
		for _, dep := range s.deps[root] {
			used[dep] = true
		}
	}
	return func(file string) bool {
		switch {
		case path.Dir(file) == dir, isSuite(dir) && within(file, []string{dir}), slices.Contains(judging, file):
			return true
		case strings.HasSuffix(file, "_test.go"):
			return false
		case strings.HasSuffix(file, ".go"):
			return used[path.Dir(file)]
		case isManual(file):
			return slices.Contains(readingAllPages, dir) || strings.Contains(text, file+`"`)
		case strings.HasPrefix(file, "ui/"):
			return used["ui"]
		case strings.HasPrefix(file, "deploy/kubernetes/"):
			return slices.Contains(readingAllPages, dir) || strings.Contains(text, "deploy/kubernetes")
		}
		return true
	}, nil
}

// goText returns all Go files of a directory as one text.
func goText(dir string) (string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return "", err
	}
	var all strings.Builder
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		all.Write(text)
	}
	return all.String(), nil
}

// fingerprint returns a hash of these inputs and of the release of Go.
func (s *source) fingerprint(isInput inputs) string {
	hash := sha256.New()
	fmt.Fprintln(hash, runtime.Version())
	for _, file := range slices.Sorted(maps.Keys(s.blobs)) {
		if isInput(file) {
			fmt.Fprintln(hash, file, s.blobs[file])
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// unchanged returns an error if one of these inputs is no longer as the commit has it.
func (s *source) unchanged(isInput inputs) error {
	changed, err := changedSince(s.commit)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(changed, isInput); i >= 0 {
		return fmt.Errorf("%s has changed during the run", changed[i])
	}
	return nil
}

func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return string(out), nil
}

func splitAtNULs(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == 0 })
}
