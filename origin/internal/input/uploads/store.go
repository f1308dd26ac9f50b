// Package uploads keeps a channel's uploads by path until they are published, within bounds.
//
// It also keeps what the channel remembers of its encoder's files: the pushed playlists, the folders
// that segments are taken from, and the renditions whose uploads are too large.
package uploads

import (
	"path"
	"sync/atomic"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// Bounds of what one channel may push ahead of being published.
const (
	MaxFiles      = 1024 // complete files that wait to be published
	MaxRenditions = 64
	MaxTexts      = 2 * MaxRenditions // pushed playlists remembered
	copiedTimeout = 5 * time.Second   // how long an upload waits for another playlist that lists it once a copy of it is published
)

// Store holds the uploads of a channel by path: those in progress, and the newest complete one
// of each path. It also counts the memory that the channel uses. All but that count is guarded by the
// channel's lock. It satisfies [sequence.Files].
type Store struct {
	limits Limits
	held   atomic.Int64 // bytes of memory that the channel uses

	// Parent is the store of the channel that publishes these uploads; nil: this one's does. Its limit holds too.
	Parent *Store

	Generation      uint64
	UploadingByPath map[string]int
	Uploading       int
	ByPath          map[string]*pushed.Upload
	InOrder         []*pushed.Upload      // in the order in which they became complete; some are no longer in ByPath
	ReplacedInits   []*pushed.Upload      // replaced at their path, but still needed as init segments
	Waiting         int                   // complete uploads that are not published
	Bytes           int64                 // memory that these use
	inits           map[string]*cmaf.Init // by folder: the newest init segment

	spillWaiting int            // Waiting after the last Spill that could not free enough, as uploads were in use; 0: it could
	spillBytes   int64          // likewise Bytes
	Names        sequence.Names // keeps uploads whose path the next segment took over
}

// New returns an empty store.
func New(limits Limits) *Store {
	return &Store{limits: limits, UploadingByPath: map[string]int{}, ByPath: map[string]*pushed.Upload{}, inits: map[string]*cmaf.Init{}, Names: sequence.NewNames()}
}

// Complete returns the newest complete upload of a path; nil: there is none.
func (s *Store) Complete(path string) *pushed.Upload { return s.ByPath[path] }

// Arriving reports whether an upload to a path is in progress.
func (s *Store) Arriving(path string) bool { return s.UploadingByPath[path] > 0 }

// After returns the oldest complete upload of path whose generation is above gen where consecutive
// segments have one name, and the newest otherwise.
func (s *Store) After(path string, gen uint64) *pushed.Upload {
	if u := s.Names.Next(path, gen); u != nil {
		return u
	}
	return s.ByPath[path]
}

// Begin records the start of an upload and returns its generation; false: too many are in progress.
func (s *Store) Begin(path string) (gen uint64, ok bool) {
	if s.Uploading >= sequence.MaxUploads {
		return 0, false
	}
	s.Generation++
	s.Uploading++
	s.UploadingByPath[path]++
	return s.Generation, true
}

// End records that an upload in progress has ended.
func (s *Store) End(path string) {
	s.Uploading--
	s.UploadingByPath[path]--
	if s.UploadingByPath[path] == 0 {
		delete(s.UploadingByPath, path)
	}
}

// Put stores u as the newest upload of its path. It returns the one that u replaced, for the caller to
// release; nil: there was none, or it is kept in Names. ok is false, and u is not stored, if the stored
// upload began after u.
func (s *Store) Put(u *pushed.Upload) (old *pushed.Upload, ok bool) {
	old = s.ByPath[u.Path]
	if old != nil && old.Generation > u.Generation {
		return nil, false
	}
	if old != nil {
		s.Remove(old)
	}
	s.ByPath[u.Path], u.Stored = u, true
	s.updateWaiting(u)
	s.InOrder = append(s.InOrder, u)
	if u.Probe.Init != nil {
		if len(s.inits) >= sequence.MaxNames {
			clear(s.inits)
		}
		s.inits[path.Dir(u.Path)] = u.Probe.Init
	}
	if s.Names.Put(u, old) && s.continues(old, u) {
		s.Names.Keep(old, u)
		return nil, true
	}
	if old != nil && old.Digest != u.Digest && u.Format != pushed.InitSegment {
		u.Replaced = pushed.Arrival{Generation: old.Generation, At: old.Done}
	}
	return old, true
}

// continues reports whether the media times of u show that it begins where old ends.
func (s *Store) continues(old, u *pushed.Upload) bool {
	if old.Format != u.Format {
		return false
	}
	begins, ends, timed := u.Start, old.End, u.Timed && old.Timed
	if u.Outline != nil && old.Outline != nil { // fragments have media times only together with their init segment
		init := s.inits[path.Dir(u.Path)]
		if init == nil {
			return false
		}
		is, was := u.Outline.Segment(init), old.Outline.Segment(init)
		begins, ends, timed = is.Start, was.End, is.Timed && was.Timed
	}
	return timed && pushed.TimeDifference(begins, ends, u.Format.Wraps()).Abs() <= pushed.Continuity
}

// listingTimeout returns how long an upload waits for a playlist that lists it.
func listingTimeout(u *pushed.Upload) time.Duration {
	if u.Copied {
		return copiedTimeout
	}
	return sequence.StaleAfter
}

// Remove removes the newest upload of a path.
func (s *Store) Remove(u *pushed.Upload) {
	delete(s.ByPath, u.Path)
	u.Stored = false
	s.updateWaiting(u)
}

// updateWaiting adds u to, or removes it from, the count of uploads that wait to be published. It is called
// whenever u.Stored or u.Holders has changed.
func (s *Store) updateWaiting(u *pushed.Upload) {
	waits := u.Stored && u.Holders == 1 && u.InMemory()
	switch {
	case waits && !u.Counted:
		s.Waiting, s.Bytes = s.Waiting+1, s.Bytes+u.Cost
	case !waits && u.Counted:
		s.Waiting, s.Bytes = s.Waiting-1, s.Bytes-u.Cost
	}
	u.Counted = waits
}

// overLimits reports whether more uploads, or bytes, wait to be published than allowed.
func (s *Store) overLimits() bool { return s.Waiting > MaxFiles || s.Bytes > s.limits.Waiting }

// NeedsSpill reports whether a Spill is worthwhile. After one that found too many uploads in use, it is only when
// many more wait.
func (s *Store) NeedsSpill() bool {
	return s.overLimits() && (s.Waiting > s.spillWaiting+MaxFiles/8 || s.Bytes > s.spillBytes+s.limits.Waiting/8)
}

// Spill removes and returns the oldest uploads while more wait than allowed. It looks at each once.
func (s *Store) Spill(inUse func(*pushed.Upload) bool) (out []*pushed.Upload) {
	var keep []*pushed.Upload
	n := 0
	for ; n < len(s.InOrder) && s.overLimits(); n++ {
		switch u := s.InOrder[n]; {
		case s.ByPath[u.Path] != u: // replaced
		case inUse(u):
			keep = append(keep, u)
		default:
			s.Remove(u)
			out = append(out, u)
		}
	}
	from := n - len(keep)
	copy(s.InOrder[from:n], keep)
	clear(s.InOrder[:from])
	s.InOrder = s.InOrder[from:]
	s.spillWaiting, s.spillBytes = 0, 0
	if s.overLimits() {
		s.spillWaiting, s.spillBytes = s.Waiting, s.Bytes
	}
	return out
}

// stale removes and returns the uploads that waited too long for a playlist, and the oldest ones while
// more wait than allowed. Uploads in use stay: an init segment is needed as long as its encoder runs.
func (s *Store) stale(now time.Time, inUse func(*pushed.Upload) bool) (out []*pushed.Upload) {
	keep := s.InOrder[:0]
	for _, u := range s.InOrder {
		over := s.overLimits()
		switch {
		case s.ByPath[u.Path] != u: // replaced
		case !over && now.Sub(u.Done) < listingTimeout(u), inUse(u):
			keep = append(keep, u)
		default:
			s.Remove(u)
			out = append(out, u)
		}
	}
	clear(s.InOrder[len(keep):])
	s.InOrder = keep
	return out
}

// HasRendition reports whether a complete upload of the same rendition as path is stored.
func (s *Store) HasRendition(path string) bool {
	stem, _, ok := paths.Stem(path)
	for other := range s.ByPath {
		if is, _, numbered := paths.Stem(other); ok && numbered && is == stem {
			return true
		}
	}
	return false
}
