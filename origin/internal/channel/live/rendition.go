package live

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weir/origin/internal/storage/dvr"
)

// A Rendition is what viewers see of one rendition.
type Rendition struct {
	Name      string
	Window    time.Duration // of its playlist
	Retention time.Duration // for which media stay behind that
	DVR       time.Duration
	Live      *Playlist
	Index     *dvr.Index    // of what only the disk has
	Oldest    atomic.Uint64 // number of the first segment still in memory, whatever the newest version says
	Urgency   atomic.Int32  // of its media (RFC 9218); 0: as that of UrgentVideo
}

// Urgencies of media (RFC 9218): "Media Segments 2 through 6, and [...] a higher bit rate MUST
// NOT have" a more urgent one than a lower (HLSbis appendix B.1).
const (
	UrgentAudio = 2 // little, and no video is of use without it
	UrgentVideo = 3 // the lowest bit rate
	LeastUrgent = 6
)

// Past returns the rendition as playlists over its past need it.
func (r *Rendition) Past() dvr.Rendition {
	s := r.Live.Latest() // before the index: what moves there in between is in both
	first := s.Next
	if len(s.Log) > 0 {
		first = s.Log[0].Number
	}
	return dvr.Rendition{
		Name: r.Name, Epoch: s.Epoch, Window: r.Window, Depth: r.DVR, Index: r.Index,
		Live: dvr.Live{
			Media: s, Revision: s.Revision(), First: max(first, r.Oldest.Load()), // what left memory since is in the index, or gone
			Edge: s.Edge, Target: s.Target, Independent: s.Independent, Over: s.Over, Unseen: s.unseen(),
		},
	}
}

// From returns the first complete segment that has that number or a higher one, on disk or in memory. written is false
// while the disk may still take its media.
func (r *Rendition) From(number uint64) (s dvr.Stored, written, ok bool) {
	log, oldest := r.Live.Latest().Log, r.Oldest.Load() // before the index, as in Past
	if s, ok := r.Index.From(number); ok {
		return s, true, true
	}
	i, _ := slices.BinarySearchFunc(log, max(number, oldest), func(s *Segment, n uint64) int { return cmp.Compare(s.Number, n) })
	if i == len(log) {
		return s, false, false
	}
	s.Segment, s.Published = log[i].Past(), log[i].Listed
	if at := log[i].Disk.Load(); at != nil {
		s.Body = *at
	}
	return s, s.Gap || !s.Body.IsZero(), true
}
