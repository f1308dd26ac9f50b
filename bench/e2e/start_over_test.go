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
// where the edge writes the playlists anew for their token in the query. His player loads what the
// programme has grown by, not all of it again and again.
func TestStartOverBeginsAtTheStart(t *testing.T) {
	t.Parallel()
	tier.Need(t, "ffmpeg")
	h := build(t, 1)
	h.onDisk(t)
	h.encode(t, "live", fmp4, persistent)
	var start time.Time
	h.eventually(60*time.Second, "half a minute of the channel", func() error {
		m, err := h.media(h.edges[0]+"/t/"+h.token+"/live/live/", "360p/index.m3u8")
		if err != nil || len(m.Segments) == 0 {
			return fmt.Errorf("%d segments, %w", len(m.Segments), err)
		}
		if start.IsZero() {
			start = m.Segments[0].ProgramDateTime.Add(time.Second).Truncate(time.Second)
		}
		if since := time.Since(start); since < 30*time.Second {
			return fmt.Errorf("it is on for %v", since)
		}
		return nil
	})
	span := playlist.Span{Start: start.UTC()}.String()
	for _, path := range []string{"/t/" + h.token + "/live/live/" + span + "/index.m3u8", "/live/live/" + span + "/index.m3u8?token=" + h.token} {
		b := open(t, servePage(t, h.edges, path)+"/?engine=hls")
		p := b.advance(3*time.Second, 40*time.Second)
		ms, err := chromedp.Run(b.ctx, chromedp.Evaluate[float64](`window.weir.hls.playingDate.getTime() - 1000 * document.getElementById('video').currentTime`))
		if err != nil {
			t.Fatal(err)
		}
		shown := time.UnixMilli(int64(ms)).Add(time.Duration(p.Time * float64(time.Second))).Sub(start)
		t.Logf("after %.1f s of playing it shows what was %v after the start", p.Time, shown)
		if shown > 10*time.Second || p.Moves > 0 || p.Recoveries > 0 {
			t.Errorf("it did not begin at the start: %+v", p)
		}
		p = b.advance(5*time.Second, 60*time.Second)
		updates, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`performance.getEntriesByType('resource').filter(e => e.name.includes('_HLS_skip=YES')).length`))
		if err != nil || updates < 2 || p.Moves > 0 || p.Recoveries > 0 {
			t.Errorf("%d delta updates were loaded (%v): %+v", updates, err, p)
		}
		b.close()
	}
	h.followUpdates(h.edges[0] + "/live/live/" + span + "/360p/index.m3u8?token=" + h.token)
}

// followUpdates has a playlist over the past updated, as players do, and compares it with the whole.
func (h *house) followUpdates(url string) {
	h.t.Helper()
	var held *playlist.Media
	skipped := 0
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
		if m.Skip != nil {
			skipped++
		}
		if held, err = playlist.Merge(held, m); err != nil {
			h.t.Fatalf("%v of\n%s", err, text)
		}
		time.Sleep(1500 * time.Millisecond)
	}
	text, err := h.get(url)
	if err != nil {
		h.t.Fatal(err)
	}
	whole, err := playlist.ParseMedia([]byte(text))
	if err != nil || skipped < 4 || len(whole.Segments) < len(held.Segments) {
		h.t.Fatalf("%d updates, which make %d segments of %d: %v", skipped, len(held.Segments), len(whole.Segments), err)
	}
	whole.Segments, held.Version = whole.Segments[:len(held.Segments)], whole.Version
	if a, b := string(held.Append(nil)), string(whole.Append(nil)); a != b {
		h.t.Errorf("updated it is\n%s\nand whole\n%s", a, b)
	}
}
