package manual

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
)

const (
	// ledgerKey names the file in which tests note the blocks that they have run, a line for each.
	// It is a file because a test may run in another process than its Audit.
	ledgerKey = "WEIR_MANUAL_LEDGER"
	// debtsFile lists the blocks that the package beside it runs.
	debtsFile = "manual.txt"
	// home is the package that runs all blocks which no other lists.
	home = "bench/tier/manual"
)

// Use returns the text of the one block that matches as for [Page.All]. The block counts as run
// unless the test fails.
func Use(t testing.TB, page, language, hint string) string {
	t.Helper()
	b := Read(t, page).Block(t, language, hint)
	credit(t, b)
	return b.Text
}

// UseAll is [Use] for all blocks that match.
func UseAll(t testing.TB, page, language, hint string) []Block {
	t.Helper()
	found := Read(t, page).All(language, hint)
	if len(found) == 0 {
		t.Fatalf("%s has no %s block below or with %q", page, language, hint)
	}
	credit(t, found...)
	return found
}

// credit notes blocks in the ledger when the test has ended, unless it has failed.
func credit(t testing.TB, blocks ...Block) {
	t.Helper()
	name := os.Getenv(ledgerKey)
	if name == "" {
		t.Fatal("this package's TestMain must call manual.Audit")
	}
	t.Cleanup(func() {
		if t.Failed() {
			return
		}
		f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		for _, b := range blocks {
			if _, err := fmt.Fprintln(f, b); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// Audit runs the tests of a package and returns their exit code, or 1 if they have left out a block
// that the package has to run. Under -short it demands none; with -run or -skip, only in the docs tier.
func Audit(run func() int) int {
	if os.Getenv(ledgerKey) != "" { // the process that started this one audits
		return run()
	}
	code, err := audit(run)
	if err != nil {
		fmt.Fprintln(os.Stderr, "manual:", err)
		return 1
	}
	return code
}

func audit(run func() int) (code int, err error) {
	here, err := packageDir()
	if err != nil {
		return 0, err
	}
	owed, err := debts(os.DirFS(Root()))
	if err != nil {
		return 0, err
	}
	ledger, err := os.CreateTemp("", "weir-manual-ledger-")
	if err != nil {
		return 0, err
	}
	defer os.Remove(ledger.Name())
	defer ledger.Close()
	if err := os.Setenv(ledgerKey, ledger.Name()); err != nil {
		return 0, err
	}
	flag.Parse()
	code = run()
	if code != 0 || testing.Short() || flagValue("test.list") != "" {
		return code, nil
	}
	noted, err := os.ReadFile(ledger.Name())
	if err != nil {
		return 0, err
	}
	// For the docs tier the runner selects every test that runs a block.
	docs := slices.Contains(strings.Split(os.Getenv(tier.TiersKey), ","), string(tier.Docs))
	whole := docs || selectsAll(flagValue("test.run"), flagValue("test.skip"))
	ran := strings.Fields(string(noted))
	for _, b := range owed[here] {
		if !slices.Contains(ran, b.String()) && (whole || strings.Contains(string(noted), b.Page+":")) {
			first, _, _ := strings.Cut(b.Text, "\n")
			fmt.Printf("%s: no test of %s has run this block: %.60s\n", b, here, first)
			if whole {
				code = 1
			}
		}
	}
	return code, nil
}

// selectsAll reports whether these values of -run and -skip leave out no test.
func selectsAll(run, skip string) bool {
	return run == "" && (skip == "" || strings.HasPrefix(skip, tier.InputsPrefix))
}

func flagValue(name string) string { return flag.Lookup(name).Value.String() }

// packageDir returns the working directory, from the root of the repository.
func packageDir() (string, error) {
	dir, err := os.Getwd()
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return "", err
	}
	root, err := filepath.EvalSymlinks(Root())
	if err != nil {
		return "", err
	}
	return filepath.Rel(root, dir)
}

// debts returns the blocks that each package has to run, by its directory.
func debts(root fs.FS) (map[string][]Block, error) {
	all, err := pages(root)
	if err != nil {
		return nil, err
	}
	owed, listed := map[string][]Block{}, map[Block]bool{}
	for _, pattern := range []string{"*/*/", "*/*/*/"} {
		lists, err := fs.Glob(root, pattern+debtsFile)
		if err != nil {
			return nil, err
		}
		for _, list := range lists {
			text, err := fs.ReadFile(root, list)
			if err != nil {
				return nil, err
			}
			dir := path.Dir(list)
			for line := range strings.Lines(string(text)) {
				line = strings.TrimSpace(line)
				if line == "" || line[0] == '#' {
					continue
				}
				words := append(strings.SplitN(line, " ", 3), "", "")
				var found []Block
				if i := slices.IndexFunc(all, func(p Page) bool { return p.Name == words[0] }); i >= 0 {
					found = all[i].All(words[1], words[2])
				}
				if len(found) == 0 {
					return nil, fmt.Errorf("%s: no block matches %q", list, line)
				}
				for _, b := range found {
					owed[dir], listed[b] = append(owed[dir], b), true
				}
			}
		}
	}
	for _, p := range all {
		for _, b := range p.All("", "") {
			if !listed[b] {
				owed[home] = append(owed[home], b)
			}
		}
	}
	return owed, nil
}
