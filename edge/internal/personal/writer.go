// Package personal rewrites playlists and MPDs for viewers: it adds their token to each URI, removes
// renditions that their token is not for, and adds the steering manifest. It does the like for the catalogue's list and
// the thumbnails of a time bar.
//
// It promises that each version of a playlist is parsed and compressed once, and not once for each
// viewer.
package personal

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"net/http"
	"runtime"
	"strings"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/playlistio"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/format/dash"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

// A Writer rewrites playlists for viewers, and remembers what can be shared between them.
type Writer struct {
	steered         *rewriteCache // adds the steering manifest
	qualitySteered  memo[steeredKey, rewrittenText]
	defined         *rewriteCache // adds the token by a variable
	marks           memo[uint64, []rewrite.QuerySlot]
	gzipped         *gzippedPlaylists
	documents       memo[uint64, document]      // decompressed texts that are no playlists of HLS
	copies          memo[string, privateCopy]   // of documents, by their entity tags
	shared          memo[sharedKey, sharedText] // for all subscribers with the same packages
	mpds            memo[uint64, *dash.MPD]
	mpdTexts        memo[mpdKey, mpdText]
	server, pathway string        // of content steering
	turns           chan struct{} // a slot for each copy that is being made
	reader          playlistio.Reader
}

// New returns a Writer. Server is the URI of the steering manifest, relative to each multivariant
// playlist, and pathway the ID of the pathway that all renditions get. gzipped is how many bytes of long
// playlists are remembered in compressed form; 0: 64 MiB.
func New(server, pathway string, gzipped int64, r prometheus.Registerer) *Writer {
	m := newRewriteMetrics(r)
	w := &Writer{
		steered: newRewriteCache(func(dst, text []byte) ([]byte, bool) { return rewrite.Steer(dst, text, server, pathway) }),
		defined: newRewriteCache(func(dst, text []byte) ([]byte, bool) { return rewrite.Define(dst, text, token.QueryName) }),
		gzipped: newGzippedPlaylists(int(cmp.Or(gzipped, defaultGzipped)), func(n int) { m.gzipped.Add(float64(n)) }),
		turns:   make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1)),
	}
	w.marks.maxBytes, w.documents.maxBytes, w.copies.maxBytes = maxMarks, maxGunzipped, maxCopies
	w.shared.maxBytes, w.mpds.maxBytes, w.mpdTexts.maxBytes = maxShared, maxMPDs, maxMPDs
	w.qualitySteered.maxBytes = maxSteered
	w.server, w.pathway = server, pathway
	return w
}

// A Viewer says how a playlist has to be rewritten.
type Viewer struct {
	Request    *web.Request
	Path       string
	Gzip       bool          // they accept gzip
	Playlist   bool          // the path is that of a playlist
	Media      bool          // it is known to be a media playlist, not a multivariant one
	Token      string        // to be added to each URI; "": none
	Parameter  string        // name of the query parameter for the token
	Mark       string        // a further parameter for each URI of a multivariant playlist; "": none
	Variables  bool          // if possible, add the token by an HLS variable (EXT-X-DEFINE), the same way for all viewers
	MaxQuality token.Quality // the best rendition that they may have

	Ceiling  quality.Ceiling   // leaves out further renditions, but never all
	Governor *quality.Governor // of the Ceiling, if that is set
	List     string            // the name of the playlist, if their quality is steered

	// These are for MPDs, some of whose URLs have to be absolute.
	Site      string         // the scheme and host by which they reached the edge; "": not known
	Forwarded bool           // Site may be from a header field that is not in the keys of caches
	Clock     string         // the site for the time source, which depends on no such field; "": none
	Prefix    string         // their token or link before Path, escaped
	Steered   bool           // content steering is added
	Pathways  []dash.Pathway // that it lists
	ObeysCMSD bool           // their URLs have to keep [ObeysCMSD]
}

