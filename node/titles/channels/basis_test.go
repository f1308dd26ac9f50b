package channels

import (
	"slices"
	"testing"
	"time"

	"weir/node/config"
)

// followedLineup returns a lineup with two added channels, and a function that changes its config. That returns what a
// reader of the lineup has to look at again.
func followedLineup(t *testing.T) (*Lineup, func(func(*config.Origin)) ([]string, bool)) {
	t.Helper()
	cfg := config.DefaultOrigin()
	l := lineupOf(t, func() *config.Origin { return cfg })
	for _, name := range []string{"news", "sport"} {
		if err := l.define(name, []byte(`{"input": "srt://a.example:9000", "retention": "2m"}`), noVeto); err != nil {
			t.Fatal(err)
		}
	}
	var cursor Cursor
	if _, all := l.Advance(&cursor); !all {
		t.Error("a new reader does not get all channels")
	}
	return l, func(edit func(*config.Origin)) ([]string, bool) {
		next := *cfg
		edit(&next)
		cfg = &next
		names, all := l.Advance(&cursor)
		return distinct(names), all
	}
}

// An operator with thousands of channels changes a setting at once, if they do not depend on it.
func TestAnUnrelatedSettingReadsNoChannelAgain(t *testing.T) {
	l, change := followedLineup(t)
	before := l.parsed("news")
	names, all := change(func(c *config.Origin) { c.Encoder.Capacity, c.PublicURL = 400, "https://tv.example" })
	if len(names) > 0 || all || l.parsed("news") != before {
		t.Errorf("%v, all: %v, parsed again: %v", names, all, l.parsed("news") != before)
	}
}

func TestAnEntryOfTheFileChangesOnlyItsChannel(t *testing.T) {
	l, change := followedLineup(t)
	other, entry := l.parsed("sport"), l.Config().Channels.Defaults
	f := func(window time.Duration, named map[string]config.Channel) {
		t.Helper()
		names, all := change(func(c *config.Origin) { c.Channels.Named = named })
		if !slices.Equal(names, []string{"news"}) || all || l.parsed("sport") != other || l.Settings("news").Window != window {
			t.Errorf("%v, all: %v, window %v", names, all, l.Settings("news").Window)
		}
	}
	for _, entry.Window = range []time.Duration{40 * time.Second, 50 * time.Second} {
		f(entry.Window, map[string]config.Channel{"news": entry})
	}
	f(l.Config().Channels.Defaults.Window, nil)
}

func TestSettingsThatChannelsDependOnReachThem(t *testing.T) {
	l, change := followedLineup(t)
	f := func(edit func(*config.Origin), unusable int) {
		t.Helper()
		if _, all := change(edit); !all || len(l.unusable()) != unusable {
			t.Errorf("all: %v, unusable: %v", all, l.unusable())
		}
	}
	f(func(c *config.Origin) { c.Peer.Origins = []string{"127.0.0.1:1"} }, 0)
	f(func(c *config.Origin) { c.Ingest.Create = !c.Ingest.Create }, 0)
	f(func(c *config.Origin) { c.Channels.Defaults.Window = time.Hour }, 2) // that is longer than their retention
	f(func(c *config.Origin) { c.Channels.Defaults.Window = time.Minute }, 0)
	if window := l.Settings("news").Window; window != time.Minute {
		t.Errorf("the window is %v", window)
	}
}

// No request waits while the shapes are read under new defaults.
func TestShapesAreReadBeforeTheirDefaultsChange(t *testing.T) {
	l, change := followedLineup(t)
	next := *l.Config()
	next.Channels.Defaults.Window = time.Minute
	l.Prepare(&next)
	if l.Settings("news").Window == time.Minute {
		t.Error("the defaults are in force too early")
	}
	key := l.parsed("sport").shape
	change(func(c *config.Origin) { *c = next })
	if _, read := l.based().basis.shapes.Load(key); !read {
		t.Error("the shape was not read beforehand")
	}
}

// New defaults hold up no request that needs the inputs or the outputs of all channels.
func TestNewDefaultsConcernTheInputsOfOnlyUnusableChannels(t *testing.T) {
	l, change := followedLineup(t)
	define := func(name, retention string) {
		t.Helper()
		if err := l.define(name, []byte(`{"input": "srt://a.example:9000", "retention": "`+retention+`"}`), noVeto); err != nil {
			t.Fatal(err)
		}
	}
	define("sport", "2h")
	define("films", "2h")
	var cursor Cursor
	f := func(window time.Duration, meanwhile func(), want ...string) {
		t.Helper()
		next := *l.Config()
		next.Channels.Defaults.Window = window
		l.Prepare(&next)
		meanwhile()
		l.AdvanceInputs(&cursor)
		change(func(c *config.Origin) { *c = next })
		if names, all := l.AdvanceInputs(&cursor); all || !slices.Equal(distinct(names), want) {
			t.Errorf("%v, all: %v, want %v", names, all, want)
		}
	}
	f(time.Minute, func() {})
	f(time.Hour, func() { define("sport", "2m") }, "news", "sport")
	f(time.Minute, func() {}, "news", "sport")

	change(func(c *config.Origin) { c.Channels.Defaults.Input = []string{"test"} })
	if _, all := l.AdvanceInputs(&cursor); !all {
		t.Error("a default input concerns only some channels")
	}
}

// A channel that reads from the service's new name is found, and so protected like the title that it relays.
func TestANewAddressConcernsOnlyTheChannelsThatReadFromIt(t *testing.T) {
	l, change := followedLineup(t)
	if err := l.define("relay", []byte(`{"input": "https://TV.example/live/news/index.m3u8"}`), noVeto); err != nil {
		t.Fatal(err)
	}
	change(func(c *config.Origin) {
		c.Channels.Named = map[string]config.Channel{"old": {Input: []string{"http://old.example/live/news/index.m3u8"}}}
	})
	var cursor AddressCursor
	l.AdvanceAddresses(&cursor)
	f := func(publicURL string, want ...string) {
		t.Helper()
		change(func(c *config.Origin) { c.PublicURL = publicURL })
		if got := distinct(l.AdvanceAddresses(&cursor)); !slices.Equal(got, want) {
			t.Errorf("%q: %v, want %v", publicURL, got, want)
		}
	}
	f("https://other.example")
	f("https://tv.example", "relay")
	f("https://tv.example/weir", "relay")
	f("https://tv.example/weir")
	f("http://old.example", "old", "relay")
}
