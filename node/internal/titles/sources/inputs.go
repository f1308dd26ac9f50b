package sources

import (
	"slices"
	"strings"

	"weir/encoder/input"
	"weir/node/titles/iptv"
)

// indexOf returns which of a channel's inputs is a list's, whatever its options are, or -1.
func indexOf(inputs []string, listed string) int {
	if at := slices.Index(inputs, listed); at >= 0 {
		return at
	}
	return slices.IndexFunc(inputs, func(in string) bool { return iptv.Address(in) == iptv.Address(listed) })
}

// replaced returns inputs with the list's next one in the place of its former one, if the operator has kept that. The
// options that they have added, changed or removed stay so.
func replaced(inputs []string, former, next string) []string {
	at := indexOf(inputs, former)
	if at < 0 {
		return inputs
	}
	_, present := input.Cut(inputs[at])
	_, said := input.Cut(former)
	address, options := input.Cut(next)
	added, removed := without(present, said), without(said, present)
	for _, own := range slices.Concat(added, removed) {
		options = slices.DeleteFunc(options, func(o input.Option) bool { return strings.EqualFold(o.Name, own.Name) })
	}
	inputs[at] = next
	if len(added)+len(removed) > 0 {
		inputs[at] = input.Join(address, append(options, added...)...)
	}
	return inputs
}

func without(options, others []input.Option) []input.Option {
	return slices.DeleteFunc(slices.Clone(options), func(o input.Option) bool { return slices.Contains(others, o) })
}

// adopted does the work of [replaced] for a channel without a record of what its list said. It takes the first input on
// the list's host for the list's, and that input's options for the operator's. If the list's other URLs are unchanged,
// the operator may have edited this one, so the channel gets both.
func adopted(inputs []string, next string, steady bool) []string {
	at := slices.IndexFunc(inputs, func(in string) bool { return iptv.SameStream(in, next) })
	if at < 0 || indexOf(inputs, next) >= 0 {
		return inputs
	}
	if steady && !iptv.SameButForLogin(inputs[at], next) {
		return withBackup(inputs, next)
	}
	return replaced(inputs, iptv.Address(inputs[at]), next)
}

// withBackup returns inputs with a further one, which comes before a slate or a file.
func withBackup(inputs []string, backup string) []string {
	if indexOf(inputs, backup) >= 0 {
		return inputs
	}
	at := len(inputs)
	for at > 1 && !strings.Contains(inputs[at-1], "://") {
		at--
	}
	return slices.Insert(inputs, at, backup)
}
