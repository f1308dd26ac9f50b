package origins

import (
	"cmp"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/disk"
)

// codeKeyCopy has the key for the viewers' watermarks that the origins have last stated, also over a restart. A service
// never withdraws its key, so the copy outlasts origins that state none.
type codeKeyCopy struct {
	log *slog.Logger
	key atomic.Pointer[watermark.CodeKey]

	locked atomic.Bool // the origins state another one, and have sealed it for other secrets

	mu      sync.Mutex // is held through a change; guards the rest
	file    disk.StateFile[[]byte]
	unsaved bool
}

// newCodeKeyCopy returns a copy with the key in file.
func newCodeKeyCopy(file string, log *slog.Logger) *codeKeyCopy {
	c := &codeKeyCopy{file: disk.StateFile[[]byte]{Name: file, DirMode: 0o700}, log: log}
	var text []byte
	switch found, err := c.file.Load(&text); {
	case len(text) == len(watermark.CodeKey{}):
		c.key.Store(new(watermark.CodeKey(text)))
	case found || err != nil:
		err = cmp.Or(err, fmt.Errorf("it has %d bytes", len(text)))
		log.Warn("cannot read the saved key for watermarks, so the edge needs an origin for it", "file", file, "error", err)
	}
	return c
}

// follow puts in force what the origins state.
func (c *codeKeyCopy) follow(stated func() *watermark.CodeKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	key, old := stated(), c.key.Load()
	if key == nil || old != nil && *key == *old && !c.unsaved {
		return
	}
	c.key.Store(key)
	err := c.file.Save(key[:])
	if err != nil && !c.unsaved {
		c.log.Warn("cannot save the key for watermarks, so after a restart the edge needs an origin for it", "file", c.file.Name, "error", err)
	}
	c.unsaved = err != nil
}

// statedCodeKey returns the newest key that an origin has, so that edges with the same origins agree. It notes whether the
// edge lacks the secret for that.
func (d *directories) statedCodeKey() (unsealed *watermark.CodeKey) {
	origins := d.list()
	d.mu.Lock()
	defer d.mu.Unlock()
	var newest *directory.SealedCodeKey
	var secrets []string
	for _, one := range origins {
		r := d.reports[one.Name]
		if r == nil || r.Directory == nil {
			continue
		}
		unsealed = cmp.Or(unsealed, r.CodeKey)
		if r.Watermarks != nil && (newest == nil || r.Watermarks.Made.After(newest.Made)) {
			newest, secrets = r.Watermarks, one.Secrets
		}
	}
	if newest == nil {
		return unsealed
	}
	key := d.codeKey.key.Load()
	if key == nil || key.ID() != newest.ID {
		key = newest.Open(secrets)
	}
	d.codeKey.locked.Store(key == nil)
	return key
}

// CodeKeyIsLocked reports whether the origins have a key for watermarks that the edge cannot open, or withhold their directory.
func (o *Stage) CodeKeyIsLocked() bool {
	return o.directories.codeKey.locked.Load() || o.directories.noneHasOne()
}

// CodeKey returns the key for the viewers' watermarks; nil: the edge has none.
func (o *Stage) CodeKey() *watermark.CodeKey { return o.directories.codeKey.key.Load() }
