package origin

import (
	"context"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/wire"
)

// Over a real connection: an upload that is slowed down is not taken for one that stalled, and
// is answered 200 in the end.
func TestASlowedUploadIsNotAStalledOne(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	t.Parallel()
	r := newRig(t, limited(Limits{Rate: 20_000})) // each read of 32 KiB is followed by a pause of 1.6 s
	n, err := wire.NewNet(wire.NetOptions{Handler: r.o.Ingest(), BeforeBody: r.o.BeforeBody, ProgressTimeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = n.Serve(ln) }()
	defer func() {
		ctx, stop := context.WithTimeout(context.Background(), 5*time.Second)
		defer stop()
		_ = n.Shutdown(ctx)
		r.close()
	}()
	began := time.Now()
	req, err := http.NewRequestWithContext(t.Context(), "PUT", "http://"+ln.Addr().String()+small+"c/x.ts", strings.NewReader(strings.Repeat("x", 270_000)))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	took := time.Since(began)
	if resp.StatusCode != 200 || took < 1500*time.Millisecond {
		t.Errorf("13.5 s of media: %d after %v", resp.StatusCode, took)
	}
	tier.AtMost(t, "slowed upload", took, 5*time.Second)
}
