package origin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"weir/internal/media/tap"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// withTaps serves the first viewers of an on-demand channel's endless MPEG-TS from its encoder's tap, at either origin of
// a pair. answer responds to all else, and leads a stream whose tap has ended on to the segments.
func (o *Origin) withTaps(answer answerer) answerer {
	return func(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
		if !o.mayBeTapped(req) {
			return answer(ctx, req)
		}
		name := directory.Channel(req.Path)
		isBatch := progressive.IsBatch(req.Path)
		if !isBatch && !req.Header.Has(progressive.FirstField) && !o.channel(name).awaitsSegment() {
			return answer(ctx, req) // a later viewer receives segments as their buffer
		}
		kind, resp, err := o.answerFromTap(ctx, req)
		if resp != nil || err != nil {
			return kind, resp, err
		}
		if isBatch && o.link.Load() != nil {
			if resp := o.peersFile(ctx, req); resp != nil {
				return response.Part, resp, nil
			}
		}
		if isBatch && o.opts.Tap(name) != nil && o.channel(name).awaitsSegment() { // a 410 would end the stream
			e := response.Errorf(http.StatusServiceUnavailable, "no_new_segment", "channel %s has no segment yet", name)
			e.RetryAfter = time.Second
			return response.Part, nil, e
		}
		return answer(ctx, req)
	}
}

func (o *Origin) mayBeTapped(req *web.Request) bool {
	return o.opts.Tap != nil && (req.Method == http.MethodGet || req.Method == http.MethodHead) &&
		(strings.HasSuffix(req.Path, "/"+progressive.StreamOffer) || progressive.IsBatch(req.Path))
}

// answerFromTap returns no response and no error if this origin has no tap with what is requested.
func (o *Origin) answerFromTap(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	name := directory.Channel(req.Path)
	t := o.opts.Tap(name)
	if c := o.channel(name); t.Runs() && (o.Refuses(name) || c != nil && !c.allows(t)) {
		t.End()
	}
	if !t.Runs() {
		return response.Other, nil, nil
	}
	return o.viewers.RespondFromTap(ctx, req, name, t)
}

// awaitsSegment reports whether a channel is in service and lists nothing yet. c may be nil.
func (c *channel) awaitsSegment() bool {
	return c == nil || c.in.State() == StateLive && c.pub.View.Multivariant() == nil
}

// allows reports whether the channel is in service here, and the operator has put no other encoder on air than the tap's.
func (c *channel) allows(t *tap.Tap) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.in.State() != StateLive || c.yielded() {
		return false
	}
	sw := c.switcher
	if sw == nil || c.awaitsSegment() || sw.Air.Encoder == t.Encoder {
		return true
	}
	return sw.OnAir == nil && sw.Air.Encoder != sw.Preference().Preferred() // the peer's encoder was only sooner
}
