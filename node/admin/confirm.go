package admin

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"weir/internal/protocol/api"
)

// Losses says which recorded media a change of channels would delete.
type Losses interface {
	// LossOfDefinition takes nil for a channel that loses its definition.
	LossOfDefinition(ctx context.Context, channel string, text []byte) api.Loss
	LossOfRemoval(ctx context.Context, channels ...string) api.Loss
}

// WithConfirmation returns the routes of [ChannelRoutes], which then delete recorded media only if a request is confirmed.
func WithConfirmation(routes []Route, l Losses) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		return func(r *http.Request) (int, any, error) {
			if api.IsConfirmed(r) {
				return call(r)
			}
			var loss api.Loss
			switch name := r.PathValue("channel"); op.ID {
			case "removeChannel":
				loss = l.LossOfRemoval(r.Context(), name)
			case "forgetChannel":
				loss = l.LossOfDefinition(r.Context(), name, nil)
			case "defineChannel":
				text, err := api.ReadText(r)
				if err != nil {
					return 0, nil, err
				}
				r.Body = io.NopCloser(bytes.NewReader(text))
				loss = l.LossOfDefinition(r.Context(), name, append([]byte{}, text...))
			}
			if err := loss.Refusal(); err != nil {
				return 0, nil, err
			}
			return call(r)
		}
	})
}
