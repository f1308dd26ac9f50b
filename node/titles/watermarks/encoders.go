package watermarks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// PictureKeyPath is where an origin's ingest listener gives the service's own encoders the key for their watermarks.
const PictureKeyPath = "/-/watermark"

// AsksPictureKey reports whether a request to an ingest listener is for that key.
func AsksPictureKey(req *web.Request) bool {
	return req.Path == PictureKeyPath && req.Method == http.MethodGet
}

// ServePictureKey responds to such a request. Whoever has the key can remove a watermark, so a partner's encoder does not get it.
func ServePictureKey(ctx context.Context, keys *Keys, isOwnEncoder bool) (*web.Response, error) {
	if !isOwnEncoder {
		return web.NewResponse(http.StatusForbidden, web.String("the key for watermarks is only for the service's own encoders\n"), "Cache-Control", "no-store"), nil
	}
	key, err := keys.Pictures(ctx)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(key[:]), "Content-Type", "application/octet-stream", "Cache-Control", "no-store"), nil
}

// PictureKeyOf returns a function that requests the key from each origin in turn.
func PictureKeyOf(origins []web.Handler) func(context.Context) (watermark.PictureKey, error) {
	return func(ctx context.Context) (key watermark.PictureKey, err error) {
		for _, origin := range origins {
			if key, err = fetchPictureKey(ctx, origin); err == nil {
				break
			}
		}
		return key, err
	}
}

func fetchPictureKey(ctx context.Context, origin web.Handler) (key watermark.PictureKey, _ error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the other origin of a pair needs its turn
	defer cancel()
	text, status, err := web.Fetch(ctx, origin, &web.Request{Method: http.MethodGet, Path: PictureKeyPath}, int64(len(key)))
	switch {
	case status == http.StatusForbidden:
		return key, errors.New("the origin refuses it: give the encoder a stream key for all channels, or name its publisher in vod.encoders")
	case err != nil:
		return key, fmt.Errorf("ask the origin: %w", err)
	case len(text) != len(key):
		return key, errors.New("the origin has sent something else")
	}
	return watermark.PictureKey(text), nil
}
