package apps

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/internal/playlistio"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/disk"
)

const (
	maxLineup    = 512 << 20 // bytes of text
	checkEvery   = time.Second
	fetchTimeout = time.Minute
	// patience is how long a viewer waits for a newer lineup than the one that is there.
	patience = 2 * time.Second
)

// A Follower keeps the last good lineup. The cache decides how often an origin gets a request for it.
type Follower struct {
	edge    Edge
	file    string // "": none
	log     *slog.Logger
	current atomic.Pointer[lineup.Lineup]
	polled  atomic.Bool // Run keeps it current

	mu   sync.Mutex // guards last
	last *check

	// Checks do not overlap, and only they use these.
	tag     string // of the response that current was read from
	failing bool
}

// A check is one look at the origin's lineup.
type check struct {
	started time.Time
	done    chan struct{}
	err     error
}

// NewFollower returns a Follower that has the lineup in file, where it saves each new one. file may be "".
func NewFollower(e Edge, file string, log *slog.Logger) *Follower {
	f := &Follower{edge: e, file: file, log: log}
	text, err := os.ReadFile(file)
	if err == nil {
		text, err = playlistio.Gunzip(text, maxLineup)
	}
	if err == nil {
		err = f.use(text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("the saved lineup is of no use: the edge waits for the origin's", "file", file, "error", err)
	}
	return f
}

// Load returns the lineup, or nil if there has been none yet.
func (f *Follower) Load() *lineup.Lineup { return f.current.Load() }

// Run keeps the lineup current while there are subscribers, until ctx is done.
func (f *Follower) Run(ctx context.Context) {
	for tick := time.Tick(checkEvery / 10); ; { // the first subscriber must not wait long
		f.polled.Store(f.edge.Subscribers())
		if f.polled.Load() {
			c, _ := f.check(ctx)
			<-c.done
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// Get returns the lineup. It waits for the origin if there is none, and briefly if Run does not keep it current.
func (f *Follower) Get(ctx context.Context) (*lineup.Lineup, error) {
	l := f.Load()
	if l != nil && f.polled.Load() {
		return l, nil
	}
	c, isNew := f.check(context.WithoutCancel(ctx)) // the result is for other viewers, too
	var late <-chan time.Time
	if l != nil && !isNew {
		return l, nil
	} else if l != nil {
		late = time.After(patience)
	}
	select {
	case <-c.done:
	case <-late:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	l = f.Load()
	if l == nil {
		return nil, c.err
	}
	return l, nil
}

// check starts one, unless the last is recent or still runs.
func (f *Follower) check(ctx context.Context) (c *check, isNew bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c = f.last
	if c != nil {
		select {
		case <-c.done:
			isNew = time.Since(c.started) >= checkEvery
		default:
		}
		if !isNew {
			return c, false
		}
	}
	c = &check{started: time.Now(), done: make(chan struct{})}
	f.last = c
	go func() {
		defer close(c.done)
		c.err = f.refresh(ctx)
		if c.err != nil && !f.failing && ctx.Err() == nil {
			f.log.Warn("no new lineup: groups and series in packages, and apps' lists, stay as they are", "error", c.err)
		}
		f.failing = c.err != nil
	}()
	return c, true
}

func (f *Follower) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	resp, err := fetch(ctx, f.edge, lineup.Path)
	if err != nil {
		return err
	}
	defer resp.Close()
	tag := resp.Get("ETag")
	if tag == f.tag && tag != "" {
		return nil
	}
	text, err := playlistio.TextOf(ctx, resp, maxLineup)
	if err != nil {
		return fmt.Errorf("fetch the lineup: %w", err)
	}
	l, err := lineup.Parse(text)
	if err != nil {
		return err
	}
	if l.KeepAges(f.Load()) { // an origin that starts must not open programmes to children
		if text, err = json.Marshal(l); err != nil {
			return fmt.Errorf("keep the programmes' ages: %w", err)
		}
	}
	f.current.Store(l)
	f.tag = tag
	if err := f.save(text); err != nil {
		f.log.Warn("the lineup is not saved: after a restart the edge needs an origin for it", "file", f.file, "error", err)
	}
	return nil
}

func (f *Follower) use(text []byte) error {
	l, err := lineup.Parse(text)
	if err == nil {
		f.current.Store(l)
	}
	return err
}

func (f *Follower) save(text []byte) error {
	if f.file == "" {
		return nil
	}
	var gzipped bytes.Buffer
	zip, _ := gzip.NewWriterLevel(&gzipped, gzip.BestSpeed) // the level is valid, and a bytes.Buffer does not fail
	_, _ = zip.Write(text)
	_ = zip.Close()
	if err := os.MkdirAll(filepath.Dir(f.file), 0o700); err != nil {
		return err
	}
	return disk.Replace(disk.Private(), f.file, gzipped.Bytes())
}
