package contentkey

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

func TestTheCacheIsBoundedAndKeepsWhatIsInUse(t *testing.T) {
	var c Cache[int, int]
	for i := range 5 * generation {
		c.Put(i, i)
		if _, ok := c.Get(0); !ok {
			t.Fatalf("the key in use is gone after %d others", i)
		}
	}
	if n := len(c.recent) + len(c.old); n > 2*generation {
		t.Errorf("%d keys", n)
	}
}

func FuzzRespond(f *testing.F) {
	f.Add("/live/news/"+LicenseName, `{"kids":["AQAAAAAAAAAAAAAAAAAAAA"],"type":"temporary"}`)
	f.Add("/vod/sintel/hd/"+Name(ID{1}), "")
	f.Fuzz(func(t *testing.T, path, body string) {
		req := &web.Request{Method: http.MethodGet, Path: path, Body: strings.NewReader(body)}
		if body != "" {
			req.Method = http.MethodPost
		}
		if !Is(path) {
			return
		}
		asked := 0
		resp, err := Respond(t.Context(), req, func(context.Context, ID) (Found, error) { asked++; return Found{}, nil })
		if asked > maxIDs || (err == nil) != (asked > 0) || err == nil && resp.Get("Cache-Control") != "private, no-store" {
			t.Errorf("%d keys: %v, %v", asked, resp, err)
		}
	})
}
