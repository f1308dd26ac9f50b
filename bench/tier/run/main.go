// Command run runs weir's tests for the Makefile, from the root of the repository.
//
//	run short           the short tests of every package, then the smoke tests
//	run race            the short tests of the concurrent packages, under the race detector
//	run tiers TIER...   each test of these tiers once
//	run ffmpeg DIR...   the tests that start FFmpeg, with the one in each of these directories
//	run timing          the tests that measure, against this tree and against the last release
//	run all             the linters and each test once, as a table of parts
//	run release         all that a release needs, as such a table
//	run periodic        the checks that take long and seldom find a fault, as such a table
//
// For the first three, Go's cache chooses what runs again. The others read nothing of earlier runs.
//
// It builds weir once for all tests, and ends with the slowest tests and the counts. The flag -run
// takes a regular expression, and leaves out the tests whose names do not match. For a table it also
// chooses parts and packages.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"go/build"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"

	"weir/bench/tier"
)

const commands = "short, race, tiers, ffmpeg, timing, all, release, periodic"

func main() {
	only := flag.String("run", "", "run only the tests whose names match this regular expression")
	flag.Parse()
	// The inputs are read before weir is built. Else a file that is saved during the build would pass as tested.
	var in *inputs
	// A binary that the user has named is not built from the checkout.
	if slices.Contains([]string{"short", "race", "tiers"}, flag.Arg(0)) && os.Getenv(tier.BinaryKey) == "" {
		var err error
		in, err = readInputs()
		if err != nil {
			os.Exit(exitCode(err))
		}
	}
	os.Exit(tier.WithBinary(func(weir string) int { return exitCode(run(weir, in, *only, flag.Args())) }))
}

func exitCode(err error) int {
	if err != nil {
		fmt.Fprintln(os.Stderr, "tests:", err)
		return 1
	}
	return 0
}

func run(weir string, in *inputs, only string, args []string) error {
	if len(args) == 0 {
		return errors.New("name what to run: " + commands)
	}
	pattern, err := regexp.Compile(only)
	if err != nil {
		return fmt.Errorf("-run: %w", err)
	}
	all, err := scan(os.DirFS("."), build.Default)
	if err != nil {
		return err
	}
	// Ctrl-C reaches go test by itself. The runner stays to remove its files.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	r := &runner{interrupted: ctx.Done(), all: all, report: newReport(os.Stdout), weir: weir, inputs: in}
	tests := all.where(func(t test) bool { return pattern.MatchString(t.name) })

	switch args[0] {
	case "short":
		r.short(tests)
	case "race":
		r.race(tests)
	case "tiers":
		tiers, err := parseTiers(args[1:])
		if err != nil {
			return err
		}
		r.tiers(tiers, tests)
	case "ffmpeg":
		r.ffmpeg(args[1:], tests)
	case "timing":
		r.timing(tests)
	case "all":
		return errors.Join(runChecklist(r, "bin/test-all", choose(allParts(all), pattern)), context.Cause(ctx))
	case "release":
		return errors.Join(runChecklist(r, "bin/release", choose(releaseParts(all), pattern)), context.Cause(ctx))
	case "periodic":
		return errors.Join(runChecklist(r, "bin/periodic", choose(periodicParts(all), pattern)), context.Cause(ctx))
	default:
		return fmt.Errorf("%q is none of: %s", args[0], commands)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return r.report.close()
}

func parseTiers(words []string) (tiers []tier.Name, err error) {
	for _, word := range words {
		if !slices.Contains(areas(), tier.Name(word)) {
			return nil, fmt.Errorf("%q is none of the tiers %s", word, join(areas(), ", "))
		}
		tiers = append(tiers, tier.Name(word))
	}
	return tiers, nil
}

func join(tiers []tier.Name, separator string) string {
	var words []string
	for _, name := range tiers {
		words = append(words, string(name))
	}
	return strings.Join(words, separator)
}
