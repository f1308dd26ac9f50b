package territories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/records"
)

const (
	// cacheLife is for how long caches may still serve what an origin has stopped serving.
	cacheLife = 2 * time.Hour
	// inputsKind is that of the records which say, by channel, which titles were its inputs. They outlive the channel, as its
	// assets do.
	inputsKind = "inputs"
	// inputStep is by how much such a record is prolonged. All origins round alike, so their writes do not conflict.
	inputStep = time.Hour
)

// A Relay is a channel whose inputs are titles of this service.
type Relay struct {
	Title  string
	Inputs []string
	Depth  time.Duration // how far back it plays
}

// inputs are those records, by channel. They never change.
type inputs map[string]pastInputs

// pastInputs is such a record, by input.
type pastInputs map[string]pastInput

// A pastInput says what a channel may have recorded of a title.
type pastInput struct {
	Until time.Time     `json:"until"` // no later media are from it
	Depth time.Duration `json:"depth"`
}

func (r *Registry) followInputs(page []records.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := maps.Clone(*r.inputs)
	for _, rec := range page {
		next[rec.Key] = decodeInputs(rec)
	}
	r.inputs = &next
}

// decodeInputs returns none for a record that cannot be read. The next note replaces that.
func decodeInputs(rec records.Record) (all pastInputs) {
	if json.Unmarshal(rec.Value, &all) != nil || all == nil {
		return pastInputs{}
	}
	return all
}

// NoteInputs stores that channels have their inputs now, so that their catch-up and their assets stay limited when they get
// others or are removed. An origin calls it every few seconds, one call at a time. It asks for the relays after a change
// and once an hour.
func (r *Registry) NoteInputs(ctx context.Context, relays func() []Relay) error {
	told, err := r.read(ctx)
	if err != nil {
		return err
	}
	now := noted{r.o.Revision(), told.inputs, time.Now().UTC().Truncate(inputStep).Add(inputStep)}
	if now == r.noted {
		return nil
	}
	for _, relay := range relays() {
		if err := r.noteInputsOf(ctx, relay, now.until); err != nil {
			return fmt.Errorf("store the inputs of %s: %w", relay.Title, err)
		}
	}
	r.noted = now
	return nil
}

// noted says in which state the inputs of all channels were stored.
type noted struct {
	revision uint64 // as [Options.Revision]
	inputs   *inputs
	until    time.Time
}

func (r *Registry) noteInputsOf(ctx context.Context, relay Relay, until time.Time) error {
	rec, err := r.o.Records.Get(ctx, inputsKind, relay.Title)
	if err != nil {
		return err
	}
	all, changed := decodeInputs(rec), false
	for _, input := range relay.Inputs {
		if was := all[input]; was.Until.Before(until) {
			all[input] = pastInput{until, max(was.Depth, relay.Depth)}
			changed = true
		}
	}
	if !changed {
		return nil
	}
	value, _ := json.Marshal(all) // it has only plain fields
	err = r.o.Records.Write(ctx, records.Change{Kind: inputsKind, Key: relay.Title, Value: value, Replaces: rec.Version})
	if errors.Is(err, records.ErrChanged) { // another origin was first
		return nil
	}
	return err
}

// partsOf returns the titles whose media viewers can fetch under a title's name, at an origin or from a cache. A title may
// be in the result twice.
func (h *heir) partsOf(title string) []string {
	parts := slices.Clone(h.o.Parts(title))
	if start, isAsset := h.o.Recorded(title); isAsset {
		return h.withInputsSince(parts, start)
	}
	for input, past := range (*h.told.inputs)[title] {
		if end := past.Until.Add(past.Depth + cacheLife); h.at.Before(end) {
			parts = append(parts, input)
			h.endsBy(end)
		}
	}
	return parts
}

// withInputsSince adds to some channels the inputs that they have had since a time, and the inputs of those.
func (h *heir) withInputsSince(channels []string, start time.Time) []string {
	for i := 0; i < len(channels); i++ {
		if h.setting(channels[i]).hasCountries() {
			continue
		}
		for input, past := range (*h.told.inputs)[channels[i]] {
			if start.Before(past.Until) && !slices.Contains(channels, input) {
				channels = append(channels, input)
			}
		}
	}
	return channels
}

// A remnant is what caches may still have of a title that has lost all its parts, as by a removal.
type remnant struct {
	parts []string // that have limited it
	seen  time.Time
}

// remnantsAfter returns the remnants that are left at a time of an earlier State, which may be nil.
func remnantsAfter(earlier *checked, now time.Time) map[string]remnant {
	all := map[string]remnant{}
	if earlier == nil {
		return all
	}
	for title, parts := range earlier.inherited.limitedBy {
		all[title] = remnant{parts, earlier.at}
	}
	maps.Copy(all, earlier.inherited.remnants)
	maps.DeleteFunc(all, func(_ string, x remnant) bool { return now.Sub(x.seen) > cacheLife })
	return all
}

// WatchInputs keeps a record of which channels have titles of this service as inputs, until ctx is done.
func (r *Registry) WatchInputs(ctx context.Context, relays func() []Relay, mayWrite func() bool, log *slog.Logger) error {
	var faults faultlog.Log
	for range loop.OnBeat(ctx, 2*time.Second) {
		if !mayWrite() { // /-/ready reports that
			continue
		}
		if err := r.NoteInputs(ctx, relays); err != nil && ctx.Err() == nil {
			faults.Any("inputs").Warn(log, "cannot store which titles limit a channel's recordings to countries, retrying", "error", err)
		}
	}
	return nil
}
