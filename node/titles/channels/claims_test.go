package channels

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"

	"weir/encoder"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin"
)

// plainLeases never expire by themselves.
type plainLeases map[string]records.Lease

func (p plainLeases) Hold(_ context.Context, l records.Lease) (string, error) {
	p[l.Key] = l
	return l.Holder, nil
}

func (p plainLeases) Leases(context.Context, string, ...string) ([]records.Lease, error) {
	return slices.Collect(maps.Values(p)), nil
}

func (p plainLeases) Drop(_ context.Context, _, key, _ string) error {
	delete(p, key)
	return nil
}

func TestANodeSeesTheClaimsOfTheOthersOnItsAccount(t *testing.T) {
	db := plainLeases{"tv/dead": {Key: "tv/dead", Note: []byte(`{"held":[4]}`), For: -1}}
	a, b := FleetClaims(db, "a", slog.Default()), FleetClaims(db, "b", slog.Default())
	var one encoder.Claim
	one.Held = append(one.Held, 4)
	got := fmt.Sprint(a("tv", one), a("tv2", one), b("tv", one), a("tv", encoder.Claim{}), b("tv", one))
	if want := "[] [] [{[4] []}] [{[4] []}] []"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestOneOriginOfAPairReadsTheAccounts(t *testing.T) {
	f := func(what string, want, reads, peerReads bool, peer origin.PeerStatus) {
		t.Helper()
		if goesOnReading(reads, peerReads, peer) != want {
			t.Errorf("%s: want %t", what, want)
		}
	}
	arbiter, other := origin.PeerStatus{State: "in_sync", Ready: true, Arbiter: true}, origin.PeerStatus{State: "in_sync", Ready: true}
	f("it has just started", false, false, false, origin.PeerStatus{State: origin.PeerAway})
	f("the reader has gone", true, false, true, origin.PeerStatus{State: origin.PeerAway, Ready: true})
	f("both start: the arbiter", true, false, false, arbiter)
	f("both start: the other", false, false, false, other)
	f("it returns as the arbiter", false, false, true, arbiter)
	f("the other returns as the arbiter", true, true, false, other)
	f("a split ends: the arbiter", true, true, true, arbiter)
	f("a split ends: the other", false, true, true, other)
}

func TestAnOriginReadsWhatTheOtherCannot(t *testing.T) {
	site := func(names ...string) *Demand {
		cfg := &config.Origin{Channels: config.Channels{Named: map[string]config.Channel{}}}
		cfg.Peer.Origins = []string{"a:1", "b:1"}
		for _, name := range names {
			var c config.Channel
			c.Input = []string{"http://iptv.example/1"}
			cfg.Channels.Named[name] = c
		}
		return &Demand{Transcoder: &Transcoder{lineup: &Lineup{Config: func() *config.Origin { return cfg }}}}
	}
	reader, other := site("both"), site("both", "own")
	reader.reads.Store(true)
	var got string
	for range 3 {
		got = fmt.Sprint(other.Reads("both"), other.Reads("imported"), other.Reads("own"))
		reader.remote.Store(parsePeerReport(string(other.watched())))
		other.remote.Store(parsePeerReport(string(reader.watched())))
	}
	if got != "true true false" || other.remote.Load().unable {
		t.Errorf("the other origin leaves to the reader: %s, %+v", got, other.remote.Load())
	}
	reader.Transcoder.failure.Store(new("FFmpeg is missing"))
	if r := parsePeerReport(string(reader.watched())); !r.unable || len(r.watched) > 0 {
		t.Errorf("without an encoder: %+v", r)
	}
}

func TestAReportOfTheOtherOriginIsReadWhole(t *testing.T) {
	got := fmt.Sprint(*parsePeerReport("!full\n+reads\n-gone\n?own\nnews"))
	if want := "{[news] [full] [own] [gone] true false}"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
