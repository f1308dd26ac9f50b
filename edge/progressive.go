package edge

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/holding"
	"weir/edge/internal/picking"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

var errInternal = &web.Error{Status: http.StatusForbidden, Reason: "bad_path", Err: errors.New("only edges request this file: viewers request index.ts or video.mp4")}

var errNoOffer = errors.New("the origin offers no variants for this path")

// A progressiveServer responds with endless MPEG-TS, and with videos as one file.
type progressiveServer struct {
	access    *access.Control
	parser    *request.Parser
	objects   *sharedObjects
	endless   *progressive.Group
	presence  *presence.Reporter
	watcher   *watcher
	videos    *videoBudget
	placer    *placement.Placer
	picker    *picking.Picker
	deliverer *deliverer
	reply     *responder
}

// serve responds with the best variant that the viewer may have, for as long as they may watch. It returns
// errNoOffer if the path is that of an ordinary object, which the viewer may have.
func (s *progressiveServer) serve(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if progressive.IsInternal(q.Path) { // their paths do not say which times and qualities they lead to
		return s.reply.Refuse(req, q.Class, errInternal), nil
	}
	if req.Position != "" {
		return s.resumeStream(ctx, req, q), nil
	}
	list, resp, err := s.offerFor(ctx, req, q)
	// The edge may have learned the rights meanwhile.
	if _, refused := s.access.Recheck(q.Grant, &q.Request); refused != nil && (len(list) > 0 || err != nil) {
		return s.reply.Refuse(req, q.Class, refused), nil
	}
	best := access.BestWithin(list, q.MaxQuality)
	if best >= 0 {
		q.fileRate = int32(list[best].Bitrate / 8)
	}
	switch {
	case resp != nil || err != nil:
	case len(list) == 0:
		refused := s.access.CheckWithoutOffer(ctx, &q.Request)
		if refused != nil {
			return s.reply.Refuse(req, q.Class, refused), nil
		}
		return nil, errNoOffer
	case best < 0:
		return s.reply.Refuse(req, q.Class, access.Forbidden(token.ErrRendition)), nil
	case list[best].Preferred(q.Path) != "":
		resp, err = s.serveFile(ctx, req, q, list[best].Preferred(q.Path), true)
		if !errors.Is(err, errRefused) {
			return resp, err
		}
		fallthrough
	default:
		if progressive.IsFile(q.Path) && !progressive.IsChunk(list[best].Path) { // a watermarked recording has only a stream
			return s.serveFile(ctx, req, q, list[best].Path, false)
		}
		resp, err = s.openStream(ctx, req, q, list)
	}
	if err != nil {
		return s.reply.failUnlessGone(ctx, req, q, err)
	}
	untag(resp)
	s.reply.cors.Add(req, resp)
	s.reply.count(q.Class, outcome(cache.Joined), resp.Status)
	return resp, nil
}

func (s *progressiveServer) openStream(
	ctx context.Context, req *web.Request, q *parsedRequest, list []progressive.Variant,
) (*web.Response, error) {
	if req.Method == http.MethodHead {
		return progressive.Header(), nil
	}
	st := s.newStream(ctx, req, q, holding.Newcomer)
	v := st.chooser.Start(list, q.MaxQuality)
	s.announce(st, v)
	resp, err := progressive.OpenSwitching(ctx, st.life, st.fetch, v, st.chooser.BeforeChunk)
	if err != nil || !resp.Endless {
		st.guard.Close()
		return resp, err
	}
	if v.Estimated && q.MaxQuality.Bitrate > 0 {
		go s.confirmEstimate(st.guard.watch, st.path, v, q.MaxQuality)
	}
	return s.send(st, req, q, resp, list[access.BestWithin(list, q.MaxQuality)]), nil // it may switch up to that
}

// resumeStream responds with the rest of a stream that the process before has begun. It needs no offer, so the channel
// may still be off the air.
func (s *progressiveServer) resumeStream(ctx context.Context, req *web.Request, q *parsedRequest) *web.Response {
	at, err := progressive.PositionOf(req, q.Path)
	if err != nil {
		return s.reply.Refuse(req, q.Class, err)
	}
	st := s.newStream(ctx, req, q, holding.Begun)
	st.chooser.Resume(at, q.MaxQuality)
	s.announce(st, at.Variant)
	return s.send(st, req, q, progressive.Resume(st.life, st.fetch, at, st.chooser.BeforeChunk), at.Variant)
}

// A stream is what an endless response needs beside its chunks.
type stream struct {
	path     string
	guard    *guarded
	life     context.Context // ends with the viewer's right, or with the node
	chooser  *placement.Chooser
	fetch    progressive.Fetch
	mayPause func() bool
}

// newStream returns a stream whose guard the caller closes, or passes on by send. A recording begins with a rank in the
// budget of videos.
func (s *progressiveServer) newStream(ctx context.Context, req *web.Request, q *parsedRequest, rank holding.Rank) *stream {
	q.Switches = true
	g := s.watcher.guard(ctx, req, q)
	life, end := context.WithCancel(g.watch.Context())
	stop := context.AfterFunc(s.endless.Life(), end)
	context.AfterFunc(life, func() { stop() })
	st, grant := &stream{path: strings.Clone(q.Path), guard: g, life: life}, q.Grant
	st.fetch = func(ctx context.Context, path string) (*web.Response, error) {
		return s.picker.Fetch(ctx, &grant, path, s.objects.Fetch)
	}
	st.chooser = s.placer.NewChooser(placement.Stream{Path: st.path, Player: g.watch.player, Fetch: s.objects.Fetch, Limit: g.watch.Limit,
		Revoke: func(why error) { s.watcher.revoke(g.watch, why) }})
	if request.IsRecorded(q.Path) {
		chunk := &chunkReservation{videos: s.videos, next: st.fetch, rank: rank}
		st.fetch, st.mayPause, g.release = chunk.fetch, chunk.mayPause, chunk.end
	}
	return st
}

