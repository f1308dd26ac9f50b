package personal

import (
	"compress/gzip"
	"context"
	"io"
	"sync"

	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
)

// maxCopied is the largest gzipped playlist, in bytes, that is copied for a viewer, to be sent in one
// piece.
const maxCopied = 64 << 10

// gzippedBody returns the body of a gzipped playlist with one viewer's query. A long one is not copied:
// all viewers share its text, and the query is inserted while it is sent.
func gzippedBody(z *rewrite.Zipped, query string) web.Body {
	if z.Len() <= maxCopied {
		return web.Bytes(z.Append(make([]byte, 0, z.Len()), query))
	}
	return sharedBody{z.For(query)}
}

type sharedBody struct{ a *rewrite.Answer }

// Len implements [web.Body].
func (b sharedBody) Len() int64 { return int64(b.a.Len()) }

// View implements [web.Body].
func (b sharedBody) View(off int64) ([]byte, web.State) { return b.a.From(int(off)), web.Complete }

// File implements [web.Body].
func (b sharedBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [web.Body].
func (b sharedBody) Watch(_ int64, wake func()) (stop func()) { wake(); return func() {} }

// Close implements [web.Body].
func (b sharedBody) Close() {}

// A gunzippedBody decompresses a gzip stream while it is sent, for viewers that do not accept gzip: n bytes
// in all. It is a [web.Drainer].
type gunzippedBody struct {
	web.Body
	n int64
}

// Packed returns the gzip stream.
func (b gunzippedBody) Packed() web.Body { return b.Body }

// Len implements [web.Body].
func (b gunzippedBody) Len() int64 { return b.n }

// File implements [web.Body].
func (b gunzippedBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Drain implements [web.Drainer].
func (b gunzippedBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	packed := web.NewReader(ctx, b.Body, 0)
	if d, ok := b.Body.(web.Drainer); ok { // a reader would first store it in memory
		out, in := io.Pipe()
		ctx, cancel := context.WithCancel(ctx)
		var draining sync.WaitGroup
		draining.Go(func() {
			_, err := d.Drain(ctx, in)
			in.CloseWithError(err) // nil is the end
		})
		defer func() { cancel(); out.Close(); draining.Wait() }()
		packed = out
	}
	r, err := gzip.NewReader(packed)
	if err != nil {
		return 0, err
	}
	return io.Copy(w, r)
}

// View implements [web.Body]. It decompresses everything before off again, and is for callers that cannot
// drain.
func (b gunzippedBody) View(off int64) ([]byte, web.State) {
	if off >= b.n {
		return nil, web.Complete
	}
	part := web.Section(b, off, min(maxCopied, b.n-off))
	text, err := web.ReadAll(context.Background(), part, maxCopied)
	if err != nil {
		return nil, web.Aborted
	}
	return text, web.Complete
}
