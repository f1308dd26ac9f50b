package adapter

import (
	"context"
	"io"
	"testing"

	"weir/internal/transport/web"
)

// pouring is a body from a network that has n bytes and does not say so.
type pouring struct {
	web.Body
	n int
}

func (pouring) Len() int64 { return -1 }

func (p pouring) Drain(_ context.Context, w io.Writer) (done int64, err error) {
	piece := make([]byte, 1<<20)
	for int(done) < p.n && err == nil {
		var n int
		n, err = w.Write(piece[:min(len(piece), p.n-int(done))])
		done += int64(n)
	}
	return done, err
}

// A proxy that speaks HTTP/1.0 opens connection after connection for what has no length: what is held
// for them has a bound, and is given back with each answer.
func TestWhatIsHeldForOldClientsIsBounded(t *testing.T) {
	r := &Record{Acc: &Account{}, Method: "GET"}
	ask := func(n, want int) *web.Response {
		t.Helper()
		resp := Settle(r, t.Context, true, web.NewResponse(200, pouring{web.String(""), n}))
		if resp.Status != want || want == 200 && resp.Body.Len() != int64(n) {
			t.Errorf("%d bytes: %d with %d, want %d", n, resp.Status, resp.Body.Len(), want)
		}
		return resp
	}
	ask(mostGathered+1, 502)
	r.Acc.gathered.Store(allGathered - 3<<20) // others have so much
	first := ask(2<<20, 200)
	if resp := ask(2<<20, 503); resp.Get("Retry-After") == "" {
		t.Error("nobody says when to come back")
	}
	first.Close()
	ask(2<<20, 200).Close()
	if n := r.Acc.gathered.Load(); n != allGathered-3<<20 {
		t.Errorf("%d bytes are counted as held for nobody", n-(allGathered-3<<20))
	}
}
