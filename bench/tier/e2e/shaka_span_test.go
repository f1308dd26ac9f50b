package e2e

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// shakaForSpans is the setting that docs/reference/formats.md has.
const shakaForSpans = "manifest: {hls: {ignoreManifestProgramDateTime: true}}"

// shakaShortfall is by how many whole milliseconds the earliest track ends before Shaka's duration. The fraction is
// what the dates have lost by being cut to milliseconds, and 0.01 makes up for floating point.
const shakaShortfall = `(({variants: [{video, audio}], presentationTimeline}) => Math.floor(0.01 + 1000 * (presentationTimeline.getDuration() -
	Math.min(...[video, audio].map((track) => [...track.segmentIndex].pop().getEndTime())))))(player.getManifest())`

// Shaka first cuts the tracks of an ended playlist to the sum of their durations, and then moves each segment to its
// date (finalizeStreams_ in its hls_parser.js). If a track then ends before the duration, it waits for a segment that
// does not exist. Valid dates cause that in two ways, and its setting for ignoring dates avoids both.
//
// The test gives a video the dates of a span, so that they are the same in each run. It fails once Shaka is fixed: the
// setting can then leave the docs and TestPlayersWatchLiveCatchUpAndAVideo.
func TestShakaEndsASpanInHLSOnlyIfItIgnoresUnevenDates(t *testing.T) {
	story(t, tier.Players)
	const seconds = 5
	h := keyedHouse(t, "none")
	h.addTone("tone", seconds)
	j := openJury(t)
	dated := func(videoLate, step time.Duration) string {
		return h.datingProxy(videoLate, step) + "/t/" + h.token + "/vod/tone/index.m3u8"
	}
	j.play("shaka", dated(0, 0), "").seesAll(seconds * smokeRate)

	f := func(name, src string, shortfall int) {
		t.Helper()
		waiting := j.play("shaka", src, "")
		waiting.until("the last frames", func(f finding) bool { return f.Time > seconds-0.5 })
		if got := ask[int](waiting, shakaShortfall); got != shortfall {
			t.Errorf("%s: a track ends %d ms before Shaka's duration, want %d", name, got, shortfall)
		}
		for _, p := range []juror{j.play("shaka", src, shakaForSpans), j.play("hlsjs", src, "")} {
			p.seesAll((seconds - 1) * smokeRate)
		}
		if waiting.finding().Ended { // the others have played it all meanwhile
			t.Errorf("%s: Shaka now ends without the setting", name)
		}
		waiting.leave()
	}
	f("a step back", dated(0, -20*time.Millisecond), 20)
	f("the shorter track starts later", dated(5*time.Millisecond, 0), 5)
}

// datingProxy returns the URL of a proxy for the first edge that dates the segments of media playlists. A video that is
// late starts so much after the audio, and is a frame shorter. The dates of both take a step after their first segment.
func (h *house) datingProxy(videoLate, step time.Duration) string {
	h.t.Helper()
	edge, err := url.Parse(h.edges[0])
	if err != nil {
		h.t.Fatal(err)
	}
	addDates := func(r *http.Response) error {
		path := r.Request.URL.Path
		isVideo := strings.HasSuffix(path, "/90p/index.m3u8")
		if !isVideo && !strings.HasSuffix(path, "-aac/index.m3u8") {
			return nil
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		if err != nil {
			return err
		}
		m, err := playlist.ParseMedia(text)
		if err != nil {
			return err
		}
		date := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		if isVideo && videoLate > 0 {
			date = date.Add(videoLate)
			m.Segments[len(m.Segments)-1].Duration -= time.Second / smokeRate
		}
		m.Segments[0].ProgramDateTime = date
		date = date.Add(step)
		for i := 1; i < len(m.Segments); i++ {
			date = date.Add(m.Segments[i-1].Duration)
			m.Segments[i].ProgramDateTime = date
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(m.Append(nil))), -1
		r.Header.Del("Content-Length")
		return nil
	}
	return serve(h.t, &httputil.ReverseProxy{ModifyResponse: addDates, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(edge)
		r.Out.Header.Del("Accept-Encoding")
	}})
}
