package live

import (
	"context"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/protocol/contentkey"
	"weir/playlist"
)

// Bounds of prefetching.
const (
	maxAhead       = 6      // objects of one version: a segment or two, init section, key
	maxQueue       = 1024   // queued prefetches; further objects are fetched when viewers request them
	maxInFlight    = 64     // concurrent prefetches: all renditions of an encoder end their segments at once
	maxOutstanding = 4      // one in so many bytes of the cache may be prefetched and not requested yet
	maxFetched     = 16_384 // prefetched objects that were not requested yet
	maxUnwanted    = 25     // one in so many bytes of all media may have been prefetched and never requested
)

// prefetcher fetches the next segments of renditions that viewers of this edge watch. It uses the
// same requests as viewers: concurrent requests join, the edge that owns a key is asked for it, and
// the origin gets one request.
//
// A rendition is watched if viewers lately requested its playlist and one of the last segments. So
// a rendition that everybody has left costs the segments prefetched since the last one that was
// requested; and prefetchBudget bounds all of them together.
type prefetcher struct {
	stage *Stage

	mu            sync.Mutex // guards the fields below
	queue         []request.Target
	inFlight      int                      // prefetches that are running
	hintsInFlight int                      // prefetches of announced parts that are running
	coming        map[string]chan struct{} // by key: closed when the object has arrived or will not come
	following     map[string]struct{}      // renditions whose next version this edge has requested ahead of viewers
	observing     map[string]chan struct{} // renditions of which a version is being recorded: closed when it may be served
	hinted        map[string][]string      // by rendition: the announced objects that were requested last
}

// prefetchNew fetches the objects that a version lists for the first time, if viewers will want
// them. It returns those on their way, and for how long the playlist may wait for them.
func (p *prefetcher) prefetchNew(f *attempt, rep *schedule.Report, now time.Time) (coming []<-chan struct{}, patient time.Duration) {
	a := p.stage
	if a.Playlists.opts.NoPrefetch || len(rep.New) == 0 {
		return nil, 0
	}
	fresh, patient, unsure := f.wantedObjects(rep, now)
	may := len(fresh) > 0 && a.opts.MayPrefetch()
	p.mu.Lock()
	var more []request.Target
	for _, key := range fresh {
		if here := p.coming[key]; here != nil { // its prefetch started when it was announced
			coming = append(coming, here)
		} else if q := f.r.ForKey(key); q.Class != cache.Playlist && !q.Blocking && !contentkey.Is(q.Path) { // segments, init sections and the keys of other origins
			more = append(more, q)
		}
	}
	may = may && !p.overBudget(unsure, now) && len(p.queue)+len(more) <= maxQueue
	if may {
		for _, q := range more {
			coming = append(coming, p.expect(q.Key))
		}
		p.queue = append(p.queue, more...)
	}
	p.mu.Unlock()
	if !may {
		a.metrics.prefetch.WithLabelValues("left").Add(float64(len(more)))
		return coming, patient
	}
	p.start(rep.Target)
	return coming, patient
}

// prefetchStart fetches the last segments of a rendition at once for its first viewer, if the origins are far. The player
// would request them one after the other, and only once it has the init section. The playlist does not wait for them.
func (p *prefetcher) prefetchStart(f *attempt, rep *schedule.Report, now time.Time) {
	o := &p.stage.opts
	if o.TooFar == nil || !o.TooFar() || p.stage.Playlists.opts.NoPrefetch || f.r.ByPeer || rep.Part > 0 || !o.MayPrefetch() {
		return
	}
	p.mu.Lock()
	if !p.overBudget(true, now) && len(p.queue)+len(rep.Before) <= maxQueue {
		for _, key := range slices.Backward(rep.Before) {
			p.expect(key)
			p.queue = append(p.queue, f.r.ForKey(key))
		}
	}
	p.mu.Unlock()
	p.start(rep.Target)
}

