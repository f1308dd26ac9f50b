package live

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// handleOlder answers a playlist request when upstream sent a version older than one already
// served. It tries the other origins, and else serves the copy of the newest version for a few
// target durations: players freeze when a playlist goes back, but recover when it stalls for
// a moment.
func (f *attempt) handleOlder(ctx context.Context, resp *web.Response, rep schedule.Report, first bool) (*web.Response, error) {
	resp.Close()
	held, ok := rep.Newest.(*playlistCopy)
	ok = ok && !held.purged(f.Stage)
	if s, short := f.schedule.PeerAhead(f.rendition(f.r.Key), time.Now()); short {
		return f.handlePeerAhead(ctx, s, first)
	}
	if first && (rep.Lagging == 0 && f.source == request.FromOrigin || rep.Lagging >= rep.Target || f.progress.behind && !ok) {
		if resp, err := f.askOtherOrigins(ctx); resp != nil || err != nil {
			return resp, err
		}
	}
	if ok && rep.Outdated && f.r.Query != "" { // viewers that use delta updates have seen more
		ok = false
	}
	if !ok || rep.Lagging > schedule.LagTargets*rep.Target {
		return nil, f.errUpstreamBehind(rep.Lagging)
	}
	return f.serveCopy(&f.r.Target, held, f.r.Started)
}

// handlePeerAhead answers a playlist request when upstream has less than another edge has already
// served: with a newer version of another origin, else with that edge's copy, else with an error.
func (f *attempt) handlePeerAhead(ctx context.Context, s schedule.Shortfall, first bool) (*web.Response, error) {
	f.schedule.RecordStillBehind(f.rendition(f.r.Key), time.Now())
	if first && (f.source == request.FromOrigin || f.progress.behind || s.For >= s.Target) {
		if resp, err := f.askOtherOrigins(ctx); resp != nil || err != nil {
			return resp, err
		}
	}
	if first {
		if resp, err := f.fetchPeerCopy(ctx, s.By); resp != nil || err != nil {
			return resp, err
		}
	}
	return nil, f.errUpstreamBehind(s.For)
}

// askOtherOrigins asks the origins in turn for a newer version. It returns nil if none has one.
func (f *attempt) askOtherOrigins(ctx context.Context) (resp *web.Response, err error) {
	r := f.forUpstream()
	r.Listed = false
	cause := f.opts.Peers.Newer(ctx, &r, f.source == request.FromOrigin, f.progress.behind, func(other *web.Response) (done bool) {
		if other.Status != http.StatusOK || other.Body == nil {
			other.Close()
			return false
		}
		resp, err = f.judgeReplacement(ctx, other)
		if resp != nil && f.schedule.Stalled(f.r.Key, time.Now()) {
			resp.Close()
			resp = nil
		}
		return resp != nil || err != nil
	})
	if cause != nil {
		return nil, cause
	}
	return resp, err
}

// judgeReplacement reads a response that may replace an older one. It returns nil if that is no
// newer.
func (f *attempt) judgeReplacement(ctx context.Context, resp *web.Response) (*web.Response, error) {
	if f.isOutdated(resp) {
		resp.Close()
		return nil, nil
	}
	raw, resp, err := f.reader.Whole(ctx, resp, f.maxPlaylistBytes())
	if err != nil || raw == nil {
		if resp != nil {
			resp.Close()
		}
		return nil, nil
	}
	f.fromCache = false
	if resp, err = f.judge(ctx, resp, raw, false); err != nil {
		return nil, nil
	}
	if b, ok := resp.Body.(*readBody); ok && b.isCopy {
		resp.Close()
		return nil, nil
	}
	return resp, nil
}

// fetchPeerCopy asks the named edge for its copy of the playlist.
func (f *attempt) fetchPeerCopy(ctx context.Context, node string) (*web.Response, error) {
	if f.r.Query != "" && f.opts.QueryAll {
		return nil, nil
	}
	path, query, _ := strings.Cut(f.rendition(f.r.Key), request.KeySeparator)
	resp, err := f.opts.Peers.Shown(ctx, node, path, query, f.r.Header)
	if resp == nil || err != nil {
		return nil, err
	}
	resp, err = f.judgeReplacement(ctx, resp)
	if resp != nil {
		f.source = request.FromPeer
		f.metrics.playlists.WithLabelValues("shown").Inc()
	}
	return resp, err
}

// errUpstreamBehind is the error when all upstreams have been behind the served version for that
// long.
func (a *Stage) errUpstreamBehind(lagging time.Duration) error {
	a.metrics.playlists.WithLabelValues("behind").Inc()
	return &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBehind, RetryAfter: time.Second,
		Err: fmt.Errorf("all upstreams have been behind the playlist already served for %v", lagging.Round(time.Second))}
}

// unlessPeerAhead returns resp, a version that goes as far as reach, unless another edge has served
// a newer one. If that newer version cannot be had, a blocking request that names a version still
// gets resp: players name the version after the last one they saw, so they have not seen the newer
// one.
func (f *attempt) unlessPeerAhead(ctx context.Context, resp *web.Response, id string, reach schedule.Reach, first bool) (*web.Response, error) {
	s, short := f.schedule.PeerAhead(id, time.Now())
	if !short {
		return resp, nil
	}
	better, err := f.handlePeerAhead(ctx, s, first)
	if err != nil && ctx.Err() == nil && f.r.Blocking && !f.opts.QueryAll && reach.Has(f.r.Directives.MSN, f.r.Directives.Part) {
		return resp, nil
	}
	resp.Close()
	return better, err
}

// handlePeerProgress records how far a peer says that a playlist has got, if the response itself
// has no playlist in it. Done reports that the returned response is final.
func (f *attempt) handlePeerProgress(ctx context.Context, resp *web.Response, err error) (_ *web.Response, _ error, done bool) {
	if err != nil || resp == nil || resp.Status == http.StatusOK || !f.progress.mark.Known() && !f.progress.behind {
		return resp, err, false
	}
	id := f.rendition(f.r.Key)
	f.recordPeerMark(id, f.progress.mark, f.progress.node)
	if f.progress.behind {
		f.forgetPurged(id)
		rep, known := f.schedule.RecordLag(id, time.Now())
		if known {
			resp, err = f.handleOlder(ctx, resp, rep, true)
			return resp, err, true
		}
		resp.Close()
		f.r.NoPeer = true
		resp, err = f.fetch(ctx, nil)
		return resp, err, false
	}
	return resp, err, false
}

// forgetPurged forgets a rendition whose playlist was purged: the next version from upstream is
// then the first one, however old it looks.
func (a *Stage) forgetPurged(id string) {
	if held, ok := a.schedule.NewestCopy(id).(*playlistCopy); ok && held.purged(a) {
		a.schedule.Forget(id)
		a.opts.Stitcher.Forget(id)
	}
}
