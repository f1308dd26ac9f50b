// Package titleindex answers questions about all titles of an origin: which run, what each is made of, and which
// channels the directory lists.
package titleindex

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

// An Index answers questions about titles of any kind: live channels, scheduled channels, videos and recordings.
type Index struct {
	lineup     *channels.Lineup
	playout    *playout.Playout
	library    *film.Library
	recordings func() fleet.LocalAssets
	parts      parts.Index
}

// New returns the index of an origin's titles. It does not call recordings yet.
func New(l *channels.Lineup, schedules *playout.Playout, videos *film.Library, recordings func() fleet.LocalAssets) *Index {
	return &Index{lineup: l, playout: schedules, library: videos, recordings: recordings}
}

func (t *Index) all() parts.Titles {
	return parts.Titles{Lineup: t.lineup, Playout: t.playout, Library: t.library, Assets: t.recordings()}
}

// PartsOf returns the titles whose media a title has.
func (t *Index) PartsOf(title string) []string { return t.all().Of(title) }

// Composed returns the titles that may have parts. The caller must not change them.
func (t *Index) Composed() []string { return t.parts.Composed(t.all()) }

// PartsRevision rises whenever the parts or the sources of any title may have changed.
func (t *Index) PartsRevision() uint64 { return t.parts.Revision(t.all()) }

// SourcesOf is PartsOf with the channels that are restreamed into a title. Those pass on their territories, but no
// encryption, since their outputs are clear by the operator's choice.
func (t *Index) SourcesOf(title string) []string {
	parts := t.PartsOf(title)
	if name, ok := strings.CutPrefix(title, policy.Channel); ok {
		return slices.Concat(parts, t.lineup.Restreams().Into[name])
	}
	return parts
}

// WithSources is composed for SourcesOf.
func (t *Index) WithSources() []string {
	titles := t.Composed()
	for name := range t.lineup.Restreams().Into {
		titles = append(titles, policy.Channel+name)
	}
	return titles
}

// Running returns the live channels that run, and the scheduled ones.
func (t *Index) Running() []string {
	return slices.Concat(t.lineup.Origin.RunningChannels(), t.playout.Names())
}

// Keeps returns for how long the media of a channel stay playable.
func (t *Index) Keeps(title string) time.Duration {
	c := t.lineup.Settings(strings.TrimPrefix(title, "/live/"))
	return max(c.DVR, c.Archive, c.Window+c.Retention)
}

// EncryptedChannels returns the schemes of the running channels that are encrypted.
func (t *Index) EncryptedChannels(ctx context.Context) map[string]media.Scheme {
	all := map[string]media.Scheme{}
	verdict, _ := t.lineup.Policy.Verdicts(ctx) // /-/ready reports an error, and these are the last that could be read
	for _, name := range t.Running() {
		if v := verdict("/live/" + name); v.Scheme != media.Clear {
			all["/live/"+name] = v.Scheme
		}
	}
	return all
}

// Relays returns the channels that have titles of this service as inputs.
func (t *Index) Relays() (all []territories.Relay) {
	for _, title := range t.WithSources() {
		name, isChannel := strings.CutPrefix(title, policy.Channel)
		if !isChannel || t.playout.Has(name) {
			continue
		}
		if inputs := t.SourcesOf(title); len(inputs) > 0 {
			depth := channels.ListingOf(new(t.lineup.Settings(name))).Depth
			all = append(all, territories.Relay{Title: title, Inputs: inputs, Depth: depth})
		}
	}
	return all
}

// LacksMedia reports whether the origin has yet to copy videos or recordings of other origins.
func (t *Index) LacksMedia() bool {
	videos, _ := t.library.Shared().Lacks() // the library's warnings say why
	return videos || t.lineup.Origin.LacksAssets()
}
