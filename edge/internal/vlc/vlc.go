// Package vlc works around faults of VLC, above all one of VLC 3 with segments of MP4 under aes-128. It changes no response
// for another player.
package vlc

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"strings"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	model "weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// HideLength has a segment of MP4 under aes-128 sent without a Content-Length, for a request that [NeedsHiddenLength].
//
// VLC 3 removes the padding of AES-128 only from a block that it knows to be the last. With a length, its downloader learns
// that a moment after it has passed the block on, and the demuxer is often quicker, above all with the small segments of
// audio. The padding then lies between the boxes of MP4, and the track never plays again. Without a length, the short read
// of the last block tells it in time. In MPEG-TS, VLC finds the next packet by itself.
func HideLength(req *web.Request, resp *web.Response) {
	if req.Method != http.MethodGet || resp.Status != http.StatusOK || resp.Body == nil {
		return
	}
	if _, drains := resp.Body.(web.Drainer); drains {
		resp.Body = unsizedDrainer{unsized{resp.Body}}
	} else {
		resp.Body = unsized{resp.Body}
	}
}

// NeedsHiddenLength reports whether a request is VLC's, for such a segment.
func NeedsHiddenLength(req *web.Request, q *request.Target) bool {
	return q.Class == cache.Segment && isEncryptedForVLC(req, q.Path)
}

func isEncryptedForVLC(req *web.Request, path string) bool {
	return strings.Contains(path, aes128Mark) && !strings.HasSuffix(path, ".ts") && isVLC3(req)
}

const aes128Mark = "." + string(model.AES128) + "-"

// ListsHiddenLengths reports whether a playlist has such segments for the viewer, which only the edge can send.
func ListsHiddenLengths(req *web.Request, t *playlistio.Text) bool {
	return !progressive.IsPlaylist(t.Path) && isVLC3(req) && bytes.Contains(t.Prefix(4<<10), []byte(aes128Mark))
}

// EndsAtLostSegment reports whether the player is VLC, or built on it. It skips a segment only after a 404, and ends the
// stream if a request gets no response (AbstractStream::readNextBlock in its modules/demux/adaptive/Streams.cpp).
func EndsAtLostSegment(req *web.Request) bool {
	return strings.Contains(req.Header.Get("User-Agent"), "LibVLC/")
}

func isVLC3(req *web.Request) bool {
	return strings.Contains(req.Header.Get("User-Agent"), "LibVLC/3.")
}

// An unsized is a body that does not tell its length.
type unsized struct{ web.Body }

// Len implements [web.Body].
func (unsized) Len() int64 { return -1 }

// File implements [web.Body]: sendfile cannot frame chunks.
func (unsized) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

type unsizedDrainer struct{ unsized }

// Drain implements [web.Drainer].
func (u unsizedDrainer) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return u.Body.(web.Drainer).Drain(ctx, w)
}
