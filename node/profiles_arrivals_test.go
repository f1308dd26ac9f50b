package node

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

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

// Some of the viewers log a television in by a code, which their phone confirms at another edge, and some have a child.
// The requests include those that the edges make when they are idle.
func TestAThousandArrivalsCauseAtMostAHundredRequestsToTheOrigin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const viewers, within = 1000, 10 * time.Second
	o := newOperator(t, profilesOrigin(t))
	sheet := []byte("name,password,packages\n")
	for i := range viewers {
		sheet = fmt.Appendf(sheet, "customer%d,hunter2,all\n", i)
	}
	if _, err := o.ImportSubscribers(t.Context(), bytes.NewReader(sheet), nil); err != nil {
		t.Fatal(err)
	}
	pushClip(t, o.Addrs().Ingest, "", "match")
	segment := firstSegment(t, o, "/live/match/index.m3u8")
	keys := subscriber.NewKeys(originsSecret)
	codeOf := func(i int) subscriber.Code { return keys.Code(keys.Hash(fmt.Sprint("customer", i), "hunter2")) }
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
			if i%2 == 0 && i < viewers/4 { // one address gets 60 codes at once from an edge
				logInByCode(viewerApp{t, app.edge, ""}, viewerApp{t, edges[(i+1)%3], app.link})
			}
			arriving.Go(func() { expect("200", app.call("profiles", "")) })
			expect("200", app.call(mainMemory, ""))
			expect("200", app.get(segment))
			expect("200", app.call(mainMemory, positionIn("sintel")))
			if i%10 == 0 && i < viewers/2 {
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
