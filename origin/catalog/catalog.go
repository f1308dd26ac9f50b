// Package catalog tells apps which channels and films an origin has, and what is on: as pages of JSON, as an M3U list
// and as an XMLTV guide. It also records programmes by that guide.
//
// It promises that an answer is the same for all viewers, and on all origins that know the same; that caches keep it
// no longer than until the next programme begins; and that no title breaks a format.
//
// What [Catalog.EditVersion] and [Catalog.SetProgrammes] say wins over [Catalog.Import], that over the [Contents], and those over XMLTV.
package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/catalog/internal/guide"
)

// A Programme is what a channel shows between two times.
type Programme = guide.Programme

// A Channel is a live channel, at /live/NAME/.
type Channel struct {
	Name string
	Listing
	CatchUp time.Duration // how far back /live/NAME/@START-END/ plays
	Keeps   time.Duration // how far back [Options.Cut] reaches
	Window  time.Duration // how far back its live playlists reach; 0: at most a minute
	Radio   bool          // it is a radio station, whatever [Options.Radio] reports
	Event   Event         // without a start it is always on air
	Relays  []Relayed     // its inputs that are titles of this service
	List    PartnerList   // that it is from; zero: none

	// Programmes are sources of programmes; an earlier one wins over a later one. Each returns those that overlap
	// [from, to) in a slice that the catalogue may change, and must not wait.
	Programmes []func(from, to time.Time) []Programme
	// Loading reports whether one of those does not know its programmes yet. nil: all do.
	Loading func() bool
}

// A PartnerList is a list that channels are imported from.
type PartnerList struct {
	Name string
	Rank int // from 1, in the order in which the lists were added; 0: level with the operator's channels
}

// A Film is a stored programme, at /vod/NAME/.
type Film struct {
	Name string
	Listing
	Duration time.Duration
	Channel  string    // that it was cut from; "": none
	Start    time.Time // on that channel
	End      time.Time // likewise; it is later than Duration says if the channel had an outage
	Made     time.Time
	Gaps     int    // segments that lack their media
	Version  string // stands for its media, and cannot be guessed; "": not known

	Subtitled bool // it has subtitles
}

// Contents is what an origin has, and how it is to be told. It never changes.
type Contents struct {
	Channels []Channel
	Films    []Film
	// KeepsChannels stands in place of Channels: they are as the last Contents and [Options.Changes] have left them.
	KeepsChannels bool
	// KeepsImages says that viewers receive all images as under the last Contents.
	KeepsImages bool

	Guide      string         // a file or URL with XMLTV; "": none
	Guides     []string       // more of those. A later one fills the gaps of the earlier ones
	GuideEvery time.Duration  // how often a URL is requested. 0: 6 hours
	GuideLimit int64          // the most bytes of each, decompressed. 0: 2 GiB
	Languages  []string       // those of XMLTV that come first
	Zone       *time.Location // of its dates that name none. nil: UTC

	// GuideHosts has those of the Guides that a partner's list names, each with the host of that list. They and their
	// images may be on no other private host.
	GuideHosts map[string]string
	// GuideOwners has those of the Guides that partners' lists name. The others are only the operator's.
	GuideOwners map[string]GuideOwners
	// GuideShifts makes the programmes of sources later. A key is a source without its secrets, a list's name or a host.
	GuideShifts map[string]time.Duration
	// GuideEncodings has the encodings of sources, by the same keys.
	GuideEncodings map[string]string
	// RefusesImage reports whether the origin will not serve an image, so that viewers receive its URL. nil: it serves all.
	RefusesImage func(ImageRef) bool
	// PastInputs returns the titles that a title has had as inputs, each with the time by which that was over. It may be nil.
	PastInputs func(title string) map[string]time.Time
	// TakesFrames says that the origin can take a frame of a recording, as [ImageRef.Frame] asks for.
	TakesFrames bool

	MaxAge time.Duration // the longest that caches may keep an answer. 0: 10 s
	URL    string        // what the URLs in /playlist.m3u begin with. "": PublicURL, or else the scheme and host of the request

	PublicURL web.PublicURL // for the requests that it covers
	OnPort80  bool          // the origin has that port itself

	Encrypted directory.Encrypted

	Unavailable error // why viewers get 503 for now, so that caches keep what they have; nil: they do not
}

// A Library has so many films that the catalogue lists them only when an app asks.
type Library interface {
	// Film returns the film of a name.
	Film(name string) (Film, bool)
	// Changes returns the films that were added, changed or removed (nil) since its last call, or else all that there
	// are. One goroutine at a time calls it.
	Changes() (films map[string]*Film, areAll bool)
}

