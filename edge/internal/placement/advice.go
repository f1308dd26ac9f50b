package placement

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

const (
	cmsdField = "CMSD-Dynamic"
	// adviceLife is for how long a cache may repeat a suggested bit rate.
	adviceLife, adviceMaxAge = 10 * time.Second, "max-age=10"
	// maxListPath bounds the keys of ladders that are read for a viewer's path before that is known to exist.
	maxListPath  = 512
	ladderWithin = 5 * time.Second
)

// An adviser tells running players their ceiling, as the maximum suggested bit rate of CMSD (CTA-5006).
type adviser struct {
	governor *quality.Governor
	live     *live.Stage
	counter  *counting.Counter
	front    *frontCaches
	ladders  backgroundCache[string, titleLadder]    // by the directory of the multivariant playlist
	caching  smallMemo[cacheControls, cacheControls] // the results of shortLived
}

// Advise adds the viewer's ceiling to a response with media, a media playlist or an MPD. It does not block.
func (p *Placer) Advise(req *web.Request, q *Decision, resp *web.Response, now time.Time) {
	if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent || q.Browses || q.Class == cache.Other {
		return
	}
	if q.guest { // a ceiling would hide that this edge is full, and so keep the viewer from a CDN
		return
	}
	a, dir := p.adviser, ladderDir(q)
	if dir == "" || a.front.mayReachOthers(req, q) {
		return
	}
	member := cmp.Or(resp.Header.Get(cmsdField), `"weir"`) // for a player with CMCD the edge has named itself
	ceiling := a.ceiling(req, q)
	if !ceiling.IsSet() { // Shaka Player keeps a bit rate until it gets the field without one
		resp.Header.Set(cmsdField, member)
		return
	}
	ladder := a.ladder(dir, now).value.Load()
	if ladder == nil {
		return
	}
	remuxed := progressive.IsPlaylist(q.Path) || progressive.IsSegment(q.Path)
	advice := ladder.advice.get(adviceKey{ceiling, member, remuxed}, ladder.adviceFor)
	a.governor.NoteDepth(advice.depth)
	resp.Header.Set(cmsdField, advice.member)
	if advice.limits {
		a.expireSoon(resp, now)
	}
}

// ceiling returns the one that a running viewer has now.
func (a *adviser) ceiling(req *web.Request, q *Decision) quality.Ceiling {
	if !a.governor.DiffersByGroup() {
		return q.ownCeiling(a.governor.Ceiling(q.Path, 0))
	}
	return q.ownCeiling(a.governor.Ceiling(q.Path, groupOf(a.counter, req, q)))
}

// mayTrust reports whether a player needs no lowered list of renditions, since it says that it obeys CMSD, and will get that.
func (a *adviser) mayTrust(req *web.Request, q *Decision) bool {
	isOwn := strings.HasPrefix(q.Path, "/live/") || strings.HasPrefix(q.Path, "/vod/")
	return isOwn && len(q.Path) <= maxListPath && obeysCMSD(req) && !a.front.mayReachOthers(req, q)
}

// trust waits for the ladder, without which the response could state no ceiling. If that cannot be read, the list is lowered.
func (a *adviser) trust(ctx context.Context, q *Decision) {
	q.trusted = true
	if ladder := a.ladder(ladderDir(q), time.Now()).await(ctx); ladder == nil || len(ladder.renditions) == 0 {
		q.trusted = false
	}
}

func obeysCMSD(req *web.Request) bool { return strings.Contains(req.Query, personal.ObeysCMSD) }

// ladderDir returns the directory of the multivariant playlist by which a response gets its ceiling; "": it gets none.
func ladderDir(q *Decision) string {
	dir := live.MultivariantDir(q.Path)
	if dir == "" && q.trusted {
		return q.Path[:strings.LastIndexByte(q.Path, '/')]
	}
	return dir
}

// ladder returns the load of the multivariant playlist in a directory.
func (a *adviser) ladder(dir string, now time.Time) *backgroundLoad[titleLadder] {
	if l := a.ladders.fresh(dir, now); l != nil {
		return l
	}
	kept := strings.Clone(dir)
	return a.ladders.start(kept, now, func() *titleLadder {
		ctx, cancel := context.WithTimeout(context.Background(), ladderWithin)
		defer cancel()
		text, err := a.live.ReadPlaylist(ctx, kept+"/index.m3u8")
		if err != nil { // the fetch has counted and logged it
			return nil
		}
		return &titleLadder{renditions: personal.LadderOf(text)}
	})
}

// frontCaches tells whether a viewer's request has come through a cache in front of the edge.
type frontCaches struct {
	access           *access.Control
	cdnChecksViewers func() bool // nil: no
}

