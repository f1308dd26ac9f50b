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

// attempt is one fetch by the stage: the request, and what is known of the response so far.
type attempt struct {
	*Stage
	r         request.Request
	purges    uint64 // the cache's purge count when upstream was asked
	pastPeers bool   // another edge has sent a playlist of an earlier generation, so the origins are asked
	repeated  bool   // the first response listed media that were lost: see mediaLost
	waited    bool   // the response has waited for its media for as long as it may
	received
}

// received says how the last response came about.
type received struct {
	source     request.Source
	progress   peerProgress // what the peer that answered said of the playlist, if a peer did
	fromCache  bool         // of this edge, so it is stitched already
	early      bool         // upstream was asked for an earlier version than the request blocks for
	number     int64        // of the segment that upstream was asked to block for
	renumbered bool         // upstream's numbers may not be those of the request
}

// fetchBySchedule fetches the object with the help of what playlists say: it refuses segments that
// cannot exist, waits for those that are due, and replaces playlists that are older than what was
// served.
func (f *attempt) fetchBySchedule(ctx context.Context, prior *cache.Object) (*web.Response, error) {
	start := time.Now()
	if prior != nil && !f.mayValidate(prior) {
		prior = nil
	}
	list := f.r.Class == cache.Playlist
	if list && f.r.Blocking && f.r.Directives.Part >= 0 {
		f.requested.record(partsKey(f.rendition(f.r.Key)), start)
	} else if list && f.r.Blocking {
		f.requested.record(segmentsKey(f.rendition(f.r.Key)), start)
	}
	if !list {
		if why, no := f.impossible(start); no {
			f.metrics.impossible.WithLabelValues(why).Inc()
			f.source = request.FromPlaylists
			return impossibleResponse(why), nil
		}
		f.r.Listed = f.r.Listed || f.schedule.Lists(f.r.Key)
	}
	if list && !f.r.Blocking {
		f.r.HasStale = prior != nil && prior.StaleIfError(start) || f.copyOnError(start.Add(request.MaxPromptDelay)) != nil
	}
	resp, err := f.fetch(ctx, prior)
	if list && err == nil && request.IsMPD(f.r.Path) {
		resp, err = f.keepPublishing(ctx, resp)
	}
	if list {
		resp, err = f.repeatIfRenumbered(ctx, resp, err)
		resp, err = f.awaitReach(ctx, resp, err, start)
		var done bool
		resp, err, done = f.handlePeerProgress(ctx, resp, err)
		if done {
			return resp, err
		}
	}
	if held, ok := f.hideFailure(ctx, prior, resp, err); ok {
		return held, nil
	}
	switch {
	case err != nil:
	case resp.Status == http.StatusBadRequest && list:
		resp, err = f.handleTooFarAhead(resp)
	case resp.Status == http.StatusNotFound && !list:
		resp, err = f.holdUntilListed(ctx, resp, start)
	case resp.Status == http.StatusNotModified && prior != nil:
		f.handleNotModified(resp, prior)
		if _, short := f.schedule.PeerAhead(f.rendition(f.r.Key), time.Now()); list && short {
			resp.Close() // another edge has served a newer version meanwhile, so fetch the whole playlist
			resp, err = f.fetch(ctx, nil)
		}
	}
	if err == nil && resp.Status == http.StatusNotFound {
		f.cap404Lifetime(resp)
		f.generations.evictAtMove(&f.r.Target)
	}
	if err == nil && resp.Status == http.StatusOK && resp.Body != nil && resp.Get(request.CatalogField) == "" &&
		(list || f.r.Class == cache.Other && request.IsPlaylist(resp.Get("Content-Type"))) {
		if resp, err = f.read(ctx, resp); errors.Is(err, errMediaLost) {
			f.repeated, f.waited = true, false
			return f.fetchBySchedule(ctx, prior)
		}
		if err != nil && web.ReasonOf(err) != request.ReasonBehind { // upstream has failed after its header
			if held, ok := f.hideFailure(ctx, prior, nil, err); ok {
				return held, nil
			}
		}
	}
	if list && err == nil && request.IsMPD(f.r.Path) {
		return f.unlessStalled(ctx, resp)
	}
	// Where low-latency viewers keep a playlist fresh, the other viewers cause no fetch. In a fleet the owner of the
	// playlist has to learn of them all the same: see newestMedia.
	if list && err == nil && (!f.r.Blocking || f.r.Directives.Part >= 0 && generationOf(resp) > 0) {
		f.prefetcher.followNext(&f.r.Target, 0)
	}
	return resp, err
}

// hideFailure answers with the copy of a playlist if upstream has failed, unless the cache serves prior then.
func (f *attempt) hideFailure(ctx context.Context, prior *cache.Object, resp *web.Response, err error) (*web.Response, bool) {
	if f.r.Class != cache.Playlist || prior != nil && prior.StaleIfError(time.Now()) || ctx.Err() != nil {
		return nil, false
	}
	return f.serveCopyOnError(resp, err)
}

