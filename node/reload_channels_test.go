package node

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"weir/node/config"
)

// A running channel keeps its window and DVR, so each reload asks for a restart for as long as the file says
// otherwise. A channel that has not begun gets its entry at once.
func TestReloadReportsWhatRunningChannelsKeep(t *testing.T) {
	file := originConfig()
	file.Admin.Token = adminToken
	file.Encoder.FFmpeg = "no-such-program"
	entry := func(window time.Duration, input ...string) config.Channel {
		c := file.Channels.Defaults
		c.Window, c.Input = window, input
		return c
	}
	type entries = map[string]config.Channel
	film := entry(40 * time.Second)
	file.Channels.Named = entries{"film": film}
	n := startOrigin(t, file, func(o *Options[config.Origin]) { o.Reread = func() (*config.Origin, error) { return file, nil } })
	pushClip(t, n.Addrs().Ingest, "", "news")
	pushClip(t, n.Addrs().Ingest, "", "film")
	f := func(named entries, restart ...string) {
		t.Helper()
		next := *file
		next.Channels.Named = named
		file = &next
		for i := range 2 {
			done, err := n.Reload()
			if pending := n.counter(t, "weir_node_pending_restart"); err != nil || !slices.Equal(done.Restart, restart) || int(pending) != len(restart) {
				t.Errorf("reload %d: %v need a restart (the metric says %v), want %v; %v", i+1, done.Restart, pending, restart, err)
			}
		}
	}
	f(entries{"film": film, "news": entry(50 * time.Second)}, "channels.news.window")
	f(entries{"film": film})
	f(entries{}, "channels.film.window")
	f(entries{"film": film, "sport": entry(50 * time.Second), "talk": entry(50*time.Second, "test")})
	f(entries{"film": film, "news": entry(50*time.Second, "test")}, "channels.news.window")
	f(entries{"film": film})

	if code, body := ask(t, http.MethodDelete, "http://"+n.Addrs().Admin+"/api/v1/channels/news", "Authorization", "Bearer "+adminToken); code/100 != 2 {
		t.Fatal(code, body)
	}
	f(entries{"film": film, "news": entry(50 * time.Second)}) // a removed channel can only begin anew
}
