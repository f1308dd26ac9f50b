package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"weir/bench/tier"
)

// printChanged prints the tiers for all that differs from a commit, whether committed or not.
func printChanged(base string) error {
	files, err := changedSince(base)
	if err != nil {
		return fmt.Errorf("list the changes since %q (BASE): %w", base, err)
	}
	fmt.Println(join(pick(files), " "))
	return nil
}

// changedSince returns the files that differ from a commit, whether committed or not.
func changedSince(base string) (files []string, err error) {
	for _, args := range [][]string{
		{"diff", "-z", "--name-only", "--no-renames", "--end-of-options", base, "--"},
		{"ls-files", "-z", "--others", "--exclude-standard"},
	} {
		git := exec.Command("git", args...)
		git.Stderr = os.Stderr
		out, err := git.Output()
		if err != nil {
			return nil, fmt.Errorf("git %s: %w", args[0], err)
		}
		files = append(files, strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })...)
	}
	return files, nil
}

// pick returns the tiers that changes to files call for.
func pick(files []string) []tier.Name {
	return slices.DeleteFunc(areas(), func(area tier.Name) bool {
		return !slices.ContainsFunc(files, func(file string) bool {
			tiers := tiersOf(file)
			return tiers == nil || slices.Contains(tiers, area)
		})
	})
}
