// Command oldweir prints the paths of older weir binaries, one on each line, and builds those that bin/releases lacks.
//
//	go run ./bench/tier/oldweir [VERSION or COMMIT]...
//
// Without arguments it takes all releases of the file RELEASES.
package main

import (
	"fmt"
	"os"

	"weir/bench/tier"
)

func main() {
	if err := printPaths(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "oldweir:", err)
		os.Exit(1)
	}
}

func printPaths(refs []string) error {
	if len(refs) == 0 {
		releases, err := tier.Releases()
		if err != nil {
			return err
		}
		for _, release := range releases {
			refs = append(refs, release.Commit)
		}
	}
	for _, ref := range refs {
		weir, err := tier.Release(ref)
		if err != nil {
			return err
		}
		fmt.Println(weir)
	}
	return nil
}
