package cdn

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
)

// This file is about a CDN in front of a whole edge, through which viewers make all their requests.

// frontEvery is how often the edge looks whether such a CDN shares private responses.
const frontEvery = 30 * time.Second

// A frontWatch has what the edge has last found at its public URL.
type frontWatch struct {
	sharing atomic.Pointer[string] // the URL, if it shares private responses
}

// privateObjects have the names of the responses that a CDN's rules may take for cacheable.
func privateObjects() []string {
	return []string{privateObject + "/player_api.php", privateObject + "/index.m3u8", personalObject + "/a.m4s"}
}

func (s *Set) publicURL() string {
	if s.o.PublicURL == nil {
		return ""
	}
	return strings.TrimSuffix(s.o.PublicURL(), "/")
}

// watchFront warns only of what it has seen. An edge often cannot reach its own public URL.
func (s *Set) watchFront(ctx context.Context) {
	for range loop.OnBeat(ctx, frontEvery) {
		site := s.publicURL()
		if site == "" || isPlaceholder(site) {
			s.front.sharing.Store(nil)
			continue
		}
		s.noteFront(site, newChecker(ctx, s.o.Transport, site).sharing(privateObjects()...))
	}
}

// noteFront takes the problem of the test for private responses.
func (s *Set) noteFront(site, problem string) {
	known := s.front.sharing.Load()
	switch {
	case problem == sharesPrivate && known == nil:
		s.o.Log.Error("the CDN in front of the edge shares private responses", "url", site)
		fallthrough
	case problem == sharesPrivate:
		s.front.sharing.Store(&site)
	case problem == "", known != nil && *known != site:
		s.front.sharing.Store(nil)
	}
}

// isPlaceholder reports whether a URL has a name that is reserved for examples (RFC 2606), and so is nobody's CDN.
func isPlaceholder(site string) bool {
	u, err := url.Parse(site)
	if err != nil {
		return true
	}
	return slices.ContainsFunc([]string{".example", ".invalid", ".test", ".example.com", ".example.net", ".example.org"},
		func(suffix string) bool { return strings.HasSuffix("."+u.Hostname(), suffix) })
}

func (s *Set) checkFront(ctx context.Context, site string) api.CDNCheck {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	c := newChecker(ctx, s.o.Transport, site)
	first := c.get(publicObject + "/first.m4s")
	if !c.record("An edge responds", first.problem()) {
		return c.result
	}
	sharing := c.sharing(privateObjects()...)
	if site == s.publicURL() {
		s.noteFront(site, sharing)
	}
	c.record("Private responses are not shared", sharing)
	c.record("The query reaches the edge, and is in the cache key", c.queries())
	c.record("POST reaches the edge", c.posts())
	c.record("Viewers' header fields reach the edge", c.fields())
	c.record("Errors are not kept", c.keptErrors())
	warning := ""
	if !first.Delegates { // such a cache stores only real segments
		warning = c.uncached()
	}
	c.advise("Free segments are cached", warning)
	return c.result
}

func (c *checker) queries() string {
	for _, query := range []string{firstQuery, secondQuery} {
		switch r := c.get(publicObject + "/index.m3u8?" + query); {
		case !r.isFromEdge():
			return r.problem()
		case r.Query == "":
			return "it drops the query, so logins fail and catch-up plays live: have it forward all query strings"
		case r.Query != query:
			return "it leaves the query out of its cache key, so catch-up plays live: add all query strings to the key"
		}
	}
	return ""
}

func (c *checker) posts() string {
	switch r := fetch(c.ctx, c.transport, call{method: http.MethodPost, url: c.url(c.dir + privateObject + "/login")}); {
	case r.err != nil:
		return r.problem()
	case r.Method != http.MethodPost:
		return "it does not pass POST on, so viewers cannot log in to the app: allow all HTTP methods"
	}
	return ""
}

func (c *checker) fields() string {
	sent := viewersFields()
	r := fetch(c.ctx, c.transport, call{url: c.url(c.dir + privateObject + "/fields.json"), fields: sent})
	if !r.isFromEdge() {
		return r.problem()
	}
	lost := slices.DeleteFunc(slices.Sorted(maps.Keys(sent)), func(name string) bool { return slices.Contains(r.Fields, name) })
	if len(lost) == 0 {
		return ""
	}
	return fmt.Sprintf("it drops or replaces %s, by which the edge admits viewers and tells their devices apart: have it forward all viewers' headers",
		strings.Join(lost, ", "))
}

func (c *checker) uncached() string {
	for _, name := range []string{".m4s", ".ts"} {
		if repeats, _ := c.repeats(cacheTries, func(int) reply { return c.get(publicObject + "/a" + name) }); !repeats {
			return "it does not cache " + name + ", so it saves the edges nothing: if it is meant to, make that extension cacheable"
		}
	}
	return ""
}
