package node

import (
	"context"

	"weir/internal/transport/web"
	"weir/node/titles/watermarks"
)

// withPictureKey sends encoders their half of the key for watermarks.
func (in ingestChain) withPictureKey(keys *watermarks.Keys, auth *encoderAuth) ingestChain {
	serve := func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !watermarks.AsksPictureKey(req) {
			return in.handler.Serve(ctx, req)
		}
		return watermarks.ServePictureKey(ctx, keys, auth.identify(req).Own)
	}
	return ingestChain{handler: web.HandlerFunc(serve), beforeBody: func(req *web.Request) error {
		if watermarks.AsksPictureKey(req) {
			return nil
		}
		return in.beforeBody(req)
	}}
}
