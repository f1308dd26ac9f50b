// Package adapter has what all adapters of a [weir/internal/transport/web.Handler] to a protocol share: the rules for
// requests and responses, the patience with slow clients, and the account of exchanges.
//
// It promises that adapters which use it refuse, answer, count and log alike. It has no sockets.
package adapter

import (
	"errors"
	"log/slog"
)

// Why an adapter ends an exchange that its handler would have gone on with:
// the cause of the context's end, or of a body that was cut.
var (
	ErrClientGone = errors.New("the client closed its connection")
	ErrTooSlow    = errors.New("the client takes bytes more slowly than the minimum rate")
	ErrShutdown   = errors.New("the server is shutting down")
)

func logger(l *slog.Logger) *slog.Logger {
	if l == nil {
		return slog.New(slog.DiscardHandler)
	}
	return l
}
