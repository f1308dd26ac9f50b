package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/css"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/fixture/videos"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// startListed starts a service whose titles have no media. Each channel has a programme an hour for a week, which is
// called "Show CHANNEL.HOURS" by the hours from the present one. The operator's texts are markup.
func startListed(t *testing.T, channels, movies int) *service {
	state, hour := t.TempDir(), time.Now().UTC().Truncate(time.Hour)
	videos.List(t, filepath.Join(state, "origin"), movies)
	at := func(hours int) string {
		return hour.Add(time.Duration(hours) * time.Hour).Format("20060102150405 -0700")
	}
	guide := filepath.Join(t.TempDir(), "guide.xml")
	config := fmt.Appendf(nil, `
edge: {brand: {name: "TV %s", contact: "Call %[1]s", colour: "#102040"}}
origin:
  catalog: {guide: %q}
  ingest: {max_channels: 5000}
  channels:
`, markup, guide)
	epg := []byte("<tv>")
	for c := 1; c <= channels; c++ {
		config = fmt.Appendf(config, "    c%d: {title: Channel %[1]d, number: %[1]d, guide_id: c%[1]d, tags: [Group %d]}\n", c, c%50)
		for h := range 7 * 24 {
			epg = fmt.Appendf(epg, `<programme channel="c%d" start=%q stop=%q><title>Show %[1]d.%[4]d</title></programme>`, c, at(h), at(h+1), h)
		}
	}
	s := &service{t: t}
	s.must(nil, os.WriteFile(guide, append(epg, "</tv>"...), 0o600))
	s.Node = served.Start(t, served.Options{Weir: weirBinary, State: state, Config: string(config), OnlyWarnings: true})
	s.subscribeAnn()
	s.awaitViewed("home", "Show 1.")
	return s
}

// subscribeAnn adds the subscriber whose link the service keeps.
func (s *service) subscribeAnn() {
	ann, err := s.API.Subscriber(s.t.Context(), http.MethodPut, "ann", api.SubscriberRequest{Password: new(annsPassword)})
	s.must(ann, err)
	s.link = s.Viewers + ann.Link[strings.Index(ann.Link, "/s/"):]
}

// awaitViewed waits until a response of the viewers' API has a text.
func (s *service) awaitViewed(path, want string) {
	s.t.Helper()
	eventually(s.t, 5*time.Minute, want, func() error {
		if text, err := get(s.t.Context(), s.link+"/catalog/viewer/v1/"+path); !strings.Contains(text, want) {
			return fmt.Errorf("%v: %.300s", err, text)
		}
		return nil
	})
}

// keysReach presses keys, and waits until the focus is on the screen at an element with a text.
func keysReach(p *chromium.Page, keys, text string) {
	p.Keys(keys)
	p.Holds(fmt.Sprintf(`((e, box = e.getBoundingClientRect()) => e.matches('a, button, input') && e.textContent.includes(%q) &&
		box.top >= 0 && box.bottom <= innerHeight && box.left >= 0 && box.right <= innerWidth)(document.activeElement)`, text))
}

// inspect checks a view that shows some texts: it is accessible, fits a phone, and has taken no text for HTML.
func inspect(p *chromium.Page, name string, texts ...string) {
	p.Shows(texts...)
	p.Accessible()
	p.Screenshots(name)
	p.Holds(`!document.querySelector('img[src=x]')`)
}

