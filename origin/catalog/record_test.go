package catalog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

func (r *rig) record(req RecordRequest) Recording {
	r.Helper()
	req.Channel = "news"
	made, err := r.Record(r.Context(), req)
	r.must(err)
	return made
}

func (r *rig) hasCut(want ...string) {
	r.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	same(r, fmt.Sprint(r.cuts), fmt.Sprint(want))
}

func TestAProgrammeThatIsOverIsCutAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("News at Eight", -60, -45), programme("News at Eight Extra", -45, -30)))
		for range 2 {
			made := r.record(RecordRequest{Title: "news  at eight", Before: time.Minute, After: 2 * time.Minute})
			same(t, made.Name+" "+string(made.State), "news-news-at-eight-19991231-2300 done")
			r.hasCut("22:59-23:17 at 00:00:00")
		}
		same(t, r.page("/catalog.json").Films[0].Title, "News at Eight")
		same(t, web.StatusOf(r.Cancel("news-news-at-eight-19991231-2300")), 409)

		// Another film of that name is not the recording.
		r.change(func(c *Contents) { c.Films = []Film{{Name: c.Films[0].Name}} })
		same(t, r.page("/catalog.json").Films[0].Title, "news-news-at-eight-19991231-2300")
		r.recorder.forgetRemoved()
		same(t, r.values(), 1)
		time.Sleep(forgetAfter + time.Hour)
		r.recorder.forgetRemoved()
		same(t, r.values(), 0)
	})
}

// An asset that touches a programme is not taken for its recording.
func TestANameIsNotUsedForTwoProgrammes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("A", -60, -45), programme("B", -45, -30))
		c.Films = []Film{{Name: "clip", Channel: "news", Start: at(-40), Duration: time.Minute}}
		r := newRig(t, c)
		r.record(RecordRequest{Title: "A", Name: "latest", After: time.Minute})
		for _, name := range []string{"latest", "clip"} {
			_, err := r.Record(t.Context(), RecordRequest{Channel: "news", Title: "B", Name: name})
			same(t, err != nil && web.ReasonOf(err) == "asset_exists", true)
		}
		same(t, r.page("/catalog.json").Films[0].Title, "A")
		same(t, r.record(RecordRequest{Title: "A", Name: "latest", After: 5 * time.Minute}).After, time.Minute)
		r.hasCut("23:00-23:16 at 00:00:00")
	})
}

// A recording outlasts a restart, follows a programme that overruns, and waits for its last segment.
func TestAProgrammeToComeIsCutWhenItIsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("Match", 1, 5), programme("Talk", 5, 9)))
		same(t, r.record(RecordRequest{Title: "match", Name: "match", After: time.Minute}).State, Pending)
		r.must(r.Cancel(r.record(RecordRequest{Title: "talk"}).Name))
		r.lag = 8 * time.Second
		r.open()
		r.run()
		same(t, testutil.ToFloat64(r.metrics.recordings.WithLabelValues("pending")), 1)
		r.must(r.SetProgrammes("news", []Programme{programme("Match", 2, 7)}))
		r.change(func(c *Contents) { c.Channels = news(programme("Talk", 7, 9)).Channels })
		same(t, r.Recordings()[0].End, at(7))
		time.Sleep(10 * time.Minute)
		r.hasCut("00:02-00:08 at 00:08:08")
		same(t, r.Recordings()[0].State, Done)
		same(t, len(r.Recordings()), 1)
	})
}

// A news flash splits a programme in the guide, and its recording still has all of it. The next episode is another's.
func TestAnInterruptedProgrammeIsRecordedWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("Match", 1, 10), programme("Match", 10, 15)))
		r.record(RecordRequest{Title: "match", Next: true})
		r.must(r.SetProgrammes("news", []Programme{programme("Flash", 3, 4), programme("Flash", 6, 7)}))
		r.run()
		time.Sleep(20 * time.Minute)
		r.hasCut("00:01-00:10 at 00:10:00")
	})
}

