package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/storage/records"
	"weir/origin"
)

// An Origin publishes the channels that are placed on this node. [origin.Moves] describes its first four methods.
type Origin interface {
	Continue(channel string, generation uint64, checkpoint []byte) error
	Checkpoint(channel string) []byte
	Yield(channel string)
	Runs(channel string) bool
	// Defer is [origin.Moves.Defer] for a channel on demand, and undoes that for any other. It reports whether it is one.
	Defer(channel string, generation uint64) bool
	// Starts is [origin.Moves.Starts].
	Starts() <-chan string
	// RunningChannels returns the channels that it has.
	RunningChannels() []string
	// Idle reports whether a channel has nothing for viewers, and no state that an operator set.
	Idle(channel string) bool
}

// A host has an origin follow the placements. It stores the checkpoints of the origin's channels in the note of a lease,
// since they change too often to be records. Its calls do not overlap.
type host struct {
	o      *Options
	faults faultlog.Log

	held     map[string]uint64     // the generations that the origin has; 0: it has yielded the channel
	watched  map[string]bool       // the channels that a sweep visits besides the running ones: all but those that rest
	saved    map[string]checkpoint // of its channels, and for a while of those that have left
	idle     map[string]time.Time  // since when a channel has been idle and without a definition
	swept    time.Time
	savedAt  time.Time  // when all checkpoints were stored
	changes  supplement // the channels whose checkpoints have changed since then
	arrivals supplement // the channels that have come here since the last sweep
	unsaved  bool       // the lease of arrivals lacks some of them
}

// A supplement is a lease with the checkpoints of some channels, which are later than those in the node's other leases.
type supplement struct {
	suffix   string // of its key
	channels map[string]bool
	isEmpty  bool // in the database, where an earlier run of the node may have filled it
}

// A checkpoint says how far a generation of a channel has come.
type checkpoint struct {
	Generation uint64 `json:"generation"`
	Final      bool   `json:"final,omitempty"` // its origin has stopped it
	Data       []byte `json:"data"`

	at time.Time // when it was made
}

const (
	sweepEvery   = 2 * time.Second
	keepFormer   = time.Minute // for the successor to read
	releaseAfter = time.Minute // an idle channel loses its node group
	// An older checkpoint does not count for a channel on demand, which may have started again by the clock since.
	outdatedAfter = 30 * time.Minute
	// Of more than manyCheckpoints, a sweep stores those that have changed, and the others only after saveAllEvery.
	manyCheckpoints = 500
	saveAllEvery    = keepFormer / 4
)

func newHost(o *Options) *host {
	return &host{o: o, held: map[string]uint64{}, watched: map[string]bool{}, saved: map[string]checkpoint{},
		changes:  supplement{suffix: "+changes", channels: map[string]bool{}},
		arrivals: supplement{suffix: "+arrivals", channels: map[string]bool{}}}
}

// follow has the origin stop the channels that are not its own in v, also those that it has restored from its disk, and
// continue those that are. old is the view before.
func (h *host) follow(ctx context.Context, old, v *view) {
	names := v.changed
	if v.whole {
		names = slices.AppendSeq(h.o.Origin.RunningChannels(), maps.Keys(h.held))
	}
	if h.yieldLost(v, names) {
		h.save(ctx, v)
	}
	var moved []string
	for _, name := range v.changed {
		if !v.publishes(name) {
			continue
		}
		h.watched[name] = true
		if h.held[name] == v.placed.Get(name).value.Generation {
			continue
		}
		if isNew(old, v, name) {
			h.take(v, name, checkpoint{})
		} else {
			moved = append(moved, name)
		}
	}
	latest := h.inherit(ctx, v, moved)
	for _, name := range moved {
		h.take(v, name, latest[name])
	}
}

// yieldLost has the origin stop those of some channels that are not its own in v. It reports whether it held any of them.
func (h *host) yieldLost(v *view, names []string) (left bool) {
	for _, name := range names {
		placed := v.placed.Has(name)
		generation, held := h.held[name]
		if !v.publishes(name) && (generation != 0 || placed && !held && h.o.Origin.Runs(name)) {
			h.o.Origin.Yield(name)
			h.held[name] = 0
			if generation != 0 {
				h.note(name, generation, true)
				left = true
			}
		}
		if !placed || h.held[name] == 0 && !h.o.Origin.Runs(name) { // a late upload may still start it
			delete(h.held, name)
		}
	}
	return left
}

// isNew reports whether a channel has only just got its first node group, so that no origin has a checkpoint of it. A node
// that has been away from the database cannot tell.
func isNew(old, v *view, name string) bool {
	return v.placed.Get(name).value.Generation == 1 && !old.recorded.Has(name) && old.pulse.steady
}

