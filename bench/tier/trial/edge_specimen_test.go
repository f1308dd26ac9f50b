package trial

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/internal/protocol/api"
)

// edgeNotes describe an edge's disk cache and its state directory.
type edgeNotes struct {
	Days []api.ViewerDay // none: the release did not count viewers

	History []historyRow `json:",omitzero"` // of those days
}

// A historyRow has figures of a report that the day totals lack.
type historyRow struct {
	By, Value       string // of a breakdown
	Viewers, Starts int64
	Bytes           int64
}

// Specimens have these objects, so they cannot change.
const purgedObject = "/vod/gone/lo/0.ts"

var cachedObjects = []string{"/live/news/lo/0.ts", "/live/news/lo/1.ts", "/vod/movie/lo/0.ts", "/poster.jpg"}

// newCachingEdge prepares an edge with a disk cache. Its upstream responds with a label and the path, for decades.
func newCachingEdge(t *testing.T, label string) *node {
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/-/") || strings.HasPrefix(r.URL.Path, "/catalog") {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Cache-Control", "max-age=2000000000")
		w.Header().Set("ETag", `"`+label+`"`)
		fmt.Fprint(w, label, r.URL.Path)
	}))
	t.Cleanup(upstream.Close)
	n, _ := clusterEdge(t, "e1", upstream.URL, "", "cache: {memory: 256MiB, disk: {dir: cache, max: 256MiB, keep_free: 1MiB}}\n")
	return n
}

func writeEdge(t *testing.T, weir, dir string) any {
	n := newCachingEdge(t, "old")
	n.startAs(weir)
	n.ready()
	for _, object := range append(cachedObjects, purgedObject) {
		for range 3 { // the disk takes only what is requested again
			n.serves(object, "old")
		}
	}
	n.until("the totals of the day", func() bool {
		n.serves(cachedObjects[0], "old")
		return slices.ContainsFunc(n.days(""), func(d api.ViewerDay) bool { return d.Peak > 0 && d.Bytes > 0 })
	})
	n.end(syscall.SIGTERM) // the purge has to reach an object that is on the disk
	n.startAs(weir)
	n.ready()
	for _, object := range append(cachedObjects, purgedObject) {
		if _, header, _, _ := n.get(n.view + object); !strings.Contains(header.Get("Cache-Status"), "hit") {
			t.Fatalf("the release has not kept %s on its disk: %v", object, header)
		}
	}
	n.command("purge", "prefix", filepath.Dir(purgedObject)+"/")
	n.keep(dir)

	n.startAs(weir) // the edge has added to the totals as it stopped
	n.ready()
	var notes edgeNotes
	n.until("the saved totals", func() bool {
		notes.Days = n.days("")
		return len(notes.Days) > 0
	})
	n.until("the saved history", func() bool {
		notes.History = n.history(notes.Days)
		return slices.ContainsFunc(notes.History, func(r historyRow) bool { return r.Viewers > 0 && r.Bytes > 0 })
	})
	return notes
}

func openEdge(t *testing.T, s specimen) {
	var notes edgeNotes
	s.readNotes(&notes)
	n := newCachingEdge(t, "new")
	copyFiles(t, n.dir, s.dir)
	n.start()
	n.ready()
	for _, want := range notes.Days {
		query := "?from=" + want.Day + "&to=" + want.Day
		n.until(fmt.Sprintf("the totals %+v", want), func() bool { return slices.Contains(n.days(query), want) })
		n.until(fmt.Sprintf("a report with %+v", want), func() bool { return n.reports(want) })
	}
	for _, want := range notes.History {
		n.until(fmt.Sprintf("the history %+v", want), func() bool { return slices.Contains(n.history(notes.Days), want) })
	}
	for _, object := range cachedObjects {
		n.serves(object, "old")
	}
	n.serves(purgedObject, "new")
}

// serves fails unless the edge has an object from the upstream with this label.
func (n *node) serves(object, label string) {
	n.Helper()
	status, header, body, err := n.get(n.view + object)
	if status != http.StatusOK || string(body) != label+object || header.Get("ETag") != `"`+label+`"` {
		n.Fatalf("%s is %d %q with %v (%v), want that of the %s upstream", object, status, body, header, err, label)
	}
}

// days returns the edge's totals of viewers.
func (n *node) days(query string) []api.ViewerDay {
	n.Helper()
	var totals api.ViewerDays
	(&operated{node: n}).call("GET", "/viewers/days"+query, "", &totals)
	return totals.Days
}

// history returns the rows of all breakdowns in the report of some days.
func (n *node) history(days []api.ViewerDay) (rows []historyRow) {
	n.Helper()
	var r api.Report
	query := url.Values{"from": {days[0].Day}, "to": {days[len(days)-1].Day}, "zone": {"UTC"}}
	(&operated{node: n}).call("GET", "/viewers/report?"+query.Encode(), "", &r)
	for _, breakdown := range r.Breakdowns {
		for _, row := range breakdown.Rows {
			if row.Viewers != nil {
				rows = append(rows, historyRow{breakdown.By, row.Value, *row.Viewers, row.Starts, row.EdgeBytes})
			}
		}
	}
	return rows
}

// reports returns whether the report of a day has the totals of a channel.
func (n *node) reports(want api.ViewerDay) bool {
	n.Helper()
	var r api.Report
	query := url.Values{"channel": {want.Channel}, "from": {want.Day}, "to": {want.Day}, "zone": {"UTC"}}
	(&operated{node: n}).call("GET", "/viewers/report?"+query.Encode(), "", &r)
	return r.Total.Peak == int64(want.Peak) && r.Total.EdgeBytes == want.Bytes && math.Abs(r.Total.Hours-want.Hours) < 1e-6
}
