package territories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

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
	next := map[string]pastInputs{}
	maps.Copy(next, r.inputs)
	for _, rec := range page {
		next[rec.Key] = decodeInputs(rec)
	}
	r.inputs, r.last = next, nil
	r.changes++
}

// decodeInputs returns none for a record that cannot be read. The next note replaces that.
func decodeInputs(rec records.Record) (all pastInputs) {
	if json.Unmarshal(rec.Value, &all) != nil || all == nil {
		return pastInputs{}
	}
	return all
}

// NoteInputs stores that channels have their inputs now, so that their catch-up and their assets stay limited when they get
// others or are removed. An origin calls it every few seconds, and it writes once an hour.
func (r *Registry) NoteInputs(ctx context.Context, relays []Relay) error {
	until := time.Now().UTC().Truncate(inputStep).Add(inputStep)
	for _, relay := range relays {
		if err := r.noteInputsOf(ctx, relay, until); err != nil {
			return fmt.Errorf("store the inputs of %s: %w", relay.Title, err)
		}
	}
	return nil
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
func (s *State) partsOf(o *Options, title string) []string {
	parts := slices.Clone(o.Parts(title))
	if start, isAsset := o.Recorded(title); isAsset {
		return s.withInputsSince(parts, start)
	}
	for input, past := range s.inputs[title] {
		if s.at.Before(past.Until.Add(past.Depth + cacheLife)) {
			parts = append(parts, input)
		}
	}
	return parts
}

// withInputsSince adds to some channels the inputs that they have had since a time, and the inputs of those.
func (s *State) withInputsSince(channels []string, start time.Time) []string {
	for i := 0; i < len(channels); i++ {
		if set, _ := s.setting(channels[i]); set.hasCountries() {
			continue
		}
		for input, past := range s.inputs[channels[i]] {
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

// remnantsAfter returns the remnants that are left of an earlier State, which may be nil.
func (s *State) remnantsAfter(earlier *State) map[string]remnant {
	all := map[string]remnant{}
	if earlier == nil {
		return all
	}
	for title, parts := range earlier.limitedBy {
		all[title] = remnant{parts, earlier.at}
	}
	maps.Copy(all, earlier.remnants)
	maps.DeleteFunc(all, func(_ string, x remnant) bool { return s.at.Sub(x.seen) > cacheLife })
	return all
}