// Personalise rewrites a response that is a playlist as v says, and reports whether it changed. Other
// responses stay as they are. The error is [token.ErrRendition] if no rendition is left.
func (w *Writer) Personalise(ctx context.Context, resp *web.Response, v *Viewer) (made bool, err error) {
	if v.Token != "" && resp.Status == http.StatusOK && resp.Body != nil && strings.HasSuffix(v.Path, "/"+request.ThumbnailsName) {
		return true, w.addTokenToCues(ctx, resp, v)
	}
	if resp.Status != http.StatusOK || resp.Body == nil || !v.Playlist && !request.IsPlaylist(resp.Get("Content-Type")) {
		return false, nil
	}
	if request.IsMPD(v.Path) || strings.HasPrefix(resp.Get("Content-Type"), dash.MIMEType) {
		return w.personaliseMPD(ctx, resp, v)
	}
	if v.Token == "" && v.Media {
		return false, nil // only renditions are to be removed, which a media playlist does not have
	}
	t, err := w.reader.Text(ctx, resp, v.Path)
	if err != nil || !request.IsPlaylist(resp.Get("Content-Type")) && !t.IsPlaylist() {
		return false, err
	}
	if (!v.MaxQuality.Any() || v.Ceiling.IsSet()) && !v.Media {
		if made, err = w.filterRenditions(ctx, resp, &t, v); err != nil {
			return false, err
		}
	}
	if v.List != "" && w.steerQuality(ctx, resp, &t, v.List) {
		made = true
	}
	if v.Mark != "" {
		return true, w.addToken(ctx, resp, &t, strings.TrimPrefix(v.tokenQuery()+"&"+v.Mark, "&"), v.Gzip)
	}
	if v.Token == "" {
		return made, nil
	}
	if v.Variables {
		if done, err := w.useVariables(ctx, resp, &t, v.Gzip); done || err != nil {
			return true, err
		}
	}
	return true, w.addToken(ctx, resp, &t, v.tokenQuery(), v.Gzip)
}

// tokenQuery returns "" for a viewer without a Token.
func (v *Viewer) tokenQuery() string {
	if v.Token == "" {
		return ""
	}
	return v.Parameter + "=" + v.Token
}

// addToken adds the query with the token to every URI of a playlist, so that requests for what the
// playlist names have the token, too. The response becomes private. With zip it is compressed, which
// costs less than writing the text: see [rewrite.Zipped].
func (w *Writer) addToken(ctx context.Context, resp *web.Response, t *playlistio.Text, query string, zip bool) error {
	if t.UnknownCoding != "" {
		return fmt.Errorf("cannot add the token to a playlist with Content-Encoding %q: %w", t.UnknownCoding, web.ErrAborted)
	}
	var body web.Body
	if text, ok := t.Contiguous(); ok && !zip {
		marks := w.marksOf(text)
		if n := len(text) + len(marks)*(len(query)+1); n <= playlistio.MaxCopyBytes {
			body = web.Bytes(rewrite.Splice(make([]byte, 0, n), text, marks, query))
		}
	}
	if body == nil {
		query = rewrite.EscapeQuery(query)
		z, err := w.gzipped.get(ctx, t, len(query))
		if err != nil {
			return fmt.Errorf("add the token to the playlist: %w", err)
		}
		body = gzippedBody(z.Zipped, query)
		if !zip {
			body = gunzippedBody{body, int64(z.Plain())}
		}
	}
	resp.Body.Close()
	resp.Body = body
	makePrivate(resp)
	if zip {
		resp.Header.Set("Content-Encoding", "gzip")
	}
	return nil
}

// maxMarks is how many bytes the remembered positions of URIs in playlists may take.
const maxMarks = 16 << 20

// marksOf returns the positions in a playlist at which a query can be inserted. Each version is parsed
// once for all viewers.
func (w *Writer) marksOf(text []byte) []rewrite.QuerySlot {
	marks, _ := w.marks.get(maphash.Bytes(w.gzipped.seed, text), func() ([]rewrite.QuerySlot, int, error) {
		marks := rewrite.QuerySlots(text)
		return marks, cap(marks) * int(unsafe.Sizeof(rewrite.QuerySlot{})), nil
	})
	return marks
}

