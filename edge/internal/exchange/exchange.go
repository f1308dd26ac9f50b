// Package exchange sends a request to an origin or a peer, waits for the head of the response, and
// counts the results.
//
// It promises that a response arrives before its timeout or not at all, and that closing its body ends
// the request.
package exchange

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/edge/internal/request"
	"weir/internal/transport/web"

	"github.com/prometheus/client_golang/prometheus"
)

// A Sender sends requests to origins and peers, and counts their results.
type Sender struct {
	Route   Route // whose requests it sends; set before the first
	metrics *senderMetrics
}

// New returns a Sender. Without a Registerer its metrics are kept, but not registered.
func New(r prometheus.Registerer) *Sender { return &Sender{metrics: newSenderMetrics(r)} }

// Send sends req to h and waits for the head of the response, for at most timeout. Closing the body of
// the response cancels ctx. Who is the kind of upstream in metrics: "peer", "former", "shield" or
// "origin".
func (s *Sender) Send(ctx context.Context, cancel context.CancelCauseFunc, h web.Handler, who string, req *web.Request, timeout time.Duration) (*web.Response, error) {
	late := time.AfterFunc(timeout, func() { cancel(request.ErrTimeout) })
	resp, err := s.Route.serve(ctx, h, who, request.ForUpstream(req, who))
	if !late.Stop() && err == nil {
		resp.Close()
		err = request.ErrTimeout
	}
	// A Handler in this process returns an error where one across the network responds with a status.
	// Only errors that say that it could not be reached, or was not asked, are failures.
	if we, ok := errors.AsType[*web.Error](err); ok && we.Status != http.StatusBadGateway && we.Status != http.StatusGatewayTimeout && we.Reason != request.ReasonPool {
		resp, err = web.ErrorResponse(err), nil
	}
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(nil)
		result := "error"
		switch {
		case errors.Is(err, ErrCancelled):
			result = "cancelled"
		case web.ReasonOf(err) == request.ReasonPool:
			result = "busy"
		case errors.Is(err, request.ErrTimeout), web.StatusOf(err) == http.StatusGatewayTimeout:
			result = "timeout"
		}
		s.metrics.upstream.WithLabelValues(who, result).Inc()
		return nil, err
	}
	s.metrics.upstream.WithLabelValues(who, codeClass(resp.Status)).Inc()
	if resp.Body == nil {
		cancel(nil)
	} else {
		resp.Body = &UpstreamBody{Body: resp.Body, Cancel: cancel}
	}
	return resp, nil
}

// Failover counts that the next upstream is tried because this one failed.
func (s *Sender) Failover(who string) { s.metrics.failovers.WithLabelValues(who).Inc() }

// UpstreamBody is the body of an upstream's response. Closing it cancels the request.
type UpstreamBody struct {
	web.Body
	Cancel context.CancelCauseFunc
	OnCut  func(ctx context.Context, why error) // called if the upstream cuts the body short; may be nil
}

// Close implements [web.Body].
func (h *UpstreamBody) Close() {
	h.Body.Close()
	h.Cancel(nil)
}

// ErrCancelled is the cause for cancelling a request that is no longer needed, as when another origin has responded first.
var ErrCancelled = errors.New("the edge no longer needs this request")
