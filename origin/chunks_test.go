package origin

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A lane pushes one rendition of channel c chunk by chunk, in real time: each chunk is there
// when it is over. A chunk is a [bench.Unit] and begins with a key frame.
type lane struct {
	*rig
	name   string
	source *bench.Source
	listed int // segments of the pushed playlist

	at     time.Duration
	n      int      // number of the next segment
	durs   []string // what the playlist says of the segments so far
	chunks [][]byte // of the open segment, still to come
	sent   int      // of those of the open segment
	bodies [][]byte // of whole segments
	w      *io.PipeWriter
	over   chan error
}

// lane begins a rendition whose pictures are those of a source.
func (r *rig) lane(name, source string) *lane {
	r.Helper()
	src, err := bench.NewSource(source)
	if err != nil {
		r.Fatal(err)
	}
	r.put(name+"/init.mp4", string(src.Init()))
	return &lane{rig: r, name: name, source: src, listed: 100}
}

// open begins the upload of a segment of so many chunks.
func (l *lane) open(chunks int) {
	whole := l.source.MP4(l.at, chunks)
	l.bodies = append(l.bodies, whole)
	l.chunks, l.sent = split(whole), 0
	r, w := io.Pipe()
	l.w, l.over = w, make(chan error, 1)
	go func() {
		_, err := l.send("PUT", fmt.Sprintf("/ingest/c/%s/s%d.m4s", l.name, l.n), r)
		_ = r.CloseWithError(err)
		l.over <- err
	}()
}

// split divides a segment at its moofs; what stands before the first goes with it.
func split(p []byte) (out [][]byte) {
	var from, at int
	for seen := false; at < len(p); at += int(binary.BigEndian.Uint32(p[at:])) {
		if string(p[at+4:at+8]) != "moof" {
			continue
		}
		if seen {
			out, from = append(out, p[from:at]), at
		}
		seen = true
	}
	return append(out, p[from:])
}

// chunk lets the time of one chunk pass and sends it.
func (l *lane) chunk() {
	time.Sleep(bench.Unit)
	l.send1()
}

// send1 sends a chunk at once.
func (l *lane) send1() {
	l.Helper()
	if _, err := l.w.Write(l.chunks[0]); err != nil {
		l.Errorf("chunk %d of segment %d: %v", l.sent, l.n, err)
	}
	l.chunks = l.chunks[1:]
	l.sent++
	l.at += bench.Unit
	synctest.Wait()
}

// end ends the upload of a segment and pushes the playlist that lists it.
func (l *lane) end() {
	l.Helper()
	_ = l.w.Close()
	if err := <-l.over; err != nil {
		l.Errorf("segment %d: %v", l.n, err)
	}
	l.w = nil
	l.durs = append(l.durs, fmt.Sprintf("%f", (time.Duration(l.sent)*bench.Unit).Seconds()))
	l.n++
	l.list()
	synctest.Wait()
}

// list pushes the playlist.
func (l *lane) list() {
	first := max(0, l.n-l.listed)
	words := []string{"map=init.mp4"}
	for i := first; i < l.n; i++ {
		words = append(words, fmt.Sprintf("s%d.m4s:%s", i, l.durs[i]))
	}
	l.put(l.name+"/index.m3u8", list(first, words...))
}

// segment pushes one of so many chunks.
func (l *lane) segment(chunks int) {
	l.open(chunks)
	for range chunks {
		l.chunk()
	}
	l.end()
}

// abort cuts the upload where it is.
func (l *lane) abort() {
	_ = l.w.CloseWithError(io.ErrUnexpectedEOF)
	<-l.over
	l.w = nil
	synctest.Wait()
}

// low is a channel with low latency: hi and lo by chunks, whose first segments are over.
type low struct {
	*rig
	hi, lo *lane
	part   time.Duration
}

