package purge

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"weir/cache"
	"weir/edge/cluster"
	"weir/internal/transport/web"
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

// No edge logs a password that a purged URL has in a form which weir does not know.
func TestThePurgesLogShowsOnlyWhatIsHarmless(t *testing.T) {
	c, err := cache.New(cache.Options{Bytes: 16 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for want, p := range map[string]purge{
		"/live/***/12.m3u8":     {scope: byURL, value: "/live/ann/tulips/12.m3u8"},
		"/live/news/index.m3u8": {scope: byURL, value: "/live/news/index.m3u8\npassword=tulips"},
		"/***":                  {scope: byPrefix, value: "/ann/tulips"},
		"/vod/sintel/":          {scope: byPrefix, value: "/vod/sintel/"},
		"show-7":                {scope: byTag, value: "show-7"},
	} {
		var log strings.Builder
		a := NewApplier(ApplierOptions{Cache: c, Log: slog.New(slog.NewTextHandler(&log, nil))})
		a.Apply(cluster.Record{Node: "e2", Kind: RecordKind, Payload: p.payload()})
		if !strings.Contains(log.String(), " value="+want+" ") || strings.Contains(log.String(), "tulips") {
			t.Errorf("the log has %s, want %s", &log, want)
		}
	}
}
