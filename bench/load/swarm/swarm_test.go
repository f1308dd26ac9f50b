package swarm

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
)

// channel serves a live channel with one variant, whose segments of 2 s have 25,000 bytes.
func channel(_ context.Context, req *web.Request) (*web.Response, error) {
	switch {
	case strings.HasSuffix(req.Path, "/index.m3u8"):
		return web.Text(200, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=100000\nv.m3u8\n"), nil
	case strings.HasSuffix(req.Path, ".ts"):
		return web.Text(200, strings.Repeat("x", 25_000)), nil
	}
	n := time.Now().Unix() / 2
	text := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", n)
	for i := range int64(10) {
		text += fmt.Sprintf("#EXTINF:2,\n%d.ts\n", n+i)
	}
	return web.Text(200, text), nil
}

// watch runs steps under a fake clock, and returns the result as another machine would read it.
func watch(t *testing.T, steps string, o Options) *Result {
	t.Helper()
	var err error
	if o.Plan.Steps, err = ParseSteps(steps); err != nil {
		t.Fatal(err)
	}
	if o.Share.Of == 0 {
		o.Share = Share{1, 1}
	}
	o.URLs = []*url.URL{{Host: "a.invalid", Path: "/c/index.m3u8"}, {Host: "b.invalid", Path: "/c/index.m3u8"}}
	if o.Player.Edges == nil {
		o.Player.Edges = []web.Handler{web.HandlerFunc(channel)}
	}
	o.Player.Tries = 1 // so none reaches a socket
	var r Result
	synctest.Test(t, func(t *testing.T) {
		text, err := json.Marshal(Run(t.Context(), o))
		if err == nil {
			err = json.Unmarshal(text, &r)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	return &r
}

func playing(r *Result, seconds ...int) (all []int64) {
	for _, s := range seconds {
		all = append(all, r.Timeline[s-1].Playing)
	}
	return all
}

// The steps end between two samples, so that no sample races with an arrival.
const surge = "hold 100ms, 4, hold 5s, then 14 within 10s, hold 5s, 2 in 3s, hold 2.5s"

func TestViewersComeAndGoByThePlan(t *testing.T) {
	var screen, status string
	r := watch(t, surge, Options{Show: func(r *Result) { screen, status = r.Screen(), r.Status() }})
	if got := playing(r, 1, 5, 10, 16, 21, 25); !slices.Equal(got, []int64{4, 4, 9, 14, 10, 2}) || r.Viewers != 14 || !r.Good() || len(r.Timeline) != 26 {
		t.Errorf("playing %v in %d seconds:\n%s", got, len(r.Timeline), r)
	}
	if r.ByEdge["a.invalid"].Started != 7 || !strings.HasPrefix(status, "25s: 2 of 14 play") || !strings.Contains(screen, "█") || !strings.Contains(screen, "2 play, 0 gave up") {
		t.Errorf("%s\n%s\n%s", r, status, screen)
	}
}

func TestRandomArrivalsComeInBurstsAndAlikeOnEachMachine(t *testing.T) {
	p := Plan{Steps: []Step{{1000, 1000 * time.Second}}, Random: true}
	seats, busy := p.seats(), map[time.Duration]bool{}
	for _, s := range seats {
		busy[s.from/time.Second] = true
	}
	// In a Poisson process with one arrival a second, 1/e of the seconds have none.
	if len(seats) != 1000 || len(busy) < 600 || len(busy) > 665 || !slices.Equal(seats, p.seats()) {
		t.Errorf("%d viewers in %d different seconds", len(seats), len(busy))
	}
}

func TestViewersWhoLeaveAreReplaced(t *testing.T) {
	r := watch(t, "hold 100ms, 10, hold 200s", Options{Plan: Plan{Stay: 20 * time.Second}})
	if r.Viewers < 85 || r.Viewers > 115 || !r.Good() || !slices.Equal(playing(r, 1, 100, 199), []int64{10, 10, 10}) {
		t.Errorf("playing %v:\n%s", playing(r, 1, 100, 199), r)
	}
}

// Three machines report what one would have: the same viewers, lines and percentiles.
func TestSharesAddUpToOneRun(t *testing.T) {
	lines, err := ParseLines("50%:1M, 25 %: 50kbit/s")
	if err != nil {
		t.Fatal(err)
	}
	const steps = "hold 100ms, 40 in 5s, hold 30.05s"
	whole, names := watch(t, steps, Options{Lines: lines}), []string{"1.json", "2.json", "3.json"}
	var parts []*Result
	for i := range 3 {
		parts = append(parts, watch(t, steps, Options{Lines: lines, Share: Share{i + 1, 3}}))
	}
	all, err := Merge(names, parts)
	if err != nil {
		t.Fatal(err)
	}
	if all.Startup != whole.Startup || all.Requests != whole.Requests || all.Stalls != whole.Stalls || !slices.Equal(all.lines(), whole.lines()) || playing(all, 20)[0] != 40 {
		t.Errorf("together:\n%s\nalone:\n%s", all, whole)
	}
	// A segment takes 0.2 s at 1 Mbit/s, and 4 s at 50 kbit/s.
	fast, slow := all.ByLine[1e6], all.ByLine[50e3]
	if fast.Started < 19 || fast.Started > 21 || fast.Stalls != 0 || slow.Stalls < slow.Started || all.Startup[0]/(10*time.Millisecond) != 20 || all.Startup[1]/time.Second != 4 || all.Good() {
		t.Errorf("%s", all)
	}
	f := func(want string, results ...*Result) {
		t.Helper()
		r, err := Merge(names, results)
		if got := fmt.Sprint(r, err); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
	f("only 2 of the 3 machines", parts[:2]...)
	f("1.json and 2.json both have share 1/3", parts[0], parts[0])
	f("2.json: its plan or flags differ", parts[0], whole)
	f("2.json: it is not what", parts[0], &Result{})
	parts[1].Start = parts[1].Start.Add(5 * time.Second)
	f("(2/3) started 5 s after", parts...)
	parts[1].Start = parts[1].Start.Add(time.Hour)
	f("2.json: it started after another machine had stopped", parts...)
}

// An operator must not blame their edges for what the load generator did.
func TestTheReportWarnsOfABusyGenerator(t *testing.T) {
	f := func(want string, fault func(*gauge)) {
		t.Helper()
		g := gauge{at: time.Now(), used: cpuTime()}
		fault(&g)
		r := &Result{Took: time.Second, Timeline: make([]Tally, 1), Machines: []Machine{{Name: "load1", Cores: 64}}}
		g.read(&r.Machines[0], 1, 0)
		r.Judge()
		var page strings.Builder
		if err := r.Page().WriteHTML(&page); err != nil {
			t.Fatal(err)
		}
		for _, text := range []string{r.String(), page.String()} {
			if strings.Contains(text, "the load generator load1") != (want != "") || !strings.Contains(text, want) {
				t.Errorf("want %q in:\n%s", want, text)
			}
		}
	}
	f("", func(g *gauge) { g.waited(busyLag - 1); g.failed(syscall.ECONNREFUSED) })
	f("delayed viewers by up to 300ms", func(g *gauge) { g.waited(300 * time.Millisecond) })
	f("short of CPU for 1 s", func(g *gauge) { g.used -= time.Hour })
	f("no open file or port for 1 connections", func(g *gauge) { g.failed(&net.OpError{Err: os.NewSyscallError("socket", syscall.EMFILE)}) })
}

func TestStepsAndLinesAreReadAsOperatorsTypeThem(t *testing.T) {
	steps, err := ParseSteps("20000, then 500K within 1m,hold 5m, 1.5M in 1m30s, 0")
	if got := (Plan{Steps: steps}).String(); err != nil || got != "20000 at once, 500000 in 1m0s, hold 5m0s, 1500000 in 1m30s, 0 at once" {
		t.Errorf("%s, %v", got, err)
	}
	for _, bad := range []string{"", "20,000", "5 in 1", "-5", "1.5", "NaN", "5 in -1s", "hold", "5 at 1s", "5,,6"} {
		if steps, err := ParseSteps(bad); err == nil {
			t.Errorf("%q is read as %v", bad, steps)
		}
	}
	if lines, err := ParseLines("2.5Mbps"); err != nil || !slices.Equal(lines, []Line{{100, 2_500_000}}) {
		t.Errorf("%v, %v", lines, err)
	}
	for _, bad := range []string{"4", "4MB", "60%:1M,50%:2M", "0%:1M", "NaN:1M", "1M,2M"} {
		if lines, err := ParseLines(bad); err == nil {
			t.Errorf("%q is read as %v", bad, lines)
		}
	}
}

// A number with a separator of thousands must not run as a smaller one, nor a fraction as a percentage.
func TestAmbiguousNumbersAreRefused(t *testing.T) {
	for _, bad := range []string{"12,500 in 1m", "1,5k", "20.000"} {
		if steps, err := ParseSteps(bad); err == nil {
			t.Errorf("%q is read as %v", bad, steps)
		}
	}
	if lines, err := ParseLines("0.3:4M"); err == nil {
		t.Errorf("a share without its sign is read as %v", lines)
	}
}

// except serves [channel], but for the playlists that it has a text for.
func except(texts map[string]string) Options {
	return Options{Player: bench.ViewerOptions{Edges: []web.Handler{web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if text, ok := texts[req.Path]; ok {
			return web.Text(200, text), nil
		}
		return channel(ctx, req)
	})}}}
}

// frozen is a playlist whose three segments are less than the three target durations that a buffer starts with.
const frozen = "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:1.92,\n0.ts\n#EXTINF:1.92,\n1.ts\n#EXTINF:1.92,\n2.ts\n"

func TestAFrozenPlaylistIsAStall(t *testing.T) {
	const withAudio = "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",NAME=\"a\",DEFAULT=YES,URI=\"a.m3u8\"\n#EXT-X-STREAM-INF:BANDWIDTH=100000,AUDIO=\"a\"\nv.m3u8\n"
	for _, low := range []bool{false, true} {
		for path, want := range map[string]string{"/c/v.m3u8": "\nstalls         2,", "/c/a.m3u8": "\naudio stalls   2\n", "": "\nstalls         0,"} {
			o := except(map[string]string{"/c/index.m3u8": withAudio, path: frozen})
			o.Player.Audio, o.Player.Low.On = true, low
			if r := watch(t, "2, hold 30s", o); r.Good() != (path == "") || !strings.Contains(r.String(), want) {
				t.Errorf("low latency %v, %q frozen: want %q in:\n%s", low, path, want, r)
			}
		}
	}
}

// Edges that got less load than the plan says have not passed it.
func TestTheReportSaysWhenLoadIsMissing(t *testing.T) {
	const steps = "4, hold 10s, 0 in 20s" // the last viewer leaves 5 s before its end
	one, other := watch(t, steps, Options{Share: Share{1, 2}}), watch(t, steps, Options{Share: Share{2, 2}})
	ended := except(map[string]string{"/c/v.m3u8": frozen + "#EXT-X-ENDLIST\n"})
	ended.Share = Share{2, 2}
	f := func(good bool, want []string, results ...*Result) {
		t.Helper()
		all, err := Merge([]string{"1.json", "2.json"}, results)
		if err != nil {
			t.Fatal(err)
		}
		if all.Good() != good || !slices.EqualFunc(all.Warnings, want, strings.Contains) {
			t.Errorf("good: %v; want %v and the warnings %q:\n%s", all.Good(), good, want, all)
		}
	}
	f(true, nil, one, other)
	f(false, []string{"only 1 of the 2 machines"}, one)
	f(true, []string{"(2/2) stopped 20s early", "2 viewers left early"}, one, watch(t, steps, ended))
}