// onLow runs f with a channel whose first segments of five chunks are published. Its parts are
// one chunk each.
func onLow(t *testing.T, o Options, f func(s *low)) {
	t.Helper()
	underClock(t, o, func(r *rig) {
		s := &low{rig: r, hi: r.lane("hi", "hi"), lo: r.lane("lo", "lo"), part: bench.Unit}
		defer func() {
			for _, l := range []*lane{s.hi, s.lo} {
				if l.w != nil {
					l.abort()
				}
			}
		}()
		s.segments(2)
		f(s)
	})
}

// segments pushes so many of five chunks in both renditions.
func (s *low) segments(n int) {
	for range n {
		s.hi.open(5)
		s.lo.open(5)
		for range 5 {
			time.Sleep(bench.Unit)
			s.hi.send1()
			s.lo.send1()
		}
		s.hi.end()
		s.lo.end()
	}
}

// chunk lets the time of a chunk pass, and sends it in both renditions.
func (s *low) chunk() {
	time.Sleep(bench.Unit)
	s.hi.send1()
	s.lo.send1()
}

func (s *low) open(chunks int) {
	s.hi.open(chunks)
	s.lo.open(chunks)
}

func (s *low) end() {
	s.hi.end()
	s.lo.end()
}

const hiPath = "/live/c/hi/index.m3u8"

// playlist fetches a media playlist that is there.
func (s *low) playlist(query string) (*playlist.Media, answer) {
	s.Helper()
	path := hiPath
	if query != "" {
		path += "?" + query
	}
	a := s.get(path)
	if a.status != 200 {
		s.Fatalf("GET %s: %d %s", path, a.status, a.body)
	}
	m, err := playlist.ParseMedia([]byte(a.body))
	if err != nil {
		s.Fatalf("%s: %v\n%s", path, err, a.body)
	}
	return m, a
}

// A call is a request under way.
type call struct {
	r     *rig
	began time.Time
	took  time.Duration
	got   answer
	done  chan struct{}
}

// ask makes a request that may have to wait.
func (r *rig) ask(path string, header ...string) *call {
	c := &call{r: r, began: time.Now(), done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.got = r.get(path, header...)
		c.took = time.Since(c.began)
	}()
	synctest.Wait()
	return c
}

// waits demands that there is no answer as yet.
func (c *call) waits() {
	c.r.Helper()
	synctest.Wait()
	select {
	case <-c.done:
		c.r.Errorf("answered after %v with %d instead of waiting: %s", c.took, c.got.status, c.got.body)
	default:
	}
}

// is demands that there is an answer now, of that status.
func (c *call) is(status int) answer {
	c.r.Helper()
	synctest.Wait()
	select {
	case <-c.done:
		if c.got.status != status {
			c.r.Errorf("%d after %v, want %d: %s", c.got.status, c.took, status, c.got.body)
		}
	default:
		c.r.Errorf("no answer after %v, want %d", time.Since(c.began), status)
	}
	return c.got
}

// lines returns those lines of a playlist that begin so.
func lines(text, prefix string) (out []string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) {
			out = append(out, strings.TrimSpace(line))
		}
	}
	return out
}

// attribute returns one of a line's.
func attribute(line, name string) string {
	_, rest, ok := strings.Cut(line, ":")
	for ok {
		var pair string
		if i := strings.Index(rest, `="`); i >= 0 && i < max(0, strings.IndexByte(rest+",", ',')) {
			end := strings.IndexByte(rest[i+2:], '"') + i + 3
			pair, rest = rest[:end], strings.TrimPrefix(rest[end:], ",")
		} else {
			pair, rest, _ = strings.Cut(rest, ",")
		}
		if k, v, _ := strings.Cut(pair, "="); k == name {
			return strings.Trim(v, `"`)
		}
		ok = rest != ""
	}
	return ""
}

// head makes a HEAD request.
func (r *rig) head(path string) (int, int64, web.Header) {
	resp, err := r.o.Viewers().Serve(context.Background(), &web.Request{Method: "HEAD", Path: path})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	return resp.Status, resp.Body.Len(), resp.Flatten()
}
