package personal

import (
	"context"
	"io"

	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
)

// Join returns the private response with a viewer's choice of the pieces of a document. It reads them while they are
// sent, so it keeps nothing and takes no turn.
func Join(req *web.Request, contentType string, chosen []*pieces.Piece) *web.Response {
	zip := web.AcceptsGzip(&req.Header)
	resp := newPrivateResponse(contentType, `"`+pieces.Digest(chosen)+`"`, zip)
	join := pieces.Text
	if zip {
		join = pieces.Gzip
	}
	resp.Body = spooled{web.Bytes(nil), join(chosen)}
	return resp
}

// A spooled is a body on disk that viewers share.
type spooled struct {
	web.Body // an empty one, which has no file and never waits
	text     *io.SectionReader
}

// Len implements [web.Body].
func (b spooled) Len() int64 { return b.text.Size() }

// View implements [web.Body].
func (b spooled) View(off int64) ([]byte, web.State) {
	p := make([]byte, maxCopied)
	n, err := b.text.ReadAt(p, off)
	if err != nil && err != io.EOF {
		return nil, web.Aborted
	}
	return p[:n], web.Complete
}

// Drain implements [web.Drainer].
func (b spooled) Drain(_ context.Context, w io.Writer) (int64, error) {
	return io.CopyBuffer(w, io.NewSectionReader(b.text, 0, b.Len()), make([]byte, min(b.Len()+1, maxCopied)))
}

// Section implements [web.Sectioner].
func (b spooled) Section(off, n int64) web.Body {
	return spooled{b.Body, io.NewSectionReader(b.text, off, n)}
}
