package publishers

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/publish"
	"weir/origin"
)

// An operator removes a key from ingest.keys_file and reloads: RTMP and SRT streams with that key end at once.
func TestAStreamEndsWithTheKeyOfItsPublisher(t *testing.T) {
	studio := origin.Publisher{Name: "studio", Secret: "s1", Channels: []string{"news"}}
	all := []origin.Publisher{studio}
	g := &Gate{Publishers: func() []origin.Publisher { return all }}
	s := &admittedStream{source: strings.NewReader("pictures"), gate: g, secret: "s1", channel: "news"}
	f := func(admitted bool, now ...origin.Publisher) {
		t.Helper()
		all = now
		if n, err := s.Read(make([]byte, 1)); (n == 1) != admitted || (err == nil) != admitted {
			t.Errorf("%v: %d, %v", now, n, err)
		}
	}
	other, elsewhere := origin.Publisher{Name: "other", Secret: "s2"}, studio
	elsewhere.Channels = []string{"sport"}
	f(true, studio)
	f(true, other, studio)
	f(false, elsewhere)
	f(false, other)
	f(false)
	f(true, studio)
}

// A changed rate applies without a reconnect, and the log says why a reload ended a stream.
func TestReloadAppliesToRunningStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		studio := origin.Publisher{Name: "studio", Secret: "s1"}
		all := []origin.Publisher{studio}
		g := &Gate{Publishers: func() []origin.Publisher { return all }}
		session := publish.Session{Channel: "news", Publisher: "studio"}
		err := g.limit(session, strings.NewReader(strings.Repeat("x", 1e5)), func(r io.Reader) error {
			for rate, want := range map[int64]time.Duration{0: 0, 1000: 5 * time.Second} {
				studio.Limits.Rate = rate
				all = []origin.Publisher{studio}
				began := time.Now()
				if _, err := r.Read(make([]byte, 15_000)); err != nil || time.Since(began) != want {
					t.Errorf("rate %d: %v, %v", rate, time.Since(began), err)
				}
			}
			all = nil
			_, _ = io.Copy(io.Discard, r)
			return nil
		})
		if err == nil || !strings.Contains(err.Error(), "after a reload: unknown publisher key") {
			t.Error(err)
		}
		if g.limit(session, nil, func(io.Reader) error { return nil }) == nil {
			t.Error("a publisher that was removed after its handshake may push")
		}
	})
}

type countingStream struct{ io.Reader }

func (countingStream) Datagrams() (lost, late int64) { return 3, 1 }

// An input's health has the counts of an SRT publisher, and none of an RTMP publisher.
func TestLimitedStreamKeepsItsDatagramCounts(t *testing.T) {
	g := &Gate{Publishers: func() []origin.Publisher { return []origin.Publisher{{Name: "studio", Secret: "s1"}} }}
	for stream, want := range map[io.Reader]string{countingStream{}: "3 1", strings.NewReader(""): ""} {
		got := ""
		err := g.limit(publish.Session{Channel: "news", Publisher: "studio"}, stream, func(r io.Reader) error {
			if c, ok := r.(publish.DatagramCounter); ok {
				got = fmt.Sprint(c.Datagrams())
			}
			return nil
		})
		if err != nil || got != want {
			t.Errorf("%T: %q, %v", stream, got, err)
		}
	}
}
