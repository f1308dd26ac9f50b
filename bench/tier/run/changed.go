package main

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
)

// sampleSize is how many of a suite's tests run for its changed helpers, and how many end-to-end tests run for the changed
// product. All tests of a suite may use one helper or one package, and together they take too long.
const sampleSize = 5

// changes has the files that differ from a commit. For the Go files of suites it has their text in that commit.
type changes map[string]string

// changesSince returns what differs from a commit, whether committed or not.
func changesSince(base string) (changes, error) {
	tracked, err := git("diff", "-z", "--name-status", "--no-renames", "--end-of-options", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	isNUL := func(r rune) bool { return r == 0 }
	all := changes{}
	for _, file := range strings.FieldsFunc(untracked, isNUL) {
		all[file] = ""
	}
	for entry := range slices.Chunk(strings.FieldsFunc(tracked, isNUL), 2) {
		status, file := entry[0], entry[1]
		all[file] = ""
		if status == "A" || !isSuiteSource(file) {
			continue
		}
		all[file], err = git("cat-file", "blob", base+":"+file)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func git(args ...string) (string, error) {
	cmd := exec.Command("git", args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}

func isSuiteSource(file string) bool { return isSuite(path.Dir(file)) && path.Ext(file) == ".go" }

// byPackage gives each file to the nearest directory above it that has tests.
func (c changes) byPackage(dirs []string) map[string]changes {
	packages := map[string]changes{}
	for file, before := range c {
		dir := path.Dir(file)
		for dir != "." && !slices.Contains(dirs, dir) {
			dir = path.Dir(dir)
		}
		if dir == "." {
			continue
		}
		if packages[dir] == nil {
			packages[dir] = changes{}
		}
		packages[dir][file] = before
	}
	return packages
}

// A choice is what make changed runs of one package.
type choice struct {
	dir     string
	changed set // of a suite the changed tests, and otherwise all
	sample  set // the tests of a suite that check its changed helpers
	left    set // the other tests that use those helpers
	related set // the tests of a suite that check the changed product
}

type choices []choice

// chooseChanged returns the tests of the changed packages, and of a suite only those that the changes concern.
func chooseChanged(repository fs.FS, all set, c changes) (chosen choices, err error) {
	packages := c.byPackage(all.dirs())
	for _, dir := range slices.Sorted(maps.Keys(packages)) {
		next := choice{dir: dir, changed: all.of(dir)}
		if isSuite(dir) {
			next, err = chooseOfSuite(repository, all.of(dir), packages[dir])
			if err != nil {
				return nil, err
			}
		}
		chosen = append(chosen, next)
	}
	ofProduct := related(all, c).without(chosen.tests().has)
	for _, dir := range ofProduct.dirs() {
		chosen = append(chosen, choice{dir: dir, related: ofProduct.of(dir)})
	}
	return chosen, nil
}

func chooseOfSuite(repository fs.FS, tests set, c changes) (choice, error) {
	dir := tests[0].dir
	source, err := readSuite(repository, dir)
	if err != nil {
		return choice{}, err
	}
	changed, err := source.changedNames(c)
	if err != nil {
		return choice{}, err
	}
	isChanged := func(t test) bool { return slices.Contains(changed, t.name) }
	chosen := choice{dir: dir, changed: tests.where(isChanged)}
	others := tests.without(isChanged)

	var users set
	for _, name := range source.users(changed) {
		users = append(users, others.where(func(t test) bool { return t.name == name })...)
	}
	// TestMain, and a file that the source does not name, may concern any test.
	if len(users)+len(chosen.changed) == 0 && (len(changed) > 0 || len(c.dataFiles()) > 0) {
		users = others
	}
	n := min(sampleSize, len(users))
	chosen.sample = users[:n]
	chosen.left = users[n:]
	return chosen, nil
}

// dataFiles returns those files that are not the source of a suite.
func (c changes) dataFiles() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c)), isSuiteSource)
}

func (cs choices) tests() (tests set) {
	for _, c := range cs {
		tests = slices.Concat(tests, c.changed, c.sample, c.related)
	}
	return tests
}

// explain prints what runs beside the tests of make test, and what does not.
func (cs choices) explain(out io.Writer) {
	for _, c := range cs {
		if !isSuite(c.dir) {
			fmt.Fprintf(out, "%s: all tests\n", c.dir)
			continue
		}
		if len(c.changed) > 0 {
			fmt.Fprintf(out, "%s: the changed tests: %s\n", c.dir, strings.Join(c.changed.names(), " "))
		}
		if len(c.sample) > 0 {
			fmt.Fprintf(out, "%s: for the changed helpers: %s\n", c.dir, strings.Join(c.sample.names(), " "))
		}
		if len(c.related) > 0 {
			fmt.Fprintf(out, "%s: for the changed product: %s\n", c.dir, strings.Join(c.related.names(), " "))
		}
		if len(c.left) > 0 {
			fmt.Fprintf(out, "%s: left for the tiers (%s): %d more that may use those helpers\n", c.dir, join(c.left.tiers(), ", "), len(c.left))
		}
	}
	fmt.Fprintln(out, "All other long and end-to-end tests are left for make test-all.")
}

// changedSince runs make test and the tests of what differs from a commit.
func (r *runner) changedSince(base string, tests set) error {
	c, err := changesSince(base)
	if err != nil {
		return fmt.Errorf("list the changes since %q (BASE): %w", base, err)
	}
	chosen, err := chooseChanged(os.DirFS("."), tests, c)
	if err != nil {
		return err
	}
	explain := func() {
		r.report.step("chosen for the changes since " + base)
		chosen.explain(r.report)
	}
	explain()
	if err := installTools(chosen.tests()); err != nil {
		return err
	}
	r.shortAnd(chosen.tests(), tests)
	explain() // the first one has scrolled away
	return nil
}

// installTools installs what these tests need.
func installTools(tests set) error {
	cmd := exec.Command(".ci/deps", strings.Fields(join(tests.tiers(), " "))...)
	cmd.Stdin = os.Stdin // for sudo
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("install the tools of the chosen tests: %w", err)
	}
	return nil
}
