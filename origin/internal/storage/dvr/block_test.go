package dvr

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A history is a rendition of which anything may become, and playlists over its segment_.
type history struct {
	*testing.T
	rand     *rand.Rand
	r        Rendition
	log      []media.Segment // in memory
	kept     *Cache
	seg      media.Segment // the last one
	lost     []uint64
	revision uint64
	tags     map[string]string
	sent     map[string]string // bytes, by their tag

	calm          bool // there are no discontinuities, which no update leaves out
	size, skipped int  // bytes that were compared, and segments that updates left out
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{T: t, rand: rand.New(rand.NewPCG(seed, 1)), tags: map[string]string{}, sent: map[string]string{}}
	h.calm = seed%2 == 1
	h.kept = newTestCache(int64(10_000 << h.rand.IntN(12))) // from nothing to all of it
	h.seg = media.Segment{Epoch: "1aBcDeF", Number: 1000 + h.rand.Uint64N(1000), Date: time.Now().Add(-100 * time.Hour).Truncate(time.Millisecond).UTC()}
	dvr := []time.Duration{200 * time.Hour, 20 * time.Minute}[h.rand.IntN(2)]
	h.r = Rendition{Name: "hi", Epoch: "1aBcDeF", Depth: dvr, Index: NewIndex()}
	return h
}

func (h *history) oneIn(n int) bool { return h.rand.IntN(n) == 0 }

func (h *history) epochOf(number uint64) string {
	s, _ := h.r.Index.Find(number)
	return s.Epoch
}

// publish adds a segment to the rendition.
func (h *history) publish() {
	s := media.Segment{Epoch: h.seg.Epoch, Number: h.seg.Number + 1, Timeline: h.seg.Timeline, Date: h.seg.Date.Add(h.seg.Duration), Init: h.seg.Init, Tags: h.seg.Tags}
	s.Duration = time.Duration(1500+h.rand.IntN(900)) * time.Millisecond
	if h.oneIn(300) {
		s.Duration += 4 * time.Second // the target duration was another
	}
	if h.oneIn(20) {
		s.Gap = true
		if h.oneIn(3) {
			s.Duration = 0
		}
	}
	if !h.calm && h.oneIn(60) {
		s.Timeline++
	}
	if !h.calm && h.oneIn(60) {
		s.Timeline, s.Init = s.Timeline+1, NewInit(fmt.Sprintf("init-%d.mp4", h.rand.IntN(4)), nil, nil)
		if h.oneIn(3) {
			s.Init = nil
		}
	}
	if !h.calm && h.oneIn(100) {
		s.Number += h.rand.Uint64N(700)
	}
	if h.oneIn(60) {
		s.Tags = nil
		if !h.oneIn(3) {
			s.Tags = &playlist.SegmentTags{Key: &playlist.Key{Method: "AES-128", URI: fmt.Sprintf("https://keys.example/%d", h.rand.IntN(3))}, Marks: []string{"#EXT-X-CUE-IN"}}
		}
		if h.oneIn(3) {
			s.Tags = &playlist.SegmentTags{MapKey: &playlist.Key{Method: "AES-128", URI: "https://keys.example/map", IV: "0x00000000000000000000000000000001"}}
		}
	}
	switch {
	case h.calm:
	case h.oneIn(300):
		s.Date = s.Date.Add(2 * time.Minute) // ahead of the clock
	case h.oneIn(300):
		s.Date = s.Date.Add(-time.Duration(h.rand.IntN(300_000)) * time.Millisecond) // and back
	}
	if h.oneIn(50) {
		s.Epoch = fmt.Sprint("e", h.rand.Uint32())
	}
	s.Ext = []string{".m4s", ".ts"}[h.rand.IntN(2)]
	h.log, h.seg = append(h.log, s), s
}

// rename replaces the segments from a number on by those of another publishing.
func (h *history) rename(from uint64) {
	var again []media.Segment
	for s, ok := h.r.Index.From(from); ok; s, ok = h.r.Index.From(s.Number + 1) {
		again = append(again, s.Segment)
	}
	if len(again) > 0 {
		h.r.Index.Truncate(from)
	}
	h.log, h.lost = append(again, h.log...), nil
	h.revision++
	for i := range h.log {
		if s := &h.log[i]; s.Number >= from {
			s.Epoch = fmt.Sprint("r", h.revision)
		}
	}
}

// shelve moves the oldest segments out of memory; some have not come to the disk yet.
func (h *history) shelve() {
	for len(h.log) > 5+h.rand.IntN(20) {
		s, body := h.log[0], seglog.Ref{}
		if !s.Gap && !h.oneIn(10) {
			body = seglog.Ref{File: s.Number/100 + 1, Size: 1}
		} else if !s.Gap {
			h.lost = append(h.lost, s.Number)
		}
		h.r.Index.Add(&s, body, s.Date)
		h.log = h.log[1:]
	}
}

