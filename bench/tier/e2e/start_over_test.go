package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
	"weir/playlist"
)

// A viewer who starts over sees the programme from its beginning, though it is still live: also
// where the edge writes the playlists anew for their token in the query. Their player loads what the
// programme has grown by, not all of it again and again.
func TestStartOverBeginsAtTheStart(t *testing.T) {
	story(t, tier.Players, tier.App)
	tier.Need(t, "ffmpeg")
	h := build(t, 1)
	h.onDisk(t)
	h.encode(t, "live", fmp4, persistent)
	var start time.Time
	h.eventually(60*time.Second, "twelve segments of the channel", func() error {
		m, err := h.media(h.edges[0]+"/t/"+h.token+"/live/live/", "360p/index.m3u8")
		if err != nil || len(m.Segments) == 0 {
			return fmt.Errorf("%d segments, %w", len(m.Segments), err)
		}
		if start.IsZero() {
			start = m.Segments[0].ProgramDateTime.Add(time.Second).Truncate(time.Second)
		}
		if len(m.Segments) < 12 {
			return fmt.Errorf("it has %d", len(m.Segments))
		}
		return nil
	})
	span := playlist.Span{Start: start.UTC()}.String()
	rendition := h.edges[0] + "/live/live/" + span + "/360p/index.m3u8?token=" + h.token
	h.eventually(90*time.Second, "more segments than an update lists", func() error {
		m, err := h.media(rendition, "")
		if err == nil && len(m.Segments) <= 32 {
			return errNotYet
		}
		return err
	})
	b := open(t, "about:blank")
	for _, path := range []string{"/t/" + h.token + "/live/live/" + span + "/index.m3u8", "/live/live/" + span + "/index.m3u8?token=" + h.token} {
		b.navigate(servePage(t, h.edges, path) + "/?engine=hls")
		b.firstFrame(40 * time.Second)
		p := b.advance(3*time.Second, 40*time.Second)
		// The date of the place where it began, or where it last jumped to.
		ms, err := chromedp.Run(b.ctx, chromedp.Evaluate[float64](
			`window.weir.hls.playingDate.getTime() - 1000 * (video.currentTime - video.played.start(video.played.length - 1))`))
		if err != nil {
			t.Fatal(err)
		}
		if began := time.UnixMilli(int64(ms)).Sub(start); began > 7*time.Second || p.Moves > 0 || p.Recoveries > 0 {
			t.Errorf("it began %v after the start: %+v", began, p)
		}
		h.eventually(30*time.Second, "the player loads delta updates", func() error {
			updates, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`performance.getEntriesByType('resource').filter(e => e.name.includes('_HLS_skip=YES')).length`))
			if err == nil && updates < 2 {
				err = fmt.Errorf("%d so far", updates)
			}
			return err
		})
		p = b.advance(2*time.Second, 40*time.Second)
		if p.Moves > 0 || p.Recoveries > 0 {
			t.Errorf("after delta updates: %+v", p)
		}
	}
	b.close()
	h.followUpdates(rendition)
}

// followUpdates has a playlist over the past updated, as players do, and compares it with the whole.
func (h *house) followUpdates(url string) {
	h.t.Helper()
	var held, whole *playlist.Media
	for n := range 5 {
		from := url
		if n > 0 {
			from += "&_HLS_skip=YES"
		}
		text, err := h.get(from)
		if err != nil {
			h.t.Fatal(err)
		}
		m, err := playlist.ParseUpdate([]byte(text))
		if err != nil {
			h.t.Fatal(err)
		}
		if n > 0 && m.Skip == nil && len(m.Segments)%16 != 0 { // every 16th version is sent whole
			h.t.Fatalf("an update lists all %d segments", len(m.Segments))
		}
		if held, err = playlist.Merge(held, m); err != nil {
			h.t.Fatalf("%v of\n%s", err, text)
		}
		h.eventually(15*time.Second, "the programme grows", func() (err error) {
			if whole, err = h.media(url, ""); err == nil && len(whole.Segments) <= len(held.Segments) {
				err = errNotYet
			}
			return err
		})
	}
	whole.Segments, held.Version = whole.Segments[:len(held.Segments)], whole.Version
	if a, b := string(held.Append(nil)), string(whole.Append(nil)); a != b {
		h.t.Errorf("updated it is\n%s\nand whole\n%s", a, b)
	}
}
