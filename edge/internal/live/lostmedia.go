package live

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// errMediaLost makes a fetch go on as if the origin had died before it sent the playlist.
var errMediaLost = errors.New("the origin has died with the media that it has just listed")

// mediaLost fetches the newest media of a playlist that an origin of a fleet has sent, and reports whether they are
// missing and the origin is gone. Its successor will not have them, so the version must not be recorded or served.
//
// Only the edge that asks the origin does this. The media are then at their owner for all other edges, which would
// each add a wait of their own. An origin that is only slow delays its playlist until the media arrive, but at most by a
// fraction of a segment or part, and one round trip.
func (f *attempt) mediaLost(ctx context.Context, resp *web.Response, raw []byte) bool {
	if f.repeated || f.source != request.FromOrigin || f.fromCache || generationOf(resp) == 0 || f.Playlists.opts.NoPrefetch || f.opts.QueryAll {
		return false
	}
	media, target, patient, result := f.newestMedia(resp, raw)
	if len(media) == 0 || !f.opts.MayPrefetch() {
		return false
	}
	var coming []<-chan struct{}
	for _, q := range media {
		over := make(chan struct{})
		coming = append(coming, over)
		f.prefetcher.fetch(q, target, result, func() { close(over) })
	}
	f.waited = awaitAll(ctx, coming, patient) == "late"
	if f.hasWhole(media) || f.respondsOrDelivers(ctx, media, coming) || f.hasWhole(media) {
		return false
	}
	f.metrics.playlists.WithLabelValues("withheld").Inc()
	return true
}

// respondsOrDelivers checks that the origin still responds. It reports true without waiting for the check if the media
// arrive first.
func (f *attempt) respondsOrDelivers(ctx context.Context, media []request.Target, coming []<-chan struct{}) bool {
	path, responds := f.r.Path, make(chan bool, 1)
	go func() { responds <- f.opts.Responds(context.WithoutCancel(ctx), path) }() // cancelling it would close its connection
	for _, here := range coming {
		select {
		case <-here:
		case ok := <-responds:
			return ok
		}
	}
	return f.hasWhole(media) || <-responds
}

// forPeers is the metric label of a prefetch that only viewers of other edges may want.
const forPeers = "for_peers"

// newestMedia returns the last segment and part of a version, if they are new and viewers of this or another edge play
// them. It also returns how long the version may wait for them, and the metric label of their prefetch.
func (f *attempt) newestMedia(resp *web.Response, raw []byte) (media []request.Target, target, patient time.Duration, result string) {
	id, now := f.rendition(f.r.Key), time.Now()
	if live, recorded := f.schedule.MatchesTag(id, resp.Get("ETag")); !live || recorded || request.IsRecorded(f.r.Path) {
		return nil, 0, 0, ""
	}
	text, ok := f.stitchable(resp, raw)
	l, err := schedule.Scan(text)
	if !ok || err != nil || len(l.Segments) == 0 && l.MPD == nil {
		return nil, 0, 0, "" // judge counts what cannot be read
	}
	add := func(uri string) {
		if key := f.opts.Parser.Resolve(&f.r.Target, uri); uri != "" && key != "" && !f.schedule.Lists(key) {
			media = append(media, f.r.ForKey(key))
		}
	}
	if l.MPD != nil {
		for _, t := range l.MPD.Tracks {
			if n := len(t.Segments); n > 1 && f.requested.within(f.opts.Parser.Resolve(&f.r.Target, t.Segments[n-2].URI), now, 3*t.Target+time.Second) {
				add(t.Segments[n-1].Map)
				add(t.Segments[n-1].URI)
			}
		}
		return media, l.Target, min(l.Target/4, maxMediaWait), "fetched"
	}
	_, before, _, _ := f.schedule.Next(id)
	lately, last := 2*l.Target+time.Second, l.Segments[len(l.Segments)-1]
	watched := f.isWatched(f.r.Path, before, l.Target, lately, now)
	result, patient = forPeers, l.Target/4
	if watched {
		result = "fetched"
	}
	if !last.Gap && (watched || f.requested.within(segmentsKey(id), now, lately)) {
		add(last.Map)
		add(last.URI)
	}
	if len(l.Parts) > 0 && f.requested.within(partsKey(id), now, lately) {
		add(l.Parts[len(l.Parts)-1])
		patient = l.PartTarget / 4
	}
	return media, l.Target, min(patient, maxMediaWait), result
}

// segmentsKey is the key in [requestTimes] under which blocking requests for whole segments of a rendition are recorded.
func segmentsKey(id string) string { return id + request.KeySeparator + "segment" }

// hasWhole reports whether the cache has all bytes of the objects.
func (a *Stage) hasWhole(all []request.Target) bool {
	whole := func(o *cache.Object, _ bool) bool {
		if o == nil {
			return false
		}
		defer o.Release()
		return o.Status() == http.StatusOK && !o.Filling()
	}
	for i := range all {
		if !whole(a.opts.Cache.Peek(all[i].CacheQuery())) {
			return false
		}
	}
	return true
}
