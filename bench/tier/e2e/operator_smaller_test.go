package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An operator in Tokyo gets through a day's work without the command line.
func TestTheOperatorsPageHasNoDeadEnds(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {vod: {ladder: [90p], preset: ultrafast}, encoder: {hardware: "off"},
 channels: {news: {title: News 24, dvr: 24h, number: 5, sub_number: 1, hidden: true, input: "test:160x90@10", ladder: ["90p:100kbit/s"], preset: ultrafast}}}`})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	if _, err := chromedp.Call(p.Tab, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"}); err != nil {
		t.Fatal(err)
	}
	p.Do(chromedp.Reload())
	for _, part := range []struct {
		name string
		run  func(*testing.T, *served.Node, *chromium.Page)
	}{{"channels", workOnChannels}, {"programmes", editAProgramme}, {"videos", replaceAVideo}, {"subscribers", workOnSubscribers}, {"alerts", editAlerts}} {
		t.Run(part.name, func(t *testing.T) { part.run(t, n, p.In(t)) })
	}
}

func inTokyo(t time.Time) string { return t.UTC().Add(9 * time.Hour).Format("2006-01-02T15:04") }

func workOnChannels(t *testing.T, n *served.Node, p *chromium.Page) {
	end := time.Now().Add(10 * time.Second)
	if _, err := n.API.Define(t.Context(), "final", map[string]any{"input": "publish", "end": end.UTC().Format(time.RFC3339)}); err != nil {
		t.Fatal(err)
	}
	p.Go(n.Admin + "/#/channels")
	p.ShowsIn("tr", "News 24 hidden", "5.1")
	p.Screenshots("list")
	p.Click("News 24")
	p.Shows("Number 5.1")
	p.Fill("Expected viewers", "100")
	p.Click("Check capacity")
	p.ShowsIn("[aria-label=Findings]", "“Add a machine” under “Machines”")
	p.Hides("weir invite")
	p.Hides("UTC")
	p.Screenshots("capacity")

	time.Sleep(time.Until(end))
	p.Go(n.Admin + "/#/channels/final?tab=settings")
	p.Fill("Title", "The Final")
	p.Click("Save")
	p.Shows("The Final is saved")
	p.Go(n.Admin + "/#/channels/final?tab=settings")
	p.Click("When it is on air")
	p.Fill("End", "2020-05-26T04:00")
	p.Click("Save")
	p.ShowsIn(".field", "26 May 2020, 04:00 is over")
	p.Fill("End", inTokyo(end.Add(time.Hour)))
	p.Click("Save")
	p.ShowsIn("[aria-label=Event]", "End")
}

func editAProgramme(t *testing.T, n *served.Node, p *chromium.Page) {
	start := time.Now().Add(48 * time.Hour).Truncate(24 * time.Hour).Add(20 * time.Second)
	past := time.Now().Add(-3 * time.Hour)
	if _, err := n.API.AddProgrammes(t.Context(), "news", api.Programme{Title: "Dawn", Start: past, End: past.Add(time.Hour)},
		api.Programme{Title: "Qiuz", Categories: []string{"Kids, Family"}, Start: start, End: start.Add(2 * time.Hour)}); err != nil {
		t.Fatal(err)
	}
	p.Go(n.Admin + "/#/epg/news?day=" + inTokyo(past)[:10])
	p.Shows("Dawn")
	p.Holds(`!document.querySelector('tbody').innerText.includes('Record')`) // the channel did not exist then

	p.Go(n.Admin + "/#/epg/news?day=" + inTokyo(start)[:10])
	p.ShowsIn("tbody", "Qiuz", "Record")
	p.ClickIn("Qiuz", "Edit…")
	p.Fill("Title", "Quiz")
	p.Fill("End", inTokyo(start.Add(time.Hour)))
	p.Screenshots("edit")
	p.Click("Save")
	p.Shows("Quiz is saved")
	got, err := n.API.Programmes(t.Context(), "news", start.Add(-time.Hour), start.Add(3*time.Hour))
	if all := got.Programmes; err != nil || len(all) != 1 || all[0].Title != "Quiz" || !all[0].Start.Equal(start) || len(all[0].Categories) != 1 {
		t.Errorf("got %+v, %v", all, err)
	}
}

func replaceAVideo(t *testing.T, n *served.Node, p *chromium.Page) {
	video := func(name string, seconds int) string {
		file := filepath.Join(t.TempDir(), name)
		if said, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=s=160x90:r=10:d="+strconv.Itoa(seconds), file).CombinedOutput(); err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, said)
		}
		return file
	}
	p.Go(n.Admin + "/#/videos")
	p.Click("Upload videos")
	p.Choose("Files", video("Spring (2019).mp4", 1))
	p.Fill("Title", "Early Spring")
	p.Fill("Name", "spring")
	p.Click("Upload")
	p.ShowsIn("[aria-label=videos]", "Early Spring")
	p.Click("Early Spring")
	p.Shows("Replace…")
	// A file that is dropped on the view is left to the fields of the poster and the subtitles.
	p.Holds(`(d => (d.items.add(new File([''], 'a.srt')), dispatchEvent(new DragEvent('dragover', {dataTransfer: d, cancelable: true}))))(new DataTransfer())`)
	p.Click("Replace…")
	p.Choose("Files", video("Final Cut (2024).mp4", 8))
	p.ShowsIn("dialog legend", "Final Cut")
	p.Screenshots("replace")
	p.Click("Replace video")
	p.ShowsIn("[aria-label=Media]", "0:08")
	if l, err := n.API.Listing(t.Context(), "film", "spring"); err != nil || *l.Title != "Early Spring" || *l.Year != 2019 {
		t.Errorf("got %+v, %v", l, err)
	}

	if _, err := n.API.SetSchedule(t.Context(), "cinema", api.ScheduleRequest{Schedule: []string{"spring"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := n.API.EditListing(t.Context(), "channel", "cinema", api.Listing{Title: new("Cinema Classics")}); err != nil {
		t.Fatal(err)
	}
	p.Go(n.Admin + "/#/schedules")
	p.Click("Cinema Classics")
	p.ShowsIn("h1", "Cinema Classics")

	eventually(t, time.Minute, "a recording", func() error {
		now := time.Now()
		if _, err := n.API.AddProgrammes(t.Context(), "news", api.Programme{Title: "Flash", Start: now.Add(-time.Minute), End: now.Add(2 * time.Second)}); err != nil {
			return err
		}
		_, err := n.API.Record(t.Context(), api.RecordRequest{Channel: "news", Programme: "Flash", At: now})
		return err
	})
	p.Go(n.Admin + "/#/videos?q=flash")
	p.ShowsIn("[aria-label=videos]", "recorded from news")
	p.Holds(`document.querySelector('tbody canvas')?.getContext('2d').getImageData(160, 90, 1, 1).data[3] > 0`)
	p.Screenshots("recording")
}

func workOnSubscribers(t *testing.T, n *served.Node, p *chromium.Page) {
	check := func(lines string) {
		file := filepath.Join(t.TempDir(), "customers.csv")
		if err := os.WriteFile(file, []byte("name,expires,packages\n"+lines), 0o600); err != nil {
			t.Fatal(err)
		}
		p.Choose("CSV file", file)
		p.Click("Check the file")
	}
	var many strings.Builder
	for i := range 500 {
		fmt.Fprintf(&many, "user%d,2090-01-31,sport\n", i)
	}
	p.Go(n.Admin + "/#/subscribers")
	p.Holds(`(URL.createObjectURL = blob => (blob.text().then(text => window.saved = text), ''), HTMLAnchorElement.prototype.click = () => {}, true)`)
	p.Click("Import…")
	check(many.String())
	p.ShowsIn("dialog", `"sport" is no package`, "in 500 lines")
	p.Holds(`document.querySelectorAll('dialog [role=alert]').length === 1`)
	p.Screenshots("no-package")
	check("ann,01/02/2090,all\n")
	p.ShowsIn("dialog [role=alert]", "“Order of dates”")
	check("ann,2090-01-31,all\nbob,2090-01-31,all\n")
	p.Shows("2 added")
	p.ClickIn("CSV file", "Import")
	p.Click("Download passwords")
	link := chromium.Await[string](p, `window.saved?.match(/^bob,\w+,(http.*\/s\/\w+)/m)?.[1]`)
	p.Click("Done")
	p.ShowsIn("tbody", "ann")
	p.Fill("Search subscribers", link+"/guide.xml")
	p.Holds(`[...document.querySelectorAll('tbody td.title')].map(td => td.innerText).join() === 'bob'`)
	p.Holds(`!location.href.includes(` + strconv.Quote(path.Base(link)) + `)`)
	p.Fill("Search subscribers", "http://tv.example/live/ann/hunter2/17.ts")
	p.Holds(`[...document.querySelectorAll('tbody td.title')].map(td => td.innerText).join() === 'ann'`)
	p.Holds(`![location.href, ...performance.getEntries().map(e => e.name)].join().includes('hunter2')`)

	for _, change := range []map[string]any{{"expires": "2091-01-31T20:00:00Z"}, {"passes": map[string]string{"all": "2092-01-31T20:00:00Z"}}} {
		if _, err := n.API.Subscriber(t.Context(), http.MethodPatch, "bob", change); err != nil {
			t.Fatal(err)
		}
	}
	p.Go(n.Admin + "/#/changes")
	p.ShowsIn("tbody", "Renew a subscription bob: until 1 Feb 2091, 05:00", "Give a pass bob: all until 1 Feb 2092, 05:00")
	p.Screenshots("changes")

	var made api.Link
	for _, viewer := range []string{"hotel", "pub"} {
		var err error
		if made, err = n.API.MakeLink(t.Context(), api.LinkRequest{Channel: "news", Subject: viewer}); err != nil {
			t.Fatal(err)
		}
	}
	p.Go(n.Admin + "/#/links")
	p.ShowsIn("tbody", "hotel")
	p.Fill("Search links", made.URLs.HLS)
	p.Hides("hotel")
	p.ShowsIn("tbody", "pub")
}

func editAlerts(t *testing.T, n *served.Node, p *chromium.Page) {
	hooks := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer hooks.Close()
	server := hooks.Listener.Addr().String()
	set := func(lines string) {
		p.Click("Change…")
		p.Holds(`(e => e && (e.value = ` + lines + `, e.dispatchEvent(new Event('input', {bubbles: true}))))(document.querySelector('dialog textarea'))`)
		p.Click("Save")
		p.Holds(`!document.querySelector('dialog')`)
	}
	p.Go(n.Admin + "/#/settings?q=alerts.to")
	set(strconv.Quote(hooks.URL + "/one\n" + hooks.URL + "/two"))
	p.Click("Send a test")
	p.ShowsIn("dialog", server+"/***#[2]")
	p.Click("Close")
	set(strconv.Quote("smtp://ann:hunter2@" + server + "?from=weir@example.com&to=old@example.com"))
	p.Shows("old@example.com")
	set(`e.value.replace('old@', 'new@')`)
	p.Shows("new@example.com")
	if got, err := n.API.ExportSettings(t.Context(), ""); err != nil || !strings.Contains(got.YAML, "ann:hunter2@"+server+"?from=weir@example.com&to=new@") {
		t.Errorf("got %s, %v", got.YAML, err)
	}
}
