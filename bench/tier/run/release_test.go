package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// commit runs a script in the project, and commits what it has changed.
func commit(t *testing.T, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script+`
		printf 'bin\nruns\n' >.gitignore
		git init -q
		git add -A
		git -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m a`)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

var allParts = regexp.MustCompile("")

func TestAReleaseRepeatsOnlyWhatAChangeConcerns(t *testing.T) {
	project(t, map[string]string{"cache": "", "edge": `const dir = "deploy/kubernetes"`, "token": `const page = "docs/tokens.md"`, "bench/tier/e2e": "", "bench/tier/manual": ""})
	var ran []string
	var parts []part
	for _, dir := range []string{"cache", "edge", "token", "bench/tier/e2e", "bench/tier/manual"} {
		parts = append(parts, part{row: dir, dir: dir, run: func(io.Writer) error {
			ran = append(ran, strings.TrimPrefix(dir, "bench/tier/"))
			return nil
		}})
	}
	f := func(change, want string) {
		t.Helper()
		commit(t, change)
		ran = nil
		if err := release(t.Context(), io.Discard, parts, allParts); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(ran, " "); got != want {
			t.Errorf("after %s: ran %q, want %q", change, got, want)
		}
	}
	f(`mkdir -p ui/src docs
		echo 'package a' | tee cache/a.go ui/a.go
		echo 'package a; import _ "weir/cache"' >edge/a.go
		echo 'package main; import (_ "weir/edge"; _ "weir/ui")' >cmd/weir/a.go`, "cache edge token e2e manual")
	f("true", "")
	f("echo >>cache/a_test.go", "cache")
	f("echo >>cache/a.go", "cache edge e2e manual")
	f("echo >>ui/src/a.ts", "e2e manual")
	f("echo >>docs/edges.md", "manual")
	f("echo >>docs/tokens.md", "token manual")
	f("rm docs/tokens.md", "token manual")
	f("mkdir -p deploy/kubernetes; echo >deploy/kubernetes/a.yaml", "edge manual")
	f("echo >>bench/tier/tier.go", "cache edge token e2e manual")
	f("echo >>go.mod", "cache edge token e2e manual")
}

func TestAReleaseContinuesAfterAFailureAndAnInterruption(t *testing.T) {
	project(t, nil)
	commit(t, "true")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var ran string
	var parts []part
	for _, name := range []string{"a", "b", "c", "d"} {
		parts = append(parts, part{row: name, run: func(io.Writer) error {
			ran += name
			switch ran {
			case "ab":
				return errors.New("a stall")
			case "abc":
				interrupt()
			}
			return nil
		}})
	}
	f := func(ctx context.Context, chosen, wantRan string, green bool, lines ...string) {
		t.Helper()
		printed := new(strings.Builder)
		err := release(ctx, printed, parts, regexp.MustCompile(chosen))
		if ran != wantRan || (err == nil) != green {
			t.Errorf("ran %s with the error %v, want %s", ran, err, wantRan)
		}
		says(t, printed, lines...)
	}
	f(ctx, "", "abc", false, "FAILED: b: bin/release/b.1.log", "\nc                open    0 of 1")
	f(t.Context(), "d", "abcd", false)
	f(t.Context(), "", "abcdbc", true, "b has also failed with this code: bin/release/b.1.log")
}

func TestAVerdictIsOnlyForCommittedCode(t *testing.T) {
	project(t, nil)
	commit(t, "true")
	edits := part{row: "a", run: func(io.Writer) error { return os.WriteFile("new.txt", nil, 0o644) }}
	for _, want := range []string{"new.txt has changed during the run\n1 of 1 parts have not passed", "commit or remove new.txt"} {
		if err := release(t.Context(), io.Discard, []part{edits}, allParts); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestAReleaseRunsEachTestAndJudgesItsFigures(t *testing.T) {
	tests := mixed()
	tests["token"] = `func TestSlow(t *testing.T) { tier.In(t, tier.Timing); tier.AtMost(t, "stalls", 1, 0) }`
	r, printed, runs := project(t, tests)
	commit(t, "true")
	if release(t.Context(), printed, r.parts(), regexp.MustCompile("^packages|e2e|^timing")) == nil {
		t.Error("the table is green")
	}
	want := []string{"TestBytes:false", "TestLong:true", "TestQuick:true", "TestSizes/large_(1+):false", "TestSizes/small:true", "TestSmoke:false", "TestStory:false"}
	if got := runs(); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
	says(t, printed, "ok      3 of 3", "FAILED: timing token TestSlow: ", "packages: skipped: cache TestOtherTier")
}
