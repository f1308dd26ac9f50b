package edge

import (
	"strings"
	"time"

	"weir/edge/internal/request"
)

// useSteadyForm turns a request for a live channel's multivariant playlist into one for its form without low latency.
// Players load that playlist once, so those that play already keep their form.
func (q *parsedRequest) useSteadyForm() {
	dir, isIndex := strings.CutSuffix(q.Path, "/index.m3u8")
	if !isIndex || !isChannelList(q.Path) {
		return
	}
	q.Path, q.RawPath = dir+"/steady.m3u8", ""
	q.Key = request.Key(q.Path, q.Query)
}

// SlowSegments returns how long a live segment has lately taken to arrive, and its target duration, if most live media
// arrive more slowly than they play; 0: they do not.
func (e *Edge) SlowSegments() (took, target time.Duration) {
	if e.opts.Aware == nil {
		return 0, 0
	}
	return e.opts.Aware.SlowSegments(time.Now())
}
