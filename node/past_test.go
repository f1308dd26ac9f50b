package node

import (
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/lineup"
)

func TestEachOriginSaysWhereARecordingBegins(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	f := func(t *testing.T, origins ...operator) {
		pushClip(t, origins[0].Addrs().Ingest, "", "news")
		deadline := time.Now().Add(time.Minute) // origins ask each other every ten seconds
		for _, o := range origins {
			for text := ""; !strings.Contains(text, `"recorded":`); time.Sleep(200 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatal("the lineup is", text)
				}
				_, text = ask(t, "GET", "http://"+o.Addrs().Viewers+lineup.Path)
			}
		}
	}
	t.Run("pair", func(t *testing.T) {
		t.Parallel()
		a, b := newPairSites(t)
		for _, s := range []*pairSite{a, b} {
			s.startWithStore("channels: {news: {dvr: 2h}}")
		}
		f(t, a.operator, b.operator)
	})
	t.Run("fleet", func(t *testing.T) {
		t.Parallel()
		pg := pgserver.Start(t)
		var origins []operator
		for range 2 {
			c := profilesOrigin(t)
			c.Database, c.Fleet.Listen = pg.URL, "127.0.0.1:0"
			c.Channels.Defaults.DVR = 2 * time.Hour
			origins = append(origins, newOperator(t, c))
		}
		f(t, origins...)
	})
}
