package apps

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"testing"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/transport/web"
)

// A child cannot watch a programme for adults while an origin, or the origin and the edge, restart.
func TestAgesOutlastAnOriginsRestart(t *testing.T) {
	r, file := newRig(t), filepath.Join(t.TempDir(), "lineup.json.gz")
	start := func() *Follower { return NewFollower(r, file, slog.New(slog.DiscardHandler)) }
	f := start()
	receives := func(fields, want string) {
		t.Helper()
		text := fmt.Sprintf(`{"channels": [{"dir": "/live/listed/", "id": 1, %s}], "videos": [], "hidden": {%q: {%[1]s}}}`,
			fields, lineup.Digest("/live/hidden/"))
		r.origin = web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, web.String(lineuptest.Documents(text)[req.Path]), "Weir-Catalog", "1"), nil
		})
		if err := f.refresh(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, dir := range []string{"/live/listed/", "/live/hidden/"} {
			if got := fmt.Sprint(f.Load().Find(dir).Stricter); got != want {
				t.Errorf("%s after %s: got %s, want %s", dir, fields, got, want)
			}
		}
	}
	receives(`"stricter": [{"start": 10, "end": 20, "age": 18}]`, "[{10 20 18}]")
	receives(`"ages_loading": true`, "[{10 20 18}]")
	f = start()
	receives(`"ages_loading": true, "stricter": [{"start": 10, "end": 20, "age": 18}, {"start": 30, "end": 40, "age": 12}]`, "[{10 20 18} {30 40 12}]")
	receives(`"stricter": [{"start": 30, "end": 40, "age": 12}]`, "[{30 40 12}]")
}
