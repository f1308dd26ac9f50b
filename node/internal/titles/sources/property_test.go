package sources

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// A station is what the provider and the operator each believe of one channel.
type station struct {
	name       string
	id         int // in apps
	stream     int // in its URL
	title, url string
	group      string
	left       bool

	ownTitle, ownGroup, ownURL string
	hidden, slate, deleted     bool
}

// A world has a provider, who changes a list, and an operator, who edits its channels.
type world struct {
	*rig
	stations []*station
	password int
	serial   int
}

// Whatever the provider and the operator do, each channel keeps its name and its ID, plays its own stream, has all of the
// operator's edits, and stays in the group that a package sells.
func TestNoEditIDOrPackageIsEverLost(t *testing.T) {
	tier.Long(t)
	rapid.Check(t, func(t *rapid.T) {
		w := &world{rig: newRig(t)}
		for range 4 {
			w.add(t)
		}
		w.publish()
		t.Repeat(map[string]func(*rapid.T){"provider": w.provide, "operator": w.operate, "": w.check})
	})
}

func (w *world) next() int {
	w.serial++
	return w.serial
}

func (w *world) add(t *rapid.T) {
	n := w.next()
	w.stations = append(w.stations, &station{name: fmt.Sprint("t", n), id: n, stream: n, title: fmt.Sprint("T", n), group: group(t)})
}

func group(t *rapid.T) string {
	return rapid.SampledFrom([]string{"News", "Sport", "Kids"}).Draw(t, "group")
}

func (w *world) pick(t *rapid.T) *station { return rapid.SampledFrom(w.stations).Draw(t, "station") }

func (w *world) provide(t *rapid.T) {
	a, b := w.pick(t), w.pick(t)
	a.left, b.left = false, false
	switch rapid.SampledFrom([]string{"add", "rename", "trade", "move", "regroup", "leave"}).Draw(t, "change") {
	case "add":
		w.add(t)
	case "rename":
		a.title = fmt.Sprint("T", w.next())
	case "trade":
		a.title, b.title = b.title, a.title
	case "move":
		a.stream = w.next()
	case "regroup":
		a.group = group(t)
	case "leave":
		a.left = a != b
	}
	w.password = rapid.IntRange(0, 1).Draw(t, "password")
	w.stations = rapid.Permutation(w.stations).Draw(t, "order")
	w.publish()
	w.restart()
	w.db.writes = 0
	w.publish()
	w.is(w.db.writes, "0")
}

func (w *world) publish() {
	var entries []string
	for _, s := range w.stations {
		if !s.left {
			s.url = fmt.Sprintf("h/live/me/p%d/%d.ts", w.password, s.stream)
			entries = append(entries, s.title+" "+s.url+" group-title="+s.group)
		}
	}
	w.send(api.ImportRequest{Source: "partner", ByURL: true}, entries...) // a trade of titles needs that answer
}

func (w *world) operate(t *rapid.T) {
	s := w.pick(t)
	if s.deleted {
		s.deleted, s.slate, s.ownURL = false, false, ""
		w.is(results(w.Restore(t.Context(), "partner", []string{s.name})), "added "+s.name)
		return
	}
	var edit catalog.Edit
	switch rapid.SampledFrom([]string{"title", "group", "sell", "hide", "inputs", "delete"}).Draw(t, "edit") {
	case "title":
		s.ownTitle = w.pick(t).title
		edit.Title = &s.ownTitle
	case "group":
		s.ownGroup = group(t)
		edit.Tags = &[]string{s.ownGroup}
	case "sell":
		s.ownGroup = "Sold"
		edit.Tags = &[]string{s.ownGroup}
	case "hide":
		s.hidden = !s.hidden || s.left
		edit.Hidden = &s.hidden
	case "inputs":
		s.ownURL = rapid.SampledFrom([]string{"", "own/feed", "h/other.m3u8"}).Draw(t, "url")
		s.slate = !s.slate
		w.define(s.name, string(jsonOf(api.Settings{"input": s.inputs()})))
	case "delete":
		s.deleted = true
		w.ok(w.transcoder.Forget(s.name))
	}
	w.ok(w.lineup.Catalog.EditChannels(map[string]catalog.Edit{s.name: edit}))
}

func (s *station) inputs() []string {
	inputs := []string{"http://" + cmp.Or(s.ownURL, s.url)}
	if s.slate {
		inputs = append(inputs, "slate")
	}
	return inputs
}

func (w *world) check(t *rapid.T) {
	var names []string
	var order []int
	for _, s := range w.stations {
		if s.deleted {
			continue
		}
		l := w.listing(s.name)
		w.is([]any{s.name, l.StreamID, l.Title, strings.Join(l.Tags, ";"), l.Hidden, w.inputs(s.name)},
			fmt.Sprint([]any{s.name, s.id, cmp.Or(s.ownTitle, s.title), cmp.Or(s.ownGroup, s.group), s.hidden || s.left, s.inputs()}))
		names = append(names, s.name)
		if !s.left {
			order = append(order, l.Order)
		}
	}
	w.is(w.lineup.Added.Names(), fmt.Sprint(distinct(names)))
	if !slices.IsSorted(order) {
		t.Fatalf("the list's channels have the places %v", order)
	}
}
