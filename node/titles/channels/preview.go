package channels

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// PeerPreviewPath is where an origin of a pair previews its inputs for the other one.
const PeerPreviewPath = "/preview"

// Limits of a request for it.
const (
	peerPreviewWithin = 6 * time.Second
	maxPeerPreview    = 128 << 20 // bytes
)

// Preview implements [admin.Encoder]. An encoder may push to only one origin of a pair, so the other is asked if no input
// delivers here.
func (t *Transcoder) Preview(ctx context.Context, name string, query url.Values) (api.Preview, error) {
	own, err := t.previewHere(ctx, name, query)
	if own.Input != "" || !t.followsPeer() {
		return own, err
	}
	ctx, cancel := context.WithTimeout(ctx, peerPreviewWithin)
	defer cancel()
	query.Set("channel", name)
	text, _, failed := web.Fetch(ctx, t.lineup.Peer, &web.Request{Method: http.MethodGet, Path: PeerPreviewPath, Query: query.Encode()}, maxPeerPreview)
	var theirs api.Preview
	if failed != nil || json.Unmarshal(text, &theirs) != nil { // it is away, or has no such input
		return own, err
	}
	return theirs, nil
}

// PreviewForPeer serves [PeerPreviewPath].
func (t *Transcoder) PreviewForPeer(ctx context.Context, req *web.Request) (*web.Response, error) {
	query, err := url.ParseQuery(req.Query)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "%w", err)
	}
	p, err := t.previewHere(ctx, query.Get("channel"), query)
	if err != nil {
		return nil, web.Errorf(http.StatusNotFound, "%w", err)
	}
	text, err := json.Marshal(p)
	return web.NewResponse(http.StatusOK, web.Bytes(text)), err
}

// previewHere returns the preview of an input that this node reads.
func (t *Transcoder) previewHere(ctx context.Context, name string, query url.Values) (api.Preview, error) {
	out := api.Preview{Tracks: []api.PreviewTrack{}}
	if _, ok := t.Status(name); !ok {
		return out, api.Errorf(http.StatusNotFound, "no_input", "channel %.64q: weir reads no input for it here", name)
	}
	e := t.encoder.Load()
	if e == nil { // FFmpeg is still being looked for
		return out, nil
	}
	p, _ := e.Preview(name, query.Get("after")) // without the channel it is empty
	out.Input, out.Next = p.Input, p.Next
	text := base64.StdEncoding.EncodeToString
	if query.Get("as") == api.AsPicture {
		jpeg, err := e.Picture(ctx, &p)
		out.Picture, out.Next = text(jpeg), ""
		return out, err
	}
	for _, t := range p.Tracks {
		out.Tracks = append(out.Tracks, api.PreviewTrack{Kind: t.Kind, Codec: t.Codec, Init: text(t.Init), Media: text(t.Media)})
	}
	return out, nil
}
