package usage

import (
	"slices"

	"github.com/alecthomas/kong"
)

// commands returns the commands directly below n that users see.
func commands(n *kong.Node) []*kong.Node {
	return slices.DeleteFunc(slices.Clone(n.Children), func(c *kong.Node) bool { return c.Hidden })
}

// flags returns the flags of n that users see: its own, then those of the commands above it.
func flags(n *kong.Node) (all []*kong.Flag) {
	for ; n != nil; n = n.Parent {
		all = append(all, n.Flags...)
	}
	return slices.DeleteFunc(all, func(f *kong.Flag) bool { return f.Hidden })
}

func takesValue(f *kong.Flag) bool { return !f.IsBool() && !f.IsCounter() }
