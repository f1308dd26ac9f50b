package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"weir/bench/tier"
)

// inputs are checksums of what tests depend on unseen by Go's cache. That knows a test's code, and the files and
// variables that it has read. It does not know the programs that the test has started, nor what those have read.
type inputs struct {
	tools    string // the programs on the PATH, and the checkout's scripts, pages and data
	checkout string // those and all other files, since weir is built from them
}

// readInputs sums up the working directory and the directories on the PATH. Like Go, it goes by sizes and dates.
func readInputs() (*inputs, error) {
	tools := sha256.New()
	source := sha256.New()
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		entries, _ := os.ReadDir(dir) // a PATH may name what does not exist
		for _, entry := range entries {
			describe(tools, filepath.Join(dir, entry.Name()))
		}
	}
	err := eachFile(os.DirFS("."), func(file string) error {
		if slices.Contains([]string{".go", ".md"}, path.Ext(file)) {
			describe(source, file)
		} else {
			describe(tools, file)
		}
		return nil
	})
	return &inputs{tools: fmt.Sprintf("%x", tools.Sum(nil)), checkout: fmt.Sprintf("%x", source.Sum(tools.Sum(nil)))}, err
}

// describe writes the name, mode, size and date of a file, or of the file that a link leads to.
func describe(w io.Writer, file string) {
	if info, err := os.Stat(file); err == nil && !info.IsDir() {
		fmt.Fprintln(w, file, info.Mode(), info.Size(), info.ModTime().UnixNano())
	}
}

// path returns the tests' PATH, whose last entry is no directory but a checksum. A test reads the PATH to start a
// program, and so Go runs it again when a tool has changed. Other tests keep their results.
func (in *inputs) path() string {
	return "PATH=" + os.Getenv("PATH") + string(os.PathListSeparator) + filepath.Join(os.DevNull, in.tools)
}

// unseenVariable matches the user's variables that tests obey, and that Go may not see them read: it notes nothing before
// the first test starts, and nothing that the runtime reads.
var unseenVariable = regexp.MustCompile(`^(WEIR_\w+|RAPID_\w+|TZ|GOMAXPROCS|GOGC|GOMEMLIMIT)=`)

// keyFlag returns a flag that skips no test, but makes those variables and more inputs part of the key of a result.
func keyFlag(more ...any) string {
	users := slices.DeleteFunc(os.Environ(), func(v string) bool { return !unseenVariable.MatchString(v) })
	slices.Sort(users)
	return fmt.Sprintf("-skip=%s%x", tier.InputsPrefix, sha256.Sum256(fmt.Append(nil, users, more)))
}

// suiteFlag returns the keyFlag by which any change runs a suite again. Go does not see what a suite reads in TestMain or
// in its namespaces, such as the variables in env.
func (in *inputs) suiteFlag(env []string) string { return keyFlag(in.checkout, env) }

// eachFile visits the files of a checkout, without what is installed there or left by tests.
func eachFile(repository fs.FS, visit func(file string) error) error {
	return fs.WalkDir(repository, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !entry.IsDir():
			return visit(file)
		case file == "bin" || slices.Contains([]string{".git", "node_modules", "artefacts"}, entry.Name()):
			return fs.SkipDir
		}
		return nil
	})
}
