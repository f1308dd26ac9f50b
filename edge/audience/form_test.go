package audience

import (
	"bytes"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func fullSnapshot() *Snapshot {
	at, q := time.Unix(1_800_000_000, 5), Quality{Reporting: 1, Stalling: 2, Watched: 3, Stalls: 4, Stalled: 5, Errors: 6, Starts: 7,
		SlowStarts: 8, FirstFrame: 9, Bitrates: 10, Bitrate: 11, Latencies: 12, Latency: 13}
	return &Snapshot{Edge: "e1", At: at,
		Channels: []Channel{
			{Name: "/vod/film", Since: at, Bytes: 1},
			{Name: "news", Viewers: 3, Groups: []Group{{"720p", "DE", 2}, {"", "", 1}}, Quality: q, Since: at.Add(-time.Hour), Bytes: 1 << 50,
				Watched: -time.Hour, Shift: 1, Samples: []Sample{{ID: 1 << 62, Idle: 30_000}, {ID: 7, Group: 1}}},
		},
		Networks: []Network{{Prefix: netip.MustParsePrefix("2001:db8::/32"), Quality: q, Addresses: 2, StallingAddresses: 1}},
		Errors:   []PlayerError{{At: at, Channel: "news", Network: netip.MustParsePrefix("203.0.0.0/16"), Code: "fatal"}, {At: at}},
	}
}

func TestASnapshotSurvivesItsWireForm(t *testing.T) {
	want := fullSnapshot()
	for _, form := range [][]byte{want.Append(nil), append(want.Append(nil), "of a later release"...)} {
		if got, err := ParseSnapshot(form); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v, %v", got, err)
		}
	}
}

func TestMalformedSnapshotsAreRefused(t *testing.T) {
	f := func(what string, change func(*Snapshot)) {
		t.Helper()
		s := fullSnapshot()
		change(s)
		if _, err := ParseSnapshot(s.Append(nil)); err == nil {
			t.Error("accepted:", what)
		}
	}
	f("a sample of no group", func(s *Snapshot) { s.Channels[1].Samples[0].Group = 2 })
	f("samples without groups", func(s *Snapshot) { s.Channels[0].Samples = []Sample{{}} })
	f("more samples than viewers", func(s *Snapshot) { s.Channels[1].Samples = make([]Sample, 4) })
	f("a negative count", func(s *Snapshot) { s.Channels[1].Groups[0].Viewers = -1 })
	f("a channel twice", func(s *Snapshot) { s.Channels[0].Name = "news" })
	f("a long name", func(s *Snapshot) { s.Edge = strings.Repeat("e", 1025) })
	f("too many errors", func(s *Snapshot) { s.Errors = slices.Repeat(s.Errors, maxErrors) })
	form := fullSnapshot().Append(nil)
	for n := range form {
		if _, err := ParseSnapshot(form[:n]); err == nil {
			t.Errorf("accepted: the first %d of %d bytes", n, len(form))
		}
	}
}

// Whatever another edge sends, this one can merge it.
func FuzzParseSnapshot(f *testing.F) {
	f.Add(fullSnapshot().Append(nil))
	f.Add(new(Snapshot).Append(nil))
	f.Fuzz(func(t *testing.T, form []byte) {
		s, err := ParseSnapshot(form)
		if err != nil {
			return
		}
		if again, err := ParseSnapshot(s.Append(nil)); err != nil || !bytes.Equal(again.Append(nil), s.Append(nil)) {
			t.Fatalf("%+v became %+v, %v", s, again, err)
		}
		for _, m := range Merge([]*Snapshot{s, fullSnapshot()}) {
			m.WatchedSince(&m, time.Second)
			for _, p := range m.Edges {
				if p.Viewers < 0 || p.Viewers > p.Own.Viewers {
					t.Fatalf("%d of %d viewers stay", p.Viewers, p.Own.Viewers)
				}
			}
		}
	})
}
