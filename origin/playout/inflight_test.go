package playout

import (
	"net/http"
	"path"
	"testing"
	"time"

	"weir/internal/transport/web"
)

// Clients that stall share one copy of a segment, hold no more than the limit, and get their bytes when they go on.
func TestStalledViewersHoldBoundedMemory(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.mixed()
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b")
		s.look()
		s.inFlight.Limit = 2000
		stalled := map[*web.Response]string{}
		for i, x := range s.lists[hd].Segments {
			file := path.Join(hd, x.URI)
			want := s.text(file)
			for range 3 {
				resp, err := s.Viewers(nil).Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/live/tv/" + file})
				if err != nil {
					t.Fatal(err)
				}
				stalled[resp] = want
			}
			if _, kept, bytes := s.inFlight.Held(); i == 0 && kept != 1 || bytes > s.inFlight.Limit {
				t.Fatalf("after segment %d: %d copies of %d bytes", i, kept, bytes)
			}
		}
		if sent, kept, _ := s.inFlight.Held(); kept == sent {
			t.Error("no segment was dropped")
		}
		for resp, want := range stalled {
			if got, err := web.ReadAll(t.Context(), resp.Body, 1<<20); string(got) != want || err != nil {
				t.Errorf("%q, %v, want %q", got, err, want)
			}
			resp.Close()
		}
		if sent, _, bytes := s.inFlight.Held(); bytes != 0 || sent != 0 {
			t.Errorf("%d segments of %d bytes are left", sent, bytes)
		}
	})
}
