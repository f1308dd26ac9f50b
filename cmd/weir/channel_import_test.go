package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weir/internal/protocol/lineup"
	"weir/node/config"
)

// An operator imports a provider's list, and again after its tokens and order have changed.
func TestAListIsImportedAndUpdated(t *testing.T) {
	dir := t.TempDir()
	stored := filepath.Join(dir, "channels.json")
	a, channel := operate(t, func(c *config.Origin) {
		c.Encoder.FFmpeg, c.Encoder.ChannelsFile, c.Ingest.MaxChannels = "/nonexistent", stored, 4
		own := c.Channels.Defaults
		own.Input = []string{"test"}
		c.Channels.Named = map[string]config.Channel{"own": own}
	})
	provider := httptest.NewServer(http.FileServer(http.Dir(dir)))
	defer provider.Close()
	token := adminTokenFile(t)
	imports := func(entries []string, flags string, wantCode int, want ...string) {
		t.Helper()
		list := strings.ReplaceAll(strings.Join(entries, "\n"), "HOST", provider.URL)
		if err := os.WriteFile(filepath.Join(dir, "list.m3u"), []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
		code, out, errs := weir(t, "", strings.Fields("channel import "+provider.URL+"/list.m3u?password=hunter2 --admin http://"+a.Admin+" --admin-token "+token+" "+flags)...)
		for _, w := range want {
			if said := out + errs; code != wantCode || !regexp.MustCompile(w).MatchString(said) || strings.Contains(said, "hunter") {
				t.Errorf("%s: exit code %d; no %q, or a secret, in\n%s", flags, code, w, said)
			}
		}
	}
	definitions := func() string {
		text, _ := os.ReadFile(stored)
		text = regexp.MustCompile(`.*"# checksum .*`).ReplaceAll(text, nil)
		return strings.ReplaceAll(strings.Join(strings.Fields(string(text)), ""), provider.URL, "HOST")
	}
	news := func(token string) string {
		return `#EXTINF:-1 tvg-id="news.example" tvg-chno="7" tvg-logo="https://tv.example/n.png" group-title="News",News 24` + "\n#EXTVLCOPT:http-user-agent=P\nHOST/1.ts?token=" + token
	}
	sport := func(id int, token string) string {
		return fmt.Sprintf("#EXTINF:-1 tvg-logo=\"no logo\" group-title=\"Sport\",Sport\nHOST/live/me/%s/%d.ts", token, id)
	}
	list := []string{news("hunter2"), sport(2, "hunter2"), sport(3, "hunter2"), "#EXTINF:-1,Own\nHOST/4.ts", "#EXTINF:-1,Local\n/etc/hosts"}

	imports(list, "--dry-run", 0, `added +sport_2 +Sport`, "3 added, 0 updated, 0 unchanged, 2 skipped. This was a dry run")
	imports(append(list, sport(5, "hunter2")), "", 1, "4 new channels and the origin 1 others, but ingest.max_channels is 4", `--group`, `3  Sport`)
	imports(list, "--group Kids", 1, `no group "Kids"`, `1  News`)
	imports([]string{"<html>hunter2"}, "", 1, "the list at 127.0.0.1: this is no M3U list")
	if got := definitions(); got != "" {
		t.Fatalf("stored: %s", got)
	}
	imports(list, "--group n*", 0, "1 added, 0 updated, 0 unchanged, 0 skipped", "set store.dir")
	imports(list, "", 0, "2 added, 0 updated, 1 unchanged, 2 skipped", "skipped Own: the config file", "skipped Local: it is no URL")
	channel("add news-24 --input "+provider.URL+"/1.ts?token=hunter2|User-Agent=P --input slate --ladder 720p", "is added")
	channel("stop sport", "is stopped")
	imports([]string{sport(3, "hunter3"), sport(2, "hunter3"), news("hunter3")}, "", 0, "0 added, 3 updated")
	const want = `{"news-24":{"input":["HOST/1.ts?token=hunter3|User-Agent=P","slate"],"ladder":"720p"},` +
		`"sport":{"input":["HOST/live/me/hunter3/2.ts"],"on_air":false,"on_demand":true},"sport_2":{"input":["HOST/live/me/hunter3/3.ts"],"on_demand":true}}`
	if got := definitions(); got != want {
		t.Errorf("stored:\n%s, want\n%s", got, want)
	}
	imports([]string{sport(3, "hunter3"), sport(2, "hunter3"), news("hunter3")}, "--on-demand", 0, "1 updated")

	resp, err := http.Get("http://" + a.Viewers + "/playlist.m3u")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	listed := `tvg-id="news.example" tvg-name="News 24" tvg-chno="7" tvg-logo="http://` + resp.Request.URL.Host + lineup.ImagePath("https://tv.example/n.png") + `" group-title="News",News 24`
	if text, _ := io.ReadAll(resp.Body); !strings.Contains(string(text), listed) || !strings.Contains(string(text), "/live/sport_2/") {
		t.Errorf("apps get\n%s", text)
	}
	imports([]string{sport(3, "hunter3")}, "--no-on-demand", 0, "updated +sport_2", "gone +news-24")
	if got := definitions(); !strings.HasSuffix(got, `3.ts"],"on_demand":false}}`) {
		t.Errorf("stored: %s", got)
	}
}
