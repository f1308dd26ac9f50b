package edge

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/cache"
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
	adviceLife   = 10 * time.Second
	ladderWithin = 5 * time.Second
)

// An adviser tells running players their ceiling, as the maximum suggested bit rate of CMSD (CTA-5006).
type adviser struct {
	governor *quality.Governor
	live     *live.Stage
	counter  *viewerCounter
	sharing  *sharingPolicy
	ladders  findings[string, titleLadder] // by the path of the multivariant playlist
}

// advise adds the viewer's ceiling to a response with media, a media playlist or an MPD. It does not block.
func (a *adviser) advise(req *web.Request, q *parsedRequest, resp *web.Response, now time.Time) {
	if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent || q.guarded || q.Browses || q.Class == cache.Other {
		return
	}
	multivariant := live.MultivariantOf(q.Path)
	if multivariant == "" || a.sharing.mayReachOthers(req, q) {
		return
	}
	parameter := ""
	if ceiling := a.ceiling(req, q); ceiling.IsSet() {
		ladder := a.ladder(multivariant, now)
		if ladder == nil {
			return
		}
		advice := ladder.adviceFor(ceiling)
		a.governor.NoteDepth(advice.depth)
		parameter = advice.stored
		if progressive.IsPlaylist(q.Path) || progressive.IsSegment(q.Path) {
			parameter = advice.remuxed
		}
	}
	// Shaka Player keeps a bit rate until it gets the field without one. For a player with CMCD the edge has named itself.
	resp.Header.Set(cmsdField, cmp.Or(resp.Header.Get(cmsdField), `"weir"`)+parameter)
	if parameter != "" {
		expireSoon(resp, now)
	}
}

// ceiling returns the one that a running viewer has now.
func (a *adviser) ceiling(req *web.Request, q *parsedRequest) quality.Ceiling {
	if !a.governor.DiffersByGroup() {
		return a.governor.Ceiling(q.Path, 0)
	}
	return a.governor.Ceiling(q.Path, a.counter.group(req, q))
}

// group returns the same group for all requests of a session.
func (c *viewerCounter) group(req *web.Request, q *parsedRequest) quality.Group {
	if !c.enabled() {
		return quality.GroupOf(uint64(q.Grant.Client().As16()[15]))
	}
	session, _ := c.session(req, q)
	return quality.GroupOf(session)
}

// ladder returns that of a multivariant playlist; nil: it has not been read yet.
func (a *adviser) ladder(multivariant string, now time.Time) *titleLadder {
	if f := a.ladders.fresh(multivariant, now); f != nil {
		return f.value.Load()
	}
	path := strings.Clone(multivariant)
	return a.ladders.lookUp(path, now, func() *titleLadder {
		ctx, cancel := context.WithTimeout(context.Background(), ladderWithin)
		defer cancel()
		text, err := a.live.ReadPlaylist(ctx, path)
		if err != nil { // the fetch has counted and logged it
			return nil
		}
		return &titleLadder{renditions: personal.LadderOf(text)}
	}).value.Load()
}

// mayReachOthers reports whether a cache in front of the edge may repeat the response to other viewers. Such a cache saves
// more bandwidth than a ceiling, so it gets the response that it may keep.
func (p *sharingPolicy) mayReachOthers(req *web.Request, q *parsedRequest) bool {
	if req.Header.Has(cacheField) || request.HasPassedEdge(q.CDNLoop) || p.cdnChecksViewers != nil && p.cdnChecksViewers() {
		return true
	}
	proxied := req.Header.Has("CDN-Loop") || req.Header.Has("Via") || req.Header.Has("X-Forwarded-For") || req.Header.Has("Forwarded")
	return proxied && p.access.IsOpenToAll(&q.Request)
}

// expireSoon keeps browsers, and caches that do not show themselves, from repeating a response after adviceLife. It removes
// the validators, since a stored field outlasts a 304 that lacks it (RFC 9111 section 3.2).
func expireSoon(resp *web.Response, now time.Time) {
	if resp.Status == http.StatusPartialContent { // clients join ranges by their validators
		resp.Header.Set("Cache-Control", "private, no-store")
		resp.MakePrivate()
		return
	}
	if !strings.Contains(resp.Get("Cache-Control"), "no-store") {
		live.CapLifetime(resp, adviceLife, now)
	}
	for _, name := range [...]string{"ETag", "Last-Modified"} {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
}

// A titleLadder has the renditions of a title, and remembers what each ceiling means for them.
type titleLadder struct {
	renditions []quality.Rendition
	advice     sync.Map // from quality.Ceiling to bitrateAdvice
}

// A bitrateAdvice has the parameters of CMSD for a ceiling. They are empty if that leaves nothing out.
type bitrateAdvice struct {
	stored, remuxed string // the second is for HLS in MPEG-TS, which declares higher rates
	depth           int
}

func (l *titleLadder) adviceFor(c quality.Ceiling) bitrateAdvice {
	if known, ok := l.advice.Load(c); ok {
		return known.(bitrateAdvice)
	}
	bitrate, depth := c.MaxBitrate(l.renditions)
	advice := bitrateAdvice{depth: depth}
	if bitrate > 0 {
		advice.stored, advice.remuxed = maxBitrateParameter(bitrate), maxBitrateParameter(progressive.GrossRate(bitrate))
	}
	l.advice.Store(c, advice)
	return advice
}

// maxBitrateParameter rounds up to kbit/s.
func maxBitrateParameter(bitrate int64) string {
	return ";mb=" + strconv.FormatInt((bitrate-1)/1000+1, 10)
}
