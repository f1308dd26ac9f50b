package response

import (
	"context"
	"fmt"
	"io"

	"weir/internal/transport/web"
)

const minPiece, maxPiece = 4 << 10, 32 << 10

// PieceSize returns how many bytes a response may hold for a client that has taken so many. One that takes nothing
// costs next to nothing.
func PieceSize(sent int64) int64 { return min(minPiece+sent, maxPiece) }

// A Piecewise is a body that holds only the piece that it is sending, so that its source can give its memory to other
// viewers while a client stalls. It is a [web.Sectioner].
type Piecewise struct {
	Size    int64
	ReadAt  func(ctx context.Context, p []byte, off int64) (int, error) // reads at least one byte, or fails
	HasRoom func() bool                                                 // see [web.Response.MayPause]
	Done    func()                                                      // Close calls it; nil: none

	off int64
}

// Len implements [web.Body].
func (b *Piecewise) Len() int64 { return b.Size }

// Section implements [web.Sectioner].
func (b *Piecewise) Section(off, n int64) web.Body {
	return &Piecewise{Size: n, ReadAt: b.ReadAt, HasRoom: b.HasRoom, off: b.off + off}
}

// Drain implements [web.Drainer].
func (b *Piecewise) Drain(ctx context.Context, w io.Writer) (sent int64, err error) {
	for piece := []byte(nil); sent < b.Size && err == nil; {
		size := min(PieceSize(sent), b.Size-sent)
		if size > int64(len(piece)) {
			piece = make([]byte, size)
		}
		var n int
		if n, err = b.ReadAt(ctx, piece[:size], b.off+sent); err != nil {
			return sent, fmt.Errorf("%w: %w", web.ErrAborted, err)
		}
		n, err = w.Write(piece[:n])
		sent += int64(n)
	}
	return sent, err
}

// View implements [web.Body]. It waits for the source, and is for callers that cannot drain.
func (b *Piecewise) View(off int64) ([]byte, web.State) {
	if off >= b.Size {
		return nil, web.Complete
	}
	piece := make([]byte, min(maxPiece, b.Size-off))
	n, err := b.ReadAt(context.Background(), piece, b.off+off)
	if err != nil {
		return nil, web.Aborted
	}
	return piece[:n], web.Complete
}

// File implements [web.Body].
func (b *Piecewise) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [web.Body].
func (b *Piecewise) Watch(_ int64, wake func()) (stop func()) { wake(); return func() {} }

// MayPause implements [Pausable].
func (b *Piecewise) MayPause() bool { return b.HasRoom() }

// Close implements [web.Body].
func (b *Piecewise) Close() {
	if b.Done != nil {
		b.Done()
	}
}
