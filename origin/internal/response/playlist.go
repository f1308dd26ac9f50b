// Package response builds the HTTP responses that an origin gives to viewers, edges and CDNs:
// playlists, media and errors, with the header fields that HLS requires and the times for
// which caches may keep them.
package response

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A Playlist is a rendered playlist, plain and compressed, with the headers of both.
type Playlist struct {
	plain web.Body
	gzip  func() web.Body // compresses at its first call

	plainHeader, gzipHeader *web.Header // shared by all responses
}

// A Counter counts playlists that are rendered.
type Counter interface{ Inc() }

// NewPlaylist returns the playlist that has a text. fields are names and values of header fields that it adds or replaces.
func NewPlaylist(plain []byte, fields ...string) *Playlist {
	sum := sha256.Sum256(plain)
	etag := hex.EncodeToString(sum[:12])
	d := &Playlist{plain: web.Bytes(plain), gzip: sync.OnceValue(func() web.Body { return web.Bytes(compress(plain)) })}
	d.plainHeader = PlaylistHeader(etag, fields)
	d.gzipHeader = PlaylistHeader(etag+"-gz", fields)
	d.gzipHeader.Set("Content-Encoding", "gzip")
	return d
}

// compressors is a pool because each takes 800 KiB, and a low-latency channel renders a dozen
// playlists a second.
var compressors = sync.Pool{New: func() any { return gzip.NewWriter(io.Discard) }}

func compress(plain []byte) []byte {
	b := bytes.NewBuffer(make([]byte, 0, len(plain)/3+64))
	w := compressors.Get().(*gzip.Writer)
	w.Reset(b)
	_, _ = w.Write(plain) // a bytes.Buffer does not fail
	_ = w.Close()
	w.Reset(io.Discard) // or it would hold on to b
	compressors.Put(w)
	return b.Bytes()
}

// PlaylistHeader returns the header that all responses with one coding of a playlist share. "When used, responses
// MUST carry an urgency: playlists 1" (HLSbis appendix B.1, RFC 9218).
func PlaylistHeader(etag string, fields []string) *web.Header {
	h := web.NewHeader("Content-Type", playlist.MIMEType, "ETag", `"`+etag+`"`, "Vary", "Accept-Encoding",
		"X-Content-Type-Options", "nosniff", "Priority", "u=1",
		web.AllowOrigin, "*", web.ExposeHeaders, web.ExposedHeaders)
	for i := 0; i+1 < len(fields); i += 2 {
		h.Set(fields[i], fields[i+1])
	}
	return &h
}

// Soon is the lifetime of a response that the next segment may change.
const Soon = time.Second

// WhileAway lets edges and CDNs show a playlist as it was while the origin restarts or cannot be
// reached: many players stop at an error, and all go on where a playlist only stalls.
// A minute, because what it lists can be fetched for longer (RFC 5861 section 4). It stands
// in Cache-Control too: nginx and several CDNs know no other, and their own rules for when
// an origin is away have no bound. stale-while-revalidate does not: browsers obey it.
const WhileAway = ", stale-if-error=60"

// WhileRevalidating lets CDNs respond with the playlist before while they fetch the next one.
const WhileRevalidating = ", stale-while-revalidate=1"

// PublishingField names the publishing that the numbers in a media playlist belong to: by it an edge
// tells a new beginning from an origin that lags. It says no more than the names of the segments do.
const PublishingField = "Weir-Publishing"

// CacheFor returns the lifetime of a response that is fresh for d. meanwhile and away are further
// directives, such as stale-while-revalidate and stale-if-error; the first is for CDNs alone.
func CacheFor(d time.Duration, meanwhile, away string) media.Lifetime {
	life := maxAge(d)
	return media.Lifetime{All: life + away, CDN: life + meanwhile + away}
}

// Response returns the playlist in the coding that the client accepts: "text resources SHOULD be sent
// gzip-encoded" (HLSbis 6.2.1). Each coding is a representation of its own, with its own
// strong tag.
func (d *Playlist) Response(req *web.Request, life media.Lifetime) *web.Response {
	if web.AcceptsGzip(&req.Header) {
		return SendPlaylist(req, d.gzipHeader, d.gzip(), life)
	}
	return SendPlaylist(req, d.plainHeader, d.plain, life)
}

// SendPlaylist responds with a playlist that is rendered already, or with what a condition or a
// range requests.
func SendPlaylist(req *web.Request, base *web.Header, body web.Body, life media.Lifetime) *web.Response {
	return web.Select(req, &web.Response{Status: http.StatusOK, Base: base, Body: body,
		Header: web.NewHeader("Cache-Control", life.All, "CDN-Cache-Control", life.CDN)})
}
