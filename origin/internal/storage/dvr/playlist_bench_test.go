package dvr

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/playlist"
)

// testCounter is a metric.
type testCounter struct{ n float64 }

func (c *testCounter) Inc()          { c.n++ }
func (c *testCounter) Add(n float64) { c.n += n }

func newTestCache(bytes int64) *Cache {
	c, err := NewCache(Options{Bytes: bytes, Renderings: &testCounter{}, Segments: &testCounter{}})
	if err != nil {
		panic(err)
	}
	return c
}

// spanOf is the source for a span of one rendition.
type spanOf struct {
	media.Source
	kept *Cache
	span playlist.Span
	r    *Rendition
}

func (s *spanOf) List(context.Context, string, media.Query) (*media.Listing, media.Caching, error) {
	return s.kept.List(s.span, s.r)
}

// respond responds with a rendition's playlist over a span.
func (c *Cache) respond(req *web.Request, s playlist.Span, r Rendition) *web.Response {
	resp, _, err := hls.Serve(context.Background(), req, media.Selection{Source: &spanOf{kept: c, span: s, r: &r}, Track: r.Name}, nil)
	if err != nil {
		return web.ErrorResponse(err)
	}
	return resp
}

// inMemory are the segments of a version.
type inMemory struct{ list []media.Segment }

func (m *inMemory) Len() int               { return len(m.list) }
func (m *inMemory) At(i int) media.Segment { return m.list[i] }

// liveOf returns the live part of a rendition whose last segment is last.
func liveOf(log []media.Segment, last media.Segment) Live {
	l := Live{Media: &inMemory{slices.Clone(log)}, First: last.Number + 1, Edge: last.Date.Add(last.Duration), Target: 2, Independent: true}
	if len(log) > 0 {
		l.First = log[0].Number
	}
	return l
}

// A pastRig is a rendition with a DVR of many segments of 2 s, which goes on.
type pastRig struct {
	r    Rendition
	log  []media.Segment // in memory
	kept *Cache
	init *media.Init
	next uint64
	at   time.Time // of the next segment

	query string // of requests
}

func newPastRig(hours int, limit int64) *pastRig {
	p := &pastRig{init: NewInit("init-1234567890abcdef1234.mp4", nil, nil), next: 1 << 20, kept: newTestCache(limit)}
	depth := time.Duration(hours) * time.Hour
	p.at = time.Now().Truncate(time.Second).Add(-depth - 30*time.Second).UTC()
	p.r = Rendition{Name: "1080p", Epoch: "1aBcDeF", Window: 30 * time.Second, Depth: depth + time.Hour, Index: NewIndex()}
	for range int(depth/time.Second)/2 + 15 {
		p.step()
	}
	p.publish()
	return p
}

// step adds a segment, and moves what memory holds beyond fifteen into the index.
func (p *pastRig) step() {
	p.log = append(p.log, media.Segment{Number: p.next, Timeline: 1, Epoch: "1aBcDeF", Ext: ".m4s", Duration: 2 * time.Second, Date: p.at, Init: p.init})
	p.next, p.at = p.next+1, p.at.Add(2*time.Second)
	if len(p.log) > 15 {
		s := p.log[0]
		p.r.Index.Add(&s, seglog.Ref{File: s.Number/1000 + 1, Size: 1}, s.Date)
		p.log = p.log[1:]
	}
}

func (p *pastRig) publish() { p.r.Live = liveOf(p.log, p.log[len(p.log)-1]) }

// get answers a viewer who began so many seconds after the first segment, to the last byte.
func (p *pastRig) get(b testing.TB, after int, fields ...string) (size int64) {
	oldest, _, _ := p.r.Index.Span()
	resp := p.kept.respond(&web.Request{Method: "GET", Query: p.query, Header: web.NewHeader(fields...)}, playlist.Span{Start: oldest.Add(time.Duration(after) * time.Second).UTC()}, p.r)
	if resp.Status != 200 {
		b.Fatalf("%d %s", resp.Status, resp.Get("Cache-Control"))
	}
	for {
		view, _ := resp.Body.View(size)
		size += int64(len(view))
		if len(view) == 0 {
			return size
		}
	}
}

// A new segment is published, and viewers who started over at other seconds ask for it.
func BenchmarkStartOver(b *testing.B) {
	for _, coding := range []string{"identity", "gzip"} {
		for _, hours := range []int{1, 10, 78} {
			for _, starts := range []int{1, 10} {
				b.Run(fmt.Sprintf("%s/%dh/%d", coding, hours, starts), func(b *testing.B) {
					p := newPastRig(hours, 32<<20)
					for i := range starts {
						p.get(b, 100+i, "Accept-Encoding", coding)
					}
					var size int64
					b.ResetTimer()
					for b.Loop() {
						p.step()
						p.publish()
						for i := range starts {
							size = p.get(b, 100+i, "Accept-Encoding", coding)
						}
					}
					b.ReportMetric(float64(size), "size")
				})
			}
		}
	}
}

// The first viewer of a DVR finds nothing rendered.
func BenchmarkStartOverFirst(b *testing.B) {
	for _, coding := range []string{"identity", "gzip"} {
		b.Run(coding, func(b *testing.B) {
			p := newPastRig(78, 32<<20)
			for b.Loop() {
				p.kept = newTestCache(32 << 20)
				p.get(b, 100, "Accept-Encoding", coding)
			}
		})
	}
}

// A new segment is published, and ten players of a DVR of three days have their playlists updated.
func BenchmarkStartOverUpdate(b *testing.B) {
	p := newPastRig(78, 32<<20)
	p.query = "_HLS_skip=YES"
	p.r.Depth *= 10 // a start-over that fills the DVR ends, and has no more updates
	var sent int64
	large := 0
	for b.Loop() {
		p.step()
		p.publish()
		for i := range 10 {
			size := p.get(b, 100+i, "Accept-Encoding", "gzip")
			sent += size
			if size > 2000 {
				large++
			}
		}
	}
	if whole := 10 * (b.N/1024 + 1); large > whole { // at this length, one of 1,024 versions is whole
		b.Fatalf("%d responses have over 2,000 bytes, want at most %d", large, whole)
	}
	b.ReportMetric(float64(sent)/float64(10*b.N), "B/update")
}

// Further viewers ask for a playlist that was made.
func BenchmarkStartOverAgain(b *testing.B) {
	for _, coding := range []string{"identity", "gzip"} {
		b.Run(coding, func(b *testing.B) {
			p := newPastRig(1, 32<<20)
			req := &web.Request{Method: "GET", Header: web.NewHeader("Accept-Encoding", coding)}
			oldest, _, _ := p.r.Index.Span()
			s := playlist.Span{Start: oldest.UTC()}
			b.ReportAllocs()
			for b.Loop() {
				if p.kept.respond(req, s, p.r).Status != 200 {
					b.Fatal("it is not there")
				}
			}
		})
	}
}
