package dvr

import (
	"time"

	"weir/internal/media"
)

// A Page outlines the segments that a rendition has within one range of 256 numbers.
type Page struct {
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
	Count   int    `json:"count"`
	Start   int64  `json:"start"`             // the earliest date, in Unix nanoseconds
	End     int64  `json:"end"`               // the latest
	Changes uint64 `json:"changes,omitempty"` // grows when one of them gets or loses its media
}

// Whole reports whether no number between its first and its last is missing, as after a move away and back.
func (p Page) Whole() bool { return p.Last-p.First+1 == uint64(p.Count) }

// SamePage reports whether two numbers belong to one [Page].
func SamePage(a, b uint64) bool { return a/pageSize == b/pageSize }

// Pages outlines all segments. It reads only the ends of each page, unless dates go back within it.
func (x *Index) Pages() []Page {
	x.mu.RLock()
	defer x.mu.RUnlock()
	list := make([]Page, len(x.pages))
	for i, p := range x.pages {
		first, last := &p.all[0], &p.all[len(p.all)-1]
		list[i] = Page{First: first.number, Count: len(p.all), Start: first.date, Changes: p.changes + x.truncations}
		if p.listed.n < len(p.all) {
			for _, s := range p.all {
				list[i].extend(s.number, s.date, s.dur)
			}
		}
		list[i].extend(last.number, last.date, last.dur)
	}
	return list
}

func (p *Page) extend(number uint64, date int64, duration time.Duration) {
	p.Last = number
	p.Start = min(p.Start, date)
	p.End = max(p.End, date+int64(duration))
}

// AppendToPages adds a segment whose number is above all that the pages have.
func AppendToPages(list []Page, s *media.Segment) []Page {
	if n := len(list); n == 0 || !SamePage(list[n-1].Last, s.Number) {
		list = append(list, Page{First: s.Number, Start: s.Date.UnixNano()})
	}
	list[len(list)-1].Count++
	list[len(list)-1].extend(s.Number, s.Date.UnixNano(), s.Duration)
	return list
}

// ListedElsewhere keeps the segments for d beyond the depth, because another origin's playlists list them.
func (x *Index) ListedElsewhere(d time.Duration) { x.served(d) }
