package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"

	"weir/bench/tier"
)

// A runner turns sets of tests into calls of go test.
type runner struct {
	all    set // every test of the repository
	report *report
	env    []string // of each call

	interrupted <-chan struct{} // closed by Ctrl-C
}

// A call is how go test is called.
type call struct {
	flags   []string
	env     []string
	race    bool
	nice    bool   // at the lowest priority
	variant string // tells this run of a test from its usual one
	tree    string // the repository; "": this one
}

// short runs the short tests, and then the smoke stories alone on the machine.
func (r *runner) short(tests set) {
	r.report.step("short tests")
	// Most tests have tiny heaps, and would collect garbage all the time.
	roomy := call{env: []string{"GOGC=400"}}
	// The modules beside weir's have only long tests, and large libraries to compile.
	r.runShort(roomy, tests.where(func(t test) bool { return !isModule(t.dir) }))
	if r.report.failed() {
		return
	}
	r.report.step("smoke stories")
	r.run(call{flags: []string{"-timeout=10m", "-parallel=6"}}, tests.where(isSmoke))
	r.report.expect(tests.where(isSmoke))
}

func (r *runner) race(tests set) {
	r.report.step("short tests under the race detector")
	r.runShort(call{race: true}, tests.where(func(t test) bool { return within(t.dir, concurrent) }))
}

func (r *runner) runShort(c call, tests set) {
	c.flags = []string{"-short", "-timeout=20m", "-p", twiceTheCores()}
	r.run(c, tests)
	r.report.expect(tests, leftToTier, leftToPlainRun)
}

// tiers runs each test of the tiers once. Tests on the real clock take turns, by suite. Those that
// only compute run beside them.
func (r *runner) tiers(tiers []tier.Name, tests set) {
	if len(tests) == len(r.all) { // else the manual's audit must not expect all of its blocks
		r.env = append(r.env, tier.TiersKey+"="+join(tiers, ","))
	}
	tests = tests.where(func(t test) bool { return t.in(tiers...) })
	packages := tests.where(func(t test) bool { return !isSuite(t.dir) })

	var beside sync.WaitGroup
	beside.Go(func() { r.whole(call{nice: true}, packages.where(isPatient)) })
	for _, s := range suites {
		if stories := tests.of(s.dir); len(stories) > 0 {
			r.report.step(s.dir)
			r.stories(s, stories)
		}
	}
	r.report.step("packages")
	for _, dir := range unpooled {
		r.whole(call{}, packages.of(dir))
	}
	r.whole(call{flags: []string{"-p", twiceTheCores()}}, packages.where(func(t test) bool { return !isPatient(t) && !isUnpooled(t) }))
	beside.Wait()
	r.report.expect(tests)
}

func (r *runner) stories(s suite, tests set) {
	flags := []string{"-parallel", fmt.Sprint(s.parallel)}
	if s.dir == longestSuite {
		flags = append(flags, "-timeout=2h")
	}
	r.run(call{flags: flags}, tests)
}

// whole runs tests under the race detector, then without it those that ask for that, then the
// variants of their packages.
func (r *runner) whole(c call, tests set) {
	raced := c
	raced.race = true
	r.run(raced, tests)
	for _, dir := range tests.dirs() {
		if names := r.report.unraced(dir); len(names) > 0 {
			r.goTest(c, []string{dir}, "-run", exactly(names))
		}
	}
	for _, v := range variants {
		if len(tests.of(v.dir)) > 0 && r.complete(tests, v.dir) {
			c.variant = v.name
			r.goTest(c, []string{v.dir}, v.flags...)
		}
	}
}

// run calls go test once for all complete packages among tests, and once for each of the others.
func (r *runner) run(c call, tests set) {
	var together []string
	for _, dir := range tests.dirs() {
		if r.complete(tests, dir) {
			together = append(together, dir)
		} else {
			r.goTest(c, []string{dir}, "-run", exactly(tests.of(dir).names()))
		}
	}
	r.largestFirst(together)
	if len(together) > 0 {
		r.goTest(c, together)
	}
}

// largestFirst sorts packages so that no large one is left to run alone at the end.
func (r *runner) largestFirst(dirs []string) {
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(len(r.all.of(b)), len(r.all.of(a))) })
}

func (r *runner) complete(tests set, dir string) bool {
	return len(tests.of(dir)) == len(r.all.of(dir))
}

// goTest calls go test for packages of one module, and hands its events to the report.
func (r *runner) goTest(c call, dirs []string, flags ...string) {
	select {
	case <-r.interrupted:
		return
	default:
	}
	args := []string{"go", "test", "-json", "-count=1", "-vet=off", "-timeout=45m"}
	// Without a seed, rapid's property tests draw another one in each run.
	env := []string{"CGO_ENABLED=0", "RAPID_SEED=" + cmp.Or(os.Getenv("RAPID_SEED"), "1"), "RAPID_NOFAILFILE=true"}
	if c.race {
		args = append(args, "-race")
		env = append(env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0")
	}
	if c.nice {
		args = append([]string{"nice", "-n", "19"}, args...)
		args = append(args, "-timeout=3h") // the other tests may leave these almost no processor time
	}
	module := "."
	if isModule(dirs[0]) {
		module = dirs[0]
	}
	for _, dir := range dirs {
		args = append(args, "./"+strings.TrimPrefix(dir, module))
	}
	cmd := exec.Command(args[0], slices.Concat(args[1:], c.flags, flags)...)
	cmd.Dir, cmd.Env, cmd.Stderr = filepath.Join(c.tree, module), slices.Concat(os.Environ(), env, r.env, c.env), os.Stderr

	events, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	explained := false
	if err == nil {
		explained = r.report.read(events, c.variant)
		err = cmd.Wait()
	}
	if err != nil && !explained {
		r.report.fail(fmt.Sprintf("go test %s: %v", strings.Join(dirs, " "), err))
	}
}

// exactly returns the pattern for go test -run that matches these tests and subtests.
func exactly(names []string) string {
	var patterns []string
	for _, name := range names {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}

func isModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}

// twiceTheCores is how many packages run at once: many of their tests wait.
func twiceTheCores() string { return fmt.Sprint(2 * runtime.GOMAXPROCS(0)) }
