package origins

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"weir/internal/protocol/watermark"
	"weir/internal/storage/disk"
)

// codeKeyCopy has the key for the viewers' watermarks that the origins have last stated, also over a restart. A service
// never withdraws its key, so the copy outlasts origins that state none.
type codeKeyCopy struct {
	file string // "": none
	log  *slog.Logger
	key  atomic.Pointer[watermark.CodeKey]

	mu      sync.Mutex // is held through a change; guards unsaved
	unsaved bool
}

// newCodeKeyCopy returns a copy with the key in file.
func newCodeKeyCopy(file string, log *slog.Logger) *codeKeyCopy {
	c := &codeKeyCopy{file: file, log: log}
	text, err := os.ReadFile(file)
	if err == nil && len(text) != len(watermark.CodeKey{}) {
		err = fmt.Errorf("it has %d bytes", len(text))
	}
	if err == nil {
		c.key.Store(new(watermark.CodeKey(text)))
	} else if !errors.Is(err, fs.ErrNotExist) {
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
	if c.file == "" {
		return
	}
	err := os.MkdirAll(filepath.Dir(c.file), 0o700)
	if err == nil {
		err = disk.Replace(disk.Private(), c.file, key[:])
	}
	if err != nil && !c.unsaved {
		c.log.Warn("cannot save the key for watermarks, so after a restart the edge needs an origin for it", "file", c.file, "error", err)
	}
	c.unsaved = err != nil
}

// statedCodeKey returns that of the first origin that has one, so that edges with the same origins agree.
func (d *directories) statedCodeKey() *watermark.CodeKey {
	origins := d.list()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, one := range origins {
		if r := d.reports[one.Name]; r != nil && r.Directory != nil && r.CodeKey != nil {
			return r.CodeKey
		}
	}
	return nil
}

// CodeKey returns the key for the viewers' watermarks; nil: the edge has none.
func (o *Stage) CodeKey() *watermark.CodeKey { return o.directories.codeKey.key.Load() }
