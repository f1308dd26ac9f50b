package backup

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"
)

// With a recovery key, a backup has the files encrypted that may hold secrets or personal data: all but those in the
// subdirectories of store.dir, and the history of viewers. Their entries describe the encrypted copies, so a check needs no key.

const (
	// encryptedFormat is the [format] of such a backup, which earlier releases must not restore.
	encryptedFormat = 2
	// encryptedMode marks the entry of an encrypted copy.
	encryptedMode = fs.ModeTemporary
)

// encrypts reports whether the copy of a file is encrypted.
func (m *maker) encrypts(listedAs string) bool {
	return m.key != "" && !isHistory(listedAs) && (path.Dir(listedAs)+"/" == storePrefix || !strings.HasPrefix(listedAs, storePrefix))
}

// content returns the entry of a file's copy, and what the copy is to hold.
func (m *maker) content(e entry, file io.Reader) (entry, io.Reader, error) {
	if !m.encrypts(e.path) {
		return e, file, nil
	}
	encrypted, err := m.key.Encrypt(io.LimitReader(file, e.size))
	e.mode |= encryptedMode
	e.size = m.key.SizeOf(e.size)
	e.modified = time.Now().UnixNano() // so the former backup keeps its own copy
	return e, encrypted, err
}

// checkKey returns an error if the backup needs another key than the reader has. A check needs none.
func (r *reader) checkKey(needed bool) error {
	switch key := r.opts.Key; {
	case r.keyID == "", key == nil && !needed:
		return nil
	case key == nil:
		return fmt.Errorf("the records and keys in %s are encrypted: give the file of the recovery key %s by --key FILE", r.dir.Name(), r.keyID)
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
