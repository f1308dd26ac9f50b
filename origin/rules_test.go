package origin

import (
	"testing"
	"time"
)

// A channel that starts has its own settings, although the origin was not given those of all thousands.
func TestTheSettingsOfOtherChannelsAreLookedUp(t *testing.T) {
	others := func(name string) *Channel {
		if name == "unknown" {
			return nil
		}
		return &Channel{Window: time.Minute}
	}
	r := newRules(Channel{Window: time.Second}, map[string]Channel{"named": {Window: time.Hour}}, others)
	for name, want := range map[string]time.Duration{"named": time.Hour, "added": time.Minute, "unknown": time.Second} {
		if c, own := r.of(name); c.Window != want || own != (name != "unknown") {
			t.Errorf("%s: window %v, its own: %v", name, c.Window, own)
		}
	}
}
