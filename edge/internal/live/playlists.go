package live

import (
	"cmp"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/format/dash"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// PlaylistsOptions configures a [Playlists]. The zero value of a field is its default.
type PlaylistsOptions struct {
	// NoPrefetch switches off the prefetching of new segments.
	NoPrefetch bool
	// Hold bounds how long a request waits for a segment that is due but that upstream does not
	// have yet; a target duration bounds it too. It should be less than half of OriginTimeout.
	// Default 5 s; negative: requests do not wait.
	Hold time.Duration
	// MaxHolds bounds for how many segments requests wait at once. Default 1,024.
	MaxHolds int
	// Bytes bounds the memory for what playlists say. Default 32 MiB.
	Bytes int64

	Registerer prometheus.Registerer // nil: metrics are counted but not registered
}

// Playlists is what an edge knows of the playlists it has read. Its Judge method belongs in the
// options of the edge's cache, and the Playlists itself in those of the edge.
type Playlists struct {
	opts      PlaylistsOptions
	schedule  *schedule.Book // which segments there are, and when the next are due
	requested *requestTimes  // when viewers requested what
	versions  *versionTable  // which versions are in the cache
	notFound  notFoundKeys   // objects with a cached 404
	titles    titleTable     // which files belong to which rendition, for tokens that limit the quality
	rates     rateTable
	holds     holds
	budget    prefetchBudget // of prefetching
	arrivals  arrivals
	reader    playlistio.Reader
	metrics   *metrics
}

// NewPlaylists returns a Playlists that knows no playlist yet.
func NewPlaylists(o PlaylistsOptions) *Playlists {
	o.Hold = cmp.Or(o.Hold, 5*time.Second)
	o.MaxHolds = cmp.Or(o.MaxHolds, 1024)
	a := &Playlists{opts: o, schedule: schedule.New(schedule.Options{Bytes: o.Bytes, Whole: wholeRendition}), requested: newRequestTimes(), versions: newVersionTable()}
	a.holds.max = o.MaxHolds
	a.budget.requested = a.requested
	a.metrics = newMetrics(a, o.Registerer)
	a.budget.metrics = a.metrics
	return a
}

// Judge implements cache.Options.Judge. Whatever upstream says, a live playlist is cached for half
// a target duration at most, or six where a directive names the version (HLSbis B.1). Segments
// without an explicit lifetime are cached for as long as players may request them. A 404 is cached
// until the object should be there, for a target duration at most.
func (a *Playlists) Judge(q cache.Query, resp *web.Response, may web.Freshness) web.Freshness {
	if _, ok := resp.Body.(localErrorBody); ok {
		may.Lifetime = 0 // the next playlist version may list it
		return may
	}
	now := time.Now()
	a.recordMeasuredRate(q.Key, resp)
	if q.Blocks && resp.Get("Age") == "" {
		// RFC 9111 section 4.2.3 adds the response time to the age. Upstream held this request until
		// the version was published, so the response is only as old as its transfer took. Its Date
		// would say so to the second only, and by another clock.
		may.InitialAge = 0
	}
	if q.Blocks && resp.Status == http.StatusBadRequest {
		may.Lifetime = min(may.Lifetime, time.Second) // a version that is too far ahead now will soon not be
	}
	read, ok := resp.Body.(*readBody)
	if ok && resp.Status == http.StatusOK {
		return a.judgeRead(q, resp, may, read)
	}
	id := ""
	if q.Class == cache.Playlist || q.Class == cache.Other {
		id = a.rendition(q.Key)
	}
	if q.Class == cache.Segment {
		a.recordResponse(q.Key, resp, now)
	}
	if resp.Status == http.StatusNotFound && may.Store && q.Class != cache.Playlist {
		a.notFound.add(q.Key) // a peer may know a playlist that lists it
	}
	lim, known := a.schedule.Limit(id, q.Key, now)
	switch {
	case !known || lim.Kind != schedule.Live:
		return may
	case resp.Status == http.StatusNotFound:
		may = boundNotFound(may, lim, id != "" && request.HasBlockingDirective(q.Key))
	case resp.Status == http.StatusOK && id != "": // renewed by a 304
		may = a.boundLive(may, lim, q.Key, resp)
	case resp.Status == http.StatusOK && !may.Explicit && may.Store:
		// "a cache MAY assign a heuristic expiration time" (RFC 9111 section 4.2.2).
		may.Lifetime = max(may.Lifetime, may.InitialAge+lim.Media)
	}
	return may
}

// judgeRead bounds the lifetime of a playlist that was read.
func (a *Playlists) judgeRead(q cache.Query, resp *web.Response, may web.Freshness, b *readBody) web.Freshness {
	may.Version = cmp.Or(b.substitute, b.limit.Reach.Version())
	switch {
	case b.isCopy:
		// A copy that stands in for upstream's older version. Upstream is asked again every second.
		may.Lifetime = may.InitialAge + time.Second
		may.StaleIfError, may.StaleWhileRevalidate = 0, 0
	case b.maxLifetime > 0: // a multivariant playlist
		may.Lifetime = min(may.Lifetime, max(b.maxLifetime, may.InitialAge+time.Second))
	case b.limit.Kind == schedule.Live:
		may.Explicit = may.Explicit && !b.capped
		may = a.boundLive(may, b.limit, q.Key, resp)
	}
	return may
}

// namesVersion reports whether a key names a version by its number, and that version is what was
// sent: the response never changes then. It is false for an older version, and for a request for a
// segment far in the past, which gets whatever is newest.
func (a *Playlists) namesVersion(key string, reach schedule.Reach) bool {
	_, query, _ := strings.Cut(key, request.KeySeparator)
	if !request.HasBlockingDirective(query) {
		return false
	}
	d, err := playlist.ParseDirectives(query)
	return err == nil && d.MSN >= 0 && reach.Has(d.MSN, d.Part) && uint64(d.MSN)+3 >= reach.Next
}

// recordResponse records in the schedule whether upstream had a segment.
func (a *Playlists) recordResponse(key string, resp *web.Response, now time.Time) {
	switch {
	case resp.Status == http.StatusNotFound, resp.Status == http.StatusGone:
		a.schedule.RecordResponse(key, false, 0, now)
	case resp.Status == http.StatusOK && resp.Body != nil:
		size := max(0, resp.Body.Len())
		a.schedule.RecordResponse(key, true, size, now)
		a.budget.addMedia(size)
	}
}

// RecordRequest records that a viewer requested q at now.
func (a *Playlists) RecordRequest(q *request.Target, now time.Time) {
	if a == nil {
		return
	}
	if q.Class == cache.Playlist || q.Class == cache.Other {
		a.requested.record(q.Path, now) // the same key for all directives
	} else {
		a.requested.record(q.ListedKey(), now)
	}
}

// Rate returns the bytes a second of the rendition that path belongs to, from its multivariant
// playlist or measured; 0 if neither is known.
func (a *Playlists) Rate(path string) (bytesPerSecond int64) {
	if a == nil {
		return 0
	}
	return a.schedule.Rate(path)
}

// Place is [schedule.Book.Place].
func (a *Playlists) Place(path string) (from, to float64) {
	if a == nil {
		return 0, 0
	}
	return a.schedule.Place(path)
}

// Media reports whether q is a media playlist that was read.
func (a *Playlists) Media(q *request.Target) bool {
	return a != nil && a.schedule.Media(a.rendition(q.Key))
}

// LacksParts reports whether q is a media playlist that was read, and has no parts of low latency.
func (a *Playlists) LacksParts(q *request.Target) bool {
	return a != nil && a.schedule.LacksParts(a.rendition(q.Key))
}

// Kind returns whether path belongs to a live or a finished programme, as far as is known.
func (a *Playlists) Kind(path string) schedule.Kind {
	if a == nil {
		return schedule.Unknown
	}
	return a.schedule.Kind(path)
}

// Recorded reports whether path belongs to a recording: by weir's own paths, or by the playlist
// that lists it.
func (a *Playlists) Recorded(path string) bool {
	return request.IsRecorded(path) || a.Kind(path) == schedule.VOD
}

// Hinted reports whether a playlist announces the object q (EXT-X-PRELOAD-HINT). Upstream holds
// such a request until the object is published, or will not be (HLSbis 6.2.6). A simple MPD announces all its slots.
func (a *Playlists) Hinted(q *request.Target) bool {
	return a != nil && (q.Class == cache.Segment || q.Class == cache.Init) && (dash.IsSlot(q.Path) || a.schedule.Hinted(q.Key))
}

// Awaits reports whether an object of a live rendition is not complete yet, as far as is known.
func (a *Playlists) Awaits(q *request.Target) bool {
	return a != nil && (a.Hinted(q) || a.schedule.Ahead(q.Key, q.Time()))
}

// Knows reports whether path belongs to a rendition whose playlist was read.
func (a *Playlists) Knows(path string) bool { return a.Kind(path) != schedule.Unknown }

// qualityOf returns the bit rate and height of a rendition, as its multivariant playlist says.
func (a *Playlists) qualityOf(id string) (is token.Quality) {
	is.Bitrate, is.Height = a.schedule.Quality(id)
	return is
}

// rendition returns a playlist's key without HLS directives.
func (a *Playlists) rendition(key string) string { return request.Rendition(key) }

// Stats are figures of a [Playlists].
type Stats struct {
	Renditions     int   `json:"renditions"`    // known
	Bytes          int64 `json:"bytes"`         // of memory for them
	Holds          int   `json:"holds"`         // segments that requests wait for now
	Reading        int64 `json:"reading_bytes"` // of playlists that are being read now
	MediaBytes     int64 `json:"media_bytes"`
	PrefetchBytes  int64 `json:"prefetch_bytes"`  // of these, prefetched
	WantedBytes    int64 `json:"wanted_bytes"`    // of these, requested since
	UnwantedBytes  int64 `json:"unwanted_bytes"`  // of the prefetched, not requested in time
	PrefetchedSegs int   `json:"prefetched"`      // segments, init sections and keys
	UnwantedSegs   int   `json:"prefetched_lost"` // of these, not requested in time
}

// Stats returns the current figures.
func (a *Playlists) Stats() Stats {
	s := a.budget.stats(time.Now())
	s.Renditions, s.Bytes = a.schedule.Size()
	s.Holds, s.Reading = a.holds.count(), a.reader.Reading()
	return s
}
