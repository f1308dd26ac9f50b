package node

import (
	"bytes"
	"fmt"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/subscriber"
)

// firstSegment returns the path of a segment, and leaves no edge following the playlists that lead to it.
func firstSegment(t *testing.T, o operator, playlist string) string {
	at := &url.URL{Scheme: "http", Host: o.Addrs().Viewers, Path: playlist}
	for strings.HasSuffix(at.Path, ".m3u8") {
		var uri string
		eventually(t, "a URI in "+at.Path, func() bool {
			status, text := ask(t, "GET", at.String())
			for line := range strings.Lines(text) {
				uri = strings.TrimSpace(line)
				if uri != "" && uri[0] != '#' {
					return status == 200
				}
			}
			return false
		})
		next, err := at.Parse(uri)
		if err != nil {
			t.Fatal(err)
		}
		at = next
	}
	return at.Path
}

// importCustomers adds so many subscribers, and returns the function that tells the code of each.
func importCustomers(t *testing.T, o operator, n int) func(i int) subscriber.Code {
	sheet := []byte("name,password,packages\n")
	for i := range n {
		sheet = fmt.Appendf(sheet, "customer%d,hunter2,all\n", i)
	}
	if _, err := o.ImportSubscribers(t.Context(), bytes.NewReader(sheet), nil); err != nil {
		t.Fatal(err)
	}
	keys := subscriber.NewKeys(originsSecret)
	return func(i int) subscriber.Code { return keys.Code(keys.Hash(fmt.Sprint("customer", i), "hunter2")) }
}

// Some of the viewers log a television in by a code, which their phone confirms at another edge, and some have a child.
// The requests include those that the edges make when they are idle.
func TestAThousandArrivalsCauseAtMostAHundredRequestsToTheOrigin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const viewers, within = 1000, 10 * time.Second
	o := newOperator(t, profilesOrigin(t))
	codeOf := importCustomers(t, o, viewers)
	pushClip(t, o.Addrs().Ingest, "", "match")
	segment := firstSegment(t, o, "/live/match/index.m3u8")
	keys := subscriber.NewKeys(originsSecret)
	var edges []*running
	for range 3 {
		app := openApp(t, profilesEdge(t, o), subscriber.LinkPrefix+codeOf(viewers-1).Text())
		eventually(t, "the segment", func() bool { return strings.HasPrefix(app.get(segment), "200") })
		edges = append(edges, app.edge)
	}
	requests := func() (sum float64) {
		for _, e := range edges {
			sum += e.counter(t, "weir_upstream_requests_total")
		}
		return sum
	}
	expect := func(want, got string) {
		if !strings.HasPrefix(got, want) {
			t.Errorf("%.200s, want %s", got, want)
		}
	}
	logInByCode := func(tv, phone viewerApp) {
		login := strings.TrimPrefix(tv.call("login/code", "{}"), "200 ")
		expect("200", phone.call("login/confirm", login))
		state := tv.call("login/poll", login)
		for end := time.Now().Add(ample); state == "200 {}" && time.Now().Before(end); {
			time.Sleep(2 * time.Second)
			state = tv.call("login/poll", login)
		}
		expect(`200 {"link":"`+phone.link, state)
	}

	before, began := requests(), time.Now()
	var arriving sync.WaitGroup
	for i := range viewers {
		time.Sleep(time.Until(began.Add(within * time.Duration(i) / viewers)))
		app := viewerApp{t, edges[i%3], subscriber.LinkPrefix + codeOf(i).Text()}
		arriving.Go(func() {
			if i%4 == 0 {
				logInByCode(viewerApp{t, app.edge, ""}, viewerApp{t, edges[(i+1)%3], app.link})
			}
			arriving.Go(func() { expect("200", app.call("profiles", "")) })
			expect("200", app.call(mainMemory, ""))
			expect("200", app.get(segment))
			expect("200", app.call(mainMemory, positionIn("sintel")))
			if i%10 == 0 {
				child := subscriber.LinkPrefix + keys.ChildCode(codeOf(i), subscriber.Child{AgeLimit: 6})
				expect("403 age_limit", viewerApp{t, app.edge, child}.get(segment))
			}
		})
	}
	arriving.Wait()
	eventually(t, "the changes, and some activity", func() bool {
		return o.counter(t, "weir_profiles_changes_total") >= viewers && o.counter(t, "weir_profiles_activity_total") > 0
	})
	got, took := requests()-before, time.Since(began)
	t.Logf("%.0f requests in %v", got, took)
	// The last changes are stored within 17 s. A machine that is too slow for that has the same bound for each second.
	if allowed := 100 * max(1, took.Seconds()/17); got > allowed {
		t.Errorf("%.0f requests in %v, want at most %.0f", got, took, allowed)
	}
}

