// Package parts finds the titles that a title is made of. Encryption and territories pass from those to it.
package parts

import (
	"maps"
	"slices"
	"strings"

	"weir/node/channels"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/playout"
	"weir/origin/policy"
)

// Titles are those of an origin.
type Titles struct {
	Lineup  *channels.Lineup
	Playout *playout.Playout
	Library *film.Library
	Assets  fleet.LocalAssets
}

// Of returns the titles whose media a title has: the programmes of a schedule, the channel of an asset, and the inputs
// that are titles of this origin.
func (t Titles) Of(title string) (parts []string) {
	if name, ok := strings.CutPrefix(title, policy.Video); ok {
		channels := t.Lineup.Origin.CutFrom(name)
		if a, ok := t.Assets.Asset(name); ok {
			channels = append(channels, a.Channel)
		}
		for _, channel := range channels {
			parts = append(parts, policy.Channel+channel)
		}
		return parts
	}
	name := strings.TrimPrefix(title, policy.Channel)
	if t.Playout.Has(name) {
		return t.Playout.Aired(name)
	}
	return t.Lineup.RelayedTitles(name)
}

// Composed returns those for which Of may return any, and the removed videos, which may have been episodes.
func (t Titles) Composed() (titles []string) {
	for _, name := range slices.Concat(t.Playout.Names(), t.Lineup.Added.Names(), slices.Collect(maps.Keys(t.Lineup.Config().Channels.InFile()))) {
		titles = append(titles, policy.Channel+name)
	}
	for _, name := range slices.Concat(t.Library.Removed(), t.Lineup.Origin.RemovedAssets()) {
		titles = append(titles, policy.Video+name)
	}
	for _, a := range t.Assets.Assets() {
		titles = append(titles, policy.Video+a.Asset)
	}
	return titles
}
