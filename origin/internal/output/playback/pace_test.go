package playback_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin"
	"weir/playlist"
)

// An encoder's line is down for 70 s, and then it sends all that it owes. A player has the playlist from before.
func TestADeltaUpdateSkipsNothingThatCameAtOnce(t *testing.T) {
	o := recorded
	o.Defaults = origin.Channel{Window: 2 * time.Minute, DVR: time.Hour}
	inRig(t, o, &strings.Builder{}, func(r *rig) {
		f := r.ladder(bench.FeedOptions{})
		r.push(f, 10)
		time.Sleep(70 * time.Second)
		usual := map[string]int{"/live/c/hi/index.m3u8": 7, "/live/c/hi/steady.m3u8": 7, "/live/c/hi/ts.m3u8": 7, r.span(0, 0) + "hi/index.m3u8": 31}
		known := map[string]*playlist.Media{}
		for path := range usual {
			known[path] = r.list(path)
		}
		update := func(path string) *playlist.Media {
			m, err := playlist.ParseUpdate(r.body(path + "?_HLS_skip=YES"))
			r.must(err)
			return m
		}

		for range 35 {
			r.must(f.Step(r.Context()))
			synctest.Wait()
		}
		r.push(f, 2)
		for path, before := range known {
			if _, err := playlist.Merge(before, update(path)); err != nil {
				r.Errorf("%s: %v", path, err)
			}
		}

		r.push(f, 2)
		for path, want := range usual {
			if n := len(update(path).Segments); n != want {
				r.Errorf("8 s later, the update of %s has %d segments", path, n)
			}
		}
	})
}

// A viewer's own line was down. The number that the player waits for tells what it lacks.
func TestAPlayerThatIsFarBehindGetsTheWholePlaylist(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		const path = "/live/c/hi/index.m3u8"
		r.push(r.ladder(bench.FeedOptions{}), 20)
		next := r.list(path).Next()
		for behind, want := range map[uint64]bool{1: true, 4: true, 5: false, 18: false} {
			text := r.body(fmt.Sprintf("%s?_HLS_msn=%d&_HLS_skip=YES", path, next-behind))
			if skips := strings.Contains(string(text), "#EXT-X-SKIP"); skips != want {
				r.Errorf("%d segments behind, a delta update is %v", behind, skips)
			}
		}
	})
}

// An encoder loses 40 s, and later makes up for them. That its clock is also a minute slow does not count.
func TestTheTimeShiftBufferCoversWhatASlowSourceHasLost(t *testing.T) {
	inRig(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second}}, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{Date: r.at(-60)}), r.dash("/live/c/")
		pushEvery := func(interval time.Duration, segments int) (mpd string) {
			for range segments {
				time.Sleep(interval)
				r.must(f.Step(r.Context()))
				synctest.Wait()
			}
			return live.Load().Text
		}
		r.says(pushEvery(2*time.Second, 5), `timeShiftBufferDepth="PT20S"`)
		r.says(pushEvery(4*time.Second, 10), `timeShiftBufferDepth="PT40S"`)
		r.says(pushEvery(4*time.Second, 10), `timeShiftBufferDepth="PT60S"`)
		r.says(pushEvery(2*time.Second, 10), `timeShiftBufferDepth="PT60S"`)
		r.says(pushEvery(0, 20), `timeShiftBufferDepth="PT20S"`)
	})
}

// If the newest segment ever ends before the time-shift buffer starts, dash.js does not play again. An encoder's clock
// that is wrong changes nothing.
func TestTheTimeShiftBufferCoversAnOutage(t *testing.T) {
	o := origin.Options{Defaults: origin.Channel{Window: 20 * time.Second}}
	for _, wrongBy := range []time.Duration{0, -time.Minute} {
		inRig(t, o, &strings.Builder{}, func(r *rig) {
			f := r.ladder(bench.FeedOptions{Date: time.Now().Add(wrongBy)})
			r.push(f, 13)
			const usual = `timeShiftBufferDepth="PT20S"`
			load := func(name string) string { return string(r.body("/live/c/" + name)) }
			before := map[string]string{"index.mpd": load("index.mpd"), "steady.mpd": load("steady.mpd")}
			start := time.Now()
			at := func(outage time.Duration, depth string) {
				time.Sleep(outage - time.Since(start))
				for name, text := range before {
					want := strings.Replace(text, usual, `timeShiftBufferDepth="`+depth+`"`, 1)
					if got := load(name); got != want {
						r.Errorf("after %v, %s should have a depth of %s and no other change:\n%s", outage, name, depth, got)
					}
				}
				r.says(load("simple.mpd"), usual)
			}
			at(9*time.Second, "PT20S")
			at(11*time.Second, "PT40S")
			at(29*time.Second, "PT40S")
			at(31*time.Second, "PT60S")
			at(75*time.Second, "PT100S")

			f.Jump(75 * time.Second)
			r.push(f, 3)
			for name, text := range before {
				r.says(text, usual)
				r.says(load(name), usual)
			}
		})
	}
}