// wantedObjects returns which of the newly listed objects viewers of this edge will want, and how
// long the playlist may wait for them. Unsure says that no viewer has requested the segment before
// yet. Players that play by parts want no whole segments unless they are behind, and others want no
// parts.
func (f *attempt) wantedObjects(rep *schedule.Report, now time.Time) (fresh []string, patient time.Duration, unsure bool) {
	segments, before, lately := len(rep.New)-rep.NewParts, rep.Before, pollInterval(&f.r.Target, rep.Target)
	if f.r.Blocking { // the edge itself requested this version: active players have requested one of the last two segments
		before = before[:min(2, len(before))]
	}
	// A segment is new only in the form that lists it first, which this edge may fetch just for its peers.
	path := f.r.Path
	if !f.requested.within(path, now, lately) {
		path = otherForm(path)
	}
	if segments > 0 && f.isWatched(path, before, rep.Target, lately, now) {
		fresh, patient = rep.New[max(0, segments-maxAhead):segments], rep.Target/8
		unsure = f.r.Blocking && !f.isWatched(path, before[:1], rep.Target, lately, now)
	}
	if rep.NewParts > 0 && f.isWatched(f.r.Path, rep.Parts, rep.Target, lately, now) {
		fresh, patient = slices.Concat(fresh, rep.New[max(segments, len(rep.New)-maxAhead):]), rep.Part/4
	} else if rep.Part > 0 && f.requested.within(partsKey(f.rendition(f.r.Key)), now, rep.Target+time.Second) {
		patient = min(patient, rep.Part/4) // the viewer who waits for parts plays at another edge
	}
	return fresh, min(patient, maxMediaWait), unsure
}

// otherForm returns the steady playlist beside one that may have low latency, and the reverse. Any other path has one form.
func otherForm(path string) string {
	switch dir := dirOf(path); path[len(dir):] {
	case "index.m3u8":
		return dir + "steady.m3u8"
	case "steady.m3u8":
		return dir + "index.m3u8"
	case "index.mpd":
		return dir + "steady.mpd"
	case "steady.mpd":
		return dir + "index.mpd"
	}
	return path
}

// partsKey is the key in [requestTimes] under which requests for parts of a rendition are recorded.
func partsKey(id string) string { return id + request.KeySeparator + "part" }

// maxMediaWait bounds how long a playlist waits for its media, however long upstream says that
// segments are. It is well below the timeouts of players.
const maxMediaWait = 2 * time.Second

// isWatched reports whether viewers of this edge play the rendition at path: they requested its
// playlist within the time polled (see [pollInterval]), and one of last, its last segments or
// parts.
func (a *Stage) isWatched(path string, last []string, target, polled time.Duration, now time.Time) bool {
	if !a.requested.within(path, now, polled) {
		return false
	}
	for _, key := range last {
		if a.requested.within(key, now, 3*target+time.Second) {
			return true
		}
	}
	return false
}

// pollInterval is how long ago an active player may have requested the playlist when a new version
// arrives. Players reload once in a target duration (HLSbis 6.3.4). If the version arrives because
// one of them requested it, what counts is its request before that, and it may have been late.
func pollInterval(q *request.Target, target time.Duration) time.Duration {
	if q.Blocking {
		return target + time.Second
	}
	return 2*target + time.Second
}

// start starts queued prefetches until the limit is reached.
func (p *prefetcher) start(target time.Duration) {
	for {
		p.mu.Lock()
		if p.inFlight >= maxInFlight || len(p.queue) == 0 {
			p.mu.Unlock()
			return
		}
		q := p.queue[0]
		p.queue = p.queue[1:]
		if len(p.queue) == 0 {
			p.queue = nil
		}
		p.inFlight++
		p.mu.Unlock()
		p.fetch(q, target, "fetched", func() { p.fetchDone(target) })
	}
}

// fetch requests one object, in both variants if it is watermarked, and does not wait. Good is the metric label if it
// arrives; done is called when it has arrived or will not come.
func (p *prefetcher) fetch(q request.Target, target time.Duration, good string, done func()) {
	p.fetchVariant(q, target, good, func() {
		p.arrived(q.Key)
		done()
	})
}

// fetchVariant is fetch without the notice of arrival. Variant B counts as wanted if the segment is, in either variant.
func (p *prefetcher) fetchVariant(q request.Target, target time.Duration, good string, done func()) {
	began := time.Now()
	p.stage.GetAsync(&q, new(request.Trace), func(o *cache.Object, how cache.Outcome, err error) {
		result := prefetchResult(o, how, err, good)
		p.stage.metrics.prefetch.WithLabelValues(result).Inc()
		if result != good && result != alreadyCached {
			if o != nil {
				o.Release()
			}
			go done()
			return
		}
		var both sync.WaitGroup
		if o.Watermarked() && !q.Second {
			second := q
			second.UseSecond()
			both.Add(1)
			go p.fetchVariant(second, target, good, both.Done)
		}
		body := o.Response(began).Body
		o.Release()
		// No body is that long, so this fires when the body has ended.
		body.Watch(math.MaxInt64, func() {
			go func() { // the callback of Watch must not call the body
				size := max(0, body.Len())
				body.Close()
				if result == good && good != forPeers {
					p.stage.Playlists.budget.add(prefetched{q.ListedKey(), size, began, time.Now().Add(4 * target)})
				}
				both.Wait()
				done()
			}()
		})
	})
}

