package edge

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
)

// When the encoder stalls, the 503 responses to waiting viewers are counted apart from others, so that
// the operator looks in the right place.
func TestEncoderStallsAreCountedApartFromErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(text, target string, want float64) {
			t.Helper()
			e := newEdge(t, Options{}, &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
				time.Sleep(6 * time.Second)
				return web.NewResponse(503, web.String(text), "Cache-Control", "no-store", "Retry-After", "2"), nil
			}})
			if g := get(t, e, target); g.Status != 503 {
				t.Errorf("%s: %d", target, g.Status)
			}
			if n := testutil.ToFloat64(e.router.defaultRoute.reply.metrics.stalled); n != want {
				t.Errorf("%s, %q: counted %v times, want %v", target, text, n, want)
			}
		}
		f("no_new_segment: segment 7: nothing new within 6s\n", "/l/i.m3u8?_HLS_msn=7", 1)
		f("busy: come back\n", "/l/i.m3u8?_HLS_msn=7", 0)
		f("busy: come back\n", "/l/i.m3u8", 0)
	})
}

// The 503 of an origin across the network is passed through: its body can be read only once, and belongs
// to the viewer.
func TestEncoderStallIsCountedWhileTheBodyIsPassedThrough(t *testing.T) {
	const text = "no_new_segment: segment 7: nothing new within 6s\n"
	e := newEdge(t, Options{}, &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(503, &onceBody{Body: web.String(text), from: strings.NewReader(text)}, "Cache-Control", "no-store"), nil
	}})
	if g := get(t, e, "/l/i.m3u8?_HLS_msn=7"); g.Status != 503 || g.text != text {
		t.Errorf("%d %q, want 503 and what the origin sent", g.Status, g.text)
	}
	if n := testutil.ToFloat64(e.router.defaultRoute.reply.metrics.stalled); n != 1 {
		t.Errorf("counted %v times, want once", n)
	}
}

// onceBody can be drained once, and nothing else, as the body of a response from the network.
type onceBody struct {
	web.Body // for Len and Close
	from     io.Reader
	used     bool
}

func (b *onceBody) View(int64) ([]byte, web.State) {
	b.used = true // the bytes are still to come
	return nil, web.Open
}

func (b *onceBody) Drain(_ context.Context, w io.Writer) (int64, error) {
	if b.used {
		panic("Drain of a body in use")
	}
	b.used = true
	return io.Copy(w, b.from)
}
