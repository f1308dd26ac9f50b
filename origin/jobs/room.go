package jobs

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// roomSlack covers what others write between one writer's check and its write.
const roomSlack = 8 << 20

// Room is a file system, and how much of it jobs leave alone.
type Room struct {
	FS       disk.FS
	Dir      string // any directory on it that exists
	KeepFree int64
}

// check returns an error if n more bytes do not fit.
func (r Room) check(n int64) error {
	free, err := r.FS.Free(r.Dir)
	if err != nil {
		return fmt.Errorf("read the free space of the disk: %w", err)
	}
	if left := free - r.KeepFree - roomSlack; n > left {
		return api.Errorf(http.StatusInsufficientStorage, "disk_full", "there is no room in %s: store.keep_free leaves %d bytes, and %d are needed; free some room, or lower it", r.Dir, max(left, 0), n)
	}
	return nil
}

// writeFile writes a new file durably, as far as it fits.
func (r Room) writeFile(name string, from io.Reader) error {
	f, err := r.FS.Create(name)
	if err != nil {
		return err
	}
	if _, err = io.Copy(roomWriter{r, f}, from); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// A roomWriter writes only what fits.
type roomWriter struct {
	room Room
	to   io.Writer
}

// Write implements [io.Writer].
func (w roomWriter) Write(p []byte) (int, error) {
	if err := w.room.check(int64(len(p))); err != nil {
		return 0, err
	}
	return w.to.Write(p)
}
