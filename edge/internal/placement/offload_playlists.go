package placement

import (
	"bytes"
	"context"
	"hash/maphash"
	"net/http"
	"time"

	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/vlc"
	"weir/internal/protocol/watermark"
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

// sign replaces the body of a playlist for which the offloader has decided so, and returns what that lists at CDNs; nil: it
// stays as it is, as does one that cannot be read.
func (s *playlistSigner) sign(ctx context.Context, req *web.Request, q *Decision, resp *web.Response, now time.Time) *audience.Listing {
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil
	}
	t, err := s.reader.Text(ctx, resp, q.Path)
	if err != nil || t.UnknownCoding != "" {
		return nil
	}
	digest, isWhole := t.Digest(s.seed)
	if !isWhole || vlc.ListsHiddenLengths(req, &t) {
		return nil
	}
	isMarked := resp.Get(watermark.ListingField) != ""
	if q.offload.finished && isMarked {
		return nil
	}
	if q.offload.finished {
		signed := s.signFinished(ctx, q, t, digest, now)
		if signed.Gzipped != nil {
			replacePlaylist(resp, signed.Gzipped, s.gzipped)
		}
		return signed.Listing
	}
	read := func() ([]byte, error) { return copyOf(ctx, t, cdn.MaxPlaylistBytes) }
	tolerance := func() cdn.Tolerance { return toleranceOf(req) }
	v := s.offloader.listingViewer(req, &q.Request, q.offload.mark)
	if isMarked && s.offloader.cdns.MayOffload(q.offload.mark) { // the redirects for its segments go by the same placement
		s.offloader.marks.note(deviceOf(req, &q.Request), q.offload.mark, now)
	}
	text := s.offloader.cdns.Sign(cdn.Playlist{Path: q.Path, Digest: digest, Watermarked: isMarked}, read, &v, tolerance, now)
	switch {
	case text == nil:
		return nil
	case q.Gzip && !q.HandsDownToken:
		replacePlaylist(resp, text.Gzipped(), s.gzipped)
	default:
		replacePlaylist(resp, text.Plain, s.plain)
	}
	return text.Listing
}

// toleranceOf returns how much of a listed URL may change for a request's player.
func toleranceOf(req *web.Request) cdn.Tolerance {
	switch {
	case isApple(req):
		return cdn.NoChange
	case isFromPage(req):
		return cdn.QueryChange
	}
	return cdn.AnyChange
}

func (s *playlistSigner) signFinished(ctx context.Context, q *Decision, t playlistio.Text, digest uint64, now time.Time) cdn.Finished {
	read := func() ([]byte, error) { return copyOf(ctx, t, playlist.MaxBytes) }
	return q.offload.to.SignFinished(cdn.Playlist{Path: q.Path, Digest: digest}, read, s.offloader.access.EndOfRight(&q.Request), now)
}

// copyOf returns the text for all viewers, in memory that the cache will not use again.
func copyOf(ctx context.Context, t playlistio.Text, most int64) ([]byte, error) {
	text, err := t.Whole(context.WithoutCancel(ctx), most)
	return bytes.Clone(text), err
}

// replacePlaylist gives a response another text and header.
func replacePlaylist(resp *web.Response, text web.Body, header *web.Header) {
	resp.Body.Close()
	resp.Base, resp.Body = header, text
	for resp.Header.Len() > 0 { // it keeps its room for the fields to come
		for f := range resp.Header.All() {
			resp.Header.Del(f.Name)
			break
		}
	}
}