// useVariables rewrites a playlist so that its URIs take the token from the playlist's own URI by an HLS
// variable, and reports whether that was possible. The response is the same for all viewers.
func (w *Writer) useVariables(ctx context.Context, resp *web.Response, t *playlistio.Text, zip bool) (bool, error) {
	if n := t.Body.Len(); n >= 0 && n <= ShortBody && w.rewrite(ctx, resp, w.defined) {
		return true, nil
	}
	if _, ok := rewrite.Define(nil, t.Prefix(maxCopied), token.QueryName); !ok {
		return false, nil
	}
	z, err := w.gzipped.get(ctx, t, variables)
	if err != nil {
		return false, fmt.Errorf("pass the token on by an HLS variable: %w", err)
	}
	resp.Body.Close()
	resp.Body = gzippedBody(z.Zipped, "")
	setRewrittenHeader(resp, z.tag)
	if zip {
		resp.Header.Set("Content-Encoding", "gzip")
		resp.Header.Set("ETag", gzippedTag(z.tag))
	} else {
		resp.Body = gunzippedBody{resp.Body, int64(z.Plain())}
	}
	return true, nil
}

// makePrivate adapts the header to a body that was made for one viewer.
func makePrivate(resp *web.Response) {
	resp.Header.Set("Cache-Control", "private, no-store")
	// The validators are those of the original, and no cache on the way may store the response.
	for _, name := range [...]string{"ETag", "Last-Modified", "Expires", "CDN-Cache-Control", "Surrogate-Control", "Content-Encoding"} {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
}

// Steer adds the URI of the steering manifest to a response that is a multivariant playlist. The result
// gets its own validator, and may be cached like the original. A playlist that cannot be parsed stays as
// it is, since it still plays; so does that of a viewer whose token is only valid at this host.
func (w *Writer) Steer(ctx context.Context, resp *web.Response, here bool) (done bool) {
	if resp.Get(request.SteerableField) == "" {
		return false
	}
	resp.Header.Set(request.SteerableField, "")
	return !here && w.rewrite(ctx, resp, w.steered)
}

// rewrite replaces a playlist by what r makes of it. The result gets its own validator, and may be
// cached like the original. A playlist that cannot be parsed stays as it is, since it still plays.
func (w *Writer) rewrite(ctx context.Context, resp *web.Response, r *rewriteCache) (done bool) {
	if resp.Body == nil || resp.Status != http.StatusOK {
		return false
	}
	raw, err := web.ReadAll(ctx, resp.Body, playlist.MaxBytes)
	if err != nil {
		return false
	}
	made := r.get(raw, resp.Get("Content-Encoding"))
	if made.text == nil {
		return false
	}
	resp.Body.Close()
	resp.Body = web.Bytes(made.text)
	setRewrittenHeader(resp, made.etag)
	return true
}

// setRewrittenHeader adapts the header to a body that differs from upstream's.
func setRewrittenHeader(resp *web.Response, tag string) {
	for _, name := range [...]string{"Content-Encoding", "Last-Modified", "Content-MD5", "Digest", "Content-Digest", "Repr-Digest"} {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "") // they describe the original
		}
	}
	resp.Header.Set("ETag", tag)
}

// Gzip compresses a response that was rewritten here, for viewers that accept gzip: "text resources
// SHOULD be sent gzip-encoded" (HLSbis 6.2.1). The result is a representation of its own, with its own
// validator.
func (w *Writer) Gzip(resp *web.Response, path string, gzip bool) error {
	if vary := resp.Joined("Vary"); vary == "" {
		resp.Header.Set("Vary", "Accept-Encoding")
	} else if !web.HasToken(vary, "Accept-Encoding") {
		resp.Header.Set("Vary", vary+", Accept-Encoding")
	}
	if !gzip || resp.Get("Content-Encoding") != "" {
		return nil
	}
	t := playlistio.Text{Path: path, Body: resp.Body}
	z, err := w.gzipped.get(context.Background(), &t, 0)
	if err != nil {
		return err
	}
	resp.Body = gzippedBody(z.Zipped, "")
	resp.Header.Set("Content-Encoding", "gzip")
	if tag := resp.Get("ETag"); tag != "" {
		resp.Header.Set("ETag", gzippedTag(tag))
	}
	return nil
}
