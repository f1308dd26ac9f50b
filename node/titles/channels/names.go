package channels

import (
	"maps"
	"slices"
)

// APINames returns the channels that the API has added or given a schedule.
func (l *Lineup) APINames() []string { return append(l.Added.Names(), l.Stored.names(l.Config())...) }

// IsFromAPI reports whether a channel is among APINames.
func (l *Lineup) IsFromAPI(name string) bool {
	_, scheduled := l.Stored.inForce(l.Config(), name)
	return scheduled || l.Added.Definition(name) != nil
}

// UndefinedNames returns the channels that are listed also without a definition: they run, or have a stored schedule.
func (l *Lineup) UndefinedNames() map[string]bool {
	names := append(l.Origin.RunningChannels(), l.Stored.names(l.Config())...)
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// allNames returns the channels of an origin, in order.
func (l *Lineup) allNames() []string { return l.NamesWith(l.UndefinedNames()) }

// NamesWith returns the channels of the config file and of the API, and some others, in order.
func (l *Lineup) NamesWith(others map[string]bool) []string {
	names := slices.AppendSeq(l.Added.Names(), l.Config().Channels.NamesInFile())
	return distinct(slices.AppendSeq(names, maps.Keys(others)))
}

// Differing returns the names that are in only one of two sets.
func Differing(a, b map[string]bool) (names []string) {
	for name := range a {
		if !b[name] {
			names = append(names, name)
		}
	}
	for name := range b {
		if !a[name] {
			names = append(names, name)
		}
	}
	return names
}

// distinct sorts names, and returns each once.
func distinct(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