// mayValidate reports whether the cached response prior may be validated upstream. Only the newest
// version of a live playlist may: an upstream that lags would answer 304 for an older one. A
// multivariant playlist that was written to disk before content steering was switched on is fetched
// anew, because it has to be read to be steered.
func (f *attempt) mayValidate(prior *cache.Object) bool {
	id := f.rendition(f.r.Key)
	if f.opts.Steering() && f.r.Class == cache.Playlist && !prior.Header().Has(request.SteerableField) {
		if _, media := f.schedule.Limit(id, id, time.Now()); !media {
			return false
		}
	}
	known, newest := f.schedule.MatchesTag(id, prior.ETag())
	return !known || newest
}

// impossible reports whether the playlists rule the object out, and why. It lets requests of peers
// through: the peer has made this check itself, and may have read a newer playlist.
func (f *attempt) impossible(now time.Time) (why string, ok bool) {
	if f.r.ByPeer {
		return "", false
	}
	return f.schedule.Impossible(f.r.Key, now)
}

// impossibleResponse is the 404 for an object that the playlists rule out.
func impossibleResponse(why string) *web.Response {
	resp := web.Text(http.StatusNotFound, "impossible: the playlists rule out that this segment exists ("+why+")\n")
	resp.Header.Set("Cache-Control", "max-age=1")
	resp.Body = localErrorBody{resp.Body}
	return resp
}

// localErrorBody is the body of a 404 that this edge made itself.
type localErrorBody struct{ web.Body }

// fetchOnce sends the request to the next stage.
func (f *attempt) fetchOnce(ctx context.Context, prior *cache.Object) (*web.Response, error) {
	f.r.ShieldLags = f.progress.behind || f.pastPeers
	f.purges = f.opts.Cache.Era()
	if !f.repeated { // else the time-outs of the first request go on
		f.r.Started = time.Now()
	}
	f.r.Mark = f.currentMark(&f.r.Target).String()
	r := f.forUpstream() // the body keeps using r while f changes
	got, err := f.opts.Next.Fetch(ctx, &r, prior)
	f.fromCache = errors.Is(err, request.ErrBecameOwner)
	if f.fromCache {
		got, err = f.fetchAsOwner(ctx)
	}
	f.source, f.progress, f.early = got.Source, parseProgress(got.Progress), f.early || got.Early
	return got.Response, err
}

// fetchAsOwner fetches through the cache a key that this edge has come to own while it waited for
// the previous owner. So it shares one upstream request with everybody who was sent here for the
// same reason.
func (f *attempt) fetchAsOwner(ctx context.Context) (request.Answer, error) {
	r := f.r
	r.NoPeer = true
	got := f.Get(ctx, &r.Target)
	if got.Err != nil {
		return request.Answer{Source: request.FromOrigin}, got.Err
	}
	defer got.Object.Release()
	return request.Answer{Response: got.Object.Response(time.Now()), Source: request.FromOrigin}, nil
}

// handleTooFarAhead turns the 400 of an upstream into a 503 if the requested version is the next
// one after what was served: this upstream lags, or numbers segments differently. Players do not
// retry after a 400; after a 503 they do, without directives.
func (f *attempt) handleTooFarAhead(resp *web.Response) (*web.Response, error) {
	if !f.asksForNext() {
		return resp, nil
	}
	resp.Close()
	f.metrics.playlists.WithLabelValues("behind").Inc()
	return nil, &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBehind, RetryAfter: time.Second,
		Err: errors.New("upstream playlist is older than the one already served")}
}

// asksForNext reports whether the request blocks for no more than the version after what was served.
func (f *attempt) asksForNext() bool {
	if f.opts.QueryAll || !f.r.Blocking {
		return false
	}
	lim, known := f.schedule.Limit(f.rendition(f.r.Key), f.r.Key, time.Now())
	return known && lim.Kind == schedule.Live && lim.Reach.Follows(f.r.Directives.MSN, f.r.Directives.Part)
}

// handleNotModified renews the newest version of a playlist after a 304.
func (f *attempt) handleNotModified(resp *web.Response, prior *cache.Object) {
	id, now := f.rendition(f.r.Key), time.Now()
	lim, newest := f.schedule.RecordUnchanged(id, prior.ETag(), 0, now) // also records that upstream does not lag
	if !newest {
		return
	}
	f.recordVersion(id, lim, false, now)
	f.opts.Stitcher.Renew(id, now)
	if h := resp.Flatten(); h.Has("Cache-Control") || h.Has("Expires") || h.Has("CDN-Cache-Control") {
		f.capLiveLifetime(resp, f.r.Key, lim, now)
	}
}
