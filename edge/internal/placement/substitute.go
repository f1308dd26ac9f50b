package placement

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/internal/base/backoff"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

const (
	// substituteWithin is for how long the first viewers of a segment may be held up. It is well within a player's buffer.
	substituteWithin, listedEvery = 1500 * time.Millisecond, 100 * time.Millisecond
	// maxSegmentSkew is by how much the times of two renditions may differ, for their frame rates and B-frames.
	maxSegmentSkew = 250 * time.Millisecond
	maxInspected   = 64 << 20 // bytes
)

// A substituter has running viewers of live HLS in MPEG-TS follow a ceiling. It redirects each segment above that to the same
// one of a lower rendition. The player keeps its playlist, so it has its quality back when the redirects end.
type substituter struct {
	adviser *adviser
	access  *access.Control
	objects Objects
	reply   Responder
	live    *live.Stage
	metrics *metrics
	found   backgroundCache[boundedSegment, string] // the paths of the substitutes; "": there is none
}

type boundedSegment struct {
	path string
	bounds
}

// mayApply reports whether a request has to go to redirect. It does not block.
func (s *substituter) mayApply(req *web.Request, q *Decision) bool {
	if q.Ordinary || !progressive.IsSegment(q.Path) || !isInLiveRendition(q.Path) || s.adviser.front.mayReachOthers(req, q) {
		return false
	}
	ceiling := s.adviser.ceiling(req, q)
	if !ceiling.IsSet() || !takesSubstitute(req, q) {
		return false
	}
	if f := s.found.fresh(boundedSegment{q.Path, bounds{ceiling, q.MaxQuality}}, q.Time()); f != nil {
		if lower := f.value.Load(); lower != nil && *lower == "" {
			return false
		}
	}
	_, playing := s.adviser.counter.Session(req, &q.Request)
	return playing
}

// takesSubstitute reports whether a player can go on with a segment of another rendition.
func takesSubstitute(req *web.Request, q *Decision) bool {
	if q.Carrier == token.Cookie { // the path of a cookie may be that of one rendition
		return false
	}
	// A player that resumes a download would join the bytes of two segments. FFmpeg requests a whole one as a range.
	if r := req.Header.Get("Range"); r != "" && r != "bytes=0-" {
		return false
	}
	// Apple's rules ask for a discontinuity where the picture size changes, and its players adapt by themselves.
	return !strings.Contains(req.Header.Get("User-Agent"), "AppleCoreMedia")
}

// redirect returns nil if the viewer gets the segment that they have requested.
func (s *substituter) redirect(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	segment := boundedSegment{strings.Clone(q.Path), bounds{s.adviser.ceiling(req, q), q.MaxQuality}}
	lower := s.found.start(segment, time.Now(), func() *string { return new(s.find(segment)) }).await(ctx)
	if lower == nil || *lower == "" || !s.access.View(req, &q.Request, false).Opens(*lower) {
		return nil
	}
	s.metrics.lowered.Inc()
	return redirectToRendition(s.reply, req, q, *lower)
}

// find returns the path of the best segment within the bounds that a player can take for the given one; "": none.
func (s *substituter) find(segment boundedSegment) string {
	ctx, cancel := context.WithTimeout(context.Background(), substituteWithin)
	defer cancel()
	channel, rendition, name := splitRendition(segment.path)
	list := variantsOf(ctx, s.objects, channel)
	best := access.BestWithin(list, segment.limit(list, s.adviser.governor))
	current := slices.IndexFunc(list, func(v progressive.Variant) bool { return v.Dir() == channel+rendition })
	if current < 0 || best <= current {
		return ""
	}
	requested := s.inspect(ctx, segment.path)
	if requested == nil {
		return ""
	}
	for _, v := range list[best:] {
		if !access.WithinLimit(list, v, segment.own) || !s.awaitListed(ctx, v.Dir(), name) {
			continue
		}
		if lower := s.inspect(ctx, v.Dir()+name); lower != nil && interchangeable(requested, lower) {
			return v.Dir() + name
		}
	}
	return ""
}

// awaitListed reports whether a rendition has a segment. It may get that a moment after another, and a request before then
// would leave a 404 in caches.
func (s *substituter) awaitListed(ctx context.Context, dir, name string) bool {
	for {
		text, _ := s.live.ReadPlaylist(ctx, dir+progressive.Playlist) // an error leaves no text
		if bytes.Contains(text, []byte("\n"+name+"\n")) {
			return true
		}
		if text == nil || !backoff.Sleep(ctx, listedEvery) {
			return false
		}
	}
}

// inspect returns nil for a segment that cannot be fetched, has no media, or is encrypted.
func (s *substituter) inspect(ctx context.Context, segment string) *mpegts.Info {
	resp, err := s.objects.FetchWhole(ctx, segment)
	if err != nil {
		return nil
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil
	}
	packets, err := web.ReadAll(ctx, resp.Body, maxInspected)
	if err != nil {
		return nil
	}
	info, err := mpegts.Inspect(packets)
	if err != nil {
		return nil
	}
	return info
}

// interchangeable reports whether a player can go on with either segment. PIDs and continuity counters are alike in all
// renditions.
func interchangeable(a, b *mpegts.Info) bool {
	return a.StartsIndependent && b.StartsIndependent && slices.EqualFunc(a.Tracks, b.Tracks, sameDecoder) &&
		(a.FirstPTS-b.FirstPTS).Abs() <= maxSegmentSkew && (a.LastPTS-b.LastPTS).Abs() <= maxSegmentSkew
}

// sameDecoder compares what some players read only at the start of a stream.
func sameDecoder(a, b cmaf.Track) bool {
	if a.Kind != cmaf.Video {
		return a.Codec == b.Codec && a.SampleRate == b.SampleRate && a.Channels == b.Channels
	}
	coding, _, _ := strings.Cut(a.Codec, ".")
	return strings.HasPrefix(b.Codec, coding) && cmp.Or(a.VideoRange, "SDR") == cmp.Or(b.VideoRange, "SDR")
}
