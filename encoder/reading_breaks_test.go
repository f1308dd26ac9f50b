package encoder

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/format/scte35/scte35test"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Some streams announce their only break once, before their first frame.
func TestAMessageBeforeTheFirstFrameIsKept(t *testing.T) {
	r := &reading{feed: newFeed(feedOptions{log: slog.New(slog.DiscardHandler)}), queue: newReadAhead()}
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

// serveBreak returns the URL of a playlist with B-frames, whose fourth and fifth segments are a break.
func serveBreak(t *testing.T, args, format string) string {
	t.Helper()
	file := clip(t, "a.m3u8", args+" -bf 2 -hls_time 1 -hls_list_size 0 -hls_segment_type "+format)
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
	return server.URL + "/a.m3u8"
}

// The break of a pulled playlist reaches viewers from its first frame to its last, with B-frames too.
func TestAPulledPlaylistKeepsItsBreak(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, format := range []string{"mpegts", "fmp4"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			h.set(h.channel(serveBreak(t, usualClip, format), "copy"))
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

// The origin follows the marks of a pushed playlist, and the input those of a pulled one. Viewers get the same breaks.
func TestPushedAndPulledPlaylistsHaveTheSameBreaks(t *testing.T) {
	t.Parallel()
	const segments = 10
	dir := filepath.Dir(clip(t, "a.m3u8", usualClip+" -t 10 -hls_time 1"))
	server := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(server.Close)
	start := time.Now().Add(-segments * time.Second).UTC()
	date := func(second time.Duration) string { return start.Add(second * time.Second).Format(time.RFC3339Nano) }
	const adobe = `CUE:ID=1,TYPE="SpliceOut",DURATION=3`
	dateRange := `DATERANGE:ID="a",START-DATE="` + date(2) + `",`
	type tags = map[int]string // before the segment that starts at a second
	cases := map[string]struct {
		want string // start+length/planned
		tags tags
	}{
		"cut-short":    {"2s+2s/30s", tags{2: "CUE-OUT:30,SpliceType=X", 3: "CUE-OUT-CONT:1/30", 4: "CUE-IN"}},
		"back-to-back": {"2s+1s 3s+2s", tags{2: "CUE-OUT", 3: "CUE-IN|CUE-OUT", 5: "CUE-IN"}},
		"no-ends":      {"2s+1s/1s 4s+1s/1s", tags{2: "CUE-OUT:1", 4: "CUE-OUT:1"}},
		"no-start":     {"2s+2s/9s", tags{3: "CUE-OUT-CONT:1/9"}},
		"other-tags":   {"2s+2s", tags{2: "CUE-OUT", 3: "CUE-OUT-CONT", 4: "ASSET:CAID=1", 5: "ASSET:CAID=1"}},
		"late-tag":     {"2s+2s", tags{2: "CUE-OUT", 4: "CUE-IN", 5: "CUE-OUT-CONT:3/9"}},
		"adobe":        {"2s+3s/3s", tags{2: adobe, 3: adobe + ",ELAPSED=1", 4: adobe + ",ELAPSED=2"}},
		"yes-and-no":   {"2s+2s", tags{2: "SCTE35:CUE-OUT=YES,CUE-IN=NO", 4: "SCTE35:CUE-IN=YES,CUE-OUT=NO"}},
		"date-range":   {"2s+3s/9s", tags{2: dateRange + "PLANNED-DURATION=9,SCTE35-OUT=0xFC01", 5: dateRange + "DURATION=3,SCTE35-IN=0xFC02"}},
		"id-alone":     {"2s+3s/9s", tags{2: dateRange + "PLANNED-DURATION=9,SCTE35-OUT=0xFC01", 5: `DATERANGE:ID="a",DURATION=3,SCTE35-IN=0xFC02`}},
	}
	h := newHouse(t)
	var pulled []Channel
	for name, x := range cases {
		text := []byte("#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXT-X-PROGRAM-DATE-TIME:" + date(0) + "\n")
		for n := range segments {
			if x.tags[n] != "" {
				text = fmt.Appendf(text, "#EXT-X-%s\n", strings.ReplaceAll(x.tags[n], "|", "\n#EXT-X-"))
			}
			file := fmt.Sprintf("a%d.ts", n)
			text = fmt.Appendf(text, "#EXTINF:1,\n%s\n", file)
			media, err := os.ReadFile(filepath.Join(dir, file))
			if err != nil {
				t.Fatal(err)
			}
			h.push("pushed-"+name+"/"+file, media)
			h.push("pushed-"+name+"/index.m3u8", text)
		}
		if err := os.WriteFile(filepath.Join(dir, name+".m3u8"), append(text, "#EXT-X-ENDLIST\n"...), 0o600); err != nil {
			t.Fatal(err)
		}
		c := h.channel(server.URL+"/"+name+".m3u8", "copy")
		c.Name, c.Stall = "pulled-"+name, time.Hour
		pulled = append(pulled, c)
	}
	h.set(pulled...)
	for _, way := range []string{"pushed-", "pulled-"} {
		for name, x := range cases {
			if got := h.breaksAfter(way+name, 8*time.Second); got != x.want {
				t.Errorf("%s has the breaks %q, want %q", way+name, got, x.want)
			}
		}
	}
}

// push uploads a file as another encoder does.
func (h *house) push(path string, file []byte) {
	h.t.Helper()
	resp, err := h.origin.LocalIngest().Serve(h.t.Context(), &web.Request{Method: http.MethodPut, Path: "/ingest/" + path, Body: bytes.NewReader(file)})
	if err != nil {
		h.t.Fatal(err)
	}
	resp.Close()
}

// breaksAfter waits until a channel has published so much, and returns its date ranges as start+length/planned.
func (h *house) breaksAfter(channel string, length time.Duration) string {
	h.t.Helper()
	var m *playlist.Media
	h.until(channel+" is published", func() bool {
		_, text := h.get("/live/" + channel + "/index.m3u8")
		top, err := playlist.ParseMultivariant([]byte(text))
		if err != nil {
			return false
		}
		_, text = h.get("/live/" + channel + "/" + top.Variants[0].URI)
		m, err = playlist.ParseMedia([]byte(text))
		if err != nil {
			return false
		}
		var listed time.Duration
		for _, s := range m.Segments {
			listed += s.Duration
		}
		return listed >= length
	})
	const frame = 40 * time.Millisecond
	var all []string
	for _, d := range m.DateRanges {
		text := d.Start.Sub(m.Segments[0].ProgramDateTime).Round(frame).String()
		if d.Duration != nil {
			text += "+" + d.Duration.Round(frame).String()
		}
		if d.Planned != nil {
			text += "/" + d.Planned.String()
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}
