package encoder

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/mpegts"
	"weir/internal/scte35/scte35test"
)

// Some streams announce their only break once, before their first frame.
func TestAMessageBeforeTheFirstFrameIsKept(t *testing.T) {
	r := &reading{feed: &feed{log: slog.New(slog.DiscardHandler)}, queue: newReadAhead()}
	p := r.newProgram(t.Context(), true)
	p.Streams([]mpegts.Stream{{PID: 1, Coding: mpegts.H264}, {PID: 2, Coding: mpegts.SCTE35}})
	p.Unit(&mpegts.Unit{PID: 2, Data: scte35test.Insert(7, true, 14*90000, time.Minute, true)})
	for range 2 * maxEarlySplices {
		p.Unit(&mpegts.Unit{PID: 2, Data: scte35test.Section(0, nil, nil)}) // heartbeats
	}
	p.Unit(&mpegts.Unit{PID: 1, PTS: 900000, DTS: 900000, Timed: true, Data: []byte("\x00\x00\x01\x65\x88\x84\x21\xff")})
	if !p.splices.Splices(14 * time.Second) {
		t.Error("the break is lost")
	}
}

// The break of a pulled playlist reaches viewers from its first frame to its last, with B-frames too.
func TestAPulledPlaylistKeepsItsBreak(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, format := range []string{"mpegts", "fmp4"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			file := clip(t, "a.m3u8", usualClip+" -bf 2 -hls_time 1 -hls_list_size 0 -hls_segment_type "+format)
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			before := strings.Split(string(text), "#EXTINF") // what stands before each segment
			before[3] += "#EXT-X-CUE-OUT:30\n"
			before[5] += "#EXT-X-CUE-IN\n"
			if err := os.WriteFile(file, []byte(strings.Join(before, "#EXTINF")), 0o600); err != nil {
				t.Fatal(err)
			}
			server := httptest.NewServer(http.FileServer(http.Dir(filepath.Dir(file))))
			t.Cleanup(server.Close)
			h := newHouse(t)
			h.set(h.channel(server.URL+"/a.m3u8", "copy"))
			m := h.publishes("90p", 1)
			start := m.Segments[0].ProgramDateTime
			h.until("the break has ended", func() bool {
				m = h.publishes("90p", 0)
				return len(m.DateRanges) == 1 && m.DateRanges[0].Duration != nil
			})
			d := m.DateRanges[0]
			if (d.Start.Sub(start)-3*time.Second).Abs() > 5*time.Millisecond || (*d.Duration-2*time.Second).Abs() > 5*time.Millisecond || *d.Planned != 30*time.Second {
				t.Errorf("from %v:\n%s", start, m.Append(nil))
			}
		})
	}
}
