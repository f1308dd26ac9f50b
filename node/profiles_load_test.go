package node

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
)

// Viewers report 3,500 positions a second through an edge. Meanwhile an encoder pushes a channel, and an operator adds
// subscribers.
func TestAChannelLosesNothingWhilePositionsAreStored(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Origin, tier.Timing)
	tier.Unraced(t)
	const perSecond, viewers = 3500, 8 * 3500
	for _, store := range []string{"file", "postgres"} {
		t.Run(store, func(t *testing.T) {
			c := profilesOrigin(t)
			if store == "postgres" {
				c.Database, c.Fleet.Listen = pgserver.Start(t).URL, "127.0.0.1:0"
			}
			o := newOperator(t, c)
			sheet := []byte("name,password\n")
			for i := range viewers {
				sheet = fmt.Appendf(sheet, "customer%d,hunter2\n", i)
			}
			if _, err := o.ImportSubscribers(t.Context(), bytes.NewReader(sheet), nil); err != nil {
				t.Fatal(err)
			}
			tv := openApp(t, profilesEdge(t, o), o.linkOf("ann"))

			var reporting sync.WaitGroup
			defer reporting.Wait()
			began := time.Now()
			for first := range reporters {
				reporting.Go(func() { reportPositions(tv, first, viewers, began, time.Second/perSecond) })
			}
			var upload, change time.Duration
			list := "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:0\n#EXT-X-MAP:URI=\"init.mp4\"\n"
			put := func(name string, body []byte) {
				sent := time.Now()
				if status := push(t, "http://"+o.Addrs().Ingest+"/ingest/news/hd/"+name, "", body); status/100 != 2 {
					t.Errorf("PUT %s: %d", name, status)
				}
				upload = max(upload, time.Since(sent))
			}
			for i, name := range []string{"init.mp4", "0.m4s", "1.m4s", "2.m4s", "3.m4s"} {
				time.Sleep(time.Until(began.Add(time.Duration(2*i-1) * time.Second)))
				media, err := os.ReadFile(filepath.Join("../bench/clip/144p", name))
				if err != nil {
					t.Fatal(err)
				}
				put(name, media)
				if i > 0 {
					list += "#EXTINF:2.000000,\n" + name + "\n"
					put("index.m3u8", []byte(list))
				}
				sent := time.Now()
				o.linkOf(fmt.Sprint("new", i))
				change = max(change, time.Since(sent))
			}
			if got := tv.get("/live/news/hd/index.m3u8"); strings.Count(got, "#EXTINF") != 4 || strings.Contains(got, "#EXT-X-GAP") {
				t.Error(got)
			}
			reporting.Wait()
			eventually(t, "all positions are stored", func() bool { return o.counter(t, "weir_profiles_changes_total") >= viewers })
			tier.AtMost(t, "backlog of positions", time.Since(began)-viewers/perSecond*time.Second, time.Second)
			tier.AtMost(t, "slowest upload", upload, 500*time.Millisecond)
			tier.AtMost(t, "slowest change of a record", change, 500*time.Millisecond)
		})
	}
}

// reporters is how many connections share the reports.
const reporters = 16

func reportPositions(app viewerApp, first, viewers int, began time.Time, interval time.Duration) {
	keys, client := subscriber.NewKeys(originsSecret), &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	site := "http://" + app.edge.Addrs().Viewers + subscriber.LinkPrefix
	for i := first; i < viewers; i += reporters {
		time.Sleep(time.Until(began.Add(time.Duration(i) * interval)))
		code := keys.Code(keys.Hash(fmt.Sprint("customer", i), "hunter2"))
		resp, err := client.Post(site+code.Text()+viewerapi.Root+mainMemory, "text/plain", strings.NewReader(positionIn("sintel")))
		if err != nil {
			app.t.Error(err)
			return
		}
		text, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			app.t.Errorf("%d %s", resp.StatusCode, text)
			return
		}
	}
}
