package main

import (
	"fmt"
	"go/build"
	"maps"
	"os"
	"path"
	"strings"
	"testing"
	"testing/fstest"
)

func TestChangesChooseTheirTests(t *testing.T) {
	const e2e, pkg = "bench/tier/e2e/", "package a\n"
	var many strings.Builder
	for i := range sampleSize + 1 {
		fmt.Fprintf(&many, "func TestMany%d() { story(tier.Edge); cluster() }\n", i)
	}
	now := map[string]string{
		"edge/a_test.go":           pkg + "func TestEdge() {}",
		"edge/keys/a_test.go":      pkg + "func TestKeys() {}",
		e2e + "a_test.go":          pkg + many.String(),
		e2e + "b_test.go":          pkg + "func TestSeek() { seek() }\nfunc TestStart() { start() }\nfunc TestPage() { open(\"testdata/page.html\") }",
		e2e + "c_test.go":          pkg + "func TestLogin() { story(tier.Node) }\nfunc TestNewKey() { story(tier.Node) }\nfunc TestSmokeKeys() { story(tier.Node) }",
		e2e + "d_test.go":          pkg + "func TestAdminLogin() { story(tier.Admin) }\nfunc TestAdminLogout() { story(tier.Admin) }",
		e2e + "subscriber_test.go": pkg + "func TestImport() { story(tier.Admin) }",
		e2e + "helper_test.go":     pkg + "func TestMain() {}\nfunc seek() { wait() }\nfunc cluster() { start() }\nfunc start() { listen() }",
	}
	repository := fstest.MapFS{}
	for file, text := range now {
		repository[file] = &fstest.MapFile{Data: []byte(text)}
	}
	all, err := scan(repository, build.Default)
	if err != nil {
		t.Fatal(err)
	}
	f := func(c changes, want ...string) {
		t.Helper()
		chosen, err := chooseChanged(repository, all, c)
		if err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		chosen.explain(&got)
		want = append(want, "All other long and end-to-end tests are left for make test-all.\n")
		if strings.ReplaceAll(got.String(), "bench/tier/e2e: ", "") != strings.Join(want, "\n") {
			t.Errorf("it chose\n%swant\n%s", &got, strings.Join(want, "\n"))
		}
	}
	// was returns the change of a file that had old in the place of text.
	was := func(file, text, old string) changes {
		return changes{e2e + file: strings.Replace(now[e2e+file], text, old, 1)}
	}
	f(changes{"go.mod": "", "docs/edges.md": ""})
	f(changes{"edge/keys/keys.go": ""}, "edge/keys: all tests", "for the changed product: TestNewKey TestLogin")
	f(changes{"edge/keys/a_test.go": ""}, "edge/keys: all tests")
	f(changes{"edge/testdata/list.m3u8": ""}, "edge: all tests")
	f(changes{"edge/untested/a.go": ""}, "edge: all tests", "for the changed product: TestMany0 TestMany1 TestMany2 TestMany3 TestMany4")
	f(changes{"ui/src/admin/subscribers/list.tsx": ""}, "for the changed product: TestImport TestAdminLogin TestAdminLogout")
	f(was("b_test.go", "{ seek() }", "{ sought() }"), "the changed tests: TestSeek")
	f(was("b_test.go", "{ seek() }", "{ /* once */ seek() }"))
	f(changes{e2e + "b_test.go": "", e2e + "moved_test.go": now[e2e+"b_test.go"]})
	f(changes{e2e + "testdata/page.html": ""}, "the changed tests: TestPage")
	f(was("helper_test.go", "wait", "sleep"), "for the changed helpers: TestSeek")
	f(was("helper_test.go", "listen", "bind"), "for the changed helpers: TestStart TestMany0 TestMany1 TestMany2 TestMany3",
		"left for the tiers (edge): 2 more that may use those helpers")
	for _, c := range []changes{was("helper_test.go", "TestMain() {}", "TestMain() { run() }"), {e2e + "judge/package.json": ""}} {
		f(c, "for the changed helpers: TestMany0 TestMany1 TestMany2 TestMany3 TestMany4",
			"left for the tiers (edge, node, admin): 10 more that may use those helpers")
	}
}

func TestChangesAreFoundWhetherCommittedOrNot(t *testing.T) {
	t.Chdir(t.TempDir())
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(text string, files ...string) {
		for _, file := range files {
			must(nil, os.MkdirAll(path.Dir(file), 0o755))
			must(nil, os.WriteFile(file, []byte(text), 0o644))
		}
	}
	commit := func() {
		must(git("add", "."))
		must(git("-c", "user.name=a", "-c", "user.email=a@example.com", "-c", "commit.gpgsign=false", "commit", "-qm", "a"))
	}
	const edited, deleted, added = "bench/tier/e2e/a_test.go", "bench/tier/e2e/b_test.go", "bench/tier/e2e/c_test.go"
	must(git("init", "-q", "-b", "main"))
	write("old", edited, deleted, "edge/same.go")
	commit()
	write("new", added)
	must(nil, os.Remove(deleted))
	commit()
	write("new", edited, "edge/not added.go")

	got, err := changesSince("HEAD~")
	must(nil, err)
	if want := (changes{edited: "old", deleted: "old", added: "", "edge/not added.go": ""}); !maps.Equal(got, want) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
}