// A subscriber goes through all views but the player.
func TestAViewerBrowses(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 3, 300)
	edit := func(video int, l api.Listing) {
		s.must(s.API.EditListing(t.Context(), "film", fmt.Sprintf("video-%05d", video), l))
	}
	genre := &[]string{"Drama " + markup}
	edit(299, api.Listing{Title: new("Heat " + markup), Description: new("About " + markup), Tags: genre, FactChanges: api.FactChanges{AgeRating: new("16")}})
	edit(298, api.Listing{Title: new("Bunny"), Tags: genre, FactChanges: api.FactChanges{AgeRating: new("6")}})
	for i, title := range []string{"Hatching", "The Long Night"} {
		edit(i, api.Listing{Title: &title, FactChanges: api.FactChanges{Series: new("Dragons"), Season: new(i + 1), Episode: new(1)}})
	}
	s.awaitViewed("search?q=night", "The Long Night")
	app := s.Viewers + "/play/"
	p := chromium.Visit(t, app)
	inspect(p, "login", "Log in to watch", "TV "+markup, "Call "+markup)
	p.Click("Log in with a code")
	inspect(p, "code", "/play/link")
	p.Go(s.link)
	inspect(p, "home", "On now", "Show 1.", "Heat "+markup, "About "+markup)

	t.Run("the keys pass pages of a list, and Back returns to the same card", func(t *testing.T) {
		p := p.In(t)
		keysReach(p, kb.ArrowDown+kb.ArrowRight, "Channel 2")
		keysReach(p, kb.ArrowUp+kb.ArrowUp+strings.Repeat(kb.ArrowRight, 3)+kb.Enter, "Movies")
		inspect(p, "movies", "Top rated", "Bunny", "Drama "+markup)
		keysReach(p, strings.Repeat(kb.ArrowDown, 3), "Heat")
		columns := chromium.Await[int](p, `document.querySelector('.windowed > *').children.length`)
		var card string
		for video := 299 - columns; video > 70; video -= columns {
			card = fmt.Sprint("Épisode ", video)
			p.Shows(card)
			keysReach(p, kb.ArrowDown, card)
		}
		p.Holds(`document.querySelectorAll('.card').length < 80`)
		keysReach(p, kb.Enter, "Play")
		keysReach(p, kb.Escape, card)
		keysReach(p, kb.Escape, "Movies")
	})
	t.Run("the grid keeps the time, and moves at its end", func(t *testing.T) {
		p := p.In(t)
		p.Click("Live TV")
		inspect(p, "live", "Group 3", "Channel 3")
		p.Click("Group 2")
		p.Hides("Channel 3")
		p.Click("Guide")
		inspect(p, "guide", "Show 3.2", "Group 3")
		p.Holds(`!void [...document.querySelectorAll('a')].find((a) => a.innerText.startsWith('Show 1.2')).focus()`)
		p.Keys(strings.Repeat(kb.ArrowRight, 2))
		p.Shows("Show 1.3")
		hours := chromium.Await[string](p, `/Show 1(\.[34])/.exec(document.activeElement.innerText)?.[1]`)
		keysReach(p, kb.ArrowDown, "Show 2"+hours)
		p.Keys(kb.Enter)
		inspect(p, "programme", "Show 2"+hours, "has not started yet")
		p.Click("Favourite channel")
		keysReach(p, kb.Escape, "Show 2"+hours)
		p.Keys("3" + kb.Enter)
		p.Holds(`location.pathname === '/play/live/c3'`)
	})
	t.Run("search, details and favourites", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "?series=dragons")
		inspect(p, "series", "Dragons", "1. Hatching")
		p.Click("Season 2")
		p.Shows("1. The Long Night")
		p.Click("Search")
		p.Fill("Search", "show 3.100")
		inspect(p, "search", "Programmes", "Show 3.100")
		p.Fill("Search", "zzz "+markup)
		p.Shows("Nothing matches “zzz " + markup + "”.")
		p.Fill("Search", "heat")
		p.Click("Heat")
		inspect(p, "movie", "About "+markup, "More like this", "Bunny")
		p.Click("Favourite")
		p.Click("Account")
		inspect(p, "account", "Log out")
		p.Click("Favourites")
		inspect(p, "favourites", "Heat", "Channel 2")
	})
	t.Run("a scanned code waits for the subscriber", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "link#code=BCDF-GHJK")
		p.Click("Confirm")
		inspect(p, "link", "This code is wrong or has expired.")
	})
	t.Run("the history lacks what is gone, and can be deleted", func(t *testing.T) {
		p := p.In(t)
		p.Holds(fmt.Sprintf(`fetch(%q, {method: 'POST', body: JSON.stringify({history: ['video-00298', 'video-00000', 'removed'].map(
			(name) => ({kind: 'vod', name, at: Date.now(), position: 60, duration: 3600}))})}).then((r) => r.ok)`, s.link+"/catalog/viewer/v1/profiles/main/memory"))
		s.awaitViewed("profiles/main/memory", "video-00298")
		p.Go(app)
		p.Shows("Continue watching", "Resume")
		p.Go(app + "?view=history")
		inspect(p, "history", "Bunny", "Hatching")
		p.Holds(`document.querySelectorAll('.strip').length === 2`)
		p.Click("Remove Bunny")
		p.Hides("Bunny")
		p.Click("Delete history")
		p.Click("Delete")
		p.Shows("What you watch appears here.")
		s.awaitViewed("profiles/main/memory", `"cleared"`)
	})
	t.Run("a child leaves their profile only by the PIN", func(t *testing.T) {
		p := p.In(t)
		p.Go(app + "?view=profiles")
		p.Click("Add profile")
		p.Fill("Name", "Tim "+markup)
		p.Click("For a child")
		p.Fill("New PIN", "2468")
		p.Fill("Repeat the new PIN", "2468")
		inspect(p, "profile", "Age limit")
		p.Click("Save")
		inspect(p, "profiles", "Who is watching?", "Tim "+markup)
		p.Click("Tim")
		p.Shows("Bunny")
		p.Hides("Heat")
		p.Holds(fmt.Sprintf(`!JSON.stringify(localStorage).includes(%q)`, filepath.Base(s.link)))
		p.Click("Account")
		p.Shows("Profiles")
		p.Hides("Log out")
		p.Click("Profiles")
		p.Shows("Enter the PIN")
		p.Keys("1111" + kb.Enter)
		inspect(p, "pin", "The PIN is wrong.")
		p.Fill("PIN", "2468")
		p.Click("Continue")
		p.Click("Edit Tim")
		p.Click("Delete profile")
		p.Click("Delete")
		p.Shows("Heat")
	})
	t.Run("Arabic reads from right to left, and loads alone", func(t *testing.T) {
		p := p.In(t)
		s.must(chromedp.Call(p.Tab, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: "Chromium", AcceptLanguage: "ja,ar-EG,en"}))
		p.Go(app + "?view=live")
		inspect(p, "arabic", "الرئيسية", "Channel 3", "Group 3")
		p.Holds(`!void document.querySelector('.card').focus()`)
		keysReach(p, kb.ArrowLeft, "Channel 2")
		p.Holds(`performance.getEntriesByType('resource').flatMap((r) => /\w+\.json/.exec(r.name) ?? []).join() === 'ar.json'`)
	})
}