// Options configures a [Catalog].
type Options struct {
	// Contents is called at each request, by one goroutine at a time, and never by [New]. It returns the same pointer
	// while nothing changes.
	Contents func() *Contents
	// Changes is called after each call of Contents. It returns the channels that were added, changed or removed (nil)
	// since its last call, or since the Contents had Channels. So one change needs no new Contents. The catalogue may change
	// the map. nil: there are none.
	Changes func() map[string]*Channel
	// Revision returns another number whenever a source of a channel has other programmes. nil: apps learn of those
	// within a minute.
	Revision func() uint64
	// Library has films besides those of the Contents. nil: there are none.
	Library Library
	// Dir keeps the last good guide, and without Records also changes and recordings. "": they are lost at a restart.
	Dir string
	// Records keeps changes and recordings. nil: the catalogue has a store of its own.
	Records records.Store
	// KeepFree is how many bytes of that disk the copy of the guide must leave.
	KeepFree int64
	// ReadAfter is closed when Run may read the EPG, which can take a processor for long. nil: at once.
	ReadAfter <-chan struct{}
	// CheckMemory returns an error unless so many bytes are free. Its text begins with what, and ends with the remedy.
	// nil: there are enough.
	CheckMemory func(need int64, what, remedy string) error
	// WithEdge says that an edge in this process keeps the programmes for the viewers' app.
	WithEdge bool

	// Cut makes a film of what a channel published between two times. The Contents or the Library have it when Cut returns.
	Cut func(ctx context.Context, name, channel string, start, end time.Time) error
	// CutAgain is Cut for an event that has gone on, and replaces the film. nil: extra time after the end is not recorded.
	CutAgain func(ctx context.Context, name, channel string, start, end time.Time) error
	// AudienceOf returns who may watch a channel, and Admit gives a film that audience. nil: nothing limits either.
	AudienceOf func(ctx context.Context, channel string) (Audience, error)
	Admit      func(ctx context.Context, film string, a Audience) error
	// Published returns the date up to which a channel is published, and whether its recordings should wait for another
	// origin: that of a pair leads it, or one of a fleet may return with a part of it.
	Published func(channel string) (until time.Time, wait bool)
	// Airing returns the date up to which this origin has published a channel, and whether its playlists end there. nil: no
	// event has a replay.
	Airing func(channel string) (until time.Time, ended bool)
	// Elsewhere reports whether another origin of a fleet publishes a channel, and so records it. nil: none does.
	Elsewhere func(channel string) bool
	// Assets returns the films of the Library that were cut from channels. nil: there are none.
	Assets func() []Film
	// AssetsRevision returns another number whenever those differ. nil: they may always differ.
	AssetsRevision func() uint64
	// Radio reports whether a channel is published here, and then whether without video. nil: none is.
	Radio func(channel string) (radio, published bool)
	// Running returns the channels that may be published here. It is required with Radio.
	Running func() []string
	// Qualities returns the lowest quality of each channel that is published here with video. nil: none is known.
	Qualities func() map[string]Quality
	// RecordedSince returns when the recordings of channels begin, as far as that is known. It may be nil.
	RecordedSince func(context.Context) map[string]time.Time
	// Image returns what viewers receive in the place of an image's URL. It must not wait. nil: they receive the URL.
	Image func(ImageRef) string

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// A Catalog answers apps.
type Catalog struct {
	opts     Options
	own      *records.DB // nil: Options has the store
	entries  *entries
	guides   *guide.Sources
	epg      epg
	recorder *recorder
	metrics  *metrics
	warning  atomic.Pointer[string] // about channels that lack an EPG
	lost     atomic.Pointer[string] // likewise about replays
	running  atomic.Bool
	recorded atomic.Pointer[recordedSince]
	starts   atomic.Pointer[map[string]time.Time] // the last result of Options.RecordedSince
	replays  atomic.Pointer[map[string]string]    // the span of each event that is over, by channel

	mu      sync.Mutex // held while a view is built, so that it is built once
	current *view
	latest  atomic.Pointer[view] // current, for those who cannot wait for mu
	changes uint64               // how often Options.Changes has had any

	withRoles guideWithRoles // guarded by mu

	editing  sync.Mutex // is held from reading a series until its change is stored
	listing  sync.Mutex // likewise for a view with lists
	listed   *view
	films    *filmLister
	listings uint64 // how many of those there have been
}

// New returns a Catalog with what Options.Records and Options.Dir have.
func New(o Options) (_ *Catalog, err error) {
	if o.Contents == nil || o.Cut == nil || o.Published == nil {
		return nil, errors.New("catalog: Contents, Cut and Published are required")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	in := func(name string) string {
		if o.Dir == "" {
			return ""
		}
		return filepath.Join(o.Dir, name)
	}
	c := &Catalog{}
	if o.Records == nil {
		_, noJournal := os.Stat(in(journalFile))
		if c.own, err = records.Open(records.Options{File: in("records.db"), WasPaired: noJournal == nil, Log: o.Log}); err != nil {
			return nil, fmt.Errorf("catalog: %w", err)
		}
		o.Records = c.own
	}
	if err = migrate(context.Background(), o.Records, in(journalFile)); err == nil {
		c.entries, err = readEntries(o.Records, o.Log)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read the catalogue's changes: %w", err), c.Close())
	}
	c.films = newFilmLister(c.entries)
	c.opts, c.metrics = o, newMetrics(o.Registerer, c.countFilms)
	c.epg.disk, c.epg.seed = guide.Disk{Dir: o.Dir, KeepFree: o.KeepFree}, maphash.MakeSeed()
	c.epg.count = c.metrics.wroteEPG
	c.guides = guide.NewSources(c.epg.disk, o.Log, c.metrics.read)
	c.recorder = &recorder{opts: o, entries: c.entries, view: c.view, cutting: map[string]bool{}, failing: map[string]failure{}}
	return c, nil
}

// Close frees Options.Dir for another Catalog.
func (c *Catalog) Close() error {
	if c.own == nil {
		return nil
	}
	return c.own.Close()
}

// Run follows the sources of the EPG and makes the recordings that are due, until ctx is done.
func (c *Catalog) Run(ctx context.Context) error {
	c.running.Store(true)
	defer c.running.Store(false)
	var tasks sync.WaitGroup
	if c.own != nil {
		tasks.Go(func() { _ = c.own.Run(ctx) }) // it logs its faults
	}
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
	counted := &census{}
	every(time.Second, func() {
		c.awaitReading(ctx)
		c.followGuides(ctx, counted)
	})
	every(time.Second, func() {
		c.awaitReading(ctx)
		c.guides.Restore(ctx) // a recording follows its programme
		c.recorder.cutDue(ctx)
	})
	every(time.Minute, c.recorder.findEarlier)
	every(time.Second, func() { c.saveIDs(ctx) })
	if c.opts.Radio != nil {
		every(time.Second/2, (&radios{entries: c.entries, view: c.view, opts: c.opts}).check)
	}
	if c.opts.Qualities != nil {
		every(2*time.Second, (&qualities{entries: c.entries, opts: c.opts}).check)
	}
	if c.opts.Airing != nil {
		airings := newAiringKeeper(c)
		every(time.Second, func() { airings.check(ctx) })
	}
	if c.opts.RecordedSince != nil {
		every(2*time.Second, func() { c.followRecorded(ctx) })
	}
	every(time.Minute, (&ageKeeper{catalog: c}).check)
	every(time.Hour, c.recorder.forgetRemoved)
	var yesterday time.Time // entries expire a day late, so that a clock that is wrong for hours erases nothing
	every(24*time.Hour, func() {
		c.entries.expire(earlier(yesterday, time.Now()))
		yesterday = time.Now().Round(0) // without its monotonic reading, it is compared by the date
	})
	tasks.Wait()
	c.guides.Wait()
	return nil
}

func (c *Catalog) awaitReading(ctx context.Context) {
	if c.opts.ReadAfter == nil {
		return
	}
	select {
	case <-c.opts.ReadAfter:
	case <-ctx.Done():
	}
}

// followGuides brings the EPG up to date, with its warning and its metrics, and the census too.
func (c *Catalog) followGuides(ctx context.Context, counted *census) {
	v := c.view()
	counted.update(v, time.Now())
	if v.contents.Unavailable == nil || len(counted.wanted) > 0 { // else the channels are not known yet, and would lose their past
		wants := counted.wants(v.contents)
		wants.Roles = v.roles.bySource
		wants.CheckMemory, wants.WithEdge = c.opts.CheckMemory, c.opts.WithEdge
		c.guides.Refresh(ctx, wants)
	}
	v = c.view()
	counted.update(v, time.Now())
	if slices.ContainsFunc(c.Guides(), func(s GuideStatus) bool { return s.Checked.IsZero() }) { // a download runs
		c.warning.Store(nil)
	} else {
		c.warning.Store(new(counted.warningOfIDs()))
	}
	c.metrics.observe(counted, v.recordings)
	isDue := c.epg.large() != nil || v.guide != nil && c.epg.lacks(v.guide) && !c.awaitsProgrammes()
	if v.contents.Unavailable == nil && isDue {
		_, _ = c.epg.current(ctx, v.withChannels(), time.Now()) // Warnings has its error
	}
}

// A GuideStatus says how one source of the EPG is.
type GuideStatus = guide.Status

// Guides returns how the sources of the EPG are, in their order. The caller must not change them.
func (c *Catalog) Guides() []GuideStatus { return c.guides.Statuses() }

// MaxGuides is how many sources the EPG may have.
const MaxGuides = guide.MaxSources

// ParseGuide returns a source of the EPG without its secrets, and whether it is a URL. The error has no secret either.
func ParseGuide(source string) (shown string, isURL bool, err error) {
	return guide.Shown(source), guide.IsURL(source), guide.Check(source)
}

// view returns what the catalogue knows now. It lists neither channels nor films.
func (c *Catalog) view() *view {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, _ = c.entries.catchUp() // after an error the entries are the last that could be read
	edited, revision := c.entries.takeEdited()
	contents := c.opts.Contents()
	var changed map[string]*Channel
	if c.opts.Changes != nil {
		changed = c.opts.Changes()
	}
	if c.current != nil && c.current.isContinuedBy(contents) {
		maps.DeleteFunc(changed, c.current.table.has) // such as a new input, of which apps see nothing
	}
	if len(changed) > 0 {
		c.changes++
	}
	from := sources{contents: contents, revision: revision, changes: c.changes, recorded: c.recorded.Load()}
	from.roles = c.current.rolesFor(contents)
	if contents.Guide != "" || len(contents.Guides) > 0 {
		from.loading = c.guides.IsLoading() // first, or it might pass the guide from before the loading for whole
		from.guide = c.withRoles.of(c.guides.Guide(), from.roles)
	}
	if c.opts.Revision != nil {
		from.schedules = c.opts.Revision()
	}
	if c.current == nil || c.current.sources != from {
		last := c.current
		c.current = newView(from, c.entries, c.opts.Library, last)
		c.current.serveImage = c.opts.Image
		c.latest.Store(c.current)
		if last == nil || last.table != c.current.table {
			c.entries.ids.log.noteAll()
		}
	}
	names := slices.Collect(maps.Keys(edited.channels))
	for name, x := range changed {
		c.current.table.set(name, x)
		if !edited.channels[name] {
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		c.current.table.refresh(slices.Values(names), edited.streamIDs)
	}
	return c.current
}

// listedView returns the view with the lists that apps read.
func (c *Catalog) listedView() *view {
	c.listing.Lock()
	defer c.listing.Unlock()
	v := c.view()
	before := c.films.last
	if films := c.films.next(v); c.listed == nil || c.listed.sources != v.sources || films != before {
		c.listed = v.withChannels().withLists(films)
		c.listings++
	}
	return c.listed
}

// FilmsRevision rises whenever the catalogue may say something else of a video or a series.
func (c *Catalog) FilmsRevision() uint64 {
	c.listedView()
	c.listing.Lock()
	defer c.listing.Unlock()
	return c.listings
}

// countFilms returns how many films are listed.
func (c *Catalog) countFilms() float64 {
	if !c.running.Load() { // the origin may not be assembled yet
		return 0
	}
	return float64(len(c.listedView().all.films))
}

// Warnings returns what operators should know about the guide and about recordings.
func (c *Catalog) Warnings() (all problem.List) {
	for _, s := range c.Guides() {
		if s.Problem != "" {
			all = append(all, problem.New(s.ProblemCode, s.Source, s.Problem))
		}
	}
	losesProgrammes := func(p problem.Problem) bool { return p.Code != problem.EPGEncodingGuessed }
	if w := c.warning.Load(); w != nil && *w != "" && !slices.ContainsFunc(all, losesProgrammes) {
		all = append(all, problem.New(problem.EPGIDsUnknown, "", *w))
	}
	all = append(all, guessWarnings(c.Guides())...)
	if v := c.latest.Load(); v != nil {
		all = append(all, v.roles.warnings()...)
	}
	if w := c.epg.warning.Load(); w != nil {
		all = append(all, problem.New(problem.EPGFailing, "", *w))
	}
	if w := c.recorder.warning.Load(); w != nil {
		all = append(all, problem.New(problem.RecordingsFailed, "", *w))
	}
	if w := c.lost.Load(); w != nil && *w != "" {
		all = append(all, problem.New(problem.ReplaysLost, "", *w))
	}
	return all
}
