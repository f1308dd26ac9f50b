package placement

import (
	"net/http"
	"testing"
	"time"

	"weir/internal/transport/web"
)

func TestNoCacheKeepsASuggestedBitRateForLong(t *testing.T) {
	var a adviser
	f := func(usual, short cacheControls) {
		t.Helper()
		for range 2 {
			resp := web.NewResponse(http.StatusOK, nil, "Cache-Control", usual.all, "CDN-Cache-Control", usual.cdn,
				"ETag", `"a"`, "Expires", web.FormatHTTPDate(time.Now().Add(time.Hour)))
			a.expireSoon(resp, time.Now())
			if got := (cacheControls{resp.Get("Cache-Control"), resp.Get("CDN-Cache-Control")}); got != short {
				t.Errorf("%q: got %q, want %q", usual, got, short)
			}
			if other := resp.Get("ETag") + resp.Get("Expires"); other != "" {
				t.Errorf("%q: other fields have %q", usual, other)
			}
		}
	}
	f(cacheControls{all: "max-age=11, immutable"}, cacheControls{all: "max-age=10"})
	f(cacheControls{all: "max-age=3, immutable"}, cacheControls{all: "max-age=3, immutable"})
	f(cacheControls{all: "max-age=60, private, immutable"}, cacheControls{all: "max-age=10, private"})
	f(cacheControls{all: "no-store"}, cacheControls{all: "no-store"})
	f(cacheControls{"max-age=1", "max-age=1"}, cacheControls{"max-age=1", "max-age=1"})
	f(cacheControls{"max-age=1", "max-age=60"}, cacheControls{all: "max-age=1"})
	f(cacheControls{}, cacheControls{all: "max-age=10"})
}
