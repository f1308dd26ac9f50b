package demo

import (
	"context"
	"log/slog"
)

// quietStop is a log handler that drops warnings once the demo is stopping:
// uploads that are cut off are expected then. Below the level warn it passes on
// everything.
type quietStop struct {
	slog.Handler
	stopping func() bool
}

// Enabled implements [slog.Handler].
func (h quietStop) Enabled(ctx context.Context, level slog.Level) bool {
	if level < slog.LevelError && h.stopping() && !h.Handler.Enabled(ctx, slog.LevelInfo) {
		return false
	}
	return h.Handler.Enabled(ctx, level)
}

// WithAttrs implements [slog.Handler].
func (h quietStop) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quietStop{h.Handler.WithAttrs(attrs), h.stopping}
}

// WithGroup implements [slog.Handler].
func (h quietStop) WithGroup(name string) slog.Handler {
	return quietStop{h.Handler.WithGroup(name), h.stopping}
}