// take has the origin continue a channel that has come here.
func (h *host) take(v *view, name string, from checkpoint) {
	h.held[name] = v.placed.Get(name).value.Generation
	if (from.Data == nil || time.Since(from.at) > outdatedAfter) && h.rests(v, name) {
		return
	}
	from.at = time.Now()
	h.saved[name] = from
	h.start(v, name, from.Data)
	h.arrive(name)
}

// arrive has the next step store the checkpoint of a channel that has just started. Without one, the channel's next origin
// would not wait for the final one.
func (h *host) arrive(name string) {
	if h.held[name] == 0 {
		return
	}
	h.note(name, h.held[name], false)
	h.arrivals.channels[name], h.changes.channels[name] = true, true
	h.unsaved = true
}

// rests reports whether a channel that the origin holds is on demand and has not started. The origin starts it by itself, so
// until then it needs no checkpoint and no sweep.
func (h *host) rests(v *view, name string) bool {
	return h.o.Origin.Defer(name, h.held[name]) && v.defines(name) && !h.o.Origin.Runs(name)
}

// start has the origin continue a channel that it holds. It reports false for one that was removed.
func (h *host) start(v *view, name string, from []byte) bool {
	if w := v.placed.Get(name).value.Want; w.Digest == StoredSchedule && !w.Pushed { // the origin may know of its removal already
		return true
	}
	err := h.o.Origin.Continue(name, h.held[name], from)
	if err != nil && !errors.Is(err, origin.ErrCheckpoint) { // its disk may be from another fleet, with later generations
		h.o.Origin.Yield(name)
		err = h.o.Origin.Continue(name, h.held[name], from)
	}
	if err != nil && !errors.Is(err, origin.ErrRemoved) {
		h.faults.Of("continue", name).Error(h.o.Log, "channel cannot continue here as it should", "channel", name, "error", err)
	}
	return !errors.Is(err, origin.ErrRemoved)
}

// inherit returns the latest checkpoints of channels that have come here. It waits a moment for the final ones of a
// former origin that is alive, after which no numbers are skipped.
func (h *host) inherit(ctx context.Context, v *view, channels []string) (latest map[string]checkpoint) {
	if len(channels) == 0 || !v.pulse.holds() {
		return nil
	}
	var alive []string
	expected := func(name string) bool {
		p, c := v.placed.Get(name).value, latest[name]
		return c.Generation == p.Generation-1 && !c.Final && slices.ContainsFunc(v.nodesOf(p.Former), func(node string) bool { return slices.Contains(alive, node) })
	}
	for until := time.Now().Add(h.o.Lease / 4); ; {
		alive, latest = h.alive(ctx), h.read(ctx)
		if !slices.ContainsFunc(channels, expected) || time.Now().After(until) || !backoff.Sleep(ctx, h.o.Lease/100) {
			return latest
		}
	}
}

// alive returns the nodes that have their lease now. The view may be older than the death that has moved a channel here.
func (h *host) alive(ctx context.Context) (nodes []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.o.Lease/4)
	defer cancel()
	leases, _ := h.o.Leases.Leases(ctx, kindNode) // without the database no final checkpoint arrives either
	for _, l := range leases {
		if l.For > 0 {
			nodes = append(nodes, l.Key)
		}
	}
	return nodes
}

// read returns the checkpoint of each channel's latest generation, as far as the database has them.
func (h *host) read(ctx context.Context) map[string]checkpoint {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), h.o.Lease) // ctx may be that of a client that has left
	defer cancel()
	leases, err := h.o.Leases.Leases(ctx, kindProgress)
	if err != nil {
		h.o.Log.Warn("checkpoints cannot be read: channels start with numbers by the clock", "error", err)
	}
	slices.SortFunc(leases, func(a, b records.Lease) int { return cmp.Compare(a.For, b.For) }) // of a pair's two, the later counts
	latest := map[string]checkpoint{}
	for _, l := range leases {
		var all map[string]checkpoint
		if err := json.Unmarshal(l.Note, &all); err != nil {
			h.o.Log.Warn("checkpoints of an origin cannot be read", "origin", l.Key, "error", err)
		}
		for name, c := range all {
			if have := latest[name]; c.Data != nil && (c.Generation > have.Generation || c.Generation == have.Generation && !have.Final) {
				c.at = time.Now().Add(l.For - keepFormer)
				latest[name] = c
			}
		}
	}
	return latest
}

// note takes a checkpoint of a channel, and reports whether the origin had one.
func (h *host) note(name string, generation uint64, final bool) bool {
	data := h.o.Origin.Checkpoint(name)
	if data == nil {
		return false
	}
	if was := h.saved[name]; was.Generation != generation || was.Final != final || !bytes.Equal(was.Data, data) {
		h.changes.channels[name] = true
	}
	h.saved[name] = checkpoint{Generation: generation, Final: final, Data: data, at: time.Now()}
	return true
}

