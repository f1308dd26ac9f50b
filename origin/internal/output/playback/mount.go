// Package playback responds to every viewer of an origin.
//
// A [Mount] maps a viewer's path to a [media.Source] and a file of it. An output, such as package hls, renders that
// file from the source; or it is media, all of which leave through one function. Sources know no requests, and outputs
// no kinds of source.
package playback

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/utc"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/output/access"
	"weir/origin/internal/output/growing"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/mpd"
	"weir/origin/internal/output/muxed"
	"weir/origin/internal/output/slot"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
	"weir/playlist"
)

// The first elements of viewers' paths.
const (
	Live = "live"
	VOD  = "vod"
)

// An output responds with what it renders of a selection, and returns the source's Caching.
type output func(context.Context, *web.Request, media.Selection, response.Counter) (*web.Response, media.Caching, error)

// outputFor returns the output that renders files of that name; nil: they are media.
func (m *Mount) outputFor(name string, sel media.Selection) output {
	switch _, seekable := sel.Source.(media.Seekable); {
	case name == hls.Index, name == hls.Steady && sel.Steady:
		return hls.Serve
	case mpd.Is(name) && sel.Track == "":
		return m.manifests.Serve
	case name == hls.IFrames && seekable && sel.Track != "":
		return hls.ServeIFrames
	case (name == progressive.Playlist || progressive.IsSegment(name)) && !muxed.Allows(sel.Scheme):
		return encrypt.RefuseOutput
	case name == progressive.Playlist:
		return muxed.ServePlaylist
	case progressive.IsSegment(name) && sel.Track != "" && !strings.Contains(name, "/"): // edges tell its quality by its directory
		return m.chunks.ServeSegment
	case sel.Scheme != media.Clear && (name == progressive.StreamOffer || name == progressive.FileOffer || name == progressive.Whole || progressive.IsChunk(name)):
		return encrypt.RefuseOutput
	case name == progressive.StreamOffer:
		return muxed.ServeStreamOffer
	case name == progressive.FileOffer:
		return muxed.ServeFileOffer
	case name == progressive.Whole && sel.Track != "":
		return m.files.Serve
	case progressive.IsChunk(name) && sel.Track != "":
		return m.chunks.Serve
	}
	return nil
}

// A Mount is the handler for viewers of some titles.
type Mount struct {
	// Find returns the source for the path /{area}/{name}/{rest}, and what is left of rest within that source. It
	// returns nil without an error for a title that is not of this mount.
	Find       func(ctx context.Context, area, name, rest string) (src media.Source, file string, err error)
	Renderings response.Counter                                // of playlists and of chunks of MPEG-TS
	Count      func(kind response.Kind, status int, err error) // is called for each response of this mount
	Next       web.Handler                                     // for all other requests; nil: they are refused
	Encrypter  *encrypt.Encrypter                              // of the titles that are protected; nil: none is
	// Around is called in place of [Mount.Respond], which it calls in turn; it may be nil.
	Around func(context.Context, *web.Request) (response.Kind, *web.Response, error)

	times     media.Times
	variants  twins.Picker
	chunks    muxed.Chunks
	manifests mpd.Manifests
	files     muxed.Files
}

// Serve implements [web.Handler].
func (m *Mount) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == http.MethodOptions && m.Next == nil {
		m.Count(response.Other, http.StatusNoContent, nil)
		return response.Preflight(req, access.PullKeyHeader), nil
	}
	if utc.Is(req) {
		m.Count(response.Other, http.StatusOK, nil)
		return response.ForPages(utc.Response(req)), nil
	}
	respond := m.Around
	if respond == nil {
		respond = m.Respond
	}
	switch kind, resp, err := respond(ctx, req); {
	case err != nil:
		m.Count(kind, web.StatusOf(err), err)
		return nil, response.ErrorForPages(err)
	case resp != nil:
		m.Count(kind, resp.Status, nil)
		return response.ForPages(resp), nil
	}
	return m.Next.Serve(ctx, req)
}

// Source implements [media.Finder], for this mount and those that follow it.
func (m *Mount) Source(ctx context.Context, path string) (src media.Source, file string, err error) {
	src, file, err = m.find(ctx, path)
	if next, ok := m.Next.(media.Finder); ok && src == nil && err == nil {
		return next.Source(ctx, path)
	}
	return src, file, err
}