// fetchDone makes room for the next prefetch.
func (p *prefetcher) fetchDone(target time.Duration) {
	p.mu.Lock()
	p.inFlight--
	p.mu.Unlock()
	p.start(target)
}

// overBudget reports whether the budget for unwanted prefetches is used up.
func (p *prefetcher) overBudget(unsure bool, now time.Time) bool {
	return p.stage.Playlists.budget.exceeded(unsure, now, p.stage.cacheLimit)
}

// maxFollowing bounds the renditions whose next version this edge requests ahead of viewers: each
// is a request that upstream holds.
const maxFollowing = 2048

// followNext requests the next version of the playlist q ahead of viewers, if viewers of this edge
// play it but reload it only now and then. So its new segments are fetched the moment they are
// published, and are cached when the viewers come.
//
// It sends the blocking playlist reload of low-latency players (HLSbis 6.2.5.2): _HLS_msn of the
// next segment. The edge that owns the playlist joins all of these, and the origin holds one
// request. Players that play by parts do not need this. Least is the lowest
// segment number that is news.
func (p *prefetcher) followNext(q *request.Target, least uint64) {
	a, now := p.stage, time.Now()
	if a.Playlists.opts.NoPrefetch || a.opts.QueryAll {
		return
	}
	id := a.rendition(q.Key)
	msn, last, target, ok := a.schedule.Next(id)
	if !ok || msn < least || !a.isWatched(q.Path, last, target, pollInterval(q, target), now) || !a.opts.MayPrefetch() || !p.startFollowing(id, now) {
		return
	}
	next := a.targetWithSegment(q, id, msn)
	a.GetAsync(&next, new(request.Trace), func(o *cache.Object, _ cache.Outcome, err error) {
		came, result := err == nil && o.Status() == http.StatusOK, "nothing"
		if came {
			result = "newer"
		}
		if o != nil {
			o.Release()
		}
		a.metrics.followed.WithLabelValues(result).Inc()
		go func() { // GetAsync may have called this before it returned
			p.stopFollowing(id)
			if came {
				p.followNext(&next, msn+1)
			}
		}()
	})
}

// targetWithSegment returns the blocking request for the version of a playlist that has segment
// msn, with the header of q.
func (a *Stage) targetWithSegment(q *request.Target, id string, msn uint64) request.Target {
	n := q.ForKey(id)
	n.Directives = playlist.Directives{MSN: int64(msn), Part: -1}
	n.Query, n.Blocking, n.RenditionKey = n.Directives.Canonical(), true, id
	n.Key = request.Key(n.Path, n.Query)
	return n
}

// startFollowing registers a rendition as followed, and reports false if it is already, or the
// limit is reached.
func (p *prefetcher) startFollowing(id string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, already := p.following[id]; already || len(p.following) >= maxFollowing || p.overBudget(false, now) {
		return false
	}
	if p.following == nil {
		p.following = map[string]struct{}{}
	}
	p.following[id] = struct{}{}
	return true
}

func (p *prefetcher) stopFollowing(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.following, id)
}

// Bounds of what is fetched while it is only announced: each is a request that
// waits upstream for as long as a part takes to be made.
const (
	maxHintsPerRendition = 2 // a part and an init section
	maxHintsInFlight     = 2048
	maxHintedRenditions  = 8192
)

