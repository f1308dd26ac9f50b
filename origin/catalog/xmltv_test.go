package catalog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func linesOf(text, prefix string) (all string) {
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, prefix) {
			all += line
		}
	}
	return all
}

// Apps receive a channel's names and links, both programmes of a slot, and all days that the source has. What the
// operator says of a time hides both.
func TestTheEPGIsPassedOnWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		c.Guides, c.Languages = []string{filepath.Join(t.TempDir(), "guide.xml")}, []string{"en"}
		r := newRig(t, c)
		r.must(os.WriteFile(c.Guides[0], []byte(`<tv><channel id="news"><url>http://a/</url><icon src="http://a/b" width="1"/>
			<display-name lang="de">Nachrichten</display-name><display-name lang="en">News</display-name></channel>
			<programme channel="news" start="200001010000" stop="200001010100" clumpidx="0/2"><title lang="de">Wetter</title><title lang="en">Weather</title></programme>
			<programme channel="news" start="200001010000" stop="200001010100" clumpidx="1/2"><title>Sport</title><new/></programme>
			<programme channel="news" start="200001140000" stop="200001140100"><title>Later</title></programme></tv>`), 0o600))
		r.run()
		_, text := r.get("/guide.xml")
		same(t, linesOf(text, "<channel"), `<channel id="news.weir"><display-name lang="en">News</display-name><display-name lang="de">Nachrichten</display-name>`+
			`<display-name>1001</display-name><display-name>news</display-name><icon src="http://a/b" width="1"/><url>http://a/</url></channel>`+"\n")
		const slot = `<programme start="20000101000000 +0000" stop="20000101010000 +0000" channel="news.weir" `
		same(t, linesOf(text, "<programme"), slot+`clumpidx="0/2"><title lang="en">Weather</title><title lang="de">Wetter</title></programme>`+"\n"+
			slot+`clumpidx="1/2"><title>Sport</title><new/></programme>`+"\n"+
			`<programme start="20000114000000 +0000" stop="20000114010000 +0000" channel="news.weir"><title>Later</title></programme>`+"\n")
		same(t, r.page("/catalog.json").Channels[0].Now.Title, "Weather")
		_, part := r.get("/guide.xml", "Range", "bytes=100-199")
		same(t, part, text[100:200])

		written := r.epg.last.Load()
		time.Sleep(2 * time.Minute)
		r.must(r.EditVersion(KindChannel, "news", "", Edit{Description: new("It is not in the EPG")}))
		r.get("/guide.xml")
		same(t, r.epg.last.Load(), written)

		r.must(r.SetProgrammes("news", []Programme{programme("Special", 30, 60)}))
		all, _ := r.Programmes("news", at(0), at(60))
		got := ""
		for _, p := range all {
			got += fmt.Sprintf("%s until %s, ", p.Title, p.End.Format("15:04"))
		}
		same(t, got, "Weather until 00:30, Sport until 00:30, Special until 01:00, ")
		_, text = r.get("/guide.xml")
		same(t, strings.Count(text, "<programme"), 4)
	})
}

// An edge gets a response before it takes the origin for failed, and the EPG once that is written. An app waits for it.
func TestARequestWaitsBrieflyForTheEPG(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		c.Channels[0].Programmes = append(c.Channels[0].Programmes, func(_, _ time.Time) []Programme { time.Sleep(6 * time.Second); return nil })
		r, began := newRig(t, c), time.Now()
		r.running.Store(true)
		resp, _ := r.get("/guide.xml", "CDN-Loop", "edge")
		same(t, fmt.Sprintf("%d after %v, again in %s", resp.Status, time.Since(began), resp.Get("Retry-After")), "503 after 3s, again in 3")
		time.Sleep(40 * time.Second)
		resp, _ = r.get("/guide.xml", "CDN-Loop", "edge")
		same(t, resp.Status, 200)

		r = newRig(t, c)
		r.running.Store(true)
		resp, _ = r.get("/guide.xml")
		same(t, resp.Status, 200)
	})
}

// Apps colour a schedule's programmes by genre, and record its episodes as a series.
func TestAScheduleHasTheDetailsOfItsVideos(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := news(Programme{Film: "pilot", Start: at(0), End: at(30)}), Film{Name: "pilot"}
		f.Title, f.Description, f.Tags, f.Image = "Pilot", "It begins", []string{"Drama"}, "https://a/p.jpg"
		f.Series, f.Season, f.Episode, f.Year, f.AgeRating, f.Rating = "Show", 1, 2, 1999, "PG", 7.5
		c.Films = []Film{f}
		_, text := newRig(t, c).get("/guide.xml")
		_, got, _ := strings.Cut(linesOf(text, "<programme"), ">")
		same(t, got, `<title>Show</title><sub-title>Pilot</sub-title><desc>It begins</desc><date>1999</date><category>Drama</category><icon src="https://a/p.jpg"/>`+
			`<episode-num system="xmltv_ns">0.1.</episode-num><episode-num system="onscreen">S01E02</episode-num>`+
			`<rating><value>PG</value></rating><star-rating><value>7.5/10</value></star-rating></programme>`+"\n")
	})
}

// Kodi lists a channel without video under Radio, also while it is off the air and after a restart.
func TestRadioStationsAreMarked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, news())
		var radio, published atomic.Bool
		start := func() {
			r.opts.Running = func() []string { return []string{"news"} }
			r.opts.Radio = func(string) (bool, bool) { return radio.Load(), published.Load() }
			r.run()
		}
		f := func(isRadio, isPublished bool, after time.Duration, want bool) {
			t.Helper()
			radio.Store(isRadio)
			published.Store(isPublished)
			time.Sleep(after)
			_, text := r.get("/playlist.m3u")
			same(t, strings.Contains(text, ` radio="true"`), want)
		}
		start()
		f(false, false, time.Hour, false)
		f(true, true, time.Second, true)
		r.stop()
		published.Store(false)
		r.open()
		start()
		f(false, false, time.Minute, true)
		f(false, true, time.Second, false)
		r.change(func(c *Contents) { c.Channels = []Channel{{Name: "news", Radio: true}} })
		f(false, true, 0, true)
	})
}
