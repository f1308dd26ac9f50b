package e2e

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/performance"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// browseLargeAudience looks at the made-up viewers of 5,000 channels.
func browseLargeAudience(t *testing.T, h *house, p *chromium.Page) {
	f := newAdminProxy(t, h.admin["e1"])
	f.respond("GET "+api.ViewersPath, largeAudience)
	f.respond("GET "+api.ViewerHistoryPath, func() any {
		viewers := make([]int, 360)
		for i := range viewers {
			viewers[i] = int(float64(largeViewers()) * (0.35 + 0.65/(1+math.Exp(float64(200-i)/18)) + 0.006*math.Sin(float64(i)/5)))
		}
		return object{"step": 10, "start": time.Now().Add(-time.Hour), "viewers": viewers}
	})
	p.Go(f.url)
	p.LogIn(pageEdgeToken)
	p.Shows("1 problem needs attention", "tennis: 1,210 of 9,600 players stall")
	p.Holds(`document.querySelector('.chart .curve').getBBox().width > 95 && document.querySelector('.chart .curve').getBBox().height > 40`) // the history is drawn
	p.Holds(hasPicture)
	p.Screenshots("overview")
	p.Accessible()

	p.Click("Viewers")
	p.Shows("1–25 of 5,000")
	p.ShowsIn("tr", "tennis ≈ 9,600 13 % 0.9 s e2 25 %")
	p.Holds(`document.querySelectorAll('*').length < 1500`)
	p.Screenshots("viewers")
	p.Accessible()

	// The focus stays on a channel while its row moves.
	const link = `document.querySelector('a[href$="channel=news"]')`
	p.Holds(`(` + link + `.focus(), [...document.querySelectorAll('th button')][1].click(), true)`)
	p.Holds(`document.querySelector('th[aria-sort]').innerText === 'Stalling' && document.querySelector('td').innerText === 'tennis' && document.activeElement === ` + link)

	// The quickest of some updates is what one costs; the others coincided with a poll.
	quickest, cheapest := time.Hour, time.Hour
	if _, err := chromedp.Call(p.Tab, performance.Enable, performance.EnableParams{TimeDomain: "threadTicks"}); err != nil {
		t.Fatal(err)
	}
	for i := range 9 {
		before := busyTime(t, p)
		ms := chromium.Await[float64](p, fmt.Sprintf(timedSort, i%2, []string{"final", "tennis"}[i%2]))
		quickest, cheapest = min(quickest, time.Duration(ms*1e6)), min(cheapest, busyTime(t, p)-before)
	}
	tier.AtMost(t, "an update with 5,000 channels", quickest, 100*time.Millisecond)
	tier.AtMost(t, "the processor time of that update", cheapest, 100*time.Millisecond)

	// The list's state is in the URL.
	p.Click("Next")
	p.Shows("26–50 of 5,000")
	p.Go(chromium.Await[string](p, `location.href`))
	p.Shows("26–50 of 5,000")
	p.Keys(findKey + "local-49")
	p.Shows("1–25 of 111")
	p.Keys("x")
	p.Shows("No channels match “local-49x”")
	p.Keys(kb.Backspace + "99" + kb.Enter)
	p.Shows("Viewers of local-4999", "1080p")
	p.Keys(kb.Escape)
	p.Shows("1–25 of 5,000") // both views have the tabs, and a click is lost while one replaces the other

	f.respond("GET "+api.SessionsPath, func() any {
		return api.Sessions{All: 500_000, Sessions: []api.Session{
			{Edge: "e2", Subject: "ann", Channel: "news", Address: "192.0.2.7", Player: pageMarkup, Began: time.Now(), Seen: time.Now()},
			{Edge: "e1", Issuer: "weir:subscribers", Subject: "bob", Channel: "/live/sport", Address: "192.0.2.8", Began: time.Now(), Seen: time.Now()}}}
	})
	for _, tab := range [][]string{{"Countries", "Germany"}, {"Networks", "198.51.0.0/16 5,200 23 %"}, {"Errors", "fragLoadTimeOut"},
		{"Sessions", "bob 192.0.2.8 sport"}} {
		p.ClickIn("Countries", tab[0])
		p.Shows(tab[1])
	}
	p.Holds(`document.querySelector('td a[href*="subscribers/bob"]') !== null`)
	p.Shows("The list has 2 of 500,000 sessions")
	p.Screenshots("sessions")
	p.ShowsIn("tr", "ann 192.0.2.7 news "+pageMarkup)

	const background = `getComputedStyle(document.body).backgroundColor === `
	p.Click("Theme: system")
	p.Holds(background + `'rgb(244, 246, 248)'`)
	p.Click("Theme: light")
	p.Holds(background + `'rgb(13, 19, 25)'`)
	p.Click("Theme: dark")

	// On a phone the navigation is a menu, which closes when a view is chosen.
	p.Resize(390)
	p.Hides("Machines")
	p.Click("Menu")
	p.Click("Machines")
	p.Shows("This node")
	p.Hides("Overview")
	p.Resize(1280)
}

