package channels

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os/exec"
	"reflect"
	"runtime"
	"slices"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/seam"
	"weir/node/config"
	"weir/origin"
	"weir/origin/fleet"
)

// Abilities are what an origin needs for some channels, as in [fleet.Node.Unable].
type Abilities interface {
	Unable() map[string]string
	Requires(channel, ability string) bool
}

// Requires implements [fleet.Options.Requires]. The abilities of an encoder are its codecs.
func (l *Lineup) Requires(channel, ability string) bool {
	return l.Abilities != nil && l.Abilities.Requires(channel, ability) || l.Codec(channel) == ability
}

// Offer describes this node to its fleet.
func (l *Lineup) Offer(version string) fleet.Node {
	cfg := l.Config()
	n := fleet.Node{Version: version, Labels: cfg.Fleet.Labels, File: map[string]fleet.Want{}, Listings: l.EncodedListings()}
	if l.Origin != nil {
		n.Pair, n.Channels = cfg.Fleet.Pair, cfg.Ingest.MaxChannels
	}
	if l.Abilities != nil {
		n.Unable = l.Abilities.Unable()
	}
	n.UnableToEncode = l.missingCodecs()
	if l.encodesForFleet() && !l.ffmpegFails.Load() {
		n.Capacity = float64(cmp.Or(cfg.Fleet.Capacity, 100*runtime.GOMAXPROCS(0)))
	}
	if n.Capacity > 0 && l.measuresLadder() {
		if slowness := l.slowness.Load(); slowness != nil {
			n.Slowness = *slowness
		} else {
			n.Measuring = true
		}
	}
	for name := range cfg.Channels.NamesInFile() {
		c := inheritedFrom(cfg, name)
		if len(c.Input) > 0 || l.Origin != nil && len(c.Schedule) > 0 {
			w := l.want(&c, len(c.Input) > 0)
			w.Digest = fmt.Sprintf("%.6x", sha256.Sum256(fmt.Appendf(nil, "%q %q", c.Input, c.Schedule)))
			n.File[name] = w
		}
	}
	for _, name := range l.Stored.names(cfg) {
		if cfg.Store.Dir != "" {
			n.File[name] = fleet.Want{Digest: fleet.StoredSchedule}
		}
	}
	return n
}

// encodesForFleet reports whether the fleet may give this node channels to encode.
func (l *Lineup) encodesForFleet() bool {
	_, err := exec.LookPath(l.Config().Encoder.FFmpeg)
	return err == nil && l.Config().Fleet.Encode
}

// AddedWants returns the source of [fleet.Options.Added].
func (l *Lineup) AddedWants() func() cowmap.Map[fleet.Want] { return (&addedWants{lineup: l}).current }

// addedWants keeps what the channels need that the API added. The fleet makes one call at a time.
type addedWants struct {
	lineup *Lineup
	all    cowmap.Map[fleet.Want]
	cursor Cursor
}

// current returns them as the records have them now.
func (a *addedWants) current() cowmap.Map[fleet.Want] {
	l := a.lineup
	l.Added.Sync()
	names, all := l.AdvanceBy(&a.cursor, func(was, now *config.Channel) bool {
		return !reflect.DeepEqual(l.want(was, true), l.want(now, true))
	})
	if all {
		names = append(names, l.Added.Names()...)
	}
	changes := make(map[string]*fleet.Want, len(names))
	for _, name := range names {
		changes[name] = nil
		if l.Added.Definition(name) != nil && !l.isScheduled(name) {
			changes[name] = l.parsed(name).want
		}
	}
	a.all = a.all.With(changes)
	return a.all
}

// UploadedWant returns what a channel needs that a publisher starts by HTTP or in a folder; nil: none may.
func (l *Lineup) UploadedWant(name string) *fleet.Want {
	if _, named := l.Config().Channels.Named[name]; !named && l.Added.Definition(name) == nil && !l.Config().Ingest.Create {
		return nil
	}
	return new(l.want(new(l.Settings(name)), false))
}

// streamedWant returns what a channel needs that a publisher starts by RTMP or SRT.
func (l *Lineup) streamedWant(name string) *fleet.Want {
	return new(l.want(new(l.Settings(name)), true))
}

// want returns what a channel needs. An origin has to encode it if viewers open its inputs, and both origins of a pair
// if it asks for one.
func (l *Lineup) want(c *config.Channel, encoded bool) fleet.Want {
	onDemand := lingerOf(l.Config(), c) > 0
	w := fleet.Want{Needs: c.Needs, Pair: c.Pair, Local: c.Pair || onDemand}
	if encoded && c.Cost > 0 {
		w.Cost = float64(c.Cost)
	} else if encoded {
		w.Cost, w.Ladder = costOf(c, onDemand)
	}
	return w
}

// Movable returns the lineup's origin as its fleet sees it.
func (l *Lineup) Movable() fleet.Origin { return movable{l.Origin.Moves(), l} }

// movable is an origin as its fleet sees it. A scheduled channel needs no checkpoint: its numbers follow from the clock.
type movable struct {
	origin.Moves
	lineup *Lineup
}

// Continue implements [fleet.Origin].
func (m movable) Continue(channel string, generation uint64, checkpoint []byte) error {
	if m.lineup.isScheduled(channel) {
		return nil
	}
	return m.Moves.Continue(channel, generation, checkpoint)
}

// Defer implements [fleet.Origin].
func (m movable) Defer(channel string, generation uint64) bool {
	if lingerOf(m.lineup.Config(), new(m.lineup.Settings(channel))) == 0 {
		generation = 0
	}
	m.Moves.Defer(channel, generation)
	return generation != 0
}

// RunningChannels implements [fleet.Origin].
func (m movable) RunningChannels() []string { return m.lineup.Origin.RunningChannels() }

// Idle implements [fleet.Origin].
func (m movable) Idle(channel string) bool {
	s, err := m.lineup.Origin.Stream(channel)
	return errors.Is(err, origin.ErrNoChannel) || s.State == origin.StateLive && time.Since(s.LastPush) > time.Hour+m.lineup.Settings(channel).DVR
}

// OnAir is for [fleet.Options.OnAir]. Recent segments are those that the channel's next origin would list too.
func (l *Lineup) OnAir(channel string) bool {
	s, err := l.Origin.Stream(channel)
	if err != nil || s.Ended {
		return false
	}
	return slices.ContainsFunc(s.Renditions, func(r origin.RenditionInfo) bool {
		listed := r.Last + 1 - r.First
		return listed > 0 && !r.Dead && time.Since(r.LastPublished) < seam.MaxHole
	})
}
