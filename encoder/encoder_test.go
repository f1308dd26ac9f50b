package encoder

import (
	"testing"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/transport/web"
)

// A channel without configured inputs was created for its publisher. A reload applies to it as to any other.
func TestAReloadAppliesToChannelsThatPublishersCreated(t *testing.T) {
	conf := Channel{Name: "c", Segment: time.Second}
	e, err := New(Options{Tools: &ffmpeg.Tools{}, Ingest: []web.Handler{web.HandlerFunc(nil)}, Pushed: func(string) (Channel, error) { return conf, nil }})
	if err != nil {
		t.Fatal(err)
	}
	reload := func() *running {
		t.Helper()
		if err := e.Set(nil); err != nil {
			t.Fatal(err)
		}
		c, err := e.pushed("c")
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	first := reload()
	conf.End = time.Now().Add(time.Hour)
	if c := reload(); c != first || !c.End.Equal(conf.End) {
		t.Errorf("restarted: %v; end %v, want %v", c != first, c.End, conf.End)
	}
	conf.Stopped = true
	if !reload().Stopped {
		t.Error("on_air: false was not applied")
	}
}
