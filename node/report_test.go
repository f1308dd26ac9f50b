package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// Without subscribers the edge does not follow the lineup, and its cache has a fresh copy from the report before.
func TestAReportHasTheTimesThatTheOriginHasNow(t *testing.T) {
	t.Parallel()
	start, epg := time.Now().Add(-time.Hour).Truncate(time.Minute).UTC(), filepath.Join(t.TempDir(), "epg.xml")
	const layout = "20060102150405 -0700"
	text := fmt.Sprintf(`<tv><channel id="tv"/><programme channel="tv" start="%s" stop="%s"><title>Noon</title></programme></tv>`,
		start.Format(layout), start.Add(20*time.Minute).Format(layout))
	if err := os.WriteFile(epg, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o := operatedConfig(t)
	o.Catalog.Serve, o.Catalog.MaxAge, o.Catalog.Guide = true, time.Hour, []string{epg}
	origin := startOrigin(t, o)
	c := edgeConfig("http://" + origin.Addrs().Viewers)
	c.Admin.Token = adminToken
	edge := startEdge(t, c)

	define := func(settings, path, want string) {
		t.Helper()
		if got := (operated{t: t, admin: origin.Addrs().Admin}).put("final", `{"input": ["test"], `+settings+"}"); !strings.HasPrefix(got, "20") {
			t.Fatal(got)
		}
		eventually(t, "the change in the origin's catalogue", func() bool {
			_, text := ask(t, "GET", "http://"+origin.Addrs().Viewers+path)
			return strings.Contains(text, want)
		})
	}
	reports := func(query string, status int, end time.Time) {
		t.Helper()
		var r api.Report
		var into any
		if status == http.StatusOK {
			into = &r
		}
		got := say(t, "GET", "http://"+edge.Addrs().Admin+api.ReportPath+"?channel=final&"+query, adminToken, "", into)
		if got != status || !r.To.Equal(end) {
			t.Errorf("%s: status %d and the end %v, want %d and %v", query, got, r.To, status, end)
		}
	}
	reports("event=true", http.StatusBadRequest, time.Time{})
	for _, end := range []time.Time{start.Add(2 * time.Hour), start.Add(3 * time.Hour)} {
		times := fmt.Sprintf(`"start": %q, "end": %q`, start.Format(time.RFC3339), end.Format(time.RFC3339))
		define(times, lineup.Path, fmt.Sprintf(`"end":%d`, end.Unix()))
		reports("event=true", http.StatusOK, end)
	}
	programme := "programme=" + start.Format(time.RFC3339)
	reports(programme, http.StatusOK, start.Add(3*time.Hour)) // the event is the only one
	define(`"guide_id": "tv"`, lineup.GuideDir+"final.json", fmt.Sprintf(`"end":%q`, start.Add(20*time.Minute).Format(time.RFC3339)))
	reports(programme, http.StatusOK, start.Add(20*time.Minute))

	// Viewers' lists follow a change as soon as the cache's copy has expired.
	resp, err := http.Get("http://" + origin.Addrs().Viewers + lineup.HashesPath)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if got := resp.Header.Get("Cache-Control"); strings.Contains(got, "stale-while-revalidate") || !strings.Contains(got, "stale-if-error") {
		t.Errorf("the hashes of the lineup have %q", got)
	}
}
