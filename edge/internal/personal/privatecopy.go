package personal

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"sync"

	"weir/internal/transport/web"
)

// maxCopies is how many bytes the remembered private copies may take.
const maxCopies = 64 << 20

// A privateCopy is a document that was rewritten for one viewer. It is kept compressed: with a token in each line the
// text has megabytes, which a slow viewer would hold for long.
type privateCopy struct {
	gzipped []byte
	n       int64 // bytes of the text
}

// tagFor returns the entity tag of a private copy. The inputs must be all that the copy depends on beside the
// document, since viewers with the same tag get the same copy. All edges compute the same tag.
func (d document) tagFor(inputs ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %q", d.sum(), inputs))
	return fmt.Sprintf(`"%x"`, sum[:16])
}

// sendCopy makes what write writes the body of a private response. It calls write only if the copy is not remembered
// and the viewer needs its bytes, which they do not for HEAD or a 304. Copies take turns on half of the processors.
func (w *Writer) sendCopy(ctx context.Context, req *web.Request, resp *web.Response, tag string, zip bool, write func(*lineWriter)) error {
	resp.Body.Close()
	resp.Body = nil
	makePrivate(resp)
	resp.Header.Set("Cache-Control", "private, no-cache") // the viewer's own cache may keep it, and revalidates
	resp.Header.Set("ETag", tag)
	if zip {
		resp.Header.Set("ETag", gzippedTag(tag))
		resp.Header.Set("Content-Encoding", "gzip")
	}
	if !w.copies.has(tag) {
		if req.Method == http.MethodHead || web.MatchETag(req.Header.Joined("If-None-Match"), resp.Get("ETag")) {
			return nil
		}
		select {
		case w.turns <- struct{}{}:
			defer func() { <-w.turns }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	c, err := w.copies.get(tag, func() (privateCopy, int, error) {
		c := makeCopy(write)
		return c, cap(c.gzipped), nil
	})
	resp.Body = web.Bytes(c.gzipped)
	if !zip {
		resp.Body = gunzippedBody{resp.Body, c.n}
	}
	return err
}

var compressors = sync.Pool{New: func() any {
	z, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return z
}}

func makeCopy(write func(*lineWriter)) privateCopy {
	var gzipped bytes.Buffer
	n, _ := gzipTo(&gzipped, write) // a bytes.Buffer does not fail
	return privateCopy{bytes.Clone(gzipped.Bytes()), n}
}

// gzipTo compresses what write writes, and returns the length of that text.
func gzipTo(w io.Writer, write func(*lineWriter)) (int64, error) {
	zip := compressors.Get().(*gzip.Writer)
	defer compressors.Put(zip)
	zip.Reset(w)
	out := lineWriter{take: func(text []byte) { _, _ = zip.Write(text) }} // Close returns its first error
	write(&out)
	out.flush()
	return out.n, zip.Close()
}

// A lineWriter passes a text on while it grows.
type lineWriter struct {
	text []byte       // not passed on yet
	take func([]byte) // keeps no reference
	n    int64        // bytes that were passed on
}

// Write implements [io.Writer]. It does not fail.
func (o *lineWriter) Write(p []byte) (int, error) {
	o.text = append(o.text, p...)
	o.spill()
	return len(p), nil
}

// spill passes on what was appended to text, if that is much.
func (o *lineWriter) spill() {
	if len(o.text) > maxCopied {
		o.flush()
	}
}

func (o *lineWriter) flush() {
	o.take(o.text)
	o.n, o.text = o.n+int64(len(o.text)), o.text[:0]
}
