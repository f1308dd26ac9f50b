package playout

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weir/internal/blob"
)

const maxJournal = 256 << 20

// A journal is a history as it is stored. It changes with the editions, not with the airings.
type journal struct {
	Pace       pace                 `json:"pace"`
	Born       int64                `json:"born"`
	Editions   []edition            `json:"editions"`
	Scripts    map[string]script    `json:"scripts"`  // by the ids of their plans
	Outlines   map[string]*outline  `json:"outlines"` // by their keys
	Renditions map[string]rendition `json:"renditions"`
}

func (c *channel) journalKey() string { return "playout/" + c.name + "/journal.json" }

// store writes a history to the journal, if there is one.
func (c *channel) store(ctx context.Context, h *history) error {
	if c.opts.Journal == nil {
		return nil
	}
	j := journal{c.pace, h.born, h.editions, map[string]script{}, h.outlines(), h.renditions}
	for _, e := range h.editions {
		if e.plan != nil {
			j.Scripts[e.Plan] = e.plan.script
		}
	}
	return putJSON(ctx, c.opts.Journal, c.journalKey(), j)
}

// outlines returns those of all plans, by their keys.
func (h *history) outlines() map[string]*outline {
	all := map[string]*outline{}
	for i, e := range h.editions {
		if e.plan != nil && (i == 0 || e.plan != h.editions[i-1].plan) {
			for _, o := range e.plan.outlines {
				all[o.key()] = o
			}
		}
	}
	return all
}

// restore returns the history that the journal has; nil: there is none for this pace.
func (c *channel) restore(ctx context.Context) (*history, error) {
	var j journal
	if ok, err := getJSON(ctx, c.opts.Journal, c.journalKey(), &j); !ok || j.Pace != c.pace {
		return nil, err
	}
	if len(j.Editions) == 0 || !slices.IsSortedFunc(j.Editions, func(a, b edition) int { return int(a.From - b.From) }) {
		return nil, errors.New("its editions are missing or out of order")
	}
	plans := map[string]*plan{"": nil}
	for i, e := range j.Editions {
		if _, made := plans[e.Plan]; !made {
			x, err := c.plan(j.Scripts[e.Plan], j.Outlines)
			if err != nil {
				return nil, err
			}
			plans[e.Plan] = x
		}
		j.Editions[i].plan = plans[e.Plan]
	}
	h := (&history{born: j.Born, renditions: j.Renditions}).with(j.Editions)
	maps.Copy(c.outlines, h.outlines())
	return h, nil
}

func putJSON(ctx context.Context, s blob.Store, key string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return s.Put(ctx, key, bytes.NewReader(text), int64(len(text)))
}

// getJSON reports false if there is no store or no such object, and with an error.
func getJSON(ctx context.Context, s blob.Store, key string, v any) (bool, error) {
	if s == nil {
		return false, nil
	}
	text, err := blob.ReadAll(ctx, s, key, maxJournal)
	if errors.Is(err, blob.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := json.Unmarshal(text, v); err != nil {
		return false, fmt.Errorf("%s is %w: %w", key, errDamaged, err)
	}
	return true, nil
}

var errDamaged = errors.New("damaged")