// prefetchHinted requests the parts that a version announces (EXT-X-PRELOAD-HINT), if viewers of
// this edge play the rendition by parts. Upstream holds the request and sends the part at the same
// moment as the playlist that lists it, so viewers find the part cached or on its way. Each edge
// with viewers does so, through the edge that owns the part, where they all share one request. An
// announced object that turned out not to come (404) is not requested again.
func (p *prefetcher) prefetchHinted(f *attempt, rep *schedule.Report, now time.Time) {
	a := p.stage
	if a.Playlists.opts.NoPrefetch || len(rep.Hints) == 0 || !a.isWatched(f.r.Path, rep.Parts, rep.Target, pollInterval(&f.r.Target, rep.Target), now) {
		return
	}
	for _, key := range rep.Hints[:min(len(rep.Hints), maxHintsPerRendition)] {
		q := f.r.ForKey(key)
		if !a.Hinted(&q) || !p.reserveHint(a.rendition(f.r.Key), key, now) {
			continue
		}
		q.Blocking = true
		p.fetch(q, rep.Target, "hinted", p.releaseHint)
	}
}

// reserveHint reserves capacity for the request of an announced object, once for each key.
func (p *prefetcher) reserveHint(id, key string, now time.Time) bool {
	p.mu.Lock()
	if slices.Contains(p.hinted[id], key) {
		p.mu.Unlock()
		return false
	}
	if p.hinted == nil || len(p.hinted) >= maxHintedRenditions {
		p.hinted = map[string][]string{} // at worst an object is requested twice
	}
	kept := p.hinted[id]
	p.hinted[id] = append(kept[max(0, len(kept)-maxHintsPerRendition+1):len(kept):len(kept)], key)
	room := p.hintsInFlight < maxHintsInFlight && !p.overBudget(false, now)
	if room {
		p.hintsInFlight++
		p.expect(key)
	}
	p.mu.Unlock()
	if room && p.stage.opts.MayPrefetch() {
		return true
	}
	if room {
		p.arrived(key)
		p.releaseHint()
	}
	p.stage.metrics.prefetch.WithLabelValues("left").Inc()
	return false
}

// releaseHint returns the capacity that reserveHint reserved.
func (p *prefetcher) releaseHint() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hintsInFlight--
}

// alreadyCached is the metric label if somebody else fetched the object first.
const alreadyCached = "there"

// prefetchResult returns the metric label for a finished prefetch.
func prefetchResult(o *cache.Object, how cache.Outcome, err error, good string) string {
	switch {
	case err == nil && (o.Status() == http.StatusNotFound || o.Status() == http.StatusGone) && good == "hinted":
		return "withdrawn"
	case err != nil || o.Status() != http.StatusOK || o.Passed():
		return "failed"
	case how != cache.Miss:
		return alreadyCached
	}
	return good
}

// expect records that an object is on its way. The caller holds p.mu.
func (p *prefetcher) expect(key string) <-chan struct{} {
	here := p.coming[key]
	if here == nil {
		if p.coming == nil {
			p.coming = map[string]chan struct{}{}
		}
		here = make(chan struct{})
		p.coming[key] = here
	}
	return here
}

// arrived records that an object has arrived whole, or will not come.
func (p *prefetcher) arrived(key string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if here := p.coming[key]; here != nil {
		close(here)
		delete(p.coming, key)
	}
}

// lockRendition serializes the recording of a rendition's versions. Until unlock is called, later
// versions wait, and so do other responses with the same version: see awaitObserved.
func (p *prefetcher) lockRendition(ctx context.Context, id string) (unlock func()) {
	shown := make(chan struct{})
	for {
		p.mu.Lock()
		before := p.observing[id]
		if before == nil {
			if p.observing == nil {
				p.observing = map[string]chan struct{}{}
			}
			p.observing[id] = shown
			p.mu.Unlock()
			break
		}
		p.mu.Unlock()
		select {
		case <-before:
		case <-ctx.Done():
			return func() {}
		}
	}
	return func() {
		p.mu.Lock()
		delete(p.observing, id)
		p.mu.Unlock()
		close(shown)
	}
}

// awaitObserved waits while a version of the playlist is being recorded.
func (p *prefetcher) awaitObserved(ctx context.Context, id string) {
	p.mu.Lock()
	shown := p.observing[id]
	p.mu.Unlock()
	if shown == nil {
		return
	}
	select {
	case <-shown:
	case <-ctx.Done():
	}
}

// awaitAll waits until all objects have arrived, for the time patient at most, and returns the
// metric label: here or late.
func awaitAll(ctx context.Context, coming []<-chan struct{}, patient time.Duration) string {
	late := time.NewTimer(patient)
	defer late.Stop()
	for _, here := range coming {
		select {
		case <-here:
		case <-late.C:
			return "late"
		case <-ctx.Done():
			return "late"
		}
	}
	return "here"
}
