package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An operator encrypts a channel in the page, sees that in the list, and then makes it an exception from all.
func TestSettingEncryptionInChromium(t *testing.T) {
	story(t, tier.Admin)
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
	s.Shows("Import a list", "1 of 1 live") // the overview names the channel too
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

	file := filepath.Join(t.TempDir(), "pilot.mp4")
	if said, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc=s=320x180:r=10:d=2", "-preset", "ultrafast", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, said)
	}
	s.Click("Videos")
	s.Click("Upload videos")
	s.Choose("Files", file)
	s.Shows("It is part of the URL")
	s.Fill("Encryption", "cbcs, for HLS and DASH")
	s.Screenshots("encryption-upload")
	s.Click("Upload")
	s.ShowsIn("[aria-label=videos]", "encrypted")
	if _, err := n.API.EditListing(t.Context(), "film", "pilot", api.Listing{FactChanges: api.FactChanges{Series: new("Dragons")}}); err != nil {
		t.Fatal(err)
	}
	base, _, _ := strings.Cut(n.LoginLink(), "#")
	s.Go(base + "#/videos/pilot")
	s.Shows("cbcs, for HLS and DASH", "Its own setting")
	s.Screenshots("encryption-video")
	s.Go(base + "#/videos/series/dragons")
	s.Shows("AES-128, only for HLS")
	set("Change encryption…", "cenc, for older televisions")
	s.Shows("The encryption is now cenc.")
	s.Screenshots("encryption-series")
}