// timedSort clicks a heading, and returns the milliseconds until a frame with that first row is painted.
const timedSort = `(async () => {
	const began = performance.now();
	document.querySelectorAll('th button')[%d].click();
	do await new Promise(painted => requestAnimationFrame(() => setTimeout(painted)));
	while (document.querySelector('td').innerText !== %q && performance.now() - began < 60000);
	return performance.now() - began < 60000 && performance.now() - began;
})()`

// busyTime returns the processor time that the page's thread has taken.
func busyTime(t *testing.T, p *chromium.Page) time.Duration {
	got, err := chromedp.Call(p.Tab, performance.GetMetrics, cdp.Empty{})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(got.Metrics, func(m *performance.Metric) bool { return m.Name == "TaskDuration" })
	return time.Duration(got.Metrics[i].Value * float64(time.Second))
}

const largeCount = 5000

func largeName(i int) string {
	if first := []string{"final", "news", "tennis", "kids", "music", "weather", "parliament"}; i < len(first) {
		return first[i]
	}
	return fmt.Sprintf("local-%d", i)
}

func largeChannelViewers(i int) int { return 48_000 / (1 + i*i) }

func largeViewers() (n int) {
	for i := range largeCount {
		n += largeChannelViewers(i)
	}
	return n
}

// largeAudience has a quarter of tennis stall on e2.
func largeAudience() any {
	part := func(key, name string, viewers, stalling int) object {
		return object{key: name, "viewers": viewers, "exact": viewers < 1000, "quality": object{"reporting": viewers, "stalling": stalling, "stalled": stalling, "watched": 60 * viewers,
			"starts": viewers, "slow_starts": viewers / 40, "first_frame": 0.9, "bitrate": 4.2e6, "latency": 6.1}}
	}
	split := func(key, name string, viewers, onE1, onE2 int) object {
		o := part(key, name, viewers, onE1+onE2)
		o["edges"] = []object{part("edge", "e1", viewers/2, onE1), part("edge", "e2", viewers-viewers/2, onE2)}
		return o
	}
	var channels []object
	for i := range largeCount {
		n := largeChannelViewers(i)
		c := split("channel", largeName(i), n, n/900, n/700)
		if i == 2 {
			c = split("channel", largeName(i), n, n/900, n/8)
		}
		c["renditions"], c["countries"] = object{"1080p": n / 2, "720p": n / 3, "360p": n / 6}, object{"DE": n / 2, "AT": n / 4, "CH": n / 4}
		channels = append(channels, c)
	}
	all := split("at", time.Now().Format(time.RFC3339Nano), largeViewers(), 100, 1320)
	all["channels"] = channels
	all["networks"] = []object{split("network", "198.51.0.0/16", 5200, 8, 1190), split("network", "203.0.0.0/16", 31_000, 42, 37), split("network", "2001:db8::/32", 9000, 0, 0)}
	all["errors"] = []object{{"at": time.Now(), "edge": "e2", "channel": "tennis", "network": "198.51.0.0/16", "code": "fragLoadTimeOut"}}
	return all
}
