package origin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// While a disk stalls, what waits for it in all channels together leaves live its memory: no
// upload is refused, and all that is pushed is listed.
func TestStalledDiskLeavesMemoryForLive(t *testing.T) {
	tier.Long(t)
	const memory = 48 << 20
	onDisk(t, 51, Options{Memory: memory, Defaults: Channel{Window: 12 * time.Second, Retention: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		var es []*bench.Encoder
		for _, name := range []string{"c", "d", "e", "f"} {
			e, err := bench.NewEncoder(bench.EncoderOptions{Continuous: true, Channel: name, Ingest: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return m.o.Ingest().Serve(ctx, req)
			})})
			if err != nil {
				t.Fatal(err)
			}
			es = append(es, e)
		}
		step := func() {
			for _, e := range es {
				if err := e.Step(m.Context()); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(bench.ClipSegment)
			synctest.Wait()
		}
		for range 10 {
			step()
		}
		m.disk.Stall()
		for range 150 {
			step()
			if n := m.metric("weir_store_queue_bytes"); n > memory/4*1.1 {
				t.Fatalf("%v bytes wait of %d that there may be", n, memory)
			}
		}
	})
}
