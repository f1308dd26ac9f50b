package origins

import (
	"context"
	"log/slog"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/media"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

// sends is a peer whose responses have that scheme.
type sends string

func (s sends) Fetch(context.Context, *request.Request, *cache.Object) (request.Answer, error) {
	return request.Answer{Response: web.NewResponse(http.StatusOK, nil, media.EncryptionField, string(s))}, nil
}

// An edge purges a title once for each change, also over a restart, and then takes no clear copy from a peer or an origin that
// does not know of the change.
func TestAChangeOfEncryptionPurgesOnceAndKeepsClearCopiesOut(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ENCRYPTED")
	var purged []string
	var o *Stage
	start := func() {
		o = New(Options{Encrypted: &Encrypted{File: file, Strip: "/tv", Log: slog.New(slog.DiscardHandler),
			Purge: func(p cache.Purge) error { purged = append(purged, p.Value); return nil }}})
	}
	hears := func(said []directory.Encrypted, want ...string) {
		t.Helper()
		purged = nil
		o.opts.Encrypted.follow(func() []directory.Encrypted { return said })
		slices.Sort(purged)
		if !slices.Equal(purged, want) {
			t.Errorf("%v purges %q, want %q", said, purged, want)
		}
	}
	takes := func(path string, from sends, want bool) {
		t.Helper()
		if _, err := o.Guard(from).Fetch(t.Context(), &request.Request{Target: request.Target{Path: path}}, nil); (err == nil) != want {
			t.Errorf("%s with %q: %v", path, from, err)
		}
	}
	news := directory.Encrypted{"/live/news": "cbcs"}
	start()
	hears([]directory.Encrypted{nil})
	hears([]directory.Encrypted{news, nil}, "/tv/live/news", "weir-channel-news")
	hears([]directory.Encrypted{nil, news})
	hears(nil) // no origin responds
	start()
	takes("/tv/live/news/hd/1.m4s", "", false)
	takes("/tv/live/news/hd/1.m4s", "cbcs", true)
	takes("/tv/live/news2/hd/1.m4s", "", true)
	hears([]directory.Encrypted{news})
	hears([]directory.Encrypted{{"/live/news": "cenc", "/vod/": "cbcs", "/vod/trailer": ""}}, "/tv/live/news", "/tv/vod/", "weir-channel-news")
	takes("/tv/vod/sintel/1.m4s", "", false)
	takes("/tv/vod/trailer/1.m4s", "", true)
	hears([]directory.Encrypted{{"/vod/": "cbcs"}}, "/tv/live/news", "/tv/vod/trailer", "weir-channel-news")
	takes("/tv/live/news/hd/1.m4s", "", true)
}

// A single origin is asked for its directory only if it is one of weir. After a refusal, as of a pull key that was being
// changed, the edge must not miss what is encrypted for an hour.
func TestOnlyAnOriginOfWeirIsAskedForItsDirectoryAndAgainAfterARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		origin := request.Origin{Name: "origin1", Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			asked.Add(1)
			return web.NewResponse(http.StatusForbidden, nil), nil
		})}
		o := New(Options{List: func() []request.Origin { return []request.Origin{origin} }})
		go o.directories.run(t.Context())
		for i, from := range []sends{"", "cbcs"} {
			if _, err := o.Guard(from).Fetch(t.Context(), &request.Request{}, nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(retryUnknown * 3 / 2)
			if int(asked.Load()) != 2*i {
				t.Errorf("%d requests after a response with %q", asked.Load(), from)
			}
		}
	})
}
