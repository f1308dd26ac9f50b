package recording

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/base/backoff"
)

// ErrNoRoom is the error where more bytes would break a bound of the Store.
var ErrNoRoom = errors.New("there is no room on disk")

var errRoomWait = errors.New("the disk is too slow to tell how much room it has (store.dir)")

const (
	roomWait  = 10 * time.Second // for MakeRoom, which the origin calls every few seconds
	roomCheck = 100 * time.Millisecond
)

// Fits returns [ErrNoRoom] if n more bytes break a bound even after the oldest media of channels have made room,
// as they do for a programme that is cut here.
func (s *Store) Fits(ctx context.Context, n int64) error {
	var err error
	waited := s.await(ctx, func(free int64) bool {
		err = s.fits(n, free, s.spare.Load())
		return s.counted.Load() || s.dir.limits.Load().Max == 0 && err == nil
	})
	return cmp.Or(waited, err)
}

// Take counts n bytes that the caller is about to write to the Store's directory, of rest that it has still to write
// in all. Where they do not fit, it waits for MakeRoom, and returns [ErrNoRoom] if that does not help. Calls must not
// overlap.
func (s *Store) Take(ctx context.Context, n, rest int64) error {
	defer s.wanted.Store(0)
	var lacks error
	err := s.await(ctx, func(free int64) bool {
		lacks = s.fits(n, free, 0)
		if lacks != nil && s.fits(max(n, rest), free, s.spare.Load()) == nil {
			s.wanted.Store(max(n, rest))
		}
		return lacks == nil
	})
	if errors.Is(err, errRoomWait) {
		return lacks
	}
	if err == nil {
		s.bytes.Add(n)
	}
	return err
}

// TakeIfFree is Take without making room: it returns [ErrNoRoom] unless all the rest fits beside what channels have.
func (s *Store) TakeIfFree(ctx context.Context, n, rest int64) error {
	var err error
	waited := s.await(ctx, func(free int64) bool {
		err = s.fits(max(n, rest), free, 0)
		return s.counted.Load() || s.dir.limits.Load().Max == 0
	})
	if err = cmp.Or(waited, err); err == nil {
		s.bytes.Add(n)
	}
	return err
}

// await calls done with the free bytes of the file system until it reports true, for roomWait at most.
func (s *Store) await(ctx context.Context, done func(free int64) bool) error {
	for began := time.Now(); time.Since(began) < roomWait; {
		free, err := s.dir.FS.Free(s.dir.Dir)
		if err != nil {
			return fmt.Errorf("store.dir %s: %w", s.dir.Dir, err)
		}
		if done(free) {
			return nil
		}
		if !backoff.Sleep(ctx, roomCheck) {
			return context.Cause(ctx)
		}
	}
	return errRoomWait
}

// fits returns an error if n more bytes break a bound even after spare bytes have been removed.
func (s *Store) fits(n, free, spare int64) error {
	limits := s.dir.limits.Load()
	if left := limits.Max - s.bytes.Load() + spare; limits.Max > 0 && !limits.AssetsApart && n > left {
		return fmt.Errorf("%w for %d bytes: store.max leaves %d; raise it, or remove assets", ErrNoRoom, n, max(0, left))
	}
	if left := free - s.dir.KeepFree + spare; free >= 0 && n > left {
		return fmt.Errorf("%w for %d bytes: store.keep_free leaves %d; free some room, or lower it", ErrNoRoom, n, max(0, left))
	}
	return nil
}
