// Package catalog tells apps which channels and films an origin has, and what is on: as pages of JSON, as an M3U list
// and as an XMLTV guide. It also records programmes by that guide.
//
// It promises that an answer is the same for all viewers, and on all origins that know the same; that caches keep it
// no longer than until the next programme begins; and that no title breaks a format.
//
// What [Catalog.Edit] and [Catalog.SetProgrammes] say wins over the [Contents], and those win over the XMLTV file.
package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/disk"
	"weir/internal/web"
	"weir/origin/catalog/internal/guide"
	"weir/origin/catalog/internal/journal"
)

// A Programme is what a channel shows between two times.
type Programme = guide.Programme

// A Channel is a live channel, at /live/NAME/.
type Channel struct {
	Name string
	Listing
	CatchUp time.Duration // how far back /live/NAME/@START-END/ plays
	Keeps   time.Duration // how far back [Options.Cut] reaches

	// Programmes are sources of programmes; an earlier one wins over a later one. Each returns those that overlap
	// [from, to) in a slice that the catalogue may change, and must not wait.
	Programmes []func(from, to time.Time) []Programme
}

// A Film is a stored programme, at /vod/NAME/.
type Film struct {
	Name string
	Listing
	Duration time.Duration
	Channel  string    // that it was cut from; "": none
	Start    time.Time // on that channel
}

// Contents is what an origin has, and how it is to be told. It never changes.
type Contents struct {
	Channels []Channel
	Films    []Film

	Guide  string         // an XMLTV file; "": none
	Zone   *time.Location // of its dates that name none. nil: UTC
	MaxAge time.Duration  // the longest that caches may keep an answer. 0: 10 s
	URL    string         // what the URLs in /playlist.m3u begin with. "": the scheme and host of the request

	Unavailable error // why viewers get 503 for now, so that caches keep what they have; nil: they do not
}

// Options configures a [Catalog].
type Options struct {
	// Contents is called at each request, by one goroutine at a time, and never by [New]. It returns the same pointer
	// while nothing changes.
	Contents func() *Contents
	// Dir keeps changes, recordings and the last good guide. "": they are lost at a restart.
	Dir string
	// KeepFree is how many bytes of that disk the copy of the guide must leave.
	KeepFree int64

	// Cut makes a film of what a channel published between two times. Contents has it when Cut returns.
	Cut func(ctx context.Context, name, channel string, start, end time.Time) error
	// Published returns the date up to which a channel is published, and whether the other origin of a pair leads it.
	Published func(channel string) (until time.Time, follows bool)

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// A Catalog answers apps.
type Catalog struct {
	opts     Options
	journal  *journal.Journal[value]
	file     *guide.File
	recorder *recorder
	metrics  *metrics
	warning  atomic.Pointer[string] // about the guide

	mu      sync.Mutex // held while a view is built, so that it is built once
	current *view
}

// A value is an entry of the journal. One field is set.
type value struct {
	Edit      *Edit      `json:"edit,omitempty"`      // at channel/NAME and film/NAME
	Programme *Programme `json:"programme,omitempty"` // at programme/CHANNEL/START
	Recording *Recording `json:"recording,omitempty"` // at recording/NAME
}

type change = journal.Change[value]

// New returns a Catalog with what Options.Dir has. It writes nothing there.
func New(o Options) (*Catalog, error) {
	if o.Contents == nil || o.Cut == nil || o.Published == nil {
		return nil, errors.New("catalog: Contents, Cut and Published are required")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	var changes, lastGuide string
	if o.Dir != "" {
		changes, lastGuide = filepath.Join(o.Dir, "changes.jsonl"), filepath.Join(o.Dir, "guide.json")
	}
	j, err := journal.Open[value](disk.OS(), changes)
	if err != nil {
		return nil, fmt.Errorf("read the catalogue's changes: %w", err)
	}
	c := &Catalog{opts: o, journal: j, metrics: newMetrics(o.Registerer)}
	c.file = guide.NewFile(lastGuide, o.KeepFree, o.Log, c.metrics.read)
	c.recorder = &recorder{opts: o, journal: j, view: c.view, cutting: map[string]bool{}, failing: map[string]failure{}}
	return c, nil
}

// Run follows the XMLTV file and makes the recordings that are due, until ctx is done.
func (c *Catalog) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	every := func(d time.Duration, do func()) {
		tasks.Go(func() {
			for tick := time.Tick(d); ctx.Err() == nil; {
				do()
				select {
				case <-tick:
				case <-ctx.Done():
				}
			}
		})
	}
	every(time.Second, func() {
		c.file.Refresh(ctx, c.view().wants())
		v := c.view()
		c.warning.Store(new(cmp.Or(c.file.Warning(), v.unknownIDs())))
		c.metrics.observe(v)
	})
	every(time.Second, func() { c.recorder.cutDue(ctx) })
	every(time.Hour, func() {
		c.journal.Expire()
		c.recorder.forgetRemoved()
	})
	tasks.Wait()
	return nil
}

// view returns what the catalogue knows now.
func (c *Catalog) view() *view {
	c.mu.Lock()
	defer c.mu.Unlock()
	contents := c.opts.Contents()
	from := sources{contents, c.file.Guide(), c.journal.Digest()}
	if contents.Guide == "" {
		from.guide = nil
	}
	if c.current == nil || c.current.sources != from {
		c.current = newView(from, c.journal.Values())
	}
	return c.current
}

// Shared returns the changes and recordings as an origin.Shared, which a pair of origins keeps the same.
func (c *Catalog) Shared() interface {
	Name() string
	Digest() string
	Pull(ctx context.Context, peer web.Handler) error
	web.Handler
} {
	return c.journal
}

// Warnings returns what operators should know about the guide and about recordings.
func (c *Catalog) Warnings() (all []string) {
	if w := c.warning.Load(); w != nil && *w != "" {
		all = append(all, *w)
	}
	if w := c.recorder.warning.Load(); w != nil {
		all = append(all, *w)
	}
	return all
}
