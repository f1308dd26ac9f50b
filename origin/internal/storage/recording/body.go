package recording

import (
	"context"
	"hash/crc32"
	"io"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// blockBytes is how much is read again at a time for a viewer who could not keep the segment.
const blockBytes = 256 << 10

// Get returns the media at ref as a body for a viewer. It waits for the disk.
//
// While there is room the body holds the whole segment. Otherwise it holds only the checksums of its blocks, and reads
// those again that have left the cache when its client gets to them. So stalled clients keep no other viewer out.
func (c *Reader) Get(ctx context.Context, from Source, ref seglog.Ref) (web.Body, error) {
	buf, err := c.get(ctx, from, ref)
	if err != nil {
		return nil, err
	}
	if c.hasRoom() {
		return heldBody{buf, c}, nil
	}
	defer buf.Close()
	var blocks []seglog.Ref
	sum, piece := crc32.New(crc32.MakeTable(crc32.Castagnoli)), make([]byte, 32<<10)
	for off := int64(0); off < ref.Size; off += blockBytes {
		sum.Reset()
		n, err := io.CopyBuffer(sum, io.LimitReader(web.NewReader(ctx, buf, off), blockBytes), piece)
		if err != nil {
			return nil, err
		}
		blocks = append(blocks, seglog.Ref{File: ref.File, Offset: ref.Offset + off, Size: n, Sum: sum.Sum32()})
	}
	return &response.Piecewise{Size: ref.Size, HasRoom: c.hasRoom, ReadAt: func(ctx context.Context, p []byte, off int64) (n int, err error) {
		buf := c.cached(readKey{from, ref})
		if buf == nil {
			if buf, err = c.get(ctx, from, blocks[off/blockBytes]); err != nil {
				return 0, err
			}
			off %= blockBytes
		}
		defer buf.Close()
		return web.NewReader(ctx, buf, off).Read(p)
	}}, nil
}

func (c *Reader) hasRoom() bool { return c.slab.InUse() <= c.most/2 }

// A heldBody is a whole segment in memory.
type heldBody struct {
	web.Body
	reader *Reader
}

// MayPause implements [response.Pausable].
func (b heldBody) MayPause() bool { return b.reader.hasRoom() }
