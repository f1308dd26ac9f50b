package origin

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// listed reports whether a field's list of names has one.
func listed(list, name string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(s string) bool { return strings.EqualFold(strings.TrimSpace(s), name) })
}

// A player on a page of another host reads whatever the origin answers, errors too: without
// that it sees a status 0, which hls.js does not retry. Caches keep one answer for all pages.
func TestPagesOfOtherHostsReadEveryAnswer(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.put("x0.ts", "0123456789")
		r.put("index.m3u8", list(0, "x0.ts"))
		m := r.media("main")
		uri := "/live/c/main/" + m.Segments[0].URI
		f := func(method, path string, status int, header ...string) {
			t.Helper()
			path, query, _ := strings.Cut(path, "?")
			resp, err := r.o.Viewers().Serve(r.Context(), &web.Request{Method: method, Path: path, Query: query,
				Header: web.NewHeader(append(header, "Origin", "https://player.example")...)})
			if err != nil {
				resp = web.ErrorResponse(err)
			}
			defer resp.Close()
			h := resp.Flatten()
			if resp.Status != status || h.Joined("Access-Control-Allow-Origin") != "*" || h.Has("Access-Control-Allow-Credentials") {
				t.Errorf("%s %s: %d %v", method, path, resp.Status, h)
			}
			if listed(h.Joined("Vary"), "Origin") {
				t.Errorf("%s %s: caches keep an answer for each page: Vary: %s", method, path, h.Joined("Vary"))
			}
			for _, name := range []string{"Age", "Date", "ETag", "Content-Length", "Content-Range", "Retry-After"} {
				if !listed(h.Joined("Access-Control-Expose-Headers"), name) {
					t.Errorf("%s %s: %d does not expose %s", method, path, resp.Status, name)
				}
			}
		}
		f("GET", "/live/c/main/index.m3u8", 200)
		f("GET", "/live/c/main/index.m3u8", 200, "Accept-Encoding", "gzip")
		f("GET", "/live/c/main/index.m3u8?_HLS_msn=x", 400)
		f("GET", "/live/c/main/index.m3u8?_HLS_msn="+strconv.FormatUint(m.MediaSequence+1, 10), 503)
		f("GET", uri, 200)
		f("HEAD", uri, 200)
		f("GET", uri, 206, "Range", "bytes=2-4")
		f("GET", uri, 206, "Range", "bytes=0-1,4-5")
		f("GET", uri, 416, "Range", "bytes=99-")
		f("GET", uri, 304, "If-None-Match", `"`+m.Segments[0].URI+`"`)
		f("GET", uri, 412, "If-Match", `"x"`)
		f("GET", "/live/c/main/none.ts", 404)
		f("GET", "/live/none/index.m3u8", 404)
		f("GET", "/vod/none/index.m3u8", 404)
		f("POST", uri, 405)
	})
}

// Before it sends CMCD or a key in a field of its own a browser asks whether it may, without
// either: who guards the origin must not stand in the way.
func TestBrowsersAskBeforeTheySendFields(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		keys := Access{Mode: AccessPullKey, Keys: func() []string { return []string{"one"} }}
		for _, a := range []Access{{}, keys} {
			resp, err := a.Guard(r.o.Viewers()).Serve(r.Context(), &web.Request{Method: "OPTIONS", Path: "/live/c/main/index.m3u8",
				Header: web.NewHeader("Origin", "https://player.example", "Access-Control-Request-Method", "GET", "Access-Control-Request-Headers", "authorization,range")})
			if err != nil {
				t.Fatal(err)
			}
			if resp.Status != 204 || resp.Get("Access-Control-Allow-Origin") != "*" || resp.Get("Access-Control-Max-Age") != "7200" {
				t.Errorf("%s: %d %v", a.Mode, resp.Status, resp.Header)
			}
			for _, name := range []string{"Authorization", "Weir-Pull-Key", "Range", "If-None-Match", "CMCD-Object", "CMCD-Request", "CMCD-Session", "CMCD-Status"} {
				if !listed(resp.Get("Access-Control-Allow-Headers"), name) {
					t.Errorf("%s: %s is not allowed", a.Mode, name)
				}
			}
			for _, name := range []string{"GET", "HEAD"} {
				if !listed(resp.Get("Access-Control-Allow-Methods"), name) {
					t.Errorf("%s: %s is not allowed", a.Mode, name)
				}
			}
		}
		_, err := keys.Guard(r.o.Viewers()).Serve(r.Context(), &web.Request{Method: "GET", Path: "/live/c/main/index.m3u8"})
		if resp := web.ErrorResponse(err); resp.Status != 403 || resp.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("without the key: %d %v", resp.Status, resp.Header)
		}
	})
}

// Where an address is the key, a page that somebody opens at such an address gets nothing to
// read: it could be anybody's.
func TestAnAddressOpensNothingToPages(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.put("x0.ts", "0")
		r.put("index.m3u8", list(0, "x0.ts"))
		h := Access{Mode: AccessCIDR, CIDRs: func() []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")} }}.Guard(r.o.Viewers())
		f := func(method, path, from string, status int) {
			t.Helper()
			resp, err := h.Serve(r.Context(), &web.Request{Method: method, Path: path, Remote: netip.MustParseAddrPort(from)})
			if err != nil {
				resp = web.ErrorResponse(err)
			}
			defer resp.Close()
			if flat := resp.Flatten(); resp.Status != status || flat.Has("Access-Control-Allow-Origin") {
				t.Errorf("%s %s: %d %v", method, path, resp.Status, flat)
			}
		}
		f("GET", "/live/c/main/index.m3u8", "10.1.2.3:4", 200)
		f("GET", "/live/c/none", "10.1.2.3:4", 404)
		f("POST", "/live/c/main/index.m3u8", "10.1.2.3:4", 405)
		f("OPTIONS", "/live/c/main/index.m3u8", "10.1.2.3:4", 204)
		f("GET", "/live/c/main/index.m3u8", "192.0.2.1:4", 403)
	})
}
