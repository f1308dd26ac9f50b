package node

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// startWithStore starts an origin of a pair that can keep rights. more is a further line of its config.
func (s *pairSite) startWithStore(more string) {
	s.t.Helper()
	s.store, s.more = ", dir: store, keep_free: 16MiB", more
	s.start(pairKey)
}

func (s *pairSite) limit(channel string) {
	s.t.Helper()
	if _, err := s.SetRights(s.t.Context(), "channels", channel, api.RightsRequest{Countries: []string{"DE"}}); err != nil {
		s.t.Fatal(err)
	}
}

// isBarred reports whether an edge refuses a path to a viewer who is in no country.
func isBarred(t *testing.T, e *running, path string) bool {
	t.Helper()
	status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+path)
	return status == http.StatusForbidden && strings.HasPrefix(text, "territory")
}

// The origin that stops has news limited by the API, and sport by its config file alone.
func TestRightsHoldWhenTheirOriginOfAPairStops(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const news, sport = "/live/news/index.m3u8", "/live/sport/index.m3u8"
	a, b := newPairSites(t)
	a.startWithStore("rights: [{channels: sport, countries: DE}]")
	b.startWithStore("")
	eventually(t, "the pair is in sync", func() bool { _, s := a.readiness(); return s.Peer.State == "in_sync" })
	pushClip(t, b.Addrs().Ingest, "", "news")
	origins := []string{"http://" + a.Addrs().Viewers, "http://" + b.Addrs().Viewers}
	cfg := edgeConfig(origins...)
	cfg.Cluster.StateDir = t.TempDir()
	e := startEdge(t, cfg)
	a.limit("news")
	eventually(t, "the edge has both limits", func() bool { return isBarred(t, e, news) && isBarred(t, e, sport) })
	eventually(t, "the peer has the setting", func() bool { r, _ := b.Rights(t.Context(), "channels", "news"); return r.Limited })

	a.halt()
	holds := func(later string) {
		t.Helper()
		b.limit(later)
		eventually(t, "the edge follows the peer", func() bool { return isBarred(t, e, "/live/"+later+"/index.m3u8") })
		if !isBarred(t, e, news) || !isBarred(t, e, sport) {
			t.Error("a limit has ended with its origin")
		}
	}
	holds("first")
	e.stop()
	if err := e.wait(t); err != nil {
		t.Fatal(err)
	}
	e = startEdge(t, cfg)
	holds("second")
	if !isBarred(t, startEdge(t, edgeConfig(origins...)), news) {
		t.Error("a new edge serves the channel everywhere")
	}
	if _, err := b.ResetRights(t.Context(), "channels", "news"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the peer lifts the limit", func() bool { return !isBarred(t, e, news) })
}

// Players that have the playlist of a removed asset still get its media, and a removed channel leaves recordings behind.
func TestWhatWasRemovedKeepsItsLimit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := loneSite(t)
	s.operated("channels: {news: {dvr: 1h}, copy: {on_air: false, input: 'http://localhost/live/news/index.m3u8'}}")
	pushClip(t, s.Addrs().Ingest, "", "news")
	eventually(t, "an asset is cut", func() bool {
		_, err := s.MakeAsset(t.Context(), api.AssetRequest{Asset: "bulletin", Channel: "news", End: time.Now().Add(time.Minute)})
		return err == nil
	})
	if err := s.RemoveAsset(t.Context(), "bulletin"); err != nil {
		t.Fatal(err)
	}
	limitedByNews := func(kind, name string) {
		t.Helper()
		if r, err := s.Rights(t.Context(), kind, name); err != nil || !r.Limited || strings.Join(r.From, " ") != "/live/news" {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
	s.limit("news")
	limitedByNews("videos", "bulletin")

	eventually(t, "the input is noted", func() bool {
		r, _ := s.origin.Components().Records.Get(t.Context(), "inputs", "/live/copy")
		return r.Value != nil
	})
	s.halt()
	s.operated()
	limitedByNews("channels", "copy")
}

// The proxy hides the directory, so only the origin's responses tell the edge of the limit.
func TestAnEdgeBehindAProxyServesNoLimitedTitle(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.startWithStore("rights: [{channels: news, countries: DE}]")
	b.startWithStore("")
	eventually(t, "the pair is in sync", func() bool { _, s := a.readiness(); return s.Peer.State == "in_sync" })
	pushClip(t, a.Addrs().Ingest, "", "news")
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.Addrs().Viewers})
	mux := http.NewServeMux()
	mux.Handle("/live/", forward)
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)
	e := startEdge(t, edgeConfig(proxy.URL))
	eventually(t, "the edge withholds the channel", func() bool {
		status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/live/news/index.m3u8")
		if status == http.StatusOK {
			t.Fatal("the channel plays everywhere")
		}
		return strings.HasPrefix(text, "rights_loading")
	})
}
