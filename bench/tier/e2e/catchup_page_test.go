package e2e

import (
	"errors"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator turns a channel's DVR off in the page. The page says what that deletes, and changes nothing until they agree.
func TestThePageAsksBeforeItDeletesCatchUp(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: "off"}}`})
	if _, err := n.API.Define(t.Context(), "news", map[string]any{"input": "test:160x90", "preset": "ultrafast", "dvr": "7d"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the catch-up", func() error {
		if c, err := n.API.Channel(t.Context(), "news"); err != nil || c.Stored == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	hasDVR := func(want string) {
		t.Helper()
		if d, err := n.API.Definition(t.Context(), "news"); err != nil || d.Settings["dvr"] != want {
			t.Errorf("its dvr is %v, want %s: %v", d.Settings["dvr"], want, err)
		}
	}
	s := spectate(t, n.LoginLink())
	s.Click("Channels")
	s.Click("news")
	s.ShowsIn(".tabs", "Settings") // the navigation has that word too
	s.Click("Settings")
	s.Click("DVR and archive")
	s.Fill("DVR", "0s")
	s.Click("Save")
	s.ShowsIn("dialog", "This deletes up to", "of the catch-up of channel news, which cannot be undone.")
	s.ClickIn("This deletes", "Cancel")
	s.Shows("Nothing was changed.")
	hasDVR("7d")
	s.Click("Save")
	s.ClickIn("This deletes", "Delete catch-up")
	s.Shows("is saved")
	hasDVR("0s")
}
