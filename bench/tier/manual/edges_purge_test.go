package manual

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

// Each command of the page takes its objects from both edges, and leaves the others there.
func TestEachPurgeReachesItsScopeOnAllEdges(t *testing.T) {
	On(t, "docs/purge.md", func(m *Machine) {
		var version atomic.Int64
		ln, err := net.Listen("tcp", ":8080")
		m.Must(err)
		origin := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "max-age=3600")
			if r.URL.Path == "/poster.jpg" {
				w.Header().Set("Cache-Tag", "posters,show-7")
			}
			fmt.Fprint(w, version.Load())
		})}
		go origin.Serve(ln) // until Close
		defer origin.Close()
		m.Edges(2, "playlists: {read: false}")
		m.Sh("export WEIR_TOKEN=" + AdminToken) // the config is not in /etc/weir, where the command would find the token

		paths := []string{"/live/news/index.m3u8", "/live/news/a.ts", "/vod/sintel/a.ts", "/vod/sintel2/a.ts", "/poster.jpg"}
		reaches := map[string][]string{"url": paths[:1], "channel": paths[:2], "prefix": paths[2:3], "tag": paths[4:], "everything": paths}
		served := func() map[string]string {
			all := map[string]string{}
			for _, edge := range []string{"edge1", "edge2"} {
				for _, path := range paths {
					all[edge+" "+path] = m.Get("http://" + edge + ":8090" + path)
				}
			}
			return all
		}
		block, before := m.Block("sh", "weir purge url"), served()
		for line := range strings.Lines(block.Text) {
			version.Add(1)
			m.Sh(line)
			after := served()
			for key := range after {
				want := slices.Contains(reaches[strings.Fields(line)[3]], strings.Fields(key)[1])
				if got := after[key] != before[key]; got != want {
					m.Errorf("%s%s is fetched again: %t, want %t", line, key, got, want)
				}
			}
			before = after
		}
		m.Contains(m.Run(block), "edge1", "edge2", "show-7", "/vod/sintel")
	})
}