// Of a pair the leader cuts, whichever origin was asked; the other steps in if it does not.
func TestAPairCutsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("A", 0, 1), programme("B", 1, 2))
		leader, follower := newRig(t, c), newRig(t, c)
		follower.follows = true
		follower.record(RecordRequest{Title: "A"})
		follower.record(RecordRequest{Title: "B"})
		leader.must(leader.own.Mirror().Pull(t.Context(), follower.own.Mirror()))
		leader.run()
		follower.run()
		time.Sleep(90 * time.Second)
		leader.stop()
		follower.must(follower.own.Mirror().Pull(t.Context(), leader.own.Mirror()))
		time.Sleep(5 * time.Minute)
		leader.hasCut("00:00-00:01 at 00:01:00")
		follower.hasCut("00:01-00:02 at 00:04:00")
	})
}

func TestAFailedRecordingIsRetriedAndReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("A", 0, 1), programme("B", 1, 5)))
		r.cutErr = web.Errorf(409, "nothing is kept")
		time.Sleep(time.Minute)
		_, err := r.Record(t.Context(), RecordRequest{Channel: "news", Title: "A"})
		same(t, web.StatusOf(err), 409)
		r.cutErr = errors.New("the disk hangs")
		same(t, r.record(RecordRequest{Title: "A", Name: "a"}).State, Pending)
		r.record(RecordRequest{Title: "B", Name: "b"})
		r.run()
		time.Sleep(10*time.Minute + 5*time.Second)
		if w := fmt.Sprint(r.Warnings()); !strings.Contains(w, "a (the disk hangs), b (the disk hangs; retrying)") {
			t.Error(w)
		}
		same(t, testutil.ToFloat64(r.metrics.recordings.WithLabelValues("failed")), 1)
		r.change(func(*Contents) { r.cutErr = nil })
		r.must(r.Cancel("a"))
		time.Sleep(time.Minute)
		r.hasCut("00:01-00:05 at 00:11:10")
		same(t, len(r.Warnings()), 0)
	})
}

func TestChoosingAProgramme(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(programme("Dawn", -200, -100), programme("Weather", -30, -20), programme("Weather", 10, 20), programme("Weather", 70, 80),
			programme("Cup Final", 80, 300), programme("Cup Talk", 300, 310))
		c.Films, c.Channels = []Film{{Name: "taken"}}, append(c.Channels, Channel{Name: "bare"})
		r := newRig(t, c)
		same(t, r.record(RecordRequest{Title: "weather", Next: true, Name: "next"}).Start, at(10))
		same(t, r.record(RecordRequest{Title: "weather", At: at(75)}).Start, at(70))
		f := func(req RecordRequest, reason, text string) {
			t.Helper()
			if req.Channel == "" {
				req.Channel = "news"
			}
			if _, err := r.Record(t.Context(), req); web.ReasonOf(err) != reason || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want %s with %q", err, reason, text)
			}
		}
		f(RecordRequest{Title: "weather"}, "ambiguous", "3 programmes of channel news:\n  1999-12-31T23:30:00Z  Weather\n  2000-01-01T00:10:00Z  Weather")
		f(RecordRequest{Title: "cup", Next: true}, "ambiguous", "Cup Talk")
		f(RecordRequest{Title: "The Final"}, "no_such_programme", "it has:\n  2000-01-01T01:20:00Z  Cup Final")
		f(RecordRequest{Title: "talk", At: at(15)}, "no_such_programme", "Weather")
		f(RecordRequest{Title: "final"}, "too_long", "channels.news.dvr")
		f(RecordRequest{Title: "dawn"}, "too_long", "channels.news.dvr")
		f(RecordRequest{Title: "talk", Name: "taken"}, "asset_exists", "exists")
		f(RecordRequest{Title: "talk", Name: "next"}, "asset_exists", "pending")
		f(RecordRequest{Title: "talk", Name: "../a"}, "bad_request", "a-z")
		f(RecordRequest{Title: "talk", After: -1}, "bad_request", "after")
		f(RecordRequest{Title: "talk", Channel: "bare"}, "no_dvr", "channels.bare.dvr")
		f(RecordRequest{Title: "talk", Channel: "none"}, "no_such_channel", "none")
		same(t, len(r.Recordings()), 2)
	})
}

