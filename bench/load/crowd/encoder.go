package crowd

import (
	"context"
	"encoding/binary"
	"io"
	"net/url"
	"slices"
	"time"

	"weir/bench"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// livePath is the playlist of what [encode] pushes.
const livePath = "/live/crowd/media_0/index.m3u8"

// encode pushes one rendition by chunks to an origin until ctx is done, and calls published with the
// time of each. Segments last six parts or so.
func encode(ctx context.Context, ingest string, part time.Duration, size int, published func(at int64)) error {
	origin, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: ingest}})
	if err != nil {
		return err
	}
	defer origin.Close()
	feed, err := bench.NewChunkFeed(bench.ChunkOptions{
		Channel: "crowd", Sources: []string{"mute"}, Part: part, Segment: (6 * part).Round(bench.Unit),
		Ingest: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if _, chunked := req.Body.(*io.PipeReader); chunked {
				req.Body = &stamper{boxes: req.Body, size: size, published: published}
			}
			return origin.Serve(ctx, req)
		}),
	})
	if err != nil {
		return err
	}
	return feed.Run(ctx)
}

// A stamper passes on the boxes of a segment. It fills each chunk up to a size, and writes the time
// into its last bytes, from which any process can tell how long the part took to reach it.
type stamper struct {
	boxes     io.Reader
	size      int
	published func(at int64)
	chunk     []byte
	rest      []byte // of chunk, to be read
}

// Read implements [io.Reader].
func (s *stamper) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		var head [8]byte
		if _, err := io.ReadFull(s.boxes, head[:]); err != nil {
			return 0, err
		}
		at, size := len(s.chunk), int(binary.BigEndian.Uint32(head[:]))
		s.chunk = slices.Grow(append(s.chunk, head[:]...), size)[:at+size]
		if _, err := io.ReadFull(s.boxes, s.chunk[at+len(head):]); err != nil {
			return 0, err
		}
		if string(head[4:]) == "mdat" {
			s.chunk = append(s.chunk, make([]byte, max(s.size-len(s.chunk)-stampSize, 0))...)
			now := time.Now().UnixNano()
			s.published(now)
			s.chunk = binary.BigEndian.AppendUint64(s.chunk, uint64(now))
			binary.BigEndian.PutUint32(s.chunk[at:], uint32(len(s.chunk)-at))
			s.rest, s.chunk = s.chunk, s.chunk[:0]
		}
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}