// step lets something happen.
func (h *history) step() {
	for range h.rand.IntN(4) {
		h.publish()
	}
	if h.oneIn(40) {
		h.rename(h.seg.Number - h.rand.Uint64N(40))
	}
	h.shelve()
	h.r.Live = liveOf(h.log, h.seg)
	h.r.Revision = h.revision
	if len(h.lost) > 0 && h.oneIn(3) {
		h.r.Index.SetBody(h.lost[0], h.epochOf(h.lost[0]), seglog.Ref{File: h.lost[0]/100 + 1, Size: 1})
		h.lost = h.lost[1:]
	}
	first, ok := h.r.Index.First()
	switch {
	case !ok:
	case h.oneIn(40):
		h.r.Index.MarkDamaged(first + h.rand.Uint64N(h.seg.Number-first))
	case h.oneIn(300):
		h.r.Index.Expire(time.Now(), 100*time.Hour, (first+h.rand.Uint64N(200))/100)
	}
}

// all is what there is, without what lost its date to a later segment.
func (h *history) all() (list []media.Segment) {
	for _, p := range h.r.Index.pages {
		for i := range p.all {
			list = append(list, h.r.Index.segment(&p.all[i]))
		}
	}
	list = append(list, h.log...)
	var superseded []media.Segment // the latest first
	claimed, to := int64(math.MaxInt64), len(list)
	for i := len(list) - 1; i >= 0; i-- {
		if at := list[i].Date.UnixNano(); !supersedes(claimed, at, list[i].Duration) {
			to--
			list[to], claimed = list[i], at
		} else if s := list[i]; !s.Gap && s.Number < h.r.First && (!s.End().After(h.r.Edge) || time.Since(h.r.Edge) > Stale && s.End().Before(time.Now())) {
			superseded = append(superseded, s)
		}
	}
	list = list[to:]
	for _, s := range superseded {
		if !slices.ContainsFunc(list, func(x media.Segment) bool {
			return x.End().Sub(s.Date) > maxOverlap && s.End().Sub(x.Date) > maxOverlap
		}) {
			list = append(list, s)
		}
	}
	slices.SortStableFunc(list, func(a, b media.Segment) int { return a.Date.Compare(b.Date) })
	return list
}

// plainly renders a playlist over a span at once.
func (h *history) plainly(s playlist.Span) string {
	m := &playlist.Media{TargetDuration: 2, Type: playlist.VOD, EndList: true, IndependentSegments: true, EmitDiscontinuitySequence: true}
	to := s.End
	if s.Open() {
		m.Type, m.EndList = playlist.Event, false
		to = s.Start.Add(h.r.Depth)
		if h.r.Edge.After(to) {
			m.EndList = true
		} else {
			to = h.r.Edge.Add(time.Hour)
		}
	}
	list := slices.DeleteFunc(h.all(), func(x media.Segment) bool { return !x.Date.Before(to) || !x.Date.Add(x.Duration).After(s.Start) })
	if !s.Open() {
		list = trimmed(list, true, true)
	}
	if len(list) == 0 {
		return ""
	}
	if s.Open() {
		offset := max(0, s.Start.Sub(list[0].Date)).Truncate(time.Millisecond)
		m.Start = &playlist.Start{Offset: offset, Precise: offset > 0}
	}
	for _, x := range list {
		m.TargetDuration = max(m.TargetDuration, rounded(x.Duration))
	}
	if s.Open() {
		m.Control = &playlist.Control{CanSkipUntil: 6 * time.Duration(m.TargetDuration) * time.Second}
	}
	m.MediaSequence, m.DiscontinuitySequence = list[0].Number, list[0].Timeline
	for i, x := range list {
		seg := playlist.Segment{URI: "../../hi/" + x.Name(), Duration: x.Duration, ProgramDateTime: x.Date, Gap: x.Gap}
		seg.Discontinuity = i > 0 && (x.Timeline != list[i-1].Timeline || x.Number != list[i-1].Number+1)
		if x.Init != nil {
			seg.Map = &playlist.Map{URI: "../../hi/" + x.Init.Name}
		}
		x.Tags.Apply(&seg)
		m.Segments = append(m.Segments, seg)
	}
	return string(m.Append(nil))
}

