package e2e

import (
	"testing"

	"weir/bench/fixture/served"
	"weir/bench/tier"
)

// An operator encrypts a channel in the page, sees that in the list, and then makes it an exception from all.
func TestSettingEncryptionInChromium(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: "off"}}`})
	if _, err := n.API.Define(t.Context(), "news", map[string]any{"input": "test:160x90", "preset": "ultrafast"}); err != nil {
		t.Fatal(err)
	}
	s := spectate(t, n.LoginLink())
	set := func(button, scheme string) {
		t.Helper()
		s.Click(button)
		s.Fill("Scheme", scheme)
		s.Click("Save")
	}
	s.Click("Channels")
	s.Click("news")
	set("Change encryption…", "cbcs, for HLS and DASH")
	s.Shows("Its own setting")
	s.Screenshots("encryption")
	s.Accessible()
	s.Click("Channels")
	s.Shows("encrypted")
	s.Screenshots("encryption-list")
	set("Encryption…", "AES-128, only for HLS")
	s.Shows("The encryption is now aes-128.")
	s.Click("news")
	set("Change encryption…", "None")
	s.Shows("The encryption is now none.")
	if all, err := n.API.Encryptions(t.Context()); err != nil || all.Total != 3 || all.Titles[1].Name != "news" || all.Titles[1].Encryption != "none" {
		t.Errorf("%+v, %v", all, err)
	}
}
