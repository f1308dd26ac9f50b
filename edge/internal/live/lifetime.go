package live

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// CapLifetime lowers the lifetime that a response gives downstream caches to most, and reports
// whether it had to.
func CapLifetime(resp *web.Response, most time.Duration, now time.Time) bool {
	h := resp.Flatten()
	if h.Has("CDN-Cache-Control") && web.Judge(&web.Request{Method: http.MethodGet}, resp, now, now).Lifetime > most {
		resp.Header.Set("CDN-Cache-Control", "")
	}
	cc := web.ParseCacheControl(&h)
	if cc.NoStore || cc.NoCache || !livesLonger(cc, &h, most, now) {
		return false
	}
	life := most
	if cc.MaxAge >= 0 {
		life = min(life, cc.MaxAge)
	}
	value := "max-age=" + seconds(life)
	if cc.SMaxAge >= 0 {
		value += ", s-maxage=" + seconds(min(most, cc.SMaxAge))
	}
	resp.Header.Set("Cache-Control", value+withoutLifetimes(h.Joined("Cache-Control")))
	if h.Has("Expires") {
		resp.Header.Set("Expires", "")
	}
	return true
}

// livesLonger reports whether a cache may keep a response for longer than most, by its explicit
// lifetime or by heuristics.
func livesLonger(cc web.CacheControl, h *web.Header, most time.Duration, now time.Time) bool {
	switch {
	case cc.MaxAge > most, cc.SMaxAge > most, cc.StaleWhileRevalidate > most:
		return true
	case cc.MaxAge >= 0:
		return false
	case h.Has("Expires"):
		date, ok := web.ParseHTTPDate(h.Get("Date"))
		if !ok {
			date = now
		}
		until, ok := web.ParseHTTPDate(h.Get("Expires"))
		return ok && until.Sub(date) > most
	}
	return true
}

// withoutLifetimes returns the directives of a Cache-Control field that are not lifetimes, each
// after a comma: who may store a response does not change.
func withoutLifetimes(field string) string {
	var b strings.Builder
	quotes := request.QuotesBalanced(field)
	for field != "" {
		var d string
		d, field = request.CutUnquoted(field, ',', quotes)
		d = strings.Trim(d, " \t")
		name, _, _ := strings.Cut(d, "=")
		switch strings.ToLower(strings.TrimRight(name, " \t")) {
		case "", "max-age", "s-maxage", "stale-while-revalidate", "stale-if-error", "immutable":
		default:
			b.WriteString(", " + d)
		}
	}
	return b.String()
}

func seconds(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }

// capLiveLifetime bounds how long downstream caches, browsers among them, may keep a live playlist:
// players would freeze with an origin that sends a max-age of a day. It leaves responses of weir's
// origin alone. It reports whether it changed the response.
func (a *Stage) capLiveLifetime(resp *web.Response, key string, lim schedule.Limit, now time.Time) bool {
	if lim.Kind != schedule.Live || resp.Get(PublishingField) != "" {
		return false
	}
	return CapLifetime(resp, liveLifetime(lim, a.namesVersion(key, lim.Reach)), now)
}

// cap404Lifetime does the same for a 404 of an object that may be published soon: a browser that
// keeps the 404 for a day never gets the segment that its player requested a moment too early.
func (f *attempt) cap404Lifetime(resp *web.Response) {
	id, now := "", time.Now()
	if f.r.Class == cache.Playlist || f.r.Class == cache.Other {
		id = f.rendition(f.r.Key)
	}
	if lim, known := f.schedule.Limit(id, f.r.Key, now); known && lim.Kind == schedule.Live {
		CapLifetime(resp, max(time.Second, notFoundLifetime(lim, id != "" && request.HasBlockingDirective(f.r.Key))), now)
	}
}

// lowLatencyLifetime is how long an edge caches a playlist or MPD with parts from weir's origin. Its
// age adds to the latency of players, and each edge on the way adds its lifetime, since Age has only
// whole seconds.
const lowLatencyLifetime = 250 * time.Millisecond

// boundLive bounds the lifetime of a live playlist that this edge caches under key. weir's origin
// knows best how long its playlists may be served stale.
func (a *Playlists) boundLive(may web.Freshness, lim schedule.Limit, key string, resp *web.Response) web.Freshness {
	most := liveLifetime(lim, a.namesVersion(key, lim.Reach))
	if !may.Explicit && may.Store {
		may.Lifetime = maxLifetime
	}
	// A response from another cache may have reached that age already. It lives for a second more,
	// so that concurrent requests share it.
	may.Lifetime = min(may.Lifetime, max(most, may.InitialAge+time.Second))
	own := resp.Get(PublishingField) != ""
	if own && lim.Parts && !request.HasBlockingDirective(key) {
		may.Lifetime = min(may.Lifetime, may.InitialAge+lowLatencyLifetime)
		may.StaleWhileRevalidate = 0
	}
	if own {
		return may
	}
	may.StaleWhileRevalidate = min(may.StaleWhileRevalidate, lim.Target/2)
	if may.StaleIfError == 0 && !may.MustRevalidate && !may.NoCache {
		may.StaleIfError = lim.Target
	}
	may.StaleIfError = min(may.StaleIfError, lim.Target)
	return may
}

// liveLifetime is how long a live playlist may be cached. Final says that its key names the
// version, which then never changes. A playlist with parts changes several times a second, and
// players derive the live edge from the first version they get.
func liveLifetime(lim schedule.Limit, final bool) time.Duration {
	switch {
	case final:
		return 6 * lim.Target
	case lim.Parts:
		return time.Second
	}
	return max(time.Second, (lim.Target / 2).Truncate(time.Second))
}

// currentFor is how long the newest version answers requests without directives, whichever request
// has fetched it. With parts, that ends when the next one is due.
func currentFor(lim schedule.Limit) time.Duration {
	most := liveLifetime(lim, false)
	if lim.Parts {
		return min(most, lim.Part)
	}
	return most
}

// boundNotFound bounds the lifetime of a 404 in this edge's cache.
func boundNotFound(may web.Freshness, lim schedule.Limit, blocking bool) web.Freshness {
	most := notFoundLifetime(lim, blocking)
	if !may.Explicit && may.Store && !may.NoCache {
		may.Lifetime = most + may.InitialAge
	}
	may.Lifetime = min(may.Lifetime, most+may.InitialAge)
	may.StaleIfError, may.StaleWhileRevalidate = 0, 0
	return may
}

// notFoundLifetime is how long a 404 may be cached: "the 404 [...] one Target Duration", four for a
// blocking playlist request (HLSbis B.1).
func notFoundLifetime(lim schedule.Limit, blocking bool) time.Duration {
	most := lim.Target
	if blocking {
		most = 4 * lim.Target
	}
	if lim.Due > 0 {
		most = min(most, lim.Due)
	}
	return most
}

const maxLifetime = 24 * time.Hour
