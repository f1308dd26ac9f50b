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

	"golang.org/x/sync/errgroup"

	"weir/bench/tier"
)

// A runner turns sets of tests into calls of go test.
type runner struct {
	all    set // every test of the repository
	report *report
	weir   string   // the binary under test
	env    []string // of each call
	inputs *inputs  // nil: no result comes from Go's cache

	interrupted <-chan struct{} // closed by Ctrl-C
}

// A call is how go test is called.
type call struct {
	flags   []string
	env     []string
	race    bool
	atOnce  int    // how many packages run at a time; 0: one
	nice    bool   // at the lowest priority
	variant string // tells this run of a test from its usual one
	tree    string // the repository; "": this one
}

// pooled returns the call that runs more packages at a time than there are cores, since many tests wait.
func pooled() call { return call{atOnce: 2 * cores()} }

// with returns the call with further flags.
func (c call) with(flags ...string) call {
	c.flags = slices.Concat(c.flags, flags)
	return c
}

func (c call) raced() call {
	c.race = true
	return c
}

// short runs the short tests, and then the smoke tests alone on the machine.
func (r *runner) short(tests set) {
	r.report.step("short tests")
	roomy := pooled()
	roomy.env = []string{"GOGC=400"} // most tests have tiny heaps, and would collect garbage all the time
	// The modules beside weir's have only long tests, and large libraries to compile.
	short := tests.without(func(t test) bool { return isModule(t.dir) })
	r.runShort(roomy, short.without(inSuite))
	r.runShort(roomy, short.where(inSuite))
	if r.report.failed() {
		return
	}
	r.report.step("smoke tests")
	r.run(call{flags: []string{"-timeout=10m", "-parallel=6"}}, tests.where(isSmoke))
	r.report.expect(tests.where(isSmoke))
}

func (r *runner) race(tests set) {
	r.report.step("short tests under the race detector")
	r.runShort(pooled().raced(), tests.where(isConcurrent))
}

// raceAll runs the long tests under the race detector too.
func (r *runner) raceAll(tests set) {
	r.report.ignoreFigures = true
	r.run(call{race: true}, tests.where(isUnpooled))
	r.run(call{race: true, atOnce: cores()}, tests.without(isUnpooled))
	r.report.expect(tests, leftToPlainRun)
}

func (r *runner) runShort(c call, tests set) {
	r.run(c.with("-short", "-timeout=20m"), tests)
	r.report.expect(tests, leftToTier, leftToPlainRun)
}

// tiers runs each test of the tiers once.
func (r *runner) tiers(tiers []tier.Name, tests set) {
	if len(tests) == len(r.all) { // else the manual's audit must not expect all of its blocks
		r.env = append(r.env, tier.TiersKey+"="+join(tiers, ","))
	}
	tests = tests.where(func(t test) bool { return t.in(tiers...) })
	schedule(partsOf(tests), func(p part) {
		r.report.step(p.name)
		p.run(r, p.tests)
	})
	r.judgeMissed(tests)
}

// once runs each test once: those of make race under the race detector, and the others without it.
func (r *runner) once(c call, tests set) {
	r.run(c.raced().with("-short"), tests.where(isConcurrent))
	var running errgroup.Group
	running.SetLimit(max(1, c.atOnce))
	for _, dir := range r.largestFirst(tests.where(isConcurrent).dirs()) {
		if names := r.report.leftOut(tests.of(dir)); len(names) > 0 {
			running.Go(func() error {
				r.goTest(c, []string{dir}, "-run", exactly(names))
				return nil
			})
		}
	}
	_ = running.Wait() // the report has the failures
	r.run(c, tests.without(isConcurrent))
	r.report.expect(tests)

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
	if c.atOnce > 0 && len(together) > 0 {
		r.goTest(c, r.largestFirst(together), "-p", fmt.Sprint(c.atOnce))
		return
	}
	for _, dir := range together { // -p 1 would also compile on one core
		r.goTest(c, []string{dir})
	}
}

// largestFirst sorts packages so that no large one is left to run alone at the end.
func (r *runner) largestFirst(dirs []string) []string {
	slices.SortStableFunc(dirs, func(a, b string) int { return cmp.Compare(len(r.all.of(b)), len(r.all.of(a))) })
	return dirs
}

func (r *runner) complete(tests set, dir string) bool {
	return len(tests.of(dir)) == len(r.all.of(dir))
}

// goTest calls go test for packages of one module, and hands its events to the report.
func (r *runner) goTest(c call, dirs []string, flags ...string) {
	if r.isInterrupted() {
		return
	}
	args := []string{"go", "test", "-json", "-vet=off", "-timeout=45m"}
	// Without a seed, rapid's property tests draw another one in each run.
	env := []string{"CGO_ENABLED=0", "RAPID_SEED=" + cmp.Or(os.Getenv("RAPID_SEED"), "1"), "RAPID_NOFAILFILE=true"}
	if c.race {
		args = append(args, "-race")
		env = append(env, "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0")
	}
	env = slices.Concat(env, r.env, c.env)
	switch {
	case r.inputs == nil:
		args = append(args, "-count=1")
	case slices.ContainsFunc(dirs, isSuite):
		args = append(args, r.inputs.suiteFlag(env))
	default:
		args = append(args, keyFlag())
		env = append(env, r.inputs.path())
	}
	if c.nice {
		args = niced(args)
		args = append(args, "-timeout=3h") // the other tests may leave these almost no CPU time
	}
	module := "."
	if isModule(dirs[0]) {
		module = dirs[0]
	}
	for _, dir := range dirs {
		args = append(args, "./"+strings.TrimPrefix(dir, module))
	}
	cmd := exec.Command(args[0], slices.Concat(args[1:], c.flags, flags)...)
	cmd.Dir = filepath.Join(c.tree, module)
	cmd.Env = slices.Concat(os.Environ(), env, []string{tier.BinaryKey + "=" + r.weir})
	cmd.Stderr = r.report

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

func (r *runner) isInterrupted() bool {
	select {
	case <-r.interrupted:
		return true
	default:
		return false
	}
}

// niced returns a command line that runs at the lowest priority.
func niced(args []string) []string { return append([]string{"nice", "-n", "19"}, args...) }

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

func cores() int { return runtime.GOMAXPROCS(0) }
