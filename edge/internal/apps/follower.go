package apps

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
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
	fetcher lineupFetcher
	members map[*lineup.Piece][]byte // of the file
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
	f := &Follower{edge: e, file: file, log: log, fetcher: lineupFetcher{edge: e}}
	if err := f.load(); err != nil && !errors.Is(err, fs.ErrNotExist) {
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
			c, _ := f.check(ctx, checkEvery)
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
	c, isNew := f.check(context.WithoutCancel(ctx), checkEvery) // the result is for other viewers, too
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

// Await returns the lineup after a check that starts after the call. With an error it returns the last good one, or nil.
func (f *Follower) Await(ctx context.Context) (*lineup.Lineup, error) {
	for isSecond := false; ; isSecond = true {
		c, isNew := f.check(context.WithoutCancel(ctx), 0)
		select {
		case <-c.done:
		case <-ctx.Done():
			return f.Load(), context.Cause(ctx)
		}
		if isNew || isSecond {
			return f.Load(), c.err
		}
	}
}

// check starts one, unless the last is recent or still runs.
func (f *Follower) check(ctx context.Context, recent time.Duration) (c *check, isNew bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c = f.last
	if c != nil {
		select {
		case <-c.done:
			isNew = time.Since(c.started) >= recent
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
	was := f.Load()
	l, err := f.fetcher.next(ctx, was)
	if err != nil || was != nil && l.Version == was.Version {
		return err
	}
	f.current.Store(l)
	if err := f.save(l); err != nil {
		f.log.Warn("the lineup is not saved: after a restart the edge needs an origin for it", "file", f.file, "error", err)
	}
	return nil
}

func (f *Follower) load() error {
	text, err := os.ReadFile(f.file)
	if err != nil {
		return err
	}
	if text, err = playlistio.Gunzip(text, maxLineup); err != nil {
		return err
	}
	l, err := lineup.Parse(text, nil)
	f.current.Store(l)
	return err
}

// save writes each piece as a member of gzip, and compresses only those that are new.
func (f *Follower) save(l *lineup.Lineup) error {
	if f.file == "" {
		return nil
	}
	zip, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	members, all := make(map[*lineup.Piece][]byte, len(l.Pieces)), make([][]byte, len(l.Pieces))
	for i, p := range l.Pieces {
		all[i] = f.members[p]
		if all[i] == nil {
			var member bytes.Buffer
			zip.Reset(&member)
			_, _ = zip.Write(p.Text()) // a bytes.Buffer does not fail
			_ = zip.Close()
			all[i] = member.Bytes()
		}
		members[p] = all[i]
	}
	f.members = members
	if err := os.MkdirAll(filepath.Dir(f.file), 0o700); err != nil {
		return err
	}
	return disk.Replace(disk.Private(), f.file, bytes.Join(all, nil))
}
