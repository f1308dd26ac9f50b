package edge

import (
	"bytes"
	"context"
	"hash/maphash"
	"net/http"
	"strings"
	"time"

	"weir/edge/cdn"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A playlistSigner gives media playlists the signed URLs of a viewer's CDN.
type playlistSigner struct {
	offloader *offloader
	reader    playlistio.Reader
	seed      maphash.Seed

	plain, gzipped *web.Header // of signed playlists
}

func newPlaylistSigner(o *offloader) *playlistSigner {
	fields := []string{"Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "private, no-store",
		"Vary", "Accept-Encoding", "X-Content-Type-Options", "nosniff", "Priority", "u=1"}
	return &playlistSigner{offloader: o, seed: maphash.MakeSeed(),
		plain: new(web.NewHeader(fields...)), gzipped: new(web.NewHeader(append(fields, "Content-Encoding", "gzip")...))}
}

// sign replaces the body of a playlist for which the offloader has decided so. One that cannot be read stays as it is, and
// then its segments are redirected.
func (s *playlistSigner) sign(ctx context.Context, req *web.Request, q *parsedRequest, resp *web.Response, now time.Time) {
	if resp.Status != http.StatusOK || resp.Body == nil {
		return
	}
	t, err := s.reader.Text(ctx, resp, q.Path)
	if err != nil || t.UnknownCoding != "" {
		return
	}
	digest, isWhole := t.Digest(s.seed)
	if !isWhole || listsHiddenLengths(req, &t) {
		return
	}
	var signed *cdn.Text
	if q.offload.finished {
		signed = s.signFinished(ctx, q, &t, now)
	} else {
		v := s.offloader.markedViewer(&q.Request, q.offload.mark)
		read := func() ([]byte, error) {
			text, err := t.Whole(ctx, playlist.MaxBytes)
			return bytes.Clone(text), err // the cache may use the body's memory again
		}
		isStrict := func() bool { return isFromPage(req) || isApple(req) }
		signed, _ = s.offloader.cdns.Sign(&cdn.Playlist{Path: q.Path, Digest: digest, Text: read}, &v, isStrict, now)
	}
	if signed != nil {
		s.replacePlaylist(resp, signed, q.Gzip && !q.HandsDownToken)
		q.offload.signed = !q.HandsDownToken
	}
}

// maxFinished is the longest finished playlist that is signed, in bytes. It has about ten hours.
const maxFinished = 2 << 20

func (s *playlistSigner) signFinished(ctx context.Context, q *parsedRequest, t *playlistio.Text, now time.Time) *cdn.Text {
	text, err := t.Whole(ctx, maxFinished)
	if err != nil {
		return nil
	}
	dir, way := dirOf(request.WithoutSpan(q.Path)), ""
	if dir != dirOf(q.Path) {
		way = "../../" + dir[strings.LastIndexByte(dir[:len(dir)-1], '/')+1:]
	}
	return q.offload.to.SignFinished(text, way, dir, q.Grant.Ends(), now)
}

// replacePlaylist gives a response a signed text, which no cache may keep.
func (s *playlistSigner) replacePlaylist(resp *web.Response, text *cdn.Text, gzipped bool) {
	resp.Body.Close()
	resp.Base = s.plain
	if gzipped {
		resp.Base, resp.Body = s.gzipped, web.Bytes(text.Gzipped())
	} else {
		resp.Body = web.Bytes(text.Plain)
	}
	resp.Header = web.Header{}
}
