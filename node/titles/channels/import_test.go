package channels

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin"
)

// Parsing is much of what a long list costs. An import that loses to an operator must not leave its inputs in force.
func TestAnImportParsesEachChannelOnce(t *testing.T) {
	l, _ := followedLineup(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var err error
	l.Origin, err = origin.New(origin.Options{OpenIngest: true})
	must(err)
	t.Cleanup(func() { must(l.Origin.Close()) })
	transcoder, err := NewTranscoder(slog.New(slog.DiscardHandler), prometheus.NewRegistry(), l)
	must(err)
	plan := func(input string) *Import {
		m, err := transcoder.NewImport(nil)
		must(err)
		_, err = m.Inputs("news")
		must(err)
		_, err = m.Define("news", []string{input}, nil)
		must(err)
		return m
	}
	first, late := plan("srt://b.example:9000"), plan("srt://c.example:9000")
	must(first.Commit(nil))
	if l.parsed("news") != first.parsed["news"] {
		t.Error("the channel is parsed again")
	}
	var addresses AddressCursor
	l.AdvanceAddresses(&addresses)
	if err := late.Commit(nil); !errors.Is(err, records.ErrChanged) {
		t.Errorf("the late import ends with %v", err)
	}
	if d, _ := l.based().basis.definitions.Load("news"); d == late.parsed["news"] {
		t.Error("the lineup keeps what was not stored")
	}
	next := *l.Config()
	next.PublicURL = "https://b.example"
	l.Config = func() *config.Origin { return &next }
	if names := l.AdvanceAddresses(&addresses); !slices.Equal(names, []string{"news"}) {
		t.Errorf("%v read from the service's new name", names)
	}
	if inputs := l.Settings("news").Input; inputs[0] != "srt://b.example:9000" {
		t.Errorf("the inputs are %v", inputs)
	}
}