// In a fleet only the channel's origin has its media, so no other may cut or fail the recording.
func TestARecordingWaitsUntilItsChannelIsHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("A", -2, -1), programme("B", 1, 2)))
		r.recorder.opts.Elsewhere = func(string) bool { return time.Now().Before(at(20)) }
		same(t, r.record(RecordRequest{Title: "A"}).State, Pending)
		r.record(RecordRequest{Title: "B"})
		r.run()
		time.Sleep(30 * time.Minute)
		r.hasCut("23:58-23:59 at 00:20:00", "00:01-00:02 at 00:20:00")
	})
}

// A recording of full length whose media the disk has lost does not pass for a whole one.
func TestARecordingWithGapsSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("A", 1, 5)))
		r.record(RecordRequest{Title: "A", Name: "a"})
		r.change(func(c *Contents) {
			c.Films = []Film{{Name: "a", Channel: "news", Start: at(1), Duration: 4 * time.Minute, Gaps: 7}}
		})
		r.run()
		time.Sleep(6 * time.Minute)
		same(t, r.Recordings()[0].Error, "7 of its segments are gaps: the source, or the disk (store.dir), lost them")
	})
}

// A recording has its programme, and not what has taken that time. Another airing of its title is not taken for it.
func TestARecordingFollowsAProgrammeThatMovesFar(t *testing.T) {
	f := func(planned, now []Programme, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, news(planned...))
			r.record(RecordRequest{Title: "Show", Next: true})
			r.change(func(c *Contents) { c.Channels = news(now...).Channels })
			r.run()
			time.Sleep(100 * time.Minute)
			r.hasCut(want)
		})
	}
	f([]Programme{programme("Show", 5, 10)}, []Programme{programme("Talk", 5, 10), programme("Show", 85, 90)}, "01:25-01:30 at 01:30:00")
	f([]Programme{programme("Show", 300, 305)}, []Programme{programme("Show", 5, 10)}, "00:05-00:10 at 00:10:00")
	f([]Programme{programme("Show", 5, 10), programme("Show", 65, 70)}, []Programme{programme("Renamed", 5, 10), programme("Show", 65, 70)},
		"00:05-00:10 at 00:10:00")
	f([]Programme{programme("Show", 5, 10), programme("Show", 85, 90)}, []Programme{programme("Renamed", 5, 10), programme("Show", 84, 89)},
		"00:05-00:10 at 00:10:00")
	f([]Programme{programme("Show", -55, -50), programme("Show", 5, 10)}, []Programme{programme("Show", -53, -48), programme("Renamed", 5, 10)},
		"00:05-00:10 at 00:10:00")
}

// With hourly news, a shift by an hour puts another bulletin at the planned time.
func TestARecordingFollowsTheShiftOfItsEPG(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		c.Guide, c.Channels[0].GuideID = filepath.Join(t.TempDir(), "guide.xml"), "news"
		text := "<tv>"
		for hour := range 6 {
			text += fmt.Sprintf(`<programme channel="news" start="200001010%d00" stop="200001010%[1]d10"><title>News</title></programme>`, hour)
		}
		if err := os.WriteFile(c.Guide, []byte(text+"</tv>"), 0o600); err != nil {
			t.Fatal(err)
		}
		r := newRig(t, c)
		r.run()
		time.Sleep(3 * time.Second)
		r.record(RecordRequest{Title: "News", At: at(180)})
		r.must(r.EditVersion(KindChannel, "news", "", Edit{GuideShift: new(api.Seconds(time.Hour))}))
		same(t, r.Recordings()[0].Start.UTC(), at(240))
		r.change(func(c *Contents) { c.GuideShifts = map[string]time.Duration{c.Guide: -3 * time.Hour} })
		time.Sleep(80 * time.Minute)
		r.hasCut("01:00-01:10 at 01:10:00")
	})
}

func TestAPendingRecordingSaysWhatKeepsItsMediaAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news(programme("A", -5, 5)))
		r.record(RecordRequest{Title: "A"})
		same(t, r.Recordings()[0].Error, "")
		r.lag = time.Minute
		same(t, r.Recordings()[0].Error, "its channel is off the air")
		r.change(func(c *Contents) { c.Channels = []Channel{{Name: "news"}} })
		same(t, r.Recordings()[0].Error, "its channel no longer has a DVR")
		r.change(func(c *Contents) { c.Channels = nil })
		same(t, r.Recordings()[0].Error, "its channel is gone")
	})
}
