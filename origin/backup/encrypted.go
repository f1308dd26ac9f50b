package backup

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"

	"weir/internal/protocol/secret"
)

// With a recovery key, a backup has all files encrypted but the media. Their entries describe the encrypted copies, so a check
// needs no key.

const (
	// encryptedFormat is the [format] of such a backup, which earlier releases must not restore.
	encryptedFormat = 2
	// encryptedMode marks the entry of an encrypted copy.
	encryptedMode = fs.ModeTemporary
)

// isMedia reports whether a path of a manifest is that of catch-up, a recording, a video or its upload.
func isMedia(listedAs string) bool {
	name, inStore := strings.CutPrefix(listedAs, storePrefix)
	return inStore && secret.IsMedia("origin/"+name)
}

// encrypts reports whether the copy of a file is encrypted.
func (m *maker) encrypts(listedAs string) bool { return m.key != "" && !isMedia(listedAs) }

// asCopied returns the entry of a file's copy.
func (m *maker) asCopied(e entry) entry {
	if e.hasContent() && m.encrypts(e.path) {
		e.mode |= encryptedMode
		e.size = m.key.SizeOf(e.size)
		e.modified ^= timeMask(m.key.ID())
	}
	return e
}

// timeMask returns the bits in which the time of an encrypted copy differs from that of its file. The time is a part of a
// copy's name, so a run with the same key finds the copy, and one with another key neither takes it nor overwrites it.
func timeMask(keyID string) int64 { return int64(crc32.ChecksumIEEE([]byte(keyID)) >> 2) }

// content returns the entry of a file's copy, and what the copy is to hold.
func (m *maker) content(e entry, file io.Reader) (entry, io.Reader, error) {
	if !m.encrypts(e.path) {
		return e, file, nil
	}
	encrypted, err := m.key.Encrypt(io.LimitReader(file, e.size))
	return m.asCopied(e), encrypted, err
}

// timeOf returns when the file of an entry was modified, in Unix nanoseconds.
func (r *reader) timeOf(e entry) int64 {
	if e.mode&encryptedMode == 0 {
		return e.modified
	}
	return e.modified ^ timeMask(r.keyID)
}

// checkKey returns an error if the backup needs another key than the reader has. A check needs none.
func (r *reader) checkKey(needed bool) error {
	switch key := r.opts.Key; {
	case r.keyID == "", key == nil && !needed:
		return nil
	case key == nil:
		return fmt.Errorf("%s is encrypted: give the file of the recovery key %s by --key FILE", r.dir.Name(), r.keyID)
	case key.Public().ID() != r.keyID:
		return fmt.Errorf("%s is encrypted to the recovery key %s, and not to %s", r.dir.Name(), r.keyID, key.Public().ID())
	}
	return nil
}

// read writes the content of an entry, if it has any. A readError says that it was not intact.
func (r *reader) read(ctx context.Context, e entry, to io.Writer) error {
	if e.mode&encryptedMode == 0 || r.opts.Key == nil {
		return r.readCopy(ctx, e, to)
	}
	if err := r.readCopy(ctx, e, io.Discard); err != nil {
		return err
	}
	f, size, err := r.dir.open(e.id().name())
	if err != nil {
		return readError{err}
	}
	defer f.Close()
	content, _, err := r.opts.Key.Decrypt(f, size)
	if err != nil {
		return readError{err}
	}
	_, err = io.Copy(to, content)
	return err
}
