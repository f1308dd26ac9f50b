package live

import (
	"net/http"
	"strconv"
	"time"

	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// playlistCopy is the newest version of a playlist, as upstream sent it.
type playlistCopy struct {
	target   request.Target // without the header fields of a viewer
	header   web.Header
	body     []byte
	coding   string
	received time.Time
	purges   uint64 // the cache's purge count when it was requested
	reach    schedule.Reach
}

// NewestCopy returns a copy of the newest version of a playlist that this edge has served, or nil.
// It never asks upstream.
func (a *Stage) NewestCopy(r *request.Target) *web.Response {
	if a.Playlists == nil || !r.MayBePlaylist() {
		return nil
	}
	held, ok := a.schedule.CopyToServe(a.rendition(r.Key), time.Now()).(*playlistCopy)
	if !ok || held.purged(a) {
		return nil
	}
	resp, err := a.serveCopy(r, held, time.Time{})
	if err != nil {
		return nil
	}
	return resp
}

// serveCopyOnError answers with the copy of a playlist's newest version if upstream fails. For what
// it holds the cache does that itself (stale-if-error, RFC 5861 section 4). But a new version
// evicts the older ones in other codings or without directives, and requests for these would see an
// outage that nobody else sees. The copy is served as long as stale-if-error allows, and no longer.
func (f *attempt) serveCopyOnError(resp *web.Response, err error) (*web.Response, bool) {
	switch {
	case err != nil && web.StatusOf(request.StatusError(err)) < http.StatusInternalServerError:
		return nil, false
	case err == nil && (!web.HiddenByStale(resp.Status) || resp.Get(web.OffAirField) != ""):
		return nil, false
	}
	held := f.copyOnError(time.Now())
	if held == nil {
		return nil, false
	}
	copied, e := f.serveCopy(&f.r.Target, held, f.r.Started)
	if e != nil {
		return nil, false
	}
	if resp != nil {
		resp.Close()
	}
	f.metrics.playlists.WithLabelValues("stood_in").Inc()
	return copied, true
}

// copyOnError returns the copy that may be served if upstream fails at that time; nil: there is none.
func (f *attempt) copyOnError(at time.Time) *playlistCopy {
	if f.r.Key != f.rendition(f.r.Key) {
		return nil // the request names a version
	}
	held, ok := f.schedule.CopyToServe(f.r.Key, time.Now()).(*playlistCopy)
	if !ok || held.purged(f.Stage) || !held.usableOnError(at, f.Stage) {
		return nil
	}
	return held
}

// purged reports whether the playlist was purged after the copy was made, so that it must not be
// served.
func (c *playlistCopy) purged(a *Stage) bool {
	gone, _ := a.opts.Cache.Purged(c.target.Key, &c.header, c.purges)
	return gone
}

// usableOnError reports whether the copy may be served while upstream fails.
func (c *playlistCopy) usableOnError(now time.Time, a *Stage) bool {
	req := web.Request{Method: http.MethodGet}
	resp := &web.Response{Status: http.StatusOK, Header: c.header}
	may := web.Judge(&req, resp, c.received, c.received)
	id := a.rendition(c.target.Key)
	lim, _ := a.schedule.Limit(id, c.target.Key, now)
	may = a.boundLive(may, lim, id, resp)
	return may.Store && !may.NoCache && !may.MustRevalidate &&
		may.InitialAge+now.Sub(c.received) < may.Lifetime+may.StaleIfError
}

// serveCopy answers r with a stored copy of a playlist. Asked is when upstream was asked for the
// playlist; zero if it was not.
func (a *Stage) serveCopy(r *request.Target, c *playlistCopy, asked time.Time) (*web.Response, error) {
	h := c.header.Clone()
	text := c.body
	if c.coding == "gzip" && !web.AcceptsGzip(r.Header) {
		var err error
		if text, err = playlistio.Gunzip(c.body, maxGunzippedCopy); err != nil {
			return nil, err
		}
		h.Del("Content-Encoding")
		h.Del("ETag") // it is that of the gzip coding
	}
	age, _ := strconv.ParseInt(h.Get("Age"), 10, 32)
	h.Set("Age", strconv.FormatInt(max(0, age)+int64(time.Since(c.received)/time.Second), 10))
	body := &readBody{Body: web.Bytes(text), isCopy: true, substitute: a.versions.substituteFor(c.target.Path, c.reach, asked)}
	body.limit.Reach = c.reach
	return &web.Response{Status: http.StatusOK, Header: h, Body: body}, nil
}