func TestOneChannelIsTheWholeApp(t *testing.T) {
	story(t, tier.App)
	p := chromium.Visit(t, startListed(t, 1, 0).link)
	p.Shows("This channel is not on air", "Channel 1")
	p.Holds(`!document.querySelector('.masthead')`)
}

func TestALongSeasonIsReachableWhole(t *testing.T) {
	story(t, tier.App)
	const episodes = 205
	s := startListed(t, 1, episodes)
	for i := range episodes {
		facts := api.FactChanges{Series: new("Daily"), Season: new(1), Episode: new(i + 1)}
		s.must(s.API.EditListing(t.Context(), "film", fmt.Sprintf("video-%05d", i), api.Listing{Title: new(fmt.Sprint("Day ", i+1)), FactChanges: facts}))
	}
	s.awaitViewed("episodes?series=daily&offset=200", "Day 205")
	p := chromium.Visit(t, s.link)
	p.Shows("Daily")
	p.Go(s.Viewers + "/play/?series=daily")
	p.Holds(`(scrollBy(0, 5000), document.body.innerText.includes('Day 205'))`)

	p.Go(s.Viewers + "/play/vod/video-00199")
	p.Click("Next episode")
	p.Holds(`document.title === 'Day 201'`)
	p.Click("Episodes")
	p.ShowsIn(".side-row:focus", "Day 201")
	keysReach(p, kb.ArrowUp, "Day 200")
}

