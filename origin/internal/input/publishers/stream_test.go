package publishers

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A stream key may leave out the channel only where there is no doubt about it.
func TestAStreamKeyNamesItsChannel(t *testing.T) {
	all := []Publisher{{Name: "solo", Secret: "s1", Channels: []string{"news"}}, {Name: "studio", Secret: "s2", Channels: []string{"sport-*", "live"}}}
	var k Keyring
	f := func(secret, channel, who, to string) {
		t.Helper()
		p, at, err := k.FindStream(all, secret, channel)
		if who == "" {
			if err == nil || strings.Contains(err.Error(), secret) {
				t.Errorf("%s for %q: %v, %v", secret, channel, p, err)
			}
			return
		}
		if err != nil || p.Name != who || at != to {
			t.Errorf("%s for %q: %v, %s, %v", secret, channel, p, at, err)
		}
	}
	f("s1", "", "solo", "news")
	f("s1", "news", "solo", "news")
	f("s2", "sport-1", "studio", "sport-1")
	f("s2", "", "", "")
	f("s1", "live", "", "")
	f("s1", "s1", "", "") // pasted into both fields of OBS
	f("s2", "sport-s2", "", "")
	f("none", "", "", "")
	f("none", "news", "", "")
}

// Publishers push no more channels at once than they may, and no faster.
func TestStreamsKeepToTheLimitsOfTheirPublisher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Streams
		who := &Publisher{Name: "a", Limits: Limits{Rate: 1000, Channels: 2}}
		r, end, err := s.Begin(who, "x", io.LimitReader(endless{}, 30_000))
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := s.Begin(who, "y", endless{}); err != nil {
			t.Error(err)
		}
		if _, _, err := s.Begin(who, "z", endless{}); err == nil {
			t.Error("a third channel is taken")
		}
		began := time.Now()
		if n, err := io.CopyBuffer(io.Discard, struct{ io.Reader }{r}, make([]byte, 500)); n != 30_000 || err != nil {
			t.Errorf("%d, %v", n, err)
		}
		if took := time.Since(began); took < 18*time.Second || took > 22*time.Second { // ten seconds of the rate come at once
			t.Errorf("30 s of the rate took %v", took)
		}
		end()
		if _, _, err := s.Begin(who, "z", endless{}); err != nil {
			t.Error(err)
		}
	})
}

// After a network failure an encoder reconnects long before its old connection times out.
func TestReconnectDoesNotCountAsAnotherChannel(t *testing.T) {
	var s Streams
	who := &Publisher{Name: "a", Limits: Limits{Channels: 1}}
	_, endOld, _ := s.Begin(who, "x", endless{})
	_, endNew, err := s.Begin(who, "x", endless{})
	if err != nil {
		t.Fatal(err)
	}
	endOld()
	if _, _, err := s.Begin(who, "y", endless{}); err == nil {
		t.Error("a second channel was admitted")
	}
	endNew()
	if len(s.open) != 0 {
		t.Errorf("still counted: %v", s.open)
	}
}

// A live encoder cannot slow down: viewers would get a stream that stalls (RTMP) or is corrupt (SRT) for hours.
func TestStreamThatStaysAboveItsRateEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Streams
		r, _, _ := s.Begin(&Publisher{Name: "a", Limits: Limits{Rate: 100_000}}, "x", endless{})
		began := time.Now()
		_, err := io.CopyN(io.Discard, r, 10_000_000)
		if took := time.Since(began).Round(time.Second); err == nil || !strings.Contains(err.Error(), "rate in ingest.keys_file") || took != rateGrace {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }
