package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/node/internal/titles/parts"
	"weir/node/titles/channels"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/playout"
	"weir/origin/policy"
	"weir/origin/territories"
)

// A titleIndex answers questions about titles of any kind: live channels, scheduled channels, videos and recordings.
type titleIndex struct {
	lineup  *channels.Lineup
	playout *playout.Playout
	library *film.Library
	assets  func() fleet.LocalAssets
	parts   parts.Index
}

// newTitleIndex returns the index of an origin's titles. It does not call assets yet.
func newTitleIndex(l *channels.Lineup, schedules *playout.Playout, videos *film.Library, assets func() fleet.LocalAssets) *titleIndex {
	return &titleIndex{lineup: l, playout: schedules, library: videos, assets: assets}
}

func (t *titleIndex) all() parts.Titles {
	return parts.Titles{Lineup: t.lineup, Playout: t.playout, Library: t.library, Assets: t.assets()}
}

// partsOf returns the titles whose media a title has.
func (t *titleIndex) partsOf(title string) []string { return t.all().Of(title) }

// composed returns the titles that may have parts. The caller must not change them.
func (t *titleIndex) composed() []string { return t.parts.Composed(t.all()) }

// partsRevision rises whenever the parts or the sources of any title may have changed.
func (t *titleIndex) partsRevision() uint64 { return t.parts.Revision(t.all()) }

// sourcesOf is partsOf with the channels that are restreamed into a title. Those pass on their territories, but no
// encryption, since their outputs are clear by the operator's choice.
func (t *titleIndex) sourcesOf(title string) []string {
	parts := t.partsOf(title)
	if name, ok := strings.CutPrefix(title, policy.Channel); ok {
		return slices.Concat(parts, t.lineup.Restreams().Into[name])
	}
	return parts
}

// withSources is composed for sourcesOf.
func (t *titleIndex) withSources() []string {
	titles := t.composed()
	for name := range t.lineup.Restreams().Into {
		titles = append(titles, policy.Channel+name)
	}
	return titles
}

// running returns the live channels that run, and the scheduled ones.
func (t *titleIndex) running() []string {
	return slices.Concat(t.lineup.Origin.RunningChannels(), t.playout.Names())
}

// keeps returns for how long the media of a channel stay playable.
func (t *titleIndex) keeps(title string) time.Duration {
	c := t.lineup.Settings(strings.TrimPrefix(title, "/live/"))
	return max(c.DVR, c.Archive, c.Window+c.Retention)
}

// encryptedChannels returns the schemes of the running channels that are encrypted.
func (t *titleIndex) encryptedChannels(ctx context.Context) map[string]media.Scheme {
	all := map[string]media.Scheme{}
	verdict, _ := t.lineup.Policy.Verdicts(ctx) // /-/ready reports an error, and these are the last that could be read
	for _, name := range t.running() {
		if v := verdict("/live/" + name); v.Scheme != media.Clear {
			all["/live/"+name] = v.Scheme
		}
	}
	return all
}

// relays returns the channels that have titles of this service as inputs.
func (t *titleIndex) relays() (all []territories.Relay) {
	for _, title := range t.withSources() {
		name, isChannel := strings.CutPrefix(title, policy.Channel)
		if !isChannel || t.playout.Has(name) {
			continue
		}
		if inputs := t.sourcesOf(title); len(inputs) > 0 {
			depth := channels.ListingOf(new(t.lineup.Settings(name))).Depth
			all = append(all, territories.Relay{Title: title, Inputs: inputs, Depth: depth})
		}
	}
	return all
}

// lacksMedia reports whether the origin has yet to copy videos or assets of other origins.
func (t *titleIndex) lacksMedia() bool {
	videos, _ := t.library.Shared().Lacks() // the library's warnings say why
	return videos || t.lineup.Origin.LacksAssets()
}
