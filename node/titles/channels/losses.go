package channels

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/origin"
	"weir/origin/playout"
)

// A depthChange is what a change does to how much a channel keeps.
type depthChange struct{ was, next depths }

func (c depthChange) shrinks() bool {
	return c.next.reach() < c.was.reach() || isLower(c.next.bytes, c.was.bytes)
}

type depths struct {
	dvr, archive time.Duration
	bytes        config.Size // 0: any number
}

func depthsOf(c config.Channel) depths { return depths{c.DVR, c.Archive, c.DVRMax} }

// reach returns how far back a channel plays.
func (d depths) reach() time.Duration { return max(d.dvr, d.archive) }

// isLower reports whether a limit, of which 0 is none, is below another.
func isLower(next, was config.Size) bool { return next > 0 && (was == 0 || next < was) }

// LossOfDefinition implements [admin.Losses]. A text that would be refused loses nothing.
func (t *Transcoder) LossOfDefinition(ctx context.Context, name string, text []byte) api.Loss {
	l := t.lineup
	next, ok := l.proposed(name, text)
	if !ok || l.isConfigured(name) || !l.isKnown(name) {
		return ""
	}
	return l.lossOf(ctx, map[string]depthChange{name: {l.depthsInForce(name), depthsOf(next)}})
}

// proposed returns the settings that a channel would get by a definition, or by losing its own if that is nil. It reports
// whether the text is valid.
func (l *Lineup) proposed(name string, text []byte) (config.Channel, bool) {
	if text == nil {
		return l.inherited(name), true
	}
	own, err := api.DecodeSettings(text)
	if err != nil || unmask(own, "input", l.written(name).Input, l.written(name)) != nil {
		return config.Channel{}, false
	}
	present := definitions{l}.version(name, l.Added.Version(name))
	if version, ok := own["version"]; ok && version != present {
		return config.Channel{}, false // the origin refuses this change, so the operator need not confirm its losses
	}
	delete(own, "version")
	delete(own, "outputs")
	next, err := readDefinition(jsonOf(own), l.inherited(name), nil)
	return next, err == nil
}

// LossOfRemoval implements [admin.Losses].
func (t *Transcoder) LossOfRemoval(ctx context.Context, names ...string) api.Loss {
	l, all := t.lineup, map[string]depthChange{}
	for _, name := range names {
		was := l.depthsInForce(name)
		if !l.isConfigured(name) && !l.isScheduled(name) && (l.isKnown(name) || was.archive > 0) { // an archive outlasts a disk
			all[name] = depthChange{was: was}
		}
	}
	return l.lossOf(ctx, all)
}

// LossOfBatch implements [admin.Batcher].
func (t *Transcoder) LossOfBatch(ctx context.Context, b *api.ChannelBatch) api.Loss {
	if b.Remove {
		return t.LossOfRemoval(ctx, b.Channels...)
	}
	if len(b.Settings) == 0 {
		return ""
	}
	l, all := t.lineup, map[string]depthChange{}
	for _, name := range b.Channels {
		text, err := t.withSettings(name, b.Settings)
		if err != nil { // the batch leaves it as it is
			continue
		}
		if next, err := readDefinition(text, l.inherited(name), nil); err == nil {
			all[name] = depthChange{l.depthsInForce(name), depthsOf(next)}
		}
	}
	return l.lossOf(ctx, all)
}

// LossOfConfig says which recorded media would be deleted if one config followed another.
func (l *Lineup) LossOfConfig(ctx context.Context, was, next *config.Origin) api.Loss {
	disk := l.Origin.StoreStatus()
	if loss := lossOfStore(was, next, disk.Bytes, disk.Assets, l.Fleet != nil); loss != "" || sameDepths(&was.Channels, &next.Channels) {
		return loss
	}
	before, after, all := l.under(was), l.under(next), map[string]depthChange{}
	names := l.concernedBy(was, next, func(was, next *config.Channel) bool {
		return depthChange{depthsOf(*was), depthsOf(*next)}.shrinks()
	})
	names = slices.AppendSeq(append(names, l.Origin.RunningChannels()...), maps.Keys(l.Origin.RecordedSince(ctx)))
	for _, name := range distinct(names) {
		if !l.isScheduled(name) {
			all[name] = depthChange{before.depthsInForce(name), after.depthsInForce(name)}
		}
	}
	return l.lossOf(ctx, all)
}

