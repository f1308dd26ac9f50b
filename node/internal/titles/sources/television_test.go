package sources

import (
	"testing"

	"weir/internal/protocol/api"
)

func TestOnlyAListThatMarksRadioSaysWhatIsTelevision(t *testing.T) {
	entry := func(title string, radio bool, tags ...string) member {
		return member{Entry: api.Entry{Title: title, Radio: radio, Tags: tags}}
	}
	all := &state{sources: map[string]*source{"marked": {}, "plain": {}}, members: map[string]map[string]member{
		"marked": {"news": entry("News", false), "jazz": entry("Jazz", true), "talk": entry("Talk", false, "Radios"), "one": entry("One", false)},
		"plain":  {"news": entry("News", false), "rock": entry("Rock", false), "one": entry("One FM", false)},
	}}
	var s Store
	s.current.Store(all.with(nil))
	for _, channel := range []string{"news", "jazz", "talk", "one", "rock", "own"} {
		if got := s.IsTelevision(channel); got != (channel == "news") {
			t.Errorf("%s: %t", channel, got)
		}
	}
}