// check asks for the playlist of a span in one coding, and for a delta update of it.
func (h *history) check(s playlist.Span, coding string) {
	h.Helper()
	want := h.plainly(s)
	got, tag := h.get(s, "", coding)
	h.same(s, got, want)
	if was, ok := h.tags[tag+s.String()]; ok && was != want {
		h.Fatalf("%s: two texts have the tag %s", s, tag)
	}
	h.tags[tag+s.String()], h.size = want, h.size+len(got)
	if want == "" || !h.oneIn(4) {
		return
	}
	h.r.Index.lost = time.Time{} // or all of it would be told again
	text, _ := h.get(s, "_HLS_skip=YES", coding)
	whole, err := playlist.ParseMedia([]byte(want))
	update, err2 := playlist.ParseUpdate([]byte(text))
	if err != nil || err2 != nil {
		h.Fatalf("%v, %v of\n%.2000s", err, err2, text)
	}
	if update.Skip != nil {
		h.skipped += int(update.Skip.Segments)
		if slices.ContainsFunc(whole.Segments[:update.Skip.Segments], func(s playlist.Segment) bool { return s.Discontinuity }) {
			h.Fatalf("%s: an update leaves a discontinuity out:\n%s", s, text)
		}
		var told time.Duration
		for i := range update.Segments {
			told += update.Segments[i].Duration
		}
		if told < update.Control.CanSkipUntil {
			h.Fatalf("%s: the last %v are told again:\n%s", s, told, text)
		}
	}
	merged, err := playlist.Merge(whole, update)
	if err != nil {
		h.Fatalf("%s: %v of the update\n%.2000s", s, err, text)
	}
	h.same(s, string(merged.Append(nil)), string(whole.Append(nil)))
}

func (h *history) same(s playlist.Span, got, want string) {
	h.Helper()
	if got == want {
		return
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	h.Fatalf("%s: %d bytes for %d, and from byte %d on\n%.400s\nfor\n%.400s", s, len(got), len(want), i, got[max(0, i-100):], want[max(0, i-100):])
}

// get returns the text of a playlist over a span, "" where there is none, and its tag.
func (h *history) get(s playlist.Span, query, coding string) (text, tag string) {
	h.Helper()
	resp := h.kept.respond(&web.Request{Method: "GET", Query: query, Header: web.NewHeader("Accept-Encoding", coding)}, s, h.r)
	got, err := web.ReadAll(context.Background(), resp.Body, 1<<30)
	if err != nil || int64(len(got)) != resp.Body.Len() {
		h.Fatalf("%d bytes of %d: %v", len(got), resp.Body.Len(), err)
	}
	tag = resp.Get("ETag")
	if was, ok := h.sent[tag]; ok && was != string(got) && resp.Status == 200 {
		h.Fatalf("%s: the tag %s names other bytes than before", s, tag)
	}
	h.sent[tag] = string(got)
	if resp.Status != 200 {
		got = nil
	} else if coding == "gzip" {
		z, err := gzip.NewReader(bytes.NewReader(got))
		if err != nil {
			h.Fatal(err)
		}
		if got, err = io.ReadAll(z); err != nil { // it compares length and checksum
			h.Fatal(err)
		}
	}
	return string(got), tag
}

// A playlist over the segment_ that is put together from what others share is to the byte what it would be
// if all of it was rendered for it alone, whatever became of its segments.
func TestPlaylistOfBlocksEqualsOneRenderedWhole(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := newHistory(t, seed)
			for range 500 {
				h.step()
				if !h.oneIn(16) {
					continue
				}
				oldest, _, ok := h.r.Index.Span()
				lasts := int(h.r.Edge.Sub(oldest) / time.Second)
				if !ok || lasts < 10 {
					continue
				}
				start := oldest.Truncate(time.Second).Add(time.Second).UTC()
				starts := []int{1, h.rand.IntN(lasts), h.rand.IntN(lasts)}
				starts = append(starts, starts[1]+1)
				for _, after := range starts {
					s := playlist.Span{Start: start.Add(time.Duration(after-1) * time.Second)}
					h.check(s, []string{"identity", "gzip"}[h.rand.IntN(2)])
					s.End = s.Start.Add(time.Duration(1+h.rand.IntN(lasts)) * time.Second)
					h.check(s, []string{"identity", "gzip"}[h.rand.IntN(2)])
				}
			}
			if h.size < 1<<19 || h.calm && h.skipped < 1000 {
				t.Errorf("only %d bytes of playlists were compared, and updates left %d segments out", h.size, h.skipped)
			}
		})
	}
}

// Of ten hours a new segment has the end rendered alone, once for all who started over, and each of them
// costs no more than the few minutes around his start.
func TestNewSegmentRendersOneBlock(t *testing.T) {
	const all, memory = 18_000, 15
	p := newPastRig(10, 32<<20)
	was := 0
	rendered := func(what string, most int, viewers ...int) {
		t.Helper()
		for _, after := range viewers {
			for _, coding := range []string{"identity", "gzip"} {
				p.get(t, after, "Accept-Encoding", coding)
			}
		}
		n := int(p.kept.segments.(*testCounter).n)
		if n-was > 2*most { // in both codings
			t.Errorf("%s: %d segments were rendered, want at most %d in each coding", what, (n-was)/2, most)
		}
		was = n
	}
	rendered("the first viewer", all+memory, 100)
	rendered("the same playlist", 0, 100)
	p.step()
	p.publish()
	rendered("a new segment", pageSize+memory, 100)
	starts := []int{100, 101, 102, 103, 104, 105, 200, 201, 202, 203, 204}
	rendered("ten other starts", 10*pageSize, starts...)
	p.step()
	p.publish()
	rendered("a new segment for eleven starts", pageSize+memory, starts...)
}