func (m *Mount) find(ctx context.Context, path string) (media.Source, string, error) {
	path, rooted := strings.CutPrefix(path, "/")
	area, rest, ok := strings.Cut(path, "/")
	if !rooted || !ok || area != Live && area != VOD {
		return nil, "", nil
	}
	name, rest, _ := strings.Cut(rest, "/")
	return m.Find(ctx, area, name, rest)
}

// Respond responds to a viewer, without counting it. It returns no response and no error for a request that is for Next.
func (m *Mount) Respond(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	return orRefusal(m.route(ctx, req))
}

// orRefusal makes a response of an error that is a [response.Refusal].
func orRefusal(kind response.Kind, resp *web.Response, err error) (response.Kind, *web.Response, error) {
	if err == nil {
		return kind, resp, nil
	}
	if c, ok := errors.AsType[response.Counted](err); ok {
		kind = c.Kind
	}
	r, ok := errors.AsType[*response.Refusal](err)
	if !ok {
		return kind, nil, err
	}
	resp = response.Status(r.Status, r.Reason, r.Text, r.Keep)
	if r.Keep == 0 {
		resp.Header.Set("Cache-Control", "no-store")
	}
	return kind, withCaching(resp, media.Caching{Fields: r.Fields}), nil
}

func (m *Mount) route(ctx context.Context, req *web.Request) (response.Kind, *web.Response, error) {
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		if m.Next != nil {
			return response.Other, nil, nil
		}
		e := response.Errorf(http.StatusMethodNotAllowed, "method", "viewers ask with GET or HEAD")
		e.Header = web.NewHeader("Allow", web.ReadMethods)
		return response.Other, nil, e
	}
	src, file, err := m.find(ctx, req.Path)
	if src == nil && err == nil && m.Next == nil {
		err = response.Absent("no_such_path", "streams are at /live/{channel}/index.m3u8, assets at /vod/{asset}/index.m3u8", response.Soon)
	}
	if src == nil || err != nil {
		return response.Other, nil, err
	}
	sel, file, variant, err := m.selectionOf(ctx, req.Path, src, file)
	if err != nil {
		return response.Other, nil, err
	}
	kind, resp, err := m.serve(ctx, req, sel, file)
	if variant == watermark.B && err == nil && resp.Status < http.StatusBadRequest && resp.Get(watermark.Field) == "" {
		resp.Close()
		return kind, nil, response.Absent("no_such_file", "only a watermarked segment has a second path", response.Soon)
	}
	if resp != nil && sel.Scheme != media.Clear {
		resp.Header.Set(media.EncryptionField, string(encrypt.SettingOf(sel)))
	}
	return kind, resp, err
}

// selectionOf returns what a viewer's path names of its source, the file within that, and the variant of a watermark.
func (m *Mount) selectionOf(ctx context.Context, path string, src media.Source, file string) (_ media.Selection, _ string, _ watermark.Variant, err error) {
	sel := media.Selection{Source: src, Whole: src, Title: strings.TrimSuffix(strings.TrimSuffix(path, file), "/"), Times: &m.times}
	variant := watermark.A
	if twins.MayHave(src) {
		file, variant = watermark.ListedPath(file)
		sel = m.variants.Pick(sel, variant)
	}
	if r, ok := sel.Whole.(media.Recorded); ok && strings.HasPrefix(file, playlist.SpanMark) {
		var span string
		span, file, _ = strings.Cut(file[len(playlist.SpanMark):], "/")
		if sel.Source, err = r.Past(span); err != nil {
			return sel, file, variant, err
		}
	}
	sel, err = m.Encrypter.ProtectFile(ctx, sel, file)
	return sel, file, variant, err
}

