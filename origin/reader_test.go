package origin

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// Viewers of the past who are slow, or mean it, cannot take live its memory, and keep no other viewer out.
func TestDVRViewersHaveBoundedMemory(t *testing.T) {
	tier.LongIfRaced(t)
	const memory = 8 << 20
	onDisk(t, 71, Options{Memory: memory, Defaults: Channel{Window: 12 * time.Second, Retention: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true})
		m.run(e, 120)
		p := m.past(at(time.Now().Add(-4*time.Minute), time.Now().Add(-20*time.Second)))
		var slow []*web.Response
		for _, s := range p.Segments {
			req := &web.Request{Method: "GET", Path: "/live/c/180p/" + s.URI[len("../../180p/"):]}
			resp, err := m.o.Viewers().Serve(m.Context(), req)
			if err != nil {
				t.Fatal(err)
			}
			slow = append(slow, resp)
			if n := m.o.inUse(); n > memory*3/4 {
				t.Fatalf("%d bytes are in use of %d", n, memory)
			}
		}
		if _, piecewise := slow[len(slow)-1].Body.(web.Drainer); !piecewise {
			t.Errorf("%d viewers did not use up their share", len(slow))
		}
		m.run(e, 10)
		for _, resp := range slow {
			resp.Close()
		}
		m.past(at(time.Now().Add(-4*time.Minute), time.Now().Add(-20*time.Second)))
	})
}