// farAway returns the URL of a database whose responses take 20 ms longer.
func farAway(t *testing.T, pg *pgserver.Server) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	way := new(pairSite)
	way.target.Store(&pg.Addr)
	way.delay.Store(int64(20 * time.Millisecond))
	var relays sync.WaitGroup
	t.Cleanup(relays.Wait)
	t.Cleanup(func() { ln.Close() })
	relays.Go(func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			relays.Go(func() { way.relay(c) })
		}
	})
	return strings.Replace(pg.URL, pg.Addr, ln.Addr().String(), 1)
}

// 300 devices read their profiles at once, through both origins. Then the database dies, and a television still logs in.
func TestAFleetServesACrowdFromAFarDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const devices = 300
	pg := pgserver.Start(t)
	database := farAway(t, pg)
	var fleet []operator
	for range 2 {
		c := profilesOrigin(t)
		c.Database, c.Fleet.Listen = database, "127.0.0.1:0"
		fleet = append(fleet, newOperator(t, c))
	}
	codeOf := importCustomers(t, fleet[0], devices)
	both := profilesEdge(t, fleet[0])
	both.Origins = append(both.Origins, "http://"+fleet[1].Addrs().Viewers)
	tv := openApp(t, both, "")
	eventually(t, "all subscribers", func() bool { return tv.edge.edge.Components().Subscribers.Len() == devices })
	appOf := func(i int) viewerApp { return viewerApp{t, tv.edge, subscriber.LinkPrefix + codeOf(i).Text()} }
	crowd := func(act func(app viewerApp, title string) (want, got string)) {
		var all sync.WaitGroup
		for i := range devices {
			all.Go(func() {
				if want, got := act(appOf(i), fmt.Sprintf("film-%d-", i)); !strings.HasPrefix(got, "200") || !strings.Contains(got, want) {
					t.Errorf("device %d: %.200s, want %s", i, got, want)
				}
			})
		}
		all.Wait()
	}
	crowd(func(app viewerApp, title string) (string, string) {
		return "now", app.call(mainMemory, positionIn(title))
	})
	eventually(t, "the changes", func() bool { return tv.edge.counter(t, "weir_edge_profiles_queued_bytes") == 0 })
	tv = openApp(t, both, "") // the first edge would merge the reads with what it has stored
	eventually(t, "all subscribers", func() bool { return tv.edge.edge.Components().Subscribers.Len() == devices })
	eventually(t, "reads at both origins", func() bool {
		crowd(func(app viewerApp, title string) (string, string) { return title, app.call(mainMemory, "") })
		time.Sleep(time.Second) // within the subscribers' rate
		return min(fleet[0].counter(t, "weir_profiles_reads_total"), fleet[1].counter(t, "weir_profiles_reads_total")) > devices/10
	})

	pg.Stop()
	appOf(0).gets("503 profiles_unavailable", mainMemory, "")
	login := tv.gets("200", "login/code", "{}")
	appOf(0).gets("200", "login/confirm", login)
	tv.gets(`200 {"link":"`+appOf(0).link, "login/poll", login)
	if got := fmt.Sprint(tv.edge.edge.Components().Profiles.Warnings()); !strings.Contains(got, "profiles cannot be read") {
		t.Error("the edge warns of", got)
	}
}
