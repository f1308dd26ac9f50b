package catalog

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"weir/internal/protocol/catchup"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// maxMultivariant bounds the bytes of a multivariant playlist.
const maxMultivariant = 1 << 20

// relativeURI matches the start of each URI in a multivariant playlist that has no scheme and no leading slash.
var relativeURI = regexp.MustCompile(`(?m)(^|[:,]URI=")([^#/:"\s][^/:"\s]*(?:[/"]|$))`)

// replayOf returns the element of a path that names the replay of a channel's event, or "" if there is none now.
func (v *view) replayOf(c *channel, now time.Time) string {
	e := v.eventOf(c)
	if e == nil || e.NoReplay || e.End == 0 || now.Unix() < e.End || c.airing.Ended.IsZero() || now.Sub(c.Event.Start) >= c.CatchUp {
		return ""
	}
	return catchup.Span(e.Start, e.End-e.Start)
}

// Replays serves the replay of an event that is over at the URLs of its channel's multivariant playlists, and passes all
// else to next. The playlist names the renditions of the span: a redirect would lose a token in the query.
func (c *Catalog) Replays(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		rest, isLive := strings.CutPrefix(req.Path, "/live/")
		name, file, _ := strings.Cut(rest, "/")
		replays := c.replays.Load()
		isMultivariant := file == "index.m3u8" || file == "steady.m3u8" || file == progressive.Playlist
		if !isLive || !isMultivariant || replays == nil || (*replays)[name] == "" || req.Method != http.MethodGet {
			return next.Serve(ctx, req)
		}
		if file != progressive.Playlist {
			file = "index.m3u8" // a span has no low latency
		}
		span := (*replays)[name]
		resp, err := next.Serve(ctx, &web.Request{Method: http.MethodGet, Host: req.Host, Path: "/live/" + name + "/" + span + file})
		if err != nil {
			return nil, err
		}
		if resp.Status != http.StatusOK || resp.Body == nil {
			return resp, nil
		}
		return fromAbove(ctx, resp, span)
	})
}

// fromAbove returns the response with a span's multivariant playlist for the directory of its channel.
func fromAbove(ctx context.Context, ofSpan *web.Response, span string) (*web.Response, error) {
	defer ofSpan.Close()
	text, err := web.ReadAll(ctx, ofSpan.Body, maxMultivariant)
	if err != nil {
		return nil, fmt.Errorf("read the playlist of the replay %s: %w", span, err)
	}
	text = relativeURI.ReplaceAll(text, []byte("${1}"+span+"${2}"))
	resp := &web.Response{Status: http.StatusOK, Base: ofSpan.Base, Header: ofSpan.Header.Clone(), Body: web.Bytes(text)}
	resp.Header.Set("ETag", `"`+hashOf(text)+`"`)
	resp.Header.Set("Cache-Control", "max-age=2, stale-if-error=600") // extra time makes it live again
	return resp, nil
}
