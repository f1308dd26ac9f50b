package purge

import (
	"context"
	"net/http"
	"testing"

	"weir/cache"
	"weir/edge/cluster"
	"weir/internal/web"
)

// What an edge tells the others is what they apply.
func TestPayloadKeepsThePurge(t *testing.T) {
	for _, want := range []purge{{scope: everything}, {byURL, "/live/a.ts\nx=1", true}, {byPrefix, "/live/", false}, {byTag, "show-7", false}, {byChannel, "news", true}} {
		if got, err := parsePurge(want.payload()); got != want || err != nil {
			t.Errorf("%+v became %+v: %v", want, got, err)
		}
	}
}

// A later version purges by something that this one does not know: it purges everything, rather than
// to serve what should be gone.
func TestUnknownScopePurgesEverything(t *testing.T) {
	c, err := cache.New(cache.Options{Bytes: 16 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	query := cache.Query{Key: "/live/a.ts", Class: cache.Segment}
	fills := 0
	get := func() {
		t.Helper()
		o, _, err := c.Get(t.Context(), query, func(context.Context, *cache.Object) (*web.Response, error) {
			fills++
			return web.NewResponse(http.StatusOK, web.Bytes([]byte("media")), "Cache-Control", "max-age=60"), nil
		})
		if err != nil {
			t.Fatal(err)
		}
		o.Release()
	}
	get()
	get()
	if fills != 1 {
		t.Fatalf("%d requests upstream before the purge", fills)
	}
	a := NewApplier(ApplierOptions{Cache: c})
	a.Apply(cluster.Record{Node: "e2", Kind: RecordKind, Payload: []byte{0, byte(purgeScopes), 'x'}})
	get()
	if fills != 2 {
		t.Errorf("%d requests upstream after the purge", fills)
	}
}
