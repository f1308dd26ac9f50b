package adapter

import (
	"context"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

type failingSink struct{ err error }

func (s failingSink) Send([]byte) error { return s.err }
func (s failingSink) Flush() error      { return nil }

// Viewers who leave or whose token expires must not raise an alert.
func TestOnlyAFailingBodyCountsAsCut(t *testing.T) {
	f := func(sent string, length int64, ofBody, ofClient error, known, unknown float64) {
		t.Helper()
		w, body := spool.NewSlab(spool.SlabOptions{}).New(0)
		if length >= 0 {
			w.SetLen(length)
		}
		_, _ = w.Write([]byte(sent))
		w.Abort(ofBody)
		r := NewAccount(nil, false, nil, "viewers", nil).Begin()
		resp := Settle(&r, t.Context, false, web.NewResponse(200, body))
		defer resp.Close()
		_ = Pump(t.Context(), &r, resp.Body, resp.Body.Len(), failingSink{ofClient})
		k, u := testutil.ToFloat64(r.Acc.cutKnown), testutil.ToFloat64(r.Acc.cutUnknown)
		if k != known || u != unknown {
			t.Errorf("counted %v of known and %v of unknown length, want %v and %v", k, u, known, unknown)
		}
	}
	f("half", 8, syscall.EIO, nil, 1, 0)
	f("", 8, syscall.EIO, nil, 1, 0)
	f("half", 8, syscall.ECONNRESET, nil, 1, 0) // by the origin
	f("half", -1, syscall.EIO, nil, 0, 1)
	f("half", 8, syscall.EIO, syscall.EPIPE, 0, 0)
	f("half", 8, context.Canceled, nil, 0, 0)
	f("half", 8, web.Errorf(403, "the token has expired"), nil, 0, 0)
}
