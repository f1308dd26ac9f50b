package lines

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	out     = flag.String("out", "", "the folder for the tables and plots; without it nothing is measured")
	traces  = flag.String("traces", "", "a folder of traces, or one trace; without it they are generated")
	chosen  = flag.String("viewers", "", "the names of viewers, with commas or spaces between them; without it all")
	length  = flag.String("for", "120", "how long each viewer watches: seconds, or a duration such as 2m")
	atOnce  = flag.Int("at-once", 2*runtime.NumCPU(), "how many viewers watch at the same time")
	returns = flag.Int("returns", 1, "how often the returning viewer returns over each trace")
	query   = flag.String("query", "", "the query of weir's player, such as latency=steady")
)

// The kinds of viewers. The returning one has a table of its own.
var (
	liveViewers  = []string{"weir", "stock", "steady", "plain6", "plain2"}
	videoViewers = []string{"video", "stock-video"}
	allViewers   = slices.Concat(liveViewers, videoViewers, []string{"returning"})
)

// A bench is one run of make bench-lines.
type bench struct {
	*service
	t       *testing.T
	traces  []*trace
	viewers []string
	length  time.Duration
	began   time.Time

	starting sync.Mutex // held while a browser starts, since two that start together would measure the machine
}

// A viewing is what one viewer has seen over one trace.
type viewing struct {
	trace  *trace
	viewer string
	seen
	strain strain
}

// TestViewersOnLines is make bench-lines. It fails if a viewer does not play, or weir's player stalls too much.
func TestViewersOnLines(t *testing.T) {
	if *out == "" {
		return // it needs an idle machine, so only make bench-lines runs it
	}
	b := newBench(t)
	viewings := b.watchAll()
	visits := b.returnAll()
	text := tables(viewings, visits)
	fmt.Print("\n", text)
	must(t, writeResults(*out, text, viewings, b.length))
	fmt.Println("The tables and plots are in", *out)
	custom := *traces != "" || *query != ""
	judged, err := newJudge(b.viewers, b.length, custom).check(viewings, visits)
	fmt.Printf("The stalls of %d of %d viewings were judged. ", judged, len(viewings))
	fmt.Println("Only weir's player has thresholds, and only without TRACES and QUERY.")
	must(t, err)
}

func newBench(t *testing.T) *bench {
	b := &bench{t: t, traces: generatedTraces(), began: time.Now()}
	var err error
	if *traces != "" {
		b.traces, err = readTraces(*traces)
		must(t, err)
	}
	b.viewers, err = parseViewers(*chosen)
	must(t, err)
	b.length, err = parseLength(*length)
	must(t, err)
	if *atOnce < 1 || *returns < 1 {
		t.Fatal("AT_ONCE and RETURNS must be at least 1")
	}
	must(t, os.MkdirAll(*out, 0o755))
	needTools(t)
	must(t, errNoNetwork)
	b.service = startService(t, defaultWindow)
	return b
}

func parseViewers(list string) ([]string, error) {
	names := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for _, name := range names {
		if !slices.Contains(allViewers, name) {
			return nil, fmt.Errorf("VIEWERS has %q: choose among %s", name, strings.Join(allViewers, ", "))
		}
	}
	isLeftOut := func(name string) bool { return len(names) > 0 && !slices.Contains(names, name) }
	return slices.DeleteFunc(slices.Clone(allViewers), isLeftOut), nil
}

func parseLength(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if seconds, notNumber := strconv.Atoi(text); notNumber == nil {
		d, err = time.Duration(seconds)*time.Second, nil
	}
	if err != nil || d < 5*time.Second || d > time.Hour {
		return 0, fmt.Errorf("FOR is %q: write seconds or a duration from 5s to 1h, as in 120 or 2m", text)
	}
	return d, nil
}

// has reports whether one of the viewers was chosen.
func (b *bench) has(viewers ...string) bool {
	return slices.ContainsFunc(viewers, func(name string) bool { return slices.Contains(b.viewers, name) })
}

// watchAll has each viewer with an empty cache watch over each trace.
func (b *bench) watchAll() (viewings []*viewing) {
	plain := startPlainSite(b.t, b.certificate)
	if b.has(videoViewers...) {
		b.say("adding the video")
		b.addVideo("movie", b.length+beyondBuffers)
	}
	if b.has(liveViewers...) {
		b.say("filling the live playlists")
		stop := b.broadcast(paddedLadder(b.t), plain.liveOutput(2), plain.liveOutput(6), b.pushOutput("tv"))
		defer stop()
		b.awaitPast("tv", defaultWindow)
	}
	pages := b.pages(plain)
	places := make(chan struct{}, *atOnce)
	var watching sync.WaitGroup
	for _, tr := range b.traces {
		for _, viewer := range b.viewers {
			if pages[viewer] == "" {
				continue
			}
			v := &viewing{trace: tr, viewer: viewer}
			viewings = append(viewings, v)
			places <- struct{}{}
			watching.Go(func() {
				b.t.Run(tr.name+"/"+viewer, func(t *testing.T) { b.watch(t, v, pages[viewer]) })
				<-places
			})
		}
	}
	watching.Wait()
	return viewings
}

// pages returns the URL of each viewer with an empty cache.
func (b *bench) pages(plain *plainSite) map[string]string {
	return map[string]string{
		"weir":        b.player("live/tv"),
		"stock":       plain.page(b.ViewersTLS + "/live/tv/index.m3u8"),
		"steady":      plain.page(b.ViewersTLS + "/live/tv/steady.m3u8"),
		"plain6":      plain.page("/6/index.m3u8"),
		"plain2":      plain.page("/2/index.m3u8"),
		"video":       b.player("vod/movie"),
		"stock-video": plain.page(b.ViewersTLS + "/vod/movie/index.m3u8"),
	}
}

// player returns the URL of weir's player for a title, with the run's query.
func (b *bench) player(title string) string {
	return strings.TrimSuffix(b.embedded(title)+"?"+*query, "?")
}

// beyondBuffers is how much longer the video is than a viewing, so that no player has loaded the target of its seek.
const beyondBuffers = 4 * time.Minute

// watch fills in a viewing. The viewer of a video seeks ahead when half of the time is over.
func (b *bench) watch(t *testing.T, v *viewing, url string) {
	browser, opened, before := b.start(t, v.trace, url)
	if slices.Contains(videoViewers, v.viewer) {
		time.Sleep(time.Until(opened.Add(b.length / 2)))
		if browser.awaitFirstFrame(b.length / 2) {
			browser.seek(b.length/2 + 15*time.Second)
		}
	}
	time.Sleep(time.Until(opened.Add(b.length)))
	v.seen = browser.seen()
	v.strain = strainSince(t, before, browser.line)
	b.say("%s over %s: first frame %s, %d stalls, machine %v", v.viewer, v.trace.name, waited(v.First), v.Stalls, v.strain)
}

// start opens a page in a new browser. No other browser starts until this one plays, or is only waiting for its line.
func (b *bench) start(t *testing.T, tr *trace, url string) (_ *browser, opened time.Time, before processorTimes) {
	b.starting.Lock()
	defer b.starting.Unlock()
	browser := newBrowser(t, tr, b.certificate)
	opened = time.Now()
	before = readProcessorTimes(t)
	browser.open(url)
	browser.awaitFirstFrame(min(8*time.Second, b.length/2))
	return browser, opened, before
}

// say prints a line of progress.
func (b *bench) say(format string, args ...any) {
	fmt.Printf("%7s  %s\n", time.Since(b.began).Round(time.Second), fmt.Sprintf(format, args...))
}
