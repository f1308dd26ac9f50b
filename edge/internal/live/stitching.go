package live

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/edge/internal/stitch"
	"weir/internal/base/backoff"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
	"weir/playlist"
)

// maxRefetches bounds how often one fetch asks upstream for another version that can be stitched: for
// the whole playlist in place of a delta update, and for each segment until one can follow.
const maxRefetches = 2 + schedule.LagTargets

// stitched returns the playlist that viewers get for upstream's response, whose body is raw: the same
// one, unless it contradicts what this edge has shown.
func (f *attempt) stitched(ctx context.Context, resp *web.Response, raw []byte) (*web.Response, []byte, error) {
	if f.opts.QueryAll || request.IsRecorded(f.r.Path) || request.IsMPD(f.r.Path) {
		return resp, raw, nil
	}
	f.forgetPurged(f.r.Path)
	for refetches := 0; ; refetches++ {
		text, ok := f.stitchable(resp, raw)
		if !ok || f.fromCache {
			return resp, raw, nil
		}
		res := f.opts.Stitcher.Stitch(stitch.Version{Path: f.r.Path, Publishing: resp.Get(PublishingField), Text: text,
			Generation: generationOf(resp), FromOrigin: f.source == request.FromOrigin, Now: time.Now()})
		if res.Outcome != stitch.Unchanged {
			f.recordStitch(res.Outcome, generationOf(resp) > 0)
		}
		want := playlist.Directives{MSN: -1, Part: -1}
		switch {
		case res.Outcome != stitch.NeedWhole && !f.lacksAnswer(res, text):
			if res.Outcome != stitch.Unchanged {
				resp, raw = rendered(resp, res)
			}
			return resp, raw, nil
		case res.Soon > 0:
		case res.Outcome == stitch.Held && !f.early:
			want = res.Await
		case f.r.Blocking:
			want.MSN, want.Part = f.r.Directives.MSN, f.r.Directives.Part
		}
		resp.Close()
		if refetches == maxRefetches {
			return nil, nil, f.errUpstreamBehind(time.Since(f.r.Started))
		}
		if !backoff.Sleep(ctx, res.Soon) {
			return nil, nil, context.Cause(ctx)
		}
		var err error
		if resp, raw, err = f.refetch(ctx, want); err != nil {
			return nil, nil, err
		}
		f.early = f.early || want.MSN < 0
	}
}

// repeatIfRenumbered repeats a blocking request that upstream refuses as too far ahead, if another request has
// found out meanwhile that upstream's numbers are lower now. That happens while a request waits for a channel to move.
func (f *attempt) repeatIfRenumbered(ctx context.Context, resp *web.Response, err error) (*web.Response, error) {
	if err != nil || resp.Status != http.StatusBadRequest || !f.r.Blocking || f.opts.QueryAll {
		return resp, err
	}
	if f.opts.Stitcher.Translate(f.r.Path, f.r.Directives).MSN >= f.number {
		return resp, nil
	}
	resp.Close()
	return f.fetch(ctx, nil)
}

// awaitReach repeats a blocking request that an origin of a pair refuses as too far ahead, although it is
// for the next version: in a split the numbers of one origin may be a few segments behind the other's. It
// gives up when a held request would have timed out, and at once if the origin has another numbering.
func (f *attempt) awaitReach(ctx context.Context, resp *web.Response, err error, start time.Time) (*web.Response, error) {
	for first := true; err == nil && resp.Status == http.StatusBadRequest && f.source == request.FromOrigin && f.asksForNext(); first = false {
		pace, live := f.opts.Stitcher.Pace(f.r.Path)
		if !live || time.Since(start) >= schedule.LagTargets*pace.Target || first && f.numbersFarLower(ctx) {
			break
		}
		resp.Close()
		if !backoff.Sleep(ctx, pace.Target/4) {
			return nil, context.Cause(ctx)
		}
		resp, err = f.fetch(ctx, nil)
	}
	return resp, err
}

// numbersFarLower reports whether upstream's playlist ends before the one that was shown begins.
func (f *attempt) numbersFarLower(ctx context.Context) bool {
	look := attempt{Stage: f.Stage, r: f.r}
	resp, raw, err := look.refetch(ctx, playlist.Directives{MSN: -1, Part: -1})
	if err != nil {
		return false // the repeated request meets the same fault, and reports it
	}
	defer resp.Close()
	text, ok := f.stitchable(resp, raw)
	return ok && f.opts.Stitcher.Below(stitch.Version{Path: f.r.Path, Publishing: resp.Get(PublishingField), Text: text})
}

