package e2e

import (
	"testing"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator gives a channel outputs in the page, and sees how they are. A key is never shown again, and stays.
func TestOutputsInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: "off"}}`})
	if _, err := n.API.Define(t.Context(), "news", map[string]any{"input": "test:160x90", "preset": "ultrafast"}); err != nil {
		t.Fatal(err)
	}
	port := testport.Loopback(t, 2)
	closed, udp := "rtmp://"+port()+"/app/", "udp://"+port()
	s := spectate(t, n.LoginLink())
	set := func(outputs string) {
		t.Helper()
		s.ShowsIn(".tabs", "Settings") // the navigation has that word too
		s.Click("Settings")
		s.Click("Restreaming")
		s.Fill("Push it on to", outputs)
		s.Click("Save")
	}
	s.Click("Channels")
	s.Click("news")
	set(closed + "s3cret\nudp://239.1.1.1")
	s.ShowsIn(".field", "Line 2: a target needs a port")
	s.Fill("Push it on to", closed+"s3cret")
	s.Screenshots("outputs-form")
	s.Click("Save")
	s.Shows(closed+"***", "connection refused")
	set(closed + "***\n" + udp)
	s.Shows(udp, "pushing", "Output 1 fails")
	s.Hides("s3cret")
	s.Screenshots("outputs")
	s.Accessible()
}
