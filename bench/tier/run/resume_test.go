package main

import (
	"go/build"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestAReleaseRepeatsOnlyTheStoriesThatReachAChange(t *testing.T) {
	r, printed, runs := project(t, map[string]string{longestSuite: `
		func TestDocs(t *testing.T) {
			tier.In(t, tier.Docs)
			if os.Getenv(tier.TiersKey) != "" { ran(t) } // as the manual's audit does
		}
		func TestTimed(t *testing.T) { tier.In(t, tier.Timing); ran(t); t.Log(helper()) }
		func helper() any { return viewer{} }
		type viewer struct{}
		func (viewer) String() string { return "one" }
		func init() { _ = "two" }`})
	f := func(change, want string, green bool) {
		t.Helper()
		commit(t, ": >runs; (cd "+longestSuite+"; "+change+")")
		var err error
		r.all, err = scan(os.DirFS("."), build.Default)
		if err != nil {
			t.Fatal(err)
		}
		parts, err := r.resumable(slices.DeleteFunc(r.parts(), func(p part) bool { return p.dir != longestSuite }))
		if err != nil {
			t.Fatal(err)
		}
		err = release(t.Context(), printed, parts, allParts)
		if (err == nil) != green {
			t.Fatalf("after %s: %v\n%s", change, err, printed)
		}
		if got := strings.ReplaceAll(strings.Join(runs(), " "), ":false", ""); got != want {
			t.Errorf("after %s: ran %q, want %q", change, got, want)
		}
	}
	f("true", "TestDocs TestTimed TestTimed", true)
	f("true", "", true)
	f(`echo '// a comment' >>a_test.go`, "TestDocs", true)
	f("sed -i s/one/1/ a_test.go", "TestDocs TestTimed TestTimed", true)
	f(`echo 'func TestNew(t *testing.T) { ran(t); t.Fail() }' >>a_test.go`, "TestDocs TestNew", false)
	f("sed -i s/two/2/ a_test.go", "TestDocs TestNew TestTimed TestTimed", false)
	f("true", "TestDocs TestNew", false)
	f("sed -i s/Fail/Log/ a_test.go", "TestDocs TestNew", true)
	f("echo >page.html", "TestDocs TestNew TestTimed TestTimed", true)

	// The failure of another story hides neither a figure that no part judges, nor the source of a crash.
	f(`echo 'func TestBar(t *testing.T) { ran(t); tier.AtMost(t, "a", 1, 0) }; func TestLast(t *testing.T) { t.Fail() }' >>a_test.go`, "TestBar TestDocs", false)
	f("sed -i 's/t.Fail()/print(3)/' a_test.go", "TestBar TestDocs", false)
	f("sed -i 's/tier.AtMost(t,/t.Log(/; s/print(3)/panic(3)/' a_test.go", "TestBar TestDocs", false)
	f("sed -i 's/panic(3)/go (func())(nil)()/' a_test.go", "TestBar TestDocs", false) // a fatal error of the runtime
	f("sed -i 's/go (func())(nil)()//' a_test.go", "TestBar TestDocs", true)
}