// lossOfSchedule says how much of what a scheduled channel has aired a change would take out of its catch-up.
func lossOfSchedule(name string, was, next *playout.Channel) api.Loss {
	has, keeps := min(was.DVR, time.Since(was.Made)), max(next.DVR, next.Window)
	if next.Segment != was.Segment { // its history begins anew
		keeps = next.Window
	}
	if has <= keeps {
		return ""
	}
	return api.Loss("up to " + duration.Format(roundedUp(has-keeps)) + " of the catch-up of channel " + name)
}

// sameDepths reports whether the defaults and the entries of two configs keep the same.
func sameDepths(a, b *config.Channels) bool {
	same := func(a, b *config.Channel) bool { return depthsOf(*a) == depthsOf(*b) }
	return same(&a.Defaults, &b.Defaults) && a.EqualEntries(b, same)
}

// lossOfStore says what a lower store.max would delete. A default one follows the disk, and may differ by itself.
// bytes is what the disk has, and assets the part of that in recordings.
func lossOfStore(was, next *config.Origin, bytes, assets int64, inFleet bool) api.Loss {
	if next.HasDefaultMax() {
		bytes -= assets
	}
	counts := was.HasDefaultMax() && !next.HasDefaultMax() && next.Store.Max > 0 // recordings begin to count
	switch excess := bytes - int64(next.Store.Max); {
	case was.HasDefaultMax() && next.HasDefaultMax(), !counts && !isLower(next.Store.Max, was.Store.Max):
	case excess > 0:
		return api.Loss(fmt.Sprintf("up to %s of the oldest catch-up (store.max)", units.Size(excess)))
	case inFleet:
		return "the oldest catch-up on each origin that has more than store.max"
	}
	return ""
}

// isKnown reports whether a channel may have been published, here or elsewhere.
func (l *Lineup) isKnown(name string) bool {
	return l.Added.Definition(name) != nil || l.exists(name) || l.Fleet != nil && l.Fleet.Placement(name) != nil
}

// depthsInForce returns how much a channel keeps, also if its definition is unusable.
func (l *Lineup) depthsInForce(name string) depths {
	if c := l.addedOriginChannel(name); c != nil {
		return depths{c.DVR, c.Archive, config.Size(c.DVRMax)}
	}
	return depthsOf(l.inherited(name))
}

// lossOf says what some changes would delete.
func (l *Lineup) lossOf(ctx context.Context, all map[string]depthChange) api.Loss {
	maps.DeleteFunc(all, func(name string, c depthChange) bool {
		return !c.shrinks() || l.state(name) == origin.StateRemoved
	})
	if len(all) == 0 {
		return ""
	}
	starts := l.Origin.RecordedSince(ctx)
	var losses []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if amount := all[name].amountLost(name, starts, l.Origin.Stored(name), l.Fleet != nil); amount != "" {
			losses = append(losses, amount+" of the catch-up of channel "+name)
		}
	}
	const named = 3
	if len(losses) > named {
		losses = append(losses[:named], fmt.Sprintf("catch-up of %d more channels", len(losses)-named))
	}
	return api.Loss(strings.Join(losses, ", and "))
}

// amountLost returns how much a channel would lose, or "". starts is the result of [origin.Origin.RecordedSince].
func (c depthChange) amountLost(name string, starts map[string]time.Time, here origin.Stored, inFleet bool) string {
	since, recorded := starts[name]
	if !recorded && starts != nil && c.was.archive == 0 {
		return ""
	}
	reach := c.was.reach() // all of it, if an origin or the bucket does not tell
	if recorded {
		reach = time.Since(since)
	}
	lost := reach - c.next.reach()
	if recorded && here.Duration > 0 && c.was.archive == 0 && !inFleet { // it may have ended long ago
		lost = min(lost, here.Duration)
	}
	switch {
	case lost > 0 && c.next.reach() < c.was.reach():
		return "up to " + duration.Format(roundedUp(lost))
	case !isLower(c.next.bytes, c.was.bytes) || c.next.archive > 0:
	case here.Bytes > int64(c.next.bytes):
		return "up to " + units.Size(here.Bytes-int64(c.next.bytes))
	case here.Bytes == 0: // another origin has it
		return "what exceeds dvr_max"
	}
	return ""
}

// roundedUp returns a duration in whole seconds, or from an hour on in whole minutes.
func roundedUp(d time.Duration) time.Duration {
	unit := time.Second
	if d > time.Hour {
		unit = time.Minute
	}
	return (d + unit - 1).Truncate(unit)
}
