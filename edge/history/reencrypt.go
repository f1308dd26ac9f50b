package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"weir/internal/storage/disk"
)

// Reencrypt replaces the files that are in the clear, or under a former key, by those under the key in use. It goes on
// until ctx is done, and reports whether it should be called again at once. Calls of it and of [Shelf.Tidy] must not overlap.
func (s *Shelf) Reencrypt(ctx context.Context) (more bool, failed error) {
	s.mu.Lock()
	outdated := s.outdated()
	s.mu.Unlock()
	for _, page := range outdated {
		if ctx.Err() != nil {
			more = failed == nil
			break
		}
		k, err := s.keys.forWriting()
		if err != nil {
			return false, err
		}
		s.scanned = false // a process that shares the directory may be doing the same
		err = s.reencrypt(page, k)
		if !errors.Is(err, errForm) && !errors.Is(err, fs.ErrNotExist) { // the shelf has dropped those
			failed = cmp.Or(failed, err)
		}
	}
	return more, cmp.Or(failed, s.removeObsolete())
}

// outdated returns the pages whose files are not under the key in use, in no order. The caller holds s.mu.
func (s *Shelf) outdated() (all []slot) {
	for _, slots := range s.index.slots {
		for _, page := range slots {
			if page.form == nil && page.key != s.keyInUse {
				all = append(all, *page)
			}
		}
	}
	return all
}

// reencrypt removes a page's file only once the new one is durable. So it needs no more room than that of one page, and
// may take it from what the shelf keeps free.
func (s *Shelf) reencrypt(page slot, k *key) error {
	var form []byte
	err := s.readFrom(page, func(from source, _ slot) (err error) {
		form, err = from(0, int(page.size-slotSize))
		return err
	})
	if err != nil {
		return s.failedToRead(page, err)
	}
	next := file{page.Ref, k.id}
	if err := disk.ReplaceShared(s.o.FS, s.path(next), k.encrypt(form)); err != nil {
		return fmt.Errorf("encrypt %s: %w", s.path(page.file), err)
	}
	s.mu.Lock()
	if own := s.index.find(page.Ref); own != nil && own.file == page.file && own.form == nil {
		own.key = k.id
	} else { // a later version has come meanwhile
		s.obsolete = append(s.obsolete, next)
	}
	s.mu.Unlock()
	if err := s.o.FS.Remove(s.path(page.file)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
