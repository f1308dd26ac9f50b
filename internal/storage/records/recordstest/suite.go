// Package recordstest is the conformance suite that every records.Store passes.
package recordstest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// Run tests stores, of which open returns an empty one at each call.
func Run(t *testing.T, open func(*testing.T) records.Store) {
	for name, test := range map[string]func(store){
		"a write names the version that it replaces": versions,
		"a batch is written whole or not at all":     batches,
		"of concurrent writers one wins":             writers,
		"a feed has the last change of each key":     feeds,
		"a merge is idempotent and keeps the loser":  merges,
		"a removal of the winner ends a conflict":    winners,
		"a forgotten record leaves no trace":         forgets,
		"what is beyond the limits is refused":       limits,
	} {
		t.Run(name, func(t *testing.T) { test(store{t, open(t)}) })
	}
}

type store struct {
	t *testing.T
	records.Store
}

func change(key, value string, replaces int64) records.Change {
	c := records.Change{Kind: "k", Key: key, Replaces: replaces}
	if value != "" {
		c.Value = json.RawMessage(value)
	}
	return c
}

func (s store) is(err, want error) {
	s.t.Helper()
	if !errors.Is(err, want) {
		s.t.Fatalf("error %v, want %v", err, want)
	}
}

func (s store) write(changes ...records.Change) error { return s.Write(s.t.Context(), changes...) }

// has checks the value of a key, and returns its version.
func (s store) has(key, value string) int64 {
	s.t.Helper()
	r, err := s.Get(s.t.Context(), "k", key)
	s.is(err, nil)
	if string(r.Value) != value || r.Key != key {
		s.t.Fatalf("%s is %s, want %s", key, r.Value, value)
	}
	return r.Version
}

func versions(s store) {
	s.is(s.write(change("a", `{ "x": 1 }`, s.has("a", ""))), nil)
	first := s.has("a", `{"x":1}`)
	s.is(s.write(change("a", "2", 0)), records.ErrChanged)
	s.is(s.write(change("a", "", first)), nil)
	removed := s.has("a", "")
	s.is(s.write(change("a", "3", 0)), records.ErrChanged)
	s.is(s.write(change("a", "3", first)), records.ErrChanged)
	s.is(s.write(change("a", "3", removed)), nil)
	if last := s.has("a", "3"); first <= 0 || removed <= first || last <= removed {
		s.t.Errorf("versions %d, %d, %d", first, removed, last)
	}
}

func batches(s store) {
	s.is(s.write(change("a", "1", 0), change("b", "1", 7)), records.ErrChanged)
	s.has("a", "")
	s.is(s.write(change("a", "1", 0), change("b", "2", 0)), nil)
	s.has("a", "1")
	s.has("b", "2")
}

func writers(s store) {
	var all sync.WaitGroup
	won := make(chan string, 8)
	for i := range cap(won) {
		all.Go(func() {
			if s.write(change("a", fmt.Sprint(i), 0)) == nil {
				won <- fmt.Sprint(i)
			}
		})
	}
	all.Wait()
	if len(won) != 1 {
		s.t.Fatalf("%d writers won", len(won))
	}
	s.has("a", <-won)
}

func feeds(s store) {
	const many = 4500
	var batch []records.Change
	for i := range many {
		batch = append(batch, change(fmt.Sprint(i), "1", 0))
	}
	s.is(s.write(batch...), nil)
	s.is(s.write(change("7", "", s.has("7", "1"))), nil)
	var got []records.Record
	feed := records.NewFeed(s, "k", func(page []records.Record) { got = append(got, page...) })
	s.is(feed.Sync(s.t.Context()), nil)
	if len(got) != many || got[many-1].Key != "7" || got[many-1].Value != nil {
		s.t.Fatalf("%d records, the last %+v", len(got), got[len(got)-1])
	}
	s.is(s.write(records.Change{Kind: "other", Key: "8", Value: json.RawMessage("1")}), nil)
	if feed.Behind() {
		s.t.Error("a change of another kind puts the feed behind")
	}
	s.is(s.write(change("8", "2", s.has("8", "1"))), nil)
	if !feed.Behind() {
		s.t.Error("the feed has not noticed a change")
	}
	s.is(feed.Sync(s.t.Context()), nil)
	if len(got) != many+1 || string(got[many].Value) != "2" || feed.Behind() {
		s.t.Errorf("%d records, the last %+v", len(got), got[len(got)-1])
	}
}

func merges(s store) {
	ctx := s.t.Context()
	old := records.Record{Kind: "k", Key: "a", Value: json.RawMessage("1"), Version: 5}
	s.is(s.Merge(ctx, false, old), nil)
	s.is(s.write(change("a", "2", 5)), nil)
	rival := records.Record{Kind: "k", Key: "a", Value: json.RawMessage("3"), Version: 1 << 60, By: "other", Seen: map[string]int64{"": 5, "other": 1 << 60}}
	s.is(s.Merge(ctx, false, old, rival, rival, old), nil)
	s.has("a", "3")
	all, err := records.Conflicts(ctx, s)
	s.is(err, nil)
	if len(all) != 1 || string(all[0].Lost.Value) != "2" {
		s.t.Fatalf("conflicts: %+v", all)
	}
	s.is(records.Settle(ctx, s, all[0].ID, true), nil)
	s.is(s.Merge(ctx, false, rival), nil)
	s.has("a", "2")
	if err := records.Settle(ctx, s, all[0].ID, true); web.StatusOf(err) != http.StatusNotFound {
		s.t.Errorf("a conflict is settled twice: %v", err)
	}
}

// The peer removes its record before it hears that the record has won here.
func winners(s store) {
	s.is(s.write(change("a", "1", 0)), nil)
	for i, value := range []json.RawMessage{json.RawMessage("2"), nil} {
		version := int64(1<<60 + i)
		s.is(s.Merge(s.t.Context(), false, records.Record{Kind: "k", Key: "a", Value: value, Version: version, By: "other", Seen: map[string]int64{"other": version}}), nil)
		s.has("a", string(value))
	}
	if all, err := records.Conflicts(s.t.Context(), s); len(all) != 1 || string(all[0].Lost.Value) != "1" {
		s.t.Errorf("conflicts: %+v, %v", all, err)
	}
}

func forgets(s store) {
	s.is(s.write(change("a", "1", 0)), nil)
	s.is(s.write(records.Change{Kind: "k", Key: "a", Replaces: s.has("a", "1"), Forget: true}), nil)
	if page, err := s.Changes(s.t.Context(), "k", 0); s.has("a", "") != 0 || len(page) > 0 || err != nil {
		s.t.Error(page, err)
	}
}

func limits(s store) {
	for _, c := range []records.Change{change("", "1", 0), change(strings.Repeat("a", records.MaxKey), "1", 0), change("a", "{", 0),
		change("a", `"`+strings.Repeat("a", records.MaxValue)+`"`, 0)} {
		if err := s.write(c); web.StatusOf(err) != http.StatusBadRequest {
			s.t.Errorf("%.20s %.20s: %v", c.Key, c.Value, err)
		}
	}
}
