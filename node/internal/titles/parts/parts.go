// Package parts finds the titles that a title is made of. Encryption and territories pass from those to it.
package parts

import (
	"slices"
	"strings"
	"sync"

	"weir/node/titles/channels"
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

// An Index knows which titles have parts, and when those change. Asking it costs the same however many titles there are,
// while none changes. The zero Index is ready, and is safe for concurrent use.
type Index struct {
	mu        sync.Mutex // guards the rest
	relays    channels.RelayIndex
	from      sources
	schedules []string
	revision  uint64
	composed  []string // nil: it is out of date
}

// sources identifies the state of all that decides about parts, besides the lists of channels.
type sources struct {
	videos, assets, airings uint64
	restreams               *channels.Restreams
}

// Revision rises whenever [Titles.Of], [Index.Composed] or [channels.Lineup.Restreams] may have another result.
func (x *Index) Revision(t Titles) uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update(t)
	return x.revision
}

// update follows the changes. The caller holds x.mu.
func (x *Index) update(t Titles) {
	from := sources{t.Library.Revision(), t.Assets.AssetsRevision(), t.Playout.Revision(), t.Lineup.Restreams()}
	schedules := t.Playout.Names()
	if x.relays.Update(t.Lineup) || from != x.from || !slices.Equal(schedules, x.schedules) {
		x.from, x.schedules, x.composed = from, schedules, nil
		x.revision++
	}
}

// Composed returns the titles for which [Titles.Of] may return any, and the removed videos, which may have been episodes.
// The caller must not change them.
func (x *Index) Composed(t Titles) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update(t)
	if x.composed != nil {
		return x.composed
	}
	titles := []string{}
	for _, name := range slices.Concat(x.schedules, x.relays.Names()) {
		titles = append(titles, policy.Channel+name)
	}
	for _, name := range slices.Concat(t.Library.Removed(), t.Lineup.Origin.RemovedAssets()) {
		titles = append(titles, policy.Video+name)
	}
	for _, a := range t.Assets.Assets() {
		titles = append(titles, policy.Video+a.Asset)
	}
	x.composed = slices.Clip(titles)
	return x.composed
}
