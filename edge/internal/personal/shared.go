package personal

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"

	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
)

// Hole stands for a viewer's credentials in the text of a [Shared].
const Hole = "\x00"

// maxShared is how many bytes the remembered texts of [Shared] documents may take.
const maxShared = 256 << 20

// A Shared is a document that is the same for many viewers but for their credentials. It is written and compressed
// once for all whose credentials have one length.
type Shared struct {
	Key   []string              // all that the text depends on, beside the keys of its Parts
	Write func(io.Writer) error // writes a text without holes; the writer does not fail
	Parts []Part                // stand for Write, if that is nil
	Type  string

	Head string // the viewer's own text in front of it
	Fill string // the viewer's text for each Hole. "": there is no Head, and only the gzipped text is kept
}

// A Part is a stretch of a [Shared]. Documents with the same Key share the parts that they have in common.
type Part struct {
	Key   string
	Write func(io.Writer) error
}

type sharedKey struct {
	sum  [sha256.Size]byte
	part string
	fill int // its length; -1: the text is not compressed
}

// A sharedText has one of three forms.
type sharedText struct {
	gzipped   web.Body
	n         int64 // bytes of its text
	stretches []*rewrite.Stretch
	plain     *template
}

// Share returns the private response with a viewer's copy of a document.
func (w *Writer) Share(ctx context.Context, req *web.Request, d *Shared) (_ *web.Response, err error) {
	zip := web.AcceptsGzip(&req.Header)
	key := sharedKey{sum: sha256.Sum256(fmt.Appendf(nil, "%q", d.Key)), fill: len(d.Fill)}
	if d.Fill != "" && !zip {
		key.fill = -1
	}
	inputs := fmt.Appendf(nil, "%x %q %q", key.sum, d.Head, d.Fill)
	for _, p := range d.Parts {
		inputs = append(binary.AppendUvarint(inputs, uint64(len(p.Key))), p.Key...)
	}
	tag := fmt.Sprintf(`"%.16x"`, sha256.Sum256(inputs))
	resp := newPrivateResponse(d.Type, tag, zip)
	if web.MatchETag(req.Header.Joined("If-None-Match"), resp.Get("ETag")) {
		return resp, nil
	}
	if d.Write != nil {
		key.part = tag
		resp.Body, err = w.wholeBody(ctx, key, d, zip)
	} else {
		resp.Body, err = w.filledBody(ctx, key, d, zip)
	}
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// newPrivateResponse returns a response without a body, which only the viewer's own cache may keep.
func newPrivateResponse(contentType, tag string, zip bool) *web.Response {
	resp := web.NewResponse(http.StatusOK, nil, "Content-Type", contentType, "Cache-Control", "private, no-cache", "Vary", "Accept-Encoding",
		"X-Content-Type-Options", "nosniff", "ETag", tag)
	if zip {
		resp.Header.Set("ETag", gzippedTag(tag))
		resp.Header.Set("Content-Encoding", "gzip")
	}
	return resp
}

// wholeBody returns a document without holes.
func (w *Writer) wholeBody(ctx context.Context, key sharedKey, d *Shared, zip bool) (web.Body, error) {
	t, err := w.remember(ctx, key, func() (sharedText, int, error) { return writeGzipped(d) })
	if zip {
		return t.gzipped, err
	}
	return gunzippedBody{t.gzipped, t.n}, err
}

// filledBody returns a document with the viewer's credentials in its holes.
func (w *Writer) filledBody(ctx context.Context, key sharedKey, d *Shared, zip bool) (web.Body, error) {
	var stretches []*rewrite.Stretch
	var plain []*template
	if key.fill >= 0 {
		stretches = append(stretches, rewrite.Pack([]byte(d.Head), nil, key.fill))
	} else {
		plain = append(plain, &template{text: []byte(d.Head)})
	}
	for _, p := range d.Parts {
		key.part = p.Key
		t, err := w.remember(ctx, key, func() (sharedText, int, error) {
			t, size, err := writePart(p, key.fill)
			return t, size + len(p.Key), err // the key may be longer than a short text
		})
		switch {
		case err != nil:
			return nil, err
		case key.fill >= 0:
			stretches = append(stretches, t.stretches...)
		default:
			plain = append(plain, t.plain)
		}
	}
	if key.fill < 0 {
		return newFilled(d.Fill, plain...), nil
	}
	z := rewrite.Join(stretches...)
	if zip {
		return gzippedBody(z, d.Fill), nil
	}
	return gunzippedBody{gzippedBody(z, d.Fill), int64(z.Plain())}, nil
}

// remember returns the text of a key. If there is none, write makes it in its turn.
func (w *Writer) remember(ctx context.Context, key sharedKey, write func() (sharedText, int, error)) (sharedText, error) {
	if !w.shared.has(key) {
		select {
		case w.turns <- struct{}{}:
			defer func() { <-w.turns }()
		case <-ctx.Done():
			return sharedText{}, context.Cause(ctx)
		}
	}
	t, err := w.shared.get(key, write)
	if err != nil {
		w.shared.forget(key) // its source may be readable next time
	}
	return t, err
}

func writePart(part Part, fill int) (t sharedText, size int, err error) {
	var text []byte
	var holes []rewrite.QuerySlot
	out := lineWriter{take: func(p []byte) {
		for more := true; more; {
			var piece []byte
			piece, p, more = bytes.Cut(p, []byte(Hole))
			text = append(text, piece...)
			if more {
				holes = append(holes, rewrite.QuerySlot{At: len(text)})
			}
		}
		if fill >= 0 {
			s := pack(text, holes, fill)
			t.stretches, size, text, holes = append(t.stretches, s), size+s.Len(), text[:0], holes[:0]
		}
	}}
	err = part.Write(&out)
	out.flush()
	if fill < 0 {
		t.plain, size = &template{bytes.Clone(text), holes}, len(text)+16*cap(holes)
	}
	return t, size, err
}

func pack(text []byte, holes []rewrite.QuerySlot, fill int) *rewrite.Stretch {
	if fill == 0 {
		return rewrite.Deflate(text)
	}
	return rewrite.Pack(text, holes, fill)
}

func writeGzipped(d *Shared) (t sharedText, size int, err error) {
	var gzipped bytes.Buffer
	n, _ := gzipTo(&gzipped, func(out *lineWriter) { err = d.Write(out) }) // a bytes.Buffer does not fail
	return sharedText{gzipped: web.Bytes(bytes.Clone(gzipped.Bytes())), n: n}, gzipped.Len(), err
}
