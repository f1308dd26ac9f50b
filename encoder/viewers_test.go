package encoder

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/protocol/presence"
)

// In each case, an edge's last viewer has just closed their stream.
func TestAChannelIsWatchedUntilAllWhoFetchItHaveNoViewers(t *testing.T) {
	const target = 6 * time.Second
	now := time.Now()
	f := func(name string, lasts time.Duration, others func(*viewers)) {
		t.Helper()
		var v viewers
		v.request("edge", now)
		v.report("edge", &presence.Report{ID: "1", Streaming: true}, now)
		others(&v)
		isWatched := func(after time.Duration) bool {
			v.report("edge", &presence.Report{ID: "1", Idle: time.Hour}, now.Add(after))
			return v.arePresent(now.Add(after), target)
		}
		if lasts > 0 && !isWatched(lasts-1) || isWatched(lasts) {
			t.Errorf("%s: it is not watched for %v", name, lasts)
		}
	}
	servesPeer := func(v *viewers) {
		v.report("edge", &presence.Report{ID: "1", Idle: time.Hour, Caches: map[string]time.Duration{"peer": 0}}, now)
	}
	f("nobody else", 0, func(*viewers) {})
	f("the edge fetches ahead", 0, func(v *viewers) { v.request("edge", now.Add(time.Second)) })
	f("an edge whose next report is lost", 2*target, func(v *viewers) {
		v.request("other", now)
		v.report("other", &presence.Report{ID: "2", Idle: target}, now)
	})
	f("a player at the origin", target+lateReload, func(v *viewers) { v.request("", now) })
	f("a stream at an edge of the same name", target+lateReload, func(v *viewers) { v.report("edge", &presence.Report{ID: "2", Streaming: true}, now) })
	f("a player at another edge", target, func(v *viewers) { v.report("other", &presence.Report{ID: "2", Idle: lateReload}, now) })
	f("an edge that has not reported", 2*target, func(v *viewers) { v.request("old", now) })
	f("a peer that has not reported", 2*target, servesPeer)
	f("a peer without viewers", 0, func(v *viewers) {
		servesPeer(v)
		v.report("peer", &presence.Report{ID: "2", Idle: time.Hour}, now)
	})
	f("too many edges to keep", 2*target, func(v *viewers) {
		for i := range 2 * maxCaches {
			v.report(fmt.Sprint(i), &presence.Report{ID: fmt.Sprint(i), Streaming: true}, now)
		}
	})
}
