package adapter

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// WarnEvery is how often a listener logs one kind of misbehaviour of its clients.
const WarnEvery = 5 * time.Second

// An Account is what an adapter notes of its exchanges: metrics and log.
type Account struct {
	*metrics
	Log      *slog.Logger
	level    slog.Level // of the line for each request
	Faults   faultlog.Log
	meter    *Meter
	AltSvc   string          // the Alt-Svc field of every response; "": none
	Harmless redact.Prefixes // of the paths that the log has in full
	gathered atomic.Int64    // bytes that are held for HTTP/1.0 clients
}

// A Record is the account of one exchange. It begins with the request's header
// and ends with the last byte of the answer.
type Record struct {
	Acc    *Account
	Start  time.Time
	Method string
	Path   string // as sent, or as cleaned once that is known
	Remote netip.AddrPort
	Status int   // 0: none was sent
	Bytes  int64 // of the answer's body
	Reason string
	Err    error           // why it was cut, nil if it was not
	sent   web.ByteCounter // of the response; nil: none
	flying bool            // it is counted among those under way
}

// Begin opens the record of an exchange that begins now.
func (a *Account) Begin() Record {
	r := Record{Acc: a, Start: time.Now()}
	r.Fly()
	return r
}

// Fly counts the exchange among those under way. One that is over within microseconds is not.
func (r *Record) Fly() {
	if !r.flying {
		r.flying = true
		r.Acc.InFlight.Inc()
		r.Acc.meter.busy.Add(1)
	}
}

// End closes the account. It is called once for each begin.
func (r *Record) End() { r.EndAt(time.Now()) }

// EndAt is End for callers that have just looked at the clock.
func (r *Record) EndAt(now time.Time) {
	took := now.Sub(r.Start)
	if r.flying {
		r.Acc.InFlight.Dec()
		r.Acc.meter.busy.Add(-1)
	}
	r.Acc.count(r.Method, r.Status)
	r.Acc.seconds.Observe(took.Seconds())
	r.Acc.Bytes.Add(float64(r.Bytes))
	if r.sent != nil {
		r.sent.Add(r.Bytes)
	}
	switch {
	case errors.Is(r.Err, ErrTooSlow):
		r.Acc.Slow.Inc()
	case isGone(r.Err):
		r.Acc.Gone.Inc()
	}
	ctx := context.Background()
	if !r.Acc.Log.Enabled(ctx, r.Acc.level) {
		return
	}
	attrs := make([]slog.Attr, 0, 8)
	attrs = append(attrs, slog.String("method", r.Method), slog.String("path", r.Acc.Harmless.Path(r.Path)),
		slog.Int("status", r.Status), slog.Int64("bytes", r.Bytes), slog.Duration("took", took),
		slog.String("remote", r.Remote.String()))
	if r.Reason != "" {
		attrs = append(attrs, slog.String("reason", r.Reason))
	}
	if r.Err != nil {
		attrs = append(attrs, slog.String("error", r.Err.Error()))
	}
	r.Acc.Log.LogAttrs(ctx, r.Acc.level, "request", attrs...)
}

// Caught notes a panic that was recovered while the exchange was served.
func (r *Record) Caught(v any) {
	r.Acc.Panics.Inc()
	if line := r.Acc.Faults.Any("panic"); line != nil {
		path := r.Acc.Harmless.Path(r.Path)
		line.Among(path).Error(r.Acc.Log, "panic while serving a request", "method", r.Method, "path", path,
			"panic", v, "stack", string(debug.Stack()))
	}
}

// failed notes an answer of 500: an error nobody meant for the client.
func (r *Record) failed(err error) {
	if line := r.Acc.Faults.Any("failed"); line != nil {
		path := r.Acc.Harmless.Path(r.Path)
		line.Among(path).Warn(r.Acc.Log, "request failed", "method", r.Method, "path", path, "error", err)
	}
}

// Refused notes a request that never reaches a handler, so that only the adapter can
// tell the operator. Scanners send many, so a line every few seconds has to do.
func (r *Record) Refused(err error) {
	if ok, suppressed := r.Acc.Faults.Allow("refused", WarnEvery); ok {
		r.Acc.Log.Info("request refused", "method", r.Method[:min(len(r.Method), 32)], "path", redact.Path(r.Path), "remote", r.Remote.String(),
			"status", web.StatusOf(err), "reason", web.ReasonOf(err), "error", err, "suppressed", suppressed)
	}
}

// isGone reports whether err says that it was the client who ended the exchange.
func isGone(err error) bool {
	return errors.Is(err, ErrClientGone) || errors.Is(err, ErrTooSlow) ||
		errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
}

// NewAccount returns the account of the listener called name. Loud logs each request at level Info.
func NewAccount(log *slog.Logger, loud bool, reg prometheus.Registerer, name string, meter *Meter) *Account {
	if meter == nil {
		meter = new(Meter)
	}
	a := &Account{metrics: newMetrics(reg, name), Log: logger(log), level: slog.LevelDebug, meter: meter}
	if loud {
		a.level = slog.LevelInfo
	}
	return a
}

// Took counts n bytes of the response's body that were handed to the network.
func (r *Record) Took(n int64) {
	r.Bytes += n
	r.Acc.meter.sent.Add(n)
}
