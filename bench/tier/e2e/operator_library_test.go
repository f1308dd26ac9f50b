package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/fixture/videos"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An operator uploads videos over a bad line, edits one, puts them on air, and records from the EPG, by the page alone.
func TestTheLibraryInChromium(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {vod: {ladder: [180p], preset: ultrafast, segment: 1s}, encoder: {hardware: "off"},
 channels: {news: {title: News 24, dvr: 24h}, sport: {dvr: 0s}, filed: {schedule: [sintel, "20:15 sintel"]}}}`})
	p := chromium.Visit(t, "about:blank")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *served.Node, *chromium.Page)
	}{{"upload", uploadOverABadLine}, {"video", editAVideo}, {"schedule", editASchedule}, {"epg", recordFromTheEPG}, {"large", browseALargeLibrary}} {
		if !t.Run(part.name, func(t *testing.T) {
			part.run(t, n, p.In(t))
			p.In(t).Holds(`!document.querySelector('img')`) // no text became markup
		}) {
			return
		}
	}
}

// A badLine is a proxy that cuts the uploads of one file at a byte, and refuses the rest until the test moves that.
type badLine struct {
	next http.Handler
	file []byte

	mu      sync.Mutex // guards what follows
	cutAt   int
	passed  int   // bytes of all uploads
	offsets []int // at which they started
	lost    int   // responses
	wrong   bool  // some bytes were not those of the file
}

func (l *badLine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	offset, err := strconv.Atoi(r.URL.Query().Get("offset"))
	if r.Method != http.MethodPut || err != nil {
		l.next.ServeHTTP(w, r)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.passed >= l.cutAt {
		http.Error(w, "the line is down", http.StatusBadGateway)
		return
	}
	var sent bytes.Buffer
	r.Body = io.NopCloser(io.TeeReader(io.LimitReader(r.Body, int64(l.cutAt-l.passed)), &sent))
	response := httptest.NewRecorder()
	l.next.ServeHTTP(response, r)
	l.passed, l.offsets, l.wrong = l.passed+sent.Len(), append(l.offsets, offset), l.wrong || !bytes.HasPrefix(l.file[offset:], sent.Bytes())
	if l.passed >= l.cutAt || offset+sent.Len() == len(l.file) { // the response to the last piece is lost too
		l.lost++
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the page may have been left
}

func (l *badLine) moveCut(to int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cutAt = to
}

func uploadOverABadLine(t *testing.T, n *served.Node, p *chromium.Page) {
	file := filepath.Join(t.TempDir(), "Война и мир.avi")
	if out, err := exec.Command("ffmpeg", append(strings.Fields("-v error -f lavfi -i testsrc2=size=320x180:rate=10 -f lavfi -i sine -t 4 -c:v rawvideo"), file)...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v\n%s", err, out)
	}
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	admin, _ := url.Parse(n.Admin)
	direct := httputil.NewSingleHostReverseProxy(admin)
	direct.ErrorLog = log.New(io.Discard, "", 0)
	line := &badLine{next: direct, file: content, cutAt: 2 << 20}
	proxy := httptest.NewUnstartedServer(line)
	proxy.Config.SetKeepAlivesEnabled(false) // or Chromium repeats a request by itself
	proxy.Start()
	defer proxy.Close()
	throttle := func(conditions ...*network.Conditions) {
		if _, err := chromedp.Call(p.Tab, network.EmulateNetworkConditionsByRule, network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: conditions}); err != nil {
			t.Fatal(err)
		}
	}
	received := func(least int64) {
		t.Helper()
		eventually(t, time.Minute, "the origin has the bytes before the cut", func() error {
			if j, err := n.API.Job(t.Context(), "peace"); err != nil || j.Received < least-64<<10 {
				return fmt.Errorf("the job is %+v, %w", j, err)
			}
			return nil
		})
	}

	p.Go(proxy.URL + "/#/videos")
	p.LogIn(n.Token)
	p.Shows("There are no videos yet")
	p.Screenshots("empty")
	p.Click("Upload videos")
	p.Choose("Files", file)
	if name, title := p.Value("Name"), p.Value("Title"); !strings.HasPrefix(name, "film-") || title != "Война и мир" {
		t.Errorf("the suggestions are %q and %q", name, title)
	}
	p.Fill("Name", "War and Peace")
	p.Click("Encoding")
	p.Click("Upload")
	p.Holds(`document.activeElement.value === 'War and Peace' && document.activeElement.ariaInvalid === 'true'`)
	p.Screenshots("dialog")
	p.Accessible()
	p.Fill("Name", "peace")
	throttle(&network.Conditions{DownloadThroughput: -1, UploadThroughput: 700_000})
	p.Click("Upload")
	p.Holds(`/of 3.3.MiB, .*\/s, .* left/.test(document.body.innerText)`)
	throttle(&network.Conditions{DownloadThroughput: -1, UploadThroughput: -1})
	p.Shows("interrupted", "The upload resumes by itself")
	p.Screenshots("interrupted")

	// It resumes while another view is shown.
	p.Click("Schedules")
	line.moveCut(3 << 20)
	received(3 << 20)

	// The browser asks before it leaves, and the same file resumes with the name that it was given.
	asked := make(chan error, 1)
	if err := chromedp.Listen(p.Tab, func(event any) {
		if _, ok := event.(*page.EventJavascriptDialogOpening); ok {
			go func() {
				_, err := chromedp.Call(p.Tab, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{Accept: true})
				asked <- err
			}()
		}
	}); err != nil {
		t.Fatal(err)
	}
	p.Go(proxy.URL + "/#/videos")
	select {
	case <-asked:
	case <-time.After(time.Minute):
		t.Fatal("the browser left an upload without asking")
	}
	p.Shows("choose the same file again")
	line.moveCut(2 * len(content))
	p.Click("Upload videos")
	p.Choose("Files", file)
	p.Shows("is uploaded")
	p.ShowsIn("[aria-label=videos]", "Война и мир", "peace", "180p")
	line.moveCut(0)
	if again := line.passed - len(content); line.wrong || line.lost != 3 || again > 2*64<<10 {
		t.Errorf("the uploads started at %d, lost %d responses, and sent %d bytes again; wrong bytes: %v", line.offsets, line.lost, again, line.wrong)
	}
	t.Logf("the uploads started at %d, and sent %d of %d bytes again", line.offsets, line.passed-len(content), len(content))

	// Three files are dropped. One has a name that is taken, one only looks like a video, and one is ignored.
	p.Go(n.Admin + "/#/videos")
	p.LogIn(n.Token)
	drop(p, "Notes.avi", "Peace.mp4", "Readme.txt")
	p.ShowsIn("dialog", "Notes.avi", "Peace.mp4", "weir ignores 1 file", "Readme.txt")
	p.Click("Upload")
	p.ShowsIn("dialog .field", "there is a video peace already")
	p.Holds(`!document.querySelector('dialog').innerText.includes('Notes.avi')`)
	p.Click("Cancel")
	p.ShowsIn("[aria-label='current jobs']", "notes", "failed")
	if _, err := n.API.Submit(t.Context(), api.JobRequest{Film: "mistake", Size: 1000}); err != nil {
		t.Fatal(err)
	}
	p.ShowsIn("table", "mistake")
	p.Holds(hasPicture)
	p.Screenshots("list")
	p.Click("Jobs")
	p.ShowsIn("[aria-label=jobs]", "done") // the tab before has the same button, and its dialog would go with it
	p.ClickIn("mistake", "Cancel")
	p.Click("Cancel the job")
	p.ShowsIn("[aria-label=jobs]", "cancelled", "done")
	p.Screenshots("jobs")
	if out, err := n.Command("vod", "add", file, "sintel").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	// A job fails because its video was deleted meanwhile, and the operator publishes it anyway.
	j, err := n.API.Submit(t.Context(), api.JobRequest{Film: "sintel", Size: int64(len(content)), Replace: true})
	if err = errors.Join(err, n.API.RemoveAsset(t.Context(), "sintel")); err == nil {
		_, err = n.API.Upload(t.Context(), j, bytes.NewReader(content))
	}
	if err != nil {
		t.Fatal(err)
	}
	p.Click("Library")
	p.Click("Publish anyway")
	p.Hides("Publish anyway")
	p.ShowsIn("[aria-label=videos]", "sintel")
}

func editAVideo(t *testing.T, n *served.Node, p *chromium.Page) {
	p.Go(n.Admin + "/#/videos/peace")
	p.Shows("Война и мир", "Renditions 180p", "Make a link")
	p.Holds(`document.querySelector('video').play().then(() => true)`)
	p.Plays()
	p.Click("Use a URL…")
	p.Fill("Poster URL", "javascript:alert(1)")
	p.Click("Use it")
	p.ShowsIn(".field", "is not the URL of an image")
	p.Click("Cancel")
	p.Fill("Title", pageMarkup)
	p.Fill("Tags", "Drama, Classics")

	// Another operator is first.
	if _, err := n.API.EditListing(t.Context(), "film", "peace", api.Listing{Title: new("Theirs"), Description: new("A long story")}); err != nil {
		t.Fatal(err)
	}
	p.Click("Save")
	p.ShowsIn(".conflict", "Title Theirs "+pageMarkup)
	p.ShowsIn("h1", "Theirs")
	p.Screenshots("conflict")
	p.Accessible()
	p.Click("Save mine")
	p.ShowsIn("h1", pageMarkup)
	if l, err := n.API.Listing(t.Context(), "film", "peace"); err != nil || *l.Description != "A long story" || !slices.Equal(*l.Tags, []string{"Drama", "Classics"}) {
		t.Errorf("the listing is %+v, %v", l, err)
	}
}

func editASchedule(t *testing.T, n *served.Node, p *chromium.Page) {
	entries := func(want ...string) {
		t.Helper()
		if c, err := n.API.Schedule(t.Context(), "cinema"); err != nil || !slices.Equal(c.Schedule, want) || c.DVR.Duration() != 90*time.Minute {
			t.Fatalf("the schedule is %+v, %v; want %q", c, err, want)
		}
	}
	p.Click("Schedules")
	p.Click("filed")
	p.Shows("The config file defines this schedule")
	p.Holds(`![...document.querySelectorAll('main button')].some(b => /^(Save|Delete…|Add)$/.test(b.innerText))`)
	p.Click("Schedules")
	p.Click("Add a scheduled channel")
	p.Fill("DVR in hours", "1.5")
	p.Fill("Search videos", "onerror")
	p.Hides("sintel")
	p.Click("Add " + pageMarkup)
	p.Fill("Search videos", "")
	p.Click("Add sintel")
	p.Click("Add sintel")
	p.Fill("Start of sintel", "Daily at")
	p.Fill("Time of sintel", "20:15")
	// The button keeps the focus while its entry moves to the end.
	p.Click("Move " + pageMarkup + " down")
	p.Keys(kb.Enter)
	p.Holds(`document.activeElement.closest('li').matches(':last-child')`)
	p.Screenshots("new")
	p.Fill("Name", "filed")
	p.Click("Put on air")
	p.ShowsIn(".field", "the config file has it")
	p.Fill("Name", "cinema")
	p.Click("Put on air")
	p.ShowsIn("[aria-label=airings]", "on air", pageMarkup)
	entries("20:15:00 sintel", "sintel", "peace")
	p.Fill("Title", "Cinema Classics")
	p.Click("Save the details")
	p.Screenshots("editor")
	p.Accessible()

	if out, err := n.Command("schedule", "set", "cinema", "peace", "8:00 missing").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p.Shows("missing is left out")
	p.ShowsIn("[aria-label=Entries]", "missing") // a form that is not touched follows the node
	p.Click("Remove missing")
	p.Click("Save")
	p.Hides("missing")
	entries("peace")
	p.Click("Schedules")
	p.ShowsIn("table", "cinema", "1 entry", "from the config file")
	p.Screenshots("list")
}

func recordFromTheEPG(t *testing.T, n *served.Node, p *chromium.Page) {
	if _, err := chromedp.Call(p.Tab, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"}); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	if _, err := n.API.AddProgrammes(t.Context(), "news", api.Programme{Title: "Headlines", Description: "The day in an hour.", Start: now.Add(-20 * time.Minute), End: now.Add(40 * time.Minute)}); err != nil {
		t.Fatal(err)
	}
	p.Go(n.Admin + "/#/epg")
	p.ShowsIn("table", "Cinema Classics", pageMarkup, "No programme")
	p.ClickIn("News 24", "Record")
	p.ShowsIn("table", "recording")
	p.Screenshots("now")
	p.Click("sport")
	p.Shows("The EPG has nothing for this day", "only from a live channel with DVR")
	p.Click("EPG")
	p.Click("News 24")

	start := now.Add(3 * time.Hour).Truncate(time.Minute)
	p.Click("Add a programme")
	p.Fill("Title", pageMarkup)
	p.Fill("Start", inTokyo(start))
	p.Fill("End", inTokyo(start))
	p.Click("Add")
	p.ShowsIn("dialog .field", "an end after that")
	p.Fill("End", inTokyo(start.Add(time.Hour)))
	p.Click("Add")
	p.ClickIn(pageMarkup, "Record")
	p.ShowsIn("table", inTokyo(start)[11:]+"–", "will be recorded")
	p.Screenshots("day")
	p.Accessible()
	if all, err := n.API.Recordings(t.Context()); err != nil || len(all.Recordings) != 2 || !all.Recordings[1].Start.Equal(start) {
		t.Errorf("the recordings are %+v, %v", all, err)
	}
	p.Click("will be recorded")
	p.ShowsIn("[aria-label=recordings]", "Headlines")
	p.Screenshots("recordings")
	p.ClickIn(pageMarkup, "Cancel")
	p.Holds(`document.querySelectorAll('tbody tr').length === 1`)
	p.Holds(`(history.back(), true)`)
	p.ClickIn(pageMarkup, "Remove")
	p.Click("Remove")
	p.Holds(`!document.querySelector('main').innerText.includes('onerror')`)

	p.Go(n.Admin + "/#/schedules/cinema")
	p.Shows("Now and next")
	p.Click("Delete")
	p.Click("Delete")
	p.Shows("Cinema Classics is deleted")
	p.Go(n.Admin + "/#/videos/peace")
	p.Shows("Renditions")
	p.Click("Delete")
	p.Click("Delete")
	p.ShowsIn("[aria-label=videos]", "sintel")
	p.Holds(`document.querySelectorAll('[aria-label=videos] tbody tr').length === 1`)
}

func browseALargeLibrary(t *testing.T, _ *served.Node, p *chromium.Page) {
	state := t.TempDir()
	videos.List(t, filepath.Join(state, "origin"), 50_000)
	n := served.Start(t, served.Options{Weir: weirBinary, State: state})
	p.Go(n.Admin + "/#/videos")
	p.LogIn(n.Token)
	p.Shows("1–25 of 50,000", "Épisode 49999")
	p.Click("Name")
	p.Click("Next")
	p.Shows("26–50 of 50,000", "video-00025")
	p.Screenshots("list")
	p.Fill("Search videos", "ÉPISODE 31415")
	p.Shows("video-31415")
	p.Click("Schedules")
	p.Click("Add a scheduled channel")
	p.Shows("the newest of 50,000")
	p.Fill("Search videos", "27182")
	p.Click("Add Épisode 27182")
	largest := chromium.Await[int](p, `Math.max(...performance.getEntriesByType('resource').filter(r => r.name.includes('/api/')).map(r => r.decodedBodySize))`)
	t.Logf("the largest response has %d bytes", largest)
	if largest > 16<<10 {
		t.Error("that is too much")
	}
}
