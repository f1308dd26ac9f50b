package e2e

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A stadium is weir serve with the subscriber ann, and the event "final", whose encoder pushes by RTMP.
type stadium struct {
	smallService
	t        *testing.T
	settings map[string]any // of the event
	key      string         // the encoder's
}

// startStadium announces the event for these times. settings are further ones of its channel.
func startStadium(t *testing.T, start, end time.Time, settings map[string]any) *stadium {
	t.Helper()
	return startStadiumWithEPG(t, start, end, settings, "")
}

// startStadiumWithEPG also reads a file of XMLTV, unless the path is empty.
func startStadiumWithEPG(t *testing.T, start, end time.Time, settings map[string]any, path string) *stadium {
	t.Helper()
	tier.Need(t, "ffmpeg")
	s := &stadium{t: t, settings: map[string]any{"input": "publish", "title": "Cup Final", "stall": "10m"}}
	maps.Copy(s.settings, settings)
	s.Node = served.Start(t, served.Options{Weir: weirBinary, Config: `
edge: {overload: {processor_percent: 0}}
origin: {drain: {delay: 0s, timeout: 1s}, catalog: {max_age: 1s, guide: [` + path + `]}, encoder: {hardware: "off"}}
`})
	ann, err := s.API.Subscriber(t.Context(), http.MethodPut, "ann", map[string]any{"password": "secret12"})
	if err != nil {
		t.Fatal(err)
	}
	s.link = ann.Link
	van, err := s.API.AddPublisher(t.Context(), api.PublisherRequest{Name: "van", Channels: []string{"final"}})
	if err != nil {
		t.Fatal(err)
	}
	s.key = van.Secret
	s.schedule(start, end)
	return s
}

// schedule gives the event new times, and waits until the edge knows them.
func (s *stadium) schedule(start, end time.Time) {
	s.t.Helper()
	s.settings["start"], s.settings["end"] = start.Format(time.RFC3339), end.Format(time.RFC3339)
	if _, err := s.API.Define(s.t.Context(), "final", s.settings); err != nil {
		s.t.Fatal(err)
	}
	s.announces(fmt.Sprintf(`"start":%d`, start.Unix()))
}

// announces waits until what the viewers' API says of the event has a text, such as "state":"replay".
func (s *stadium) announces(text string) {
	s.t.Helper()
	s.awaits(s.t, s.Viewers, "/catalog/viewer/v1/title?id=live/final", text)
}

// connectEncoder has FFmpeg push a test pattern with a key frame each second. It does not reconnect.
func (s *stadium) connectEncoder() *process {
	s.t.Helper()
	return launch(s.t, "the event's encoder", smokeFFmpeg(smokeSource("-re", "160x90")+"-f flv "+s.RTMP+"/live/"+s.key))
}

// eventPage is the event's one link, for a device that is logged in or will log in.
func (s *stadium) eventPage() string { return s.Viewers + "/play/live/final" }

// operate opens the event's view in the operator's page.
func (s *stadium) operate() *chromium.Page {
	s.t.Helper()
	p := chromium.Visit(s.t, s.LoginLink())
	p.Shows("Logged in as")
	p.Go(s.Admin + "/#/channels/final")
	return p
}

// staysConnected fails the test if the encoder has been disconnected.
func (s *stadium) staysConnected() {
	s.t.Helper()
	c, err := s.API.Channel(s.t.Context(), "final")
	if err != nil || !strings.Contains("ready on_air", c.Encoder.Inputs[0].State) {
		s.t.Fatalf("the encoder is not connected: %+v, %v", c.Encoder, err)
	}
}

// notices waits until the event's page says why nothing plays: upcoming, late, ended or cancelled.
func (d viewersDevice) notices(notice string) {
	d.t.Helper()
	d.Holds(fmt.Sprintf(`document.querySelector('#event-notice')?.dataset.notice === %q`, notice))
}
