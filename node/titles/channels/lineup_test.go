package channels

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"weir/encoder/added"
	"weir/internal/storage/records"
	"weir/node/config"
)

// The config file wins over the API, also about a channel that was added before the file named it.
func TestTheConfigFileWinsOverAddedChannels(t *testing.T) {
	cfg := config.DefaultOrigin()
	l := lineupOf(t, func() *config.Origin { return cfg })
	if err := l.define("news", []byte(`{"input": "srt://a.example:9000"}`), noVeto); err != nil {
		t.Fatal(err)
	}
	f := func(want string, onAir bool) {
		t.Helper()
		if c := l.channels()["news"]; strings.Join(c.Input, " ") != want || c.OnAir != onAir {
			t.Errorf("%v, on air %v", c.Input, c.OnAir)
		}
	}
	f("srt://a.example:9000", true)
	named := cfg.Channels.Defaults
	named.Input = []string{"test"}
	next := *cfg
	next.Channels.Named = map[string]config.Channel{"news": named}
	without := cfg
	cfg = &next
	f("test", true)
	if !l.isOverridden("news") {
		t.Error("the channel does not count as overridden")
	}
	if err := l.setOnAir("news", false, true); err != nil {
		t.Error(err)
	}
	f("test", false)
	if l.define("news", []byte(`{"input": "slate"}`), noVeto) == nil || l.forget("news") == nil {
		t.Error("the API changes a channel of the config file")
	}
	if err := l.setOnAir("news", true, true); err != nil {
		t.Error(err)
	}
	cfg = without
	f("srt://a.example:9000", true)
}

// Without publisher keys the stream key is the channel, and it may be anything.
func TestPublishersBeginNoChannelsWithOtherNames(t *testing.T) {
	l := lineupOf(t, config.DefaultOrigin)
	for _, name := range []string{"..", "News", "a.b"} {
		if _, err := l.pushed(name); err == nil {
			t.Errorf("%s begins", name)
		}
	}
	if _, err := l.pushed("news"); err != nil {
		t.Error(err)
	}
}

// The origin publishes a channel by its entry in the config file, so the encoder has to cut segments by it, too.
func TestAnAddedChannelHasTheSettingsOfItsEntry(t *testing.T) {
	cfg := config.DefaultOrigin()
	named := cfg.Channels.Defaults
	named.TargetDuration, named.OnAir = time.Second, false
	cfg.Channels.Named = map[string]config.Channel{"news": named}
	l := lineupOf(t, func() *config.Origin { return cfg })
	if err := l.define("news", []byte(`{"input": "test", "on_air": true}`), noVeto); err != nil {
		t.Fatal(err)
	}
	if x, err := EncoderChannel(l.Config(), "news", new(l.channels()["news"])); err != nil || x.Segment != time.Second || !x.Stopped {
		t.Errorf("%+v, %v", x, err)
	}
	if l.setOnAir("news", true, true) == nil {
		t.Error("the API starts a channel that the config file keeps off air")
	}
}

// With ingest.create off, an operator locks a publisher out by deleting its channel's entry, although the running
// channel keeps the entry's window.
func TestADeletedEntryAdmitsNoPublisher(t *testing.T) {
	old, file := config.DefaultOrigin(), config.DefaultOrigin()
	old.Ingest.Create, file.Ingest.Create = false, false
	film := old.Channels.Defaults
	film.Window = time.Hour
	old.Channels.Named = map[string]config.Channel{"film": film}
	cfg := config.Live(old, file, "film")
	l := lineupOf(t, func() *config.Origin { return cfg })
	if _, err := l.pushed("film"); err == nil || cfg.Channels.Named["film"].Window != time.Hour {
		t.Errorf("%v, %+v", err, cfg.Channels.Named)
	}
}

// lineupOf returns the lineup of a node without an origin.
func lineupOf(t *testing.T, current func() *config.Origin) *Lineup {
	t.Helper()
	store, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	byAPI, err := added.Open(added.Options{Records: store, File: current().ChannelsFile(false), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return &Lineup{Config: current, Added: byAPI}
}

func noVeto(string, *config.Channel) error { return nil }
