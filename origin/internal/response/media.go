package response

import (
	"net/http"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
)

// Media responds with the bytes of body, and takes over the caller's reference to it. left is
// for how long they can still be fetched.
func Media(req *web.Request, body web.Body, base *web.Header, left time.Duration) *web.Response {
	resp := &web.Response{Status: http.StatusOK, Base: base, Body: body}
	// "the response SHOULD contain an Expires header": HLSbis 6.2.2, for what will go.
	resp.Header = web.NewHeader("Cache-Control", maxAge(left)+", immutable", "Expires", web.FormatHTTPDate(time.Now().Add(left)))
	resp = web.Select(req, resp)
	if p, ok := body.(Pausable); ok {
		resp.MayPause = p.MayPause
	}
	return resp
}

// A Pausable is the body of a recording, in which a player may pause. See [web.Response.MayPause].
type Pausable interface{ MayPause() bool }

// MediaHeader returns the header that all responses with a media file share.
func MediaHeader(contentType, name string) *web.Header {
	h := web.NewHeader("Content-Type", contentType, "ETag", `"`+name+`"`, "Accept-Ranges", "bytes", "X-Content-Type-Options", "nosniff",
		web.AllowOrigin, "*", web.ExposeHeaders, web.ExposedHeaders)
	return &h
}

// SegmentHeader is MediaHeader for a segment, or a part of it, that has that name.
func SegmentHeader(s *media.Segment, name string) *web.Header {
	return MediaHeader(ContentType(s.Ext, s.HasVideo()), name)
}

// ContentType returns the media type of a file with that extension, as HLS authoring 10.4 has
// it. video: the file has a video track, or its tracks are not known.
func ContentType(ext string, video bool) string {
	switch ext {
	case ".ts", ".m2ts", ".mts":
		return "video/mp2t"
	case ".m4s", ".cmfv", ".cmfa", ".m4v", ".m4a", ".mp4", ".init", ".header":
		switch {
		case !video || ext == ".m4a" || ext == ".cmfa":
			return "audio/mp4"
		case ext == ".m4s" || ext == ".cmfv":
			return "video/iso.segment"
		}
		return "video/mp4"
	case ".aac":
		return "audio/aac"
	case ".mp3":
		return "audio/mpeg"
	case ".ac3":
		return "audio/ac3"
	case ".ec3":
		return "audio/eac3"
	case ".vtt", ".webvtt":
		return "text/vtt"
	}
	return "application/octet-stream"
}