// maxNote is how many bytes of checkpoints fit into one note, with room for their names and for base64.
const maxNote = records.MaxValue / 2

// save stores the checkpoints, in as many leases as they need.
func (h *host) save(ctx context.Context, v *view) {
	maps.DeleteFunc(h.saved, func(_ string, c checkpoint) bool { return time.Since(c.at) > keepFormer })
	if !v.pulse.holds() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sweepEvery)
	defer cancel()
	notes, size := []map[string]checkpoint{{}}, 0
	for name, c := range h.saved {
		size += len(name) + len(c.Data)
		if size > maxNote {
			notes, size = append(notes, map[string]checkpoint{}), len(name)+len(c.Data)
		}
		notes[len(notes)-1][name] = c
	}
	key := h.o.Name
	for _, note := range notes {
		if !h.store(ctx, key, note) {
			return
		}
		key += "+"
	}
	h.savedAt, h.unsaved = time.Now(), false
	h.empty(ctx, &h.changes)
	h.empty(ctx, &h.arrivals)
}

// empty clears a supplement whose checkpoints are stored in another lease now.
func (h *host) empty(ctx context.Context, s *supplement) {
	s.channels = map[string]bool{}
	if !s.isEmpty {
		s.isEmpty = h.store(ctx, h.o.Name+s.suffix, map[string]checkpoint{})
	}
}

// saveOnly stores the checkpoints of a supplement, or all if those are too large. It reports whether it has done the first.
func (h *host) saveOnly(ctx context.Context, v *view, s *supplement) bool {
	note, size := map[string]checkpoint{}, 0
	for name := range s.channels {
		note[name] = h.saved[name]
		size += len(name) + len(note[name].Data)
	}
	if size > maxNote {
		h.save(ctx, v)
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, sweepEvery)
	defer cancel()
	s.isEmpty = false
	return h.store(ctx, h.o.Name+s.suffix, note)
}

// saveSwept stores what a sweep has noted. Among many checkpoints, it usually stores only the few that have changed.
func (h *host) saveSwept(ctx context.Context, v *view) {
	few := len(h.saved) > manyCheckpoints && len(h.changes.channels) < len(h.saved)/2
	switch {
	case !few || time.Since(h.savedAt) >= saveAllEvery || !v.pulse.steady: // if it is not, the database may be a new one
		h.save(ctx, v)
	case len(h.changes.channels) > 0 && h.saveOnly(ctx, v, &h.changes):
		ctx, cancel := context.WithTimeout(ctx, sweepEvery)
		defer cancel()
		h.unsaved = false
		h.empty(ctx, &h.arrivals)
	}
}

// store writes the note of one lease, and reports whether it succeeded.
func (h *host) store(ctx context.Context, key string, note map[string]checkpoint) bool {
	_, err := h.o.Leases.Hold(ctx, records.Lease{Kind: kindProgress, Key: key, Holder: h.o.Name, Note: encode(note), For: keepFormer})
	if err != nil {
		h.faults.Any("save").Warn(h.o.Log, "checkpoints cannot be stored: a channel that moves now skips more numbers", "error", err)
	}
	return err == nil
}

// sweep stores new checkpoints if it is time for that. It returns new placements for channels that neither the API nor a
// config file defines: an empty one after a long idle time, and else whether a publisher has it or it was removed.
func (h *host) sweep(ctx context.Context, v *view) map[string]Placement {
	now := time.Now()
	if now.Sub(h.swept) < sweepEvery {
		if h.unsaved {
			h.unsaved = false
			h.saveOnly(ctx, v, &h.arrivals)
		}
		return nil
	}
	running := h.o.Origin.RunningChannels()
	h.yieldLost(v, running) // one may have started here since its placement, as a copy of a peer's
	idle, changed := map[string]time.Time{}, map[string]Placement{}
	watched := map[string]bool{}
	for _, name := range distinct(running, slices.Collect(maps.Keys(h.watched))) {
		generation := h.held[name]
		if generation == 0 {
			continue
		}
		if h.rests(v, name) {
			delete(h.saved, name) // its next numbers follow from the clock
			continue
		}
		watched[name] = true
		switch {
		case !v.defines(name) && h.o.Origin.Idle(name):
			idle[name] = cmp.Or(h.idle[name], now)
			if now.Sub(idle[name]) >= releaseAfter {
				changed[name] = Placement{}
			}
			h.note(name, generation, false)
		case !h.note(name, generation, false): // it was removed, and may be used again
			if p, used := v.placed.Get(name).value, h.start(v, name, nil); !v.defines(name) && used != p.Want.Pushed {
				p.Want.Pushed = used
				changed[name] = p
			}
		}
	}
	h.idle, h.swept = idle, now
	h.watched = watched
	h.saveSwept(ctx, v)
	return changed
}