func TestNoProfileIsRequestedInVain(t *testing.T) {
	story(t, tier.App)
	s := &service{t: t}
	s.Node = served.Start(t, served.Options{Weir: weirBinary, OnlyWarnings: true, Config: `
edge: {profiles: {serve: false}}
origin: {channels: {c1: {title: Channel 1}, c2: {title: Channel 2}}}
`})
	s.subscribeAnn()
	s.awaitViewed("home", "Channel 2")
	// A change is sent after half a second.
	const requests = `new Promise((done) => setTimeout(done, 1500)).then(() =>
		performance.getEntriesByType('resource').map((r) => r.name).filter((name) => name.includes('/profiles')))`

	p := chromium.Visit(t, s.link)
	p.Shows("Channel 2")
	p.Holds(requests) // The first do not wait for the description of the service.
	p.Holds(`!void performance.clearResourceTimings()`)
	p.Click("Watch")
	p.Click("Favourite")
	p.Holds(`!void history.back()`)
	p.ShowsIn(".shelf", "Favourites")
	if got := chromium.Await[[]string](p, requests); len(got) > 0 {
		t.Errorf("with profiles turned off, the app goes on to request %q", got)
	}

	p.Go(s.Viewers + "/embed/live/c1")
	p.Shows("This channel is not on air")
	if got := chromium.Await[[]string](p, requests); len(got) > 0 {
		t.Errorf("the iframe requests %q", got)
	}
}

// timeKeys has window.took list the milliseconds from each key to the end of the next frame.
const timeKeys = `(window.took = [], !void addEventListener('keydown', (key) =>
	requestAnimationFrame(() => setTimeout(() => took.push(performance.now() - key.timeStamp))), true))`

// A large service opens with few bytes, and a slow television follows its remote control.
func TestTheCatalogueIsFluentWith55000Titles(t *testing.T) {
	story(t, tier.App, tier.Timing)
	s := startListed(t, 5000, 50_000)
	p := chromium.Visit(t, "about:blank")
	p.Do(chromedp.EmulateViewport(1920, 1080))
	p.Go(s.link)
	p.Shows("Show 1.", "Épisode 49999")
	size := chromium.Await[int](p, `performance.getEntries().reduce((sum, r) => sum + (r.initiatorType !== 'img' && r.transferSize || 0), 0)`)
	t.Logf("Home needs %d bytes", size)
	if size > 300_000 {
		t.Errorf("Home needs %d bytes before its images, want at most 300,000", size)
	}

	// These parts of the debugger work on the page's thread for each element, style and request. Viewers have none.
	for _, disable := range []cdp.Command[cdp.Empty, cdp.Empty]{css.Disable, dom.Disable, network.Disable} {
		s.must(chromedp.Call(p.Tab, disable, cdp.Empty{}))
	}
	p.Holds(timeKeys)
	slowest := func(keys string) float64 {
		for i, key := range []rune(keys) {
			p.Keys(string(key))
			p.Holds(fmt.Sprintf(`took.length > %d && new Promise((done) => setTimeout(done, 200, true))`, i))
		}
		took := chromium.Await[[]float64](p, `took.splice(0)`)
		t.Logf("keys took %.0f ms", took)
		return slices.Max(took)
	}
	p.Click("Search")
	tier.AtMost(t, "a key in the search, ms", slowest("episode 49998"), 100)
	p.Shows("Épisode 49998")

	s.must(chromedp.Call(p.Tab, emulation.SetCPUThrottlingRate, emulation.SetCPUThrottlingRateParams{Rate: 6}))
	for _, view := range []struct {
		name, shows string
		rows        int
	}{{"Home", "Épisode 49999", 3}, {"Live TV", "Channel 9", 12}, {"Guide", "Show 5.2", 16}, {"Movies", "Épisode 49999", 12}} {
		p.Holds(fmt.Sprintf(`!void [...document.querySelectorAll('nav a')].find((a) => a.innerText === %q).focus()`, view.name))
		p.Keys(kb.Enter)
		p.Shows(view.shows)
		p.Holds(`new Promise((done) => requestIdleCallback(() => done(true)))`)
		p.Holds(`took.splice(0).length`)
		keys := strings.Repeat(kb.ArrowDown, view.rows) + strings.Repeat(kb.ArrowRight, 8)
		tier.AtMost(t, "an arrow in "+view.name+" at a sixth of the speed, ms", slowest(keys), 100)
		p.Holds(`scrollY > 0 && document.activeElement.matches('.card, .epg-slot')`)
	}
}