// mayReachOthers reports whether a cache in front of the edge may repeat the response to other viewers. Such a cache saves
// more bandwidth than a ceiling, so it gets the response that it may keep.
func (p *frontCaches) mayReachOthers(req *web.Request, q *Decision) bool {
	if req.Header.Has(request.CacheField) || request.CameThroughEdge(q.CDNLoop) || p.cdnChecksViewers != nil && p.cdnChecksViewers() {
		return true
	}
	proxied := req.Header.Has("CDN-Loop") || req.Header.Has("Via") || req.Header.Has("X-Forwarded-For") || req.Header.Has("Forwarded")
	return proxied && p.access.IsOpenToAll(&q.Request)
}

// expireSoon keeps browsers, and caches that do not show themselves, from repeating a response after adviceLife. It removes
// the validators, since a stored field outlasts a 304 that lacks it (RFC 9111 section 3.2).
func (a *adviser) expireSoon(resp *web.Response, now time.Time) {
	if resp.Status == http.StatusPartialContent { // clients join ranges by their validators
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
		return
	}
	usual := cacheControls{resp.Joined("Cache-Control"), resp.Joined("CDN-Cache-Control")}
	short := cacheControls{all: adviceMaxAge}
	switch {
	case usual.isOfLastingMedia():
	case strings.Contains(usual.all, "max-age="), strings.Contains(usual.all, "no-store"):
		short = a.caching.get(usual, shortLived)
	default: // the lifetime depends on other fields
		live.CapLifetime(resp, adviceLife, now)
		request.HideFields(resp, "ETag", "Last-Modified")
		return
	}
	if short.all != usual.all {
		resp.Header.Set("Cache-Control", short.all)
	}
	if short.cdn != usual.cdn {
		resp.Header.Set("CDN-Cache-Control", short.cdn)
	}
	request.HideFields(resp, "ETag", "Last-Modified", "Expires")
}

// cacheControls has the values of Cache-Control and CDN-Cache-Control.
type cacheControls struct{ all, cdn string }

// isOfLastingMedia reports whether they are those of a segment of weir's origin that outlasts adviceLife. Each segment may
// have its own max-age, so no memo could hold them.
func (c cacheControls) isOfLastingMedia() bool {
	rest, timed := strings.CutPrefix(c.all, "max-age=")
	number, immutable := strings.CutSuffix(rest, ", immutable")
	if !timed || !immutable || c.cdn != "" || strings.Contains(number, ",") {
		return false
	}
	seconds, err := strconv.Atoi(number)
	return err == nil && seconds > int(adviceLife/time.Second)
}

// shortLived caps the lifetimes at adviceLife.
func shortLived(c cacheControls) cacheControls {
	resp := web.NewResponse(http.StatusOK, nil, "Cache-Control", c.all, "CDN-Cache-Control", c.cdn)
	live.CapLifetime(resp, adviceLife, time.Now())
	return cacheControls{resp.Get("Cache-Control"), resp.Get("CDN-Cache-Control")}
}

// A titleLadder has the renditions of a title, and remembers what each ceiling means for them.
type titleLadder struct {
	renditions []quality.Rendition
	advice     smallMemo[adviceKey, bitrateAdvice]
}

type adviceKey struct {
	ceiling quality.Ceiling
	member  string // of CMSD-Dynamic, without a bit rate
	remuxed bool   // it is for HLS in MPEG-TS, which declares higher rates
}

type bitrateAdvice struct {
	member string // of CMSD-Dynamic
	limits bool   // the ceiling leaves out a rendition, so member has a bit rate
	depth  int
}

func (l *titleLadder) adviceFor(k adviceKey) bitrateAdvice {
	bitrate, depth := k.ceiling.MaxBitrate(l.renditions)
	if bitrate <= 0 {
		return bitrateAdvice{member: k.member, depth: depth}
	}
	if k.remuxed {
		bitrate = progressive.GrossRate(bitrate)
	}
	return bitrateAdvice{member: k.member + maxBitrateParameter(bitrate), limits: true, depth: depth}
}

// maxBitrateParameter rounds up to kbit/s.
func maxBitrateParameter(bitrate int64) string {
	return ";mb=" + strconv.FormatInt((bitrate-1)/1000+1, 10)
}

// groupOf returns the same group for all requests of a session.
func groupOf(c *counting.Counter, req *web.Request, q *Decision) quality.Group {
	if !c.Enabled() {
		return quality.GroupOf(uint64(q.Grant.Client().As16()[15]))
	}
	session, _ := c.Session(req, &q.Request)
	return quality.GroupOf(session)
}