// stitchable returns the text of a playlist, if it comes from weir's origin and is not too long. What
// was shown of one that has become too long is forgotten.
func (f *attempt) stitchable(resp *web.Response, raw []byte) (text []byte, ok bool) {
	if resp.Get(PublishingField) == "" {
		return nil, false
	}
	if !isGzip(resp) {
		return raw, true
	}
	text, err := playlistio.Gunzip(raw, playlist.MaxBytes)
	if errors.Is(err, web.ErrTooLarge) {
		f.opts.Stitcher.Forget(f.r.Path)
	}
	return text, err == nil // judge counts one that is damaged
}

func isGzip(resp *web.Response) bool { return strings.EqualFold(resp.Get("Content-Encoding"), "gzip") }

// lacksAnswer reports whether the result for a version, whose text is given, is less than the request blocks for,
// although upstream would have held it. That happens only where upstream was asked for something else.
func (f *attempt) lacksAnswer(res stitch.Result, text []byte) bool {
	if !f.r.Blocking || !f.early && !f.renumbered && res.Outcome != stitch.Held {
		return false
	}
	m := res.List
	if m == nil {
		var err error
		if m, err = playlist.ParseUpdate(text); err != nil {
			return false // judge counts it
		}
	}
	return !stitch.Answers(m, f.r.Directives)
}

// forUpstream returns the request by upstream's numbers, which may not be those that viewers get.
func (f *attempt) forUpstream() request.Request {
	r := f.r
	f.early, f.renumbered = false, false
	if r.Class != cache.Playlist || !r.Blocking || f.opts.QueryAll {
		return r
	}
	q := f.opts.Stitcher.Translate(r.Path, r.Directives)
	f.early, f.renumbered = q.Early, q.Renumbered
	f.number = q.MSN
	if q.Directives != r.Directives {
		r.Directives, r.Query = q.Directives, q.Canonical()
	}
	return r
}

// recordStitch counts a version that viewers do not get as it came, and logs a change of origin. In a fleet that is
// the usual result of a move.
func (f *attempt) recordStitch(how stitch.Outcome, inFleet bool) {
	f.metrics.stitched.WithLabelValues(how.String()).Inc()
	if inFleet || how != stitch.Continued && how != stitch.Broken {
		return
	}
	if ok, before := f.quiet.Allow("stitched", time.Second); ok {
		f.opts.Log.Warn("upstream lists other segments than this edge has shown, keeping those: can the origins reach each other?",
			"path", redact.Path(f.r.Path), "reason", how.String(), "suppressed", before)
	}
}

// refetch asks upstream for the whole playlist with other directives, and reads it.
func (f *attempt) refetch(ctx context.Context, d playlist.Directives) (*web.Response, []byte, error) {
	other := attempt{Stage: f.Stage, r: f.r}
	other.r.Directives, other.r.Query, other.r.Blocking, other.r.RenditionKey = d, d.Canonical(), d.MSN >= 0, f.r.Path
	other.r.Key, other.r.Validate = request.Key(f.r.Path, other.r.Query), !other.r.Blocking
	resp, err := other.fetch(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	f.received = other.received
	if resp.Status != http.StatusOK || resp.Body == nil {
		resp.Close()
		return nil, nil, f.errUpstreamBehind(time.Since(f.r.Started))
	}
	raw, resp, err := f.reader.Whole(ctx, resp, f.maxPlaylistBytes())
	if err != nil {
		return nil, nil, err
	}
	if raw == nil {
		resp.Close()
		return nil, nil, f.errUpstreamBehind(time.Since(f.r.Started))
	}
	resp.Body = web.Bytes(raw)
	return resp, raw, nil
}

// compressors is a pool because each takes 800 KiB.
var compressors = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// rendered returns a stitched playlist with the header and in the coding of upstream's response, and its
// body. Its entity tag depends on the text alone, so that all edges give it the same.
func rendered(from *web.Response, res stitch.Result) (*web.Response, []byte) {
	raw := res.List.Append(nil)
	sum := sha256.Sum256(raw)
	tag := "s" + hex.EncodeToString(sum[:12])
	if isGzip(from) {
		var gzipped bytes.Buffer
		w := compressors.Get().(*gzip.Writer)
		w.Reset(&gzipped)
		_, _ = w.Write(raw) // a bytes.Buffer does not fail
		_ = w.Close()
		compressors.Put(w)
		raw, tag = gzipped.Bytes(), tag+"-gz"
	}
	h := from.Flatten()
	from.Close()
	h.Del("Content-Length")
	h.Set("ETag", `"`+tag+`"`)
	h.Set(PublishingField, res.Publishing)
	return &web.Response{Status: http.StatusOK, Header: h, Body: web.Bytes(raw)}, raw
}