// announce tells the origin of a live channel that it has a viewer, for as long as the stream lasts.
func (s *progressiveServer) announce(st *stream, v progressive.Variant) {
	if v.Live {
		context.AfterFunc(st.guard.watch.Context(), s.presence.Stream(st.path))
	}
}

// send completes the response of a stream. A recording is paced by the bit rate of top.
func (s *progressiveServer) send(
	st *stream, req *web.Request, q *parsedRequest, resp *web.Response, top progressive.Variant,
) *web.Response {
	watch := st.guard.watch
	progressive.AllowResuming(resp, req)
	resp.MayPause = st.mayPause
	if request.IsRecorded(q.Path) {
		s.access.LimitReadAhead(req, &q.Request, resp, top.Bitrate/8)
	}
	s.endless.Count(watch.Context())
	s.reply.metrics.endless.Inc()
	context.AfterFunc(watch.Context(), s.reply.metrics.endless.Dec)
	return st.guard.attach(resp)
}

var errRefused = errors.New("the origin does not have the variant in this form")

// serveFile responds with the file of a variant, which is cached like any other. It returns errRefused if the origin
// lacks a file that is optional. A file has no ceiling, since all ranges that a player requests must be of one variant.
func (s *progressiveServer) serveFile(
	ctx context.Context, req *web.Request, q *parsedRequest, path string, optional bool,
) (*web.Response, error) {
	file := *q
	file.Target, file.guarded = s.parser.Own(path), true
	o, how, from, err := s.objects.get(ctx, &file.Target)
	if err != nil {
		return s.reply.failUnlessGone(ctx, req, q, err)
	}
	if optional && progressive.Refuses(o.Status()) {
		o.Release()
		return nil, errRefused
	}
	size := o.Len() // 0 for a file in slices, which reserves them itself
	if o.Passed() || req.Method == http.MethodHead {
		size = 0
	}
	reservation := s.videos.reserve(file.Key, size, s.videos.recipient(req, q).rank())
	if reservation == nil {
		o.Release()
		return s.reply.Refuse(req, q.Class, holding.ErrFull), nil
	}
	resp, err := s.deliverer.answer(ctx, req, &file, o, how, from)
	if err != nil || resp.Status >= http.StatusBadRequest {
		reservation.Release()
		return resp, err
	}
	resp.Header.Set("Cache-Control", "private, no-cache") // the variant depends on the viewer, and the video may be replaced
	resp.MinRate = 0
	if req.Method == http.MethodHead || resp.Body == nil {
		reservation.Release()
		return resp, nil
	}
	g := s.watcher.guard(ctx, req, q)
	g.release = reservation.Release
	return g.attach(resp), nil
}

// offerFor is [progressive.Offer]. It waits for the measured bit rates if the viewer cannot start on their estimates.
func (s *progressiveServer) offerFor(
	ctx context.Context, req *web.Request, q *parsedRequest,
) ([]progressive.Variant, *web.Response, error) {
	if strings.HasPrefix(q.Path, "/live/") { // only a channel has to open
		admitted, stop := s.watcher.whileAdmitted(ctx, q)
		defer stop()
		ctx = admitted
	}
	var wait presence.Wait
	for {
		list, refusal, err := progressive.Offer(ctx, s.objects.Fetch, q.Path)
		if !needsMeasuredRate(list, q.MaxQuality, req.Method) || !wait.Again(ctx) {
			return list, refusal, err
		}
	}
}

// needsMeasuredRate reports whether only an estimate keeps a variant from the viewer. HEAD also needs it if an estimate
// admits them, since the edge cannot take that response back.
func needsMeasuredRate(list []progressive.Variant, most token.Quality, method string) bool {
	if most.Bitrate == 0 {
		return false
	}
	for _, v := range list {
		if access.WithinLimit(list, v, most) {
			return v.Estimated && method == http.MethodHead
		}
		v.Bitrate = v.AtLeast
		if v.Estimated && access.WithinLimit(list, v, most) {
			return true
		}
	}
	return false
}

// confirmEstimate ends a stream that has started on an estimate, unless the origin measures a bit rate within the limit.
func (s *progressiveServer) confirmEstimate(w *watch, stream string, chosen progressive.Variant, most token.Quality) {
	rendition := chosen.Dir()
	isMeasured := func(v progressive.Variant) bool { return !v.Estimated && strings.HasPrefix(v.Path, rendition) }
	var wait presence.Wait
	for wait.Again(w.Context()) {
		// After an error, the edge asks again.
		list, refusal, _ := progressive.Offer(w.Context(), s.objects.Fetch, stream)
		if refusal != nil {
			refusal.Close()
		}
		if slices.ContainsFunc(list, func(v progressive.Variant) bool { return isMeasured(v) && access.WithinLimit(list, v, most) }) {
			return
		}
		if slices.ContainsFunc(list, isMeasured) {
			break
		}
	}
	if w.Context().Err() == nil {
		s.watcher.revoke(w, access.Forbidden(token.ErrRendition))
	}
}
