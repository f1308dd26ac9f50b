package uploads

import (
	"hash/maphash"
	"time"

	"weir/internal/transport/spool"
	"weir/origin/internal/input/pushed"
)

// Limits bound the memory of a channel, in bytes.
type Limits struct {
	All     int64 // for uploads, media and pushed playlists together; 0: only the origin's limit holds
	Waiting int64 // for uploads that wait to be published
}

// A channel is charged for uploads as their bytes arrive, for complete ones until their last holder
// releases them, and for the pushed playlists that it keeps so that encoders can read them back.

// Charge adds n bytes to the memory that the channel uses. Charge, Held, Exceeds and Short need no lock.
func (s *Store) Charge(n int64) { s.held.Add(n) }

// Held returns how many bytes of memory the channel uses.
func (s *Store) Held() int64 {
	if s.Parent != nil {
		return max(s.held.Load(), s.Parent.Held())
	}
	return s.held.Load()
}

// Exceeds reports whether n more bytes go beyond the limit. n is negative if the length is unknown.
func (s *Store) Exceeds(n int64) bool {
	return s.limits.All > 0 && s.held.Load()+max(0, n) > s.limits.All || s.Parent != nil && s.Parent.Exceeds(n)
}

// MemoryLow reports whether less than a tenth of the limit is left: media kept beyond their Availability
// Duration are then dropped first.
func (s *Store) MemoryLow() bool { return s.limits.All > 0 && s.held.Load() > s.limits.All/10*9 }

// ChargeUpload charges the channel for a complete upload and makes the caller its only holder.
func (s *Store) ChargeUpload(u *pushed.Upload) {
	u.Cost, u.Holders = u.Buffer.Cost(), 1
	s.Charge(u.Cost)
}

// NewUpload returns a charged upload of an init segment, whose only holder is the caller.
func (s *Store) NewUpload(slab *spool.Slab, seed maphash.Seed, raw []byte) *pushed.Upload {
	u := &pushed.Upload{Buffer: slab.NewBuffer(raw), Digest: pushed.NewDigest(seed, raw)}
	u.Probe = pushed.Inspect(u.Buffer)
	s.ChargeUpload(u)
	return u
}

// Retain adds a holder to an upload.
func (s *Store) Retain(u *pushed.Upload) {
	u.Holders++
	s.updateWaiting(u)
}

// Release takes a holder from an upload. The last one frees its bytes.
func (s *Store) Release(u *pushed.Upload) {
	u.Holders--
	s.updateWaiting(u)
	if u.Holders == 0 {
		if u.InMemory() {
			s.Charge(-u.Cost)
			u.Buffer.Close()
		}
		for _, p := range u.Pieces {
			s.Release(p)
		}
	}
}

// Unload frees the bytes of a published upload that the disk has with that checksum. It does nothing while the upload
// has other holders than its segment and the store.
func (s *Store) Unload(u *pushed.Upload, sum uint32) {
	holders := 1
	if u.Stored {
		holders++
	}
	if u.Holders != holders {
		return
	}
	u.Unloaded = &pushed.Checksums{Head: u.HeadSum(), Whole: sum}
	s.Charge(-u.Cost)
	u.Buffer.Close()
}

// Discard releases uploads that were removed from the store, and returns how many of them were never
// published.
func (s *Store) Discard(out []*pushed.Upload) (unused int) {
	for _, u := range out {
		if u.Holders == 1 && !u.Copied {
			unused++
		}
		s.Release(u)
	}
	return unused
}

// ReleaseReplaced releases an upload that another one replaced at its path. If it is still needed as an init
// segment, it is kept until a Sweep finds that it is not.
func (s *Store) ReleaseReplaced(u *pushed.Upload, needs func(*pushed.Upload) bool) {
	if needs(u) {
		s.ReplacedInits = append(s.ReplacedInits, u)
		return
	}
	s.Release(u)
}

// Sweep releases uploads that no playlist listed in time, and returns how many were never published.
func (s *Store) Sweep(now time.Time, inUse, needs func(*pushed.Upload) bool) (unused int) {
	unused = s.Discard(s.stale(now, inUse))
	for _, u := range s.Names.Release(now, false) {
		s.Release(u)
	}
	former := s.ReplacedInits
	s.ReplacedInits = nil
	for _, u := range former {
		s.ReleaseReplaced(u, needs)
	}
	return unused
}

// ReleaseUnlisted releases an upload for a rendition that does not list it any more. If only the store still holds
// it, it is removed from the store, too, unless it is the init segment of a running encoder.
func (s *Store) ReleaseUnlisted(u *pushed.Upload, inUse func(*pushed.Upload) bool) {
	s.Release(u)
	if u.Holders == 1 && s.ByPath[u.Path] == u && !inUse(u) {
		s.Remove(u)
		s.Release(u)
	}
}
