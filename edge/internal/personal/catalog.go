package personal

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"weir/edge/internal/request"
	"weir/internal/base/redact"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
)

const (
	maxDocument  = 256 << 20 // bytes of an EPG, list or page that is decompressed
	maxGunzipped = 32 << 20  // bytes of those that are remembered, beside the last two
)

// A List says how the origin's M3U list has to be rewritten for a viewer.
type List struct {
	Base   string                 // what the origin's own URLs begin with
	Site   string                 // the scheme and host that replace it
	Prefix string                 // with the token, before each path; or ""
	Query  string                 // with the token, behind each path; or ""
	Opens  func(path string) bool // whether an entry is listed
	Reach  string                 // equal for two viewers only if Opens is
	Gzip   bool

	// Translate appends what stands for one of weir's paths in the entry of another path. nil: Prefix and Query apply.
	Translate func(dst []byte, path, entry string) []byte
}

// Relist rewrites a response that is the origin's list: a line of attributes, then two lines for each entry. The
// response becomes private, also without a token, since the viewer has named the host.
func (w *Writer) Relist(ctx context.Context, req *web.Request, resp *web.Response, l *List) error {
	d, err := w.document(ctx, resp, request.ListPath)
	if err != nil {
		return err
	}
	resp.Header.Set(request.CatalogField, l.Site) // for an edge that has this one as its origin
	tag := d.tagFor(l.Base, l.Site, l.Prefix, l.Query, l.Reach)
	return w.sendCopy(ctx, req, resp, tag, l.Gzip, func(out *lineWriter) { l.write(out, d.text) })
}

func (l *List) write(out *lineWriter, text []byte) {
	rewrite := l.Rewriter()
	for line := range bytes.Lines(text) {
		out.text = rewrite(out.text, line)
		out.spill()
	}
}

// Rewriter returns a function that takes the lines of the origin's list in turn, and appends those of the viewer's.
func (l *List) Rewriter() func(dst, line []byte) []byte {
	var info []byte // the #EXTINF line of the next entry
	base, quoted := []byte(l.Base+"/"), []byte(`="`+l.Base+"/")
	return func(dst, line []byte) []byte {
		switch {
		case bytes.HasPrefix(line, []byte("#EXTINF:")):
			info = append(info[:0], line...)
		case bytes.HasPrefix(line, base):
			if path := strings.TrimSpace(string(line[len(l.Base):])); l.Opens(path) {
				dst = append(l.appendURL(l.appendAttributes(dst, info, quoted, path), path, path), '\n')
			}
		default:
			dst = l.appendAttributes(dst, line, quoted, "")
		}
		return dst
	}
}

// appendAttributes appends a line, with those values rewritten that begin as quoted does. Users' text in the line has
// no quotes.
func (l *List) appendAttributes(dst, line, quoted []byte, entry string) []byte {
	for {
		at := bytes.Index(line, quoted)
		if at < 0 {
			return append(dst, line...)
		}
		path, _, _ := bytes.Cut(line[at+len(quoted)-1:], []byte(`"`))
		dst = l.appendURL(append(dst, line[:at+len(`="`)]...), string(path), entry)
		line = line[at+len(quoted)-1+len(path):]
	}
}

// appendURL appends the viewer's URL for a path. A logo outside weir's paths is another server's, and gets no token.
func (l *List) appendURL(dst []byte, path, entry string) []byte {
	dst = append(dst, l.Site...)
	if !strings.HasPrefix(path, "/live/") && !strings.HasPrefix(path, "/vod/") && !request.IsCatalog(path) {
		return append(dst, path...)
	}
	if l.Translate != nil {
		return l.Translate(dst, path, entry)
	}
	if l.Query != "" {
		path, _, _ = strings.Cut(path, "?") // the edge would ignore it
	}
	return append(append(append(dst, l.Prefix...), path...), l.Query...)
}

// addTokenToCues adds a query to the URIs of the images that the cues of a WebVTT file consist of.
func (w *Writer) addTokenToCues(ctx context.Context, resp *web.Response, v *Viewer) error {
	d, err := w.document(ctx, resp, v.Path)
	if err != nil {
		return err
	}
	query := v.Parameter + "=" + v.Token
	return w.sendCopy(ctx, v.Request, resp, d.tagFor(query), v.Gzip, func(out *lineWriter) {
		timed := false
		for line := range bytes.Lines(d.text) {
			if timed && bytes.ContainsRune(line, '.') && !bytes.ContainsRune(line, ' ') {
				out.text = rewrite.AppendQuery(out.text, line, query)
			} else {
				out.text = append(out.text, line...)
			}
			timed = bytes.Contains(line, []byte("-->"))
			out.spill()
		}
	})
}

// longText is the size from which a text is decompressed for each viewer while it is sent, and not kept in memory.
const longText = 8 << 20

// Gunzip replaces a response that is compressed with gzip by its text.
func (w *Writer) Gunzip(ctx context.Context, resp *web.Response, path string) error {
	if resp.Body == nil || resp.Status == http.StatusPartialContent || !strings.EqualFold(resp.Get("Content-Encoding"), "gzip") {
		return nil
	}
	if n, _ := strconv.ParseInt(resp.Get(request.PlainLengthField), 10, 64); n > longText {
		resp.Body = gunzippedBody{resp.Body, n}
	} else {
		d, err := w.document(ctx, resp, path)
		if err != nil {
			return err
		}
		resp.Body.Close()
		resp.Body = web.Bytes(d.text)
	}
	tag := resp.Get("ETag")
	if tag != "" {
		tag = strings.TrimSuffix(tag, `"`) + `-plain"`
	}
	setRewrittenHeader(resp, tag)
	return nil
}

// A document is the text of a guide, list or page.
type document struct {
	text []byte
	sum  func() [sha256.Size]byte
}

func newDocument(text []byte) document {
	return document{text, sync.OnceValue(func() [sha256.Size]byte { return sha256.Sum256(text) })}
}

// document returns the text of a response. Each version is decompressed once for all viewers.
func (w *Writer) document(ctx context.Context, resp *web.Response, path string) (d document, err error) {
	t, err := w.reader.Text(ctx, resp, path)
	if err != nil {
		return d, err
	}
	if t.UnknownCoding != "" {
		return d, fmt.Errorf("cannot read %s with Content-Encoding %q: %w", redact.Path(path), t.UnknownCoding, web.ErrAborted)
	}
	read := func(ctx context.Context) (document, int, error) {
		text, err := t.Whole(ctx, maxDocument)
		return newDocument(bytes.Clone(text)), len(text), err // it may lie in the cache's memory
	}
	if digest, ok := t.Digest(w.gzipped.seed); ok {
		d, err = w.documents.get(digest, func() (document, int, error) {
			return read(context.WithoutCancel(ctx)) // the result is for other viewers, too
		})
	} else {
		d, _, err = read(ctx)
	}
	if err != nil {
		return d, fmt.Errorf("read %s, of at most %d MiB: %w", redact.Path(path), maxDocument>>20, err)
	}
	return d, nil
}
