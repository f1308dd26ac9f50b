// Command oldweir prints the path of the last release's weir. It builds that unless bin/releases has it.
package main

import (
	"fmt"
	"os"

	"weir/bench/tier"
)

func main() {
	weir, err := tier.LastWeir()
	if err != nil {
		fmt.Fprintln(os.Stderr, "oldweir:", err)
		os.Exit(1)
	}
	fmt.Println(weir)
}
