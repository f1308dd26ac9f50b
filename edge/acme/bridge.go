package acme

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"go.uber.org/zap/zapcore"
)

// A bridge writes what certmagic logs to the node's log at level debug: the Manager logs each outcome itself.
// certmagic's own debug lines, which hold whole requests, are left out.
type bridge struct {
	log    *slog.Logger
	fields []zapcore.Field
}

// Enabled implements [zapcore.Core], as do the methods that follow.
func (b *bridge) Enabled(l zapcore.Level) bool {
	return l >= zapcore.InfoLevel && b.log.Enabled(context.Background(), slog.LevelDebug)
}

func (b *bridge) With(fields []zapcore.Field) zapcore.Core {
	return &bridge{b.log, slices.Concat(b.fields, fields)}
}

func (b *bridge) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !b.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, b)
}

func (b *bridge) Write(e zapcore.Entry, fields []zapcore.Field) error {
	all := zapcore.NewMapObjectEncoder()
	for _, f := range slices.Concat(b.fields, fields) {
		f.AddTo(all)
	}
	b.log.Debug("the ACME client says", "state", fmt.Sprint(e.Message, " ", all.Fields))
	return nil
}

func (*bridge) Sync() error { return nil }
