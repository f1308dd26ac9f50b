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
				text, err := peekText(r)
				if err != nil {
					return 0, nil, err
				}
				loss = l.LossOfDefinition(r.Context(), name, text)
			}
			if err := loss.Refusal(); err != nil {
				return 0, nil, err
			}
			return call(r)
		}
	})
}

// Costs knows what the definition of a channel needs of the machine.
type Costs interface {
	// CheckCost refuses one that cannot have what it needs, or that needs more than before and is not confirmed.
	CheckCost(ctx context.Context, channel string, text []byte, confirmed bool) error
}

// WithCosts returns routes that check the cost of a definition first.
func WithCosts(routes []Route, c Costs) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.ID != "defineChannel" {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			text, err := peekText(r)
			if err == nil {
				err = c.CheckCost(r.Context(), r.PathValue("channel"), text, api.IsConfirmed(r))
			}
			if err != nil {
				return 0, nil, err
			}
			return call(r)
		}
	})
}

// peekText returns the body of a request, which is never nil, and lets it be read again.
func peekText(r *http.Request) ([]byte, error) {
	text, err := api.ReadText(r)
	r.Body = io.NopCloser(bytes.NewReader(text))
	return append([]byte{}, text...), err
}
