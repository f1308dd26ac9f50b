package origin

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/storage/dvr"
)

// A download is the body of a response as it arrives.
type download struct {
	mu    sync.Mutex
	bytes bytes.Buffer
	end   string
}

func (d *download) Write(p []byte) (int, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.bytes.Write(p)
}

func (d *download) state() (body, end string) {
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.bytes.String(), d.end
}

// ahead returns the path of the segment that is n behind the last whole one of hi.
func (s *low) ahead(n uint64) string {
	m, _ := s.playlist("")
	name := m.Segments[len(m.Segments)-1].URI
	number, _ := dvr.NumberIn(name)
	return "/live/c/hi/" + name[:len(name)-len(fmt.Sprint(number, ".m4s"))] + fmt.Sprint(number+n, ".m4s")
}

func (s *low) download(path string) *download {
	s.Helper()
	resp, err := s.o.Viewers().Serve(s.Context(), &web.Request{Method: "GET", Path: path})
	if err != nil || resp.Status != 200 || !resp.Grows() {
		s.Fatalf("%s does not grow: %+v, %v", path, resp, err)
	}
	s.is("type", resp.Get("Content-Type"), "video/iso.segment")
	s.is("tag", resp.Get("ETag"), `"`+path[len("/live/c/hi/"):]+`"`)
	d := &download{}
	go func() {
		defer resp.Close()
		_, err := web.Copy(s.Context(), d, resp.Body, 0)
		d.mu.Lock()
		defer d.mu.Unlock()
		d.end = fmt.Sprint(err)
		if errors.Is(err, web.ErrAborted) {
			d.end = "aborted"
		} else if err == nil {
			d.end = "whole"
		}
	}()
	return d
}

// A DASH player receives each chunk when HLS players do, and the end when the segment is listed.
func TestASegmentGrowsByItsParts(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		path := s.ahead(1)
		s.is("too early", fmt.Sprint(s.get(s.ahead(2)).status, s.get("/live/c/hi/x"+path[len("/live/c/hi/"):]).status), "404 404")
		all := []*download{s.download(path)} // before it opens
		s.open(5)
		want := ""
		for range 5 {
			want += string(s.hi.chunks[0])
			s.chunk()
			all = append(all, s.download(path))
			for i, d := range all {
				if body, end := d.state(); body != want || end != "" {
					t.Fatalf("download %d has %d of %d bytes, and its end is %q", i, len(body), len(want), end)
				}
			}
		}
		s.end()
		for i, d := range all {
			if body, end := d.state(); body != s.get(path).body || end != "whole" {
				t.Errorf("download %d has %d bytes, and its end is %q", i, len(body), end)
			}
		}
		s.is("counted", fmt.Sprint(s.metric("weir_origin_answers_total", "growing", "2xx")), "6")
	})
}

// What has arrived of an interrupted upload is listed as a shorter segment, so that is what the player receives.
func TestAGrowingSegmentEndsWhereItsUploadDoes(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		path := s.ahead(1)
		s.open(5)
		s.chunk()
		d := s.download(path)
		s.chunk()
		s.hi.abort()
		if body, end := d.state(); body != s.get(path).body || end != "whole" {
			t.Errorf("it has %d bytes, and its end is %q", len(body), end)
		}
	})
}

// No cache may keep a segment that never came, nor wait for it longer than for an origin.
func TestAGrowingSegmentBreaksOffWhenItsEncoderStalls(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		path := s.ahead(1)
		d := s.download(path)
		time.Sleep(6 * time.Second)
		_, end := d.state()
		s.is("end", end, "aborted")
		s.is("again", fmt.Sprint(s.get(path).status), "404")
	})
}

// A DASH player learns of a segment with its first part, and the MPD corrects its guess when the segment is cut short.
func TestTheMPDListsTheOpenSegment(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		var published string
		listed := func(want string) {
			t.Helper()
			text := s.get("/live/c/index.mpd").body
			_, timeline, _ := strings.Cut(text, "<SegmentTimeline>")
			timeline, _, _ = strings.Cut(timeline, "</SegmentTimeline>")
			var got []string
			for _, m := range regexp.MustCompile(`d="(\d+)"(?: r="(\d+)")?`).FindAllStringSubmatch(timeline, -1) {
				ticks, _ := strconv.Atoi(m[1])
				more, _ := strconv.Atoi(m[2])
				scale, _ := strconv.Atoi(regexp.MustCompile(`timescale="(\d+)"`).FindStringSubmatch(text)[1])
				got = append(got, slices.Repeat([]string{fmt.Sprint(float64(ticks) / float64(scale))}, 1+more)...)
			}
			s.is("durations", strings.Join(got, " "), want)
			if !strings.Contains(text, `availabilityTimeOffset="1.600" availabilityTimeComplete="false"`) || !strings.Contains(text, `<Latency target="2700" max="120000"/>`) {
				t.Errorf("it offers no low latency:\n%s", text)
			}
			if !strings.Contains(text, `suggestedPresentationDelay="PT10S"`) {
				t.Errorf("a television, which waits for whole segments, would stall:\n%s", text)
			}
			now := regexp.MustCompile(`publishTime="[^"]*"`).FindString(text)
			if now <= published {
				t.Errorf("%s follows %s", now, published)
			}
			published = now
		}
		listed("2 2")
		s.open(2)
		s.chunk()
		listed("2 2 2")
		s.chunk()
		s.end()
		listed("2 2 0.8")
		s.open(5)
		s.chunk()
		listed("2 2 0.8 2")
	})
}

// Shaka requests all that an MPD has listed until it succeeds, also the segment in which the origin was killed.
func TestTheSegmentInWhichTheOriginDiedHasNoContent(t *testing.T) {
	onDisk(t, 1, Options{}, func(m *machine) {
		e := m.chunker("v", "hi")
		e.init()
		for range 3 {
			e.segment(5)
		}
		f := e.open()
		e.chunk(f)
		time.Sleep(time.Second)
		open := m.snap("v").Open.Name
		m.disk.Kill(m.rng)
		_ = f.cut() // the upload breaks with the process
		m.halt()
		m.again()

		e = m.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		gaps := 0
		for _, s := range m.watch("v").Segments {
			if !s.Gap {
				continue
			}
			gaps++
			if got, want := m.get("/live/c/v/"+s.URI).status, map[bool]int{true: 204, false: 404}[s.URI == open]; got != want {
				t.Errorf("%s is %d, want %d", s.URI, got, want)
			}
		}
		if got := m.get("/live/c/v/" + open); gaps < 2 || got.status != 204 || got.header.Joined("Cache-Control") != "max-age=0" {
			t.Errorf("%d gaps, and %s is %d with %v", gaps, open, got.status, got.header)
		}
	})
}
