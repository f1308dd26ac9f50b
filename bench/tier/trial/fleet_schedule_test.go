package trial

import (
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// An operator makes, changes and removes a scheduled channel at whichever origin. It moves when its origin is killed,
// with the same segments, and the dead origin does not bring it back after its removal.
func TestAFleetAirsAScheduleOfTheAPI(t *testing.T) {
	story(t)
	f, ctx := newFleet(t), t.Context()
	f.startOrigins(2, "vod: {"+smallTitles+"}\n")
	first, second := f.origins[0], f.origins[1]
	first.command("vod", "add", movie(t), "movie")
	second.command("vod", "add", movie(t), "other")
	_, away := f.named(f.add(first, "news", nil).Origin)
	if _, err := away.api.SetSchedule(ctx, "news", api.ScheduleRequest{Schedule: []string{"movie"}}); err == nil || !strings.Contains(err.Error(), "a live channel has that name") {
		t.Errorf("a schedule for a live channel of another origin: %v", err)
	}

	second.command("schedule", "set", "cinema", "movie", "--segment-duration", "1s")
	airing, other := f.named(first.placement("cinema", anywhere).Origin)
	f.edge.awaitLive("cinema", time.Time{})
	stop := f.watch("cinema")
	other.command("schedule", "set", "cinema", "other")
	for _, o := range f.origins {
		o.until("the new schedule", func() bool {
			c, _ := o.api.Schedule(ctx, "cinema")
			return c.Status.Now != nil && c.Status.Now.Programme == "other" && c.SegmentDuration.Duration() == time.Second
		})
	}
	airing.awaitLive("cinema", time.Now())
	before, dir := airing.live("cinema")
	segments := map[string][]byte{}
	for _, s := range before.Segments[len(before.Segments)-8:] { // of both schedules
		_, _, segments[s.URI], _ = airing.get(airing.view + dir + s.URI)
	}
	other.until("the copies of the titles", func() bool { return other.metrics()["weir_films_uncopied"] == 0 })
	airing.end(syscall.SIGKILL)
	other.placement("cinema", func(p api.Placement) bool { return p.Origin == other.name })
	for uri, want := range segments {
		if status, _, got, err := other.get(other.view + dir + uri); status != http.StatusOK || !slices.Equal(got, want) {
			t.Errorf("%s had %d bytes, and on the other origin is %d with %d (%v)", uri, len(want), status, len(got), err)
		}
	}
	f.edge.awaitLive("cinema", time.Now())
	f.sawNoError(stop())

	other.command("schedule", "remove", "cinema")
	other.awaitStatus("/live/cinema/index.m3u8", http.StatusNotFound)
	other.until("the lists to drop it", func() bool {
		_, _, m3u, _ := other.get(other.view + "/playlist.m3u")
		all, err := other.api.Fleet(ctx)
		return err == nil && len(all.Problems) == 0 && strings.Contains(string(m3u), "news") && !strings.Contains(string(m3u), "cinema")
	})
	f.add(other, "cinema", nil)
	other.awaitLive("cinema", time.Now())
}