// serve responds with a file of a selection: what an output renders, a stored playlist, or media.
func (m *Mount) serve(ctx context.Context, req *web.Request, sel media.Selection, file string) (response.Kind, *web.Response, error) {
	track, name, inTrack := strings.Cut(file, "/")
	if stored, ok := sel.Source.(hls.Stored); ok {
		switch text, caching, err := stored.Playlist(ctx, file); {
		case err != nil && progressive.IsPlaylist(file) && web.StatusOf(err) == http.StatusNotFound: // the folder has none of its own
		case err != nil:
			return response.MediaPlaylist, nil, err
		case text != nil:
			return response.MediaPlaylist, withCaching(text.Response(req, caching.Life), caching), nil
		}
		track, name = path.Split(file)
		track = strings.TrimSuffix(track, "/")
	}
	kind, base := response.Multivariant, file
	if inTrack && track != "" {
		kind, base, sel.Track = response.MediaPlaylist, name, track
	}
	sel.Steady = (base == hls.Steady || base == progressive.Playlist) && strings.HasPrefix(sel.Title, "/"+Live+"/")
	if file == progressive.Playlist && !muxed.Fits(ctx, sel) { // apps keep this URL for days, whatever becomes of the title
		if sel.Steady {
			return m.serve(ctx, req, sel, hls.Steady)
		}
		return m.serve(ctx, req, sel, hls.Index)
	}
	if render := m.outputFor(base, sel); render != nil {
		if base == progressive.Whole || progressive.IsChunk(base) || progressive.IsSegment(base) {
			kind = response.Segment
		} else if mpd.Is(base) {
			kind = response.MPD
		}
		resp, caching, err := render(ctx, req, sel, m.Renderings)
		return kind, withCaching(resp, caching), err
	}
	return serveMedia(ctx, req, sel, track, name)
}

// serveMedia responds with a segment, a part or an init segment. Its large frame is not on the stack of those who wait for a playlist.
func serveMedia(ctx context.Context, req *web.Request, sel media.Selection, track, name string) (response.Kind, *web.Response, error) {
	clear, _, _ := media.CutMark(name)
	kind := response.Segment
	if strings.HasPrefix(name, media.InitPrefix) {
		kind = response.Init
	} else if _, ok := live.ParsePart(clear); ok {
		kind = response.Part
	}
	f, kind, err := open(ctx, sel, track, name, kind)
	if errors.Is(err, slot.ErrOver) || kind == response.Segment && web.StatusOf(err) == http.StatusNotFound && growing.Abandoned(ctx, sel, track, name) {
		// After a response without media Shaka goes on, and FFmpeg stops. After a failure both keep requesting.
		// Another origin may have the segment, so no cache reuses this. With no-store, each viewer's request would come here.
		return kind, web.NewResponse(http.StatusNoContent, web.Bytes(nil), "Cache-Control", "max-age=0"), nil
	} else if err != nil {
		return kind, nil, err
	}
	if _, variant := watermark.ListedPath(req.Path); variant == watermark.B && twins.PatternIn(f.Fields) != "" {
		f.Header = twins.SecondHeader(f.Header)
	}
	resp, err := send(ctx, req, f)
	if err == nil && !f.Segment.Date.IsZero() && strings.HasPrefix(sel.Title, "/"+Live+"/") {
		resp.Header.Set(media.AiredField, strconv.FormatInt(f.Segment.Date.Unix(), 10))
	}
	return kind, resp, err
}

// A starter is a body that reads its first bytes before the status is sent, so that a failure is an error response.
type starter interface {
	Start(ctx context.Context) error
}

// send responds with a file. All media leave the origin here.
func send(ctx context.Context, req *web.Request, f media.File) (*web.Response, error) {
	var resp *web.Response
	if f.Life.All == "" {
		resp = response.Media(req, f.Body, f.Header, f.Left)
	} else {
		resp = web.Select(req, &web.Response{Status: http.StatusOK, Base: f.Header, Body: f.Body, Header: web.NewHeader("Cache-Control", f.Life.All)})
	}
	if s, ok := resp.Body.(starter); ok && req.Method == http.MethodGet {
		if err := s.Start(ctx); err != nil {
			resp.Close()
			return nil, err
		}
	}
	withCaching(resp, f.Caching)
	if f.Urgency > 0 && resp.Status < 300 {
		resp.Header.Set("Priority", "u="+strconv.Itoa(f.Urgency))
	}
	return resp, nil
}

// withCaching adds a source's header fields to a response, which may be nil. It tells caches for how long the request
// waited: they would take that for time on the network, by which the response is older (RFC 9111 section 4.2.3,
// CTA-5006 "ht").
func withCaching(resp *web.Response, c media.Caching) *web.Response {
	if resp != nil && c.Held > 0 {
		resp.Header.Set("CMSD-Static", "ht="+strconv.FormatInt(int64(c.Held/time.Millisecond), 10))
	}
	for i := 0; resp != nil && i+1 < len(c.Fields); i += 2 {
		resp.Header.Add(c.Fields[i], c.Fields[i+1])
	}
	return resp
}
