package trial

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/playlist"
)

// longestDVR is the most that a config allows. What a schedule has aired ages by the date, also while its origin is off.
const longestDVR = 1000 * time.Hour

func scheduleConfig(video string) string {
	return fmt.Sprintf("catalog: {guide: guide.xml}\n"+
		"channels: {news: {title: News}, cinema: {hidden: true, dvr: %v, segment_duration: 1s, schedule: [%s]}}\n", longestDVR, video)
}

// endlessEPG has a programme that is on air whenever a test runs.
const endlessEPG = `<tv><programme channel="news" start="20200101000000 +0000" stop="21300101000000 +0000">
	<title>Tom &amp; Jerry</title><desc>Around the clock</desc></programme></tv>`

// writeSchedule has an origin store the journal of a schedule, and its copy of an EPG.
func writeSchedule(t *testing.T, weir, dir string) any {
	n := &operated{node: newOperable(t, scheduleConfig("aired"))}
	guide := filepath.Join(n.dir, "guide.xml")
	must(t, os.WriteFile(guide, []byte(endlessEPG), 0o600))
	n.startAs(weir)
	n.ready()
	n.finish(n.upload("aired", 3))
	n.finish(n.upload("next", 2))
	aired := n.stockOf([]string{n.airedSpan("/live/cinema/")}, 3)
	n.demandEPG()
	must(t, os.Remove(guide))
	n.keep(dir)
	return aired
}

// openSchedule has another schedule and no EPG file, so the past can only come from the journal and from the copy.
func openSchedule(t *testing.T, s specimen) {
	var aired stock
	s.readNotes(&aired)
	n := &operated{node: newOperable(t, scheduleConfig("next"))}
	n.load(s.dir)
	n.start()
	n.ready()
	n.demandEPG()
	if time.Since(aired.At) < longestDVR-time.Hour {
		aired.demand(n.node, "")
		return
	}
	for dir := range aired.Lists { // only the journal says that the channel was on air yesterday
		yesterday := spanDir("/live/cinema/", time.Now().Add(-24*time.Hour), path.Base(dir))
		n.until(yesterday, func() bool {
			files, _ := n.played(yesterday)
			return len(files) >= 3
		})
	}
}

var firstURI = regexp.MustCompile(`(?m)^[^#].*`)

// airedSpan returns the directory of a catch-up playlist of what a channel's first variant lists now.
func (n *node) airedSpan(channel string) string {
	n.Helper()
	var variant string
	var listed []playlist.Segment
	n.until("the segments of "+channel, func() bool {
		variant = path.Dir(firstURI.FindString(n.text(n.view + channel + "index.m3u8")))
		m, err := playlist.ParseMedia([]byte(n.text(n.view + channel + variant + "/index.m3u8")))
		if err == nil {
			listed = m.Segments
		}
		return len(listed) >= 4
	})
	return spanDir(channel, listed[0].ProgramDateTime, variant)
}

// spanDir returns the directory of a catch-up playlist of three seconds.
func spanDir(channel string, start time.Time, variant string) string {
	start = start.UTC().Truncate(time.Second)
	return fmt.Sprint(channel, playlist.Span{Start: start, End: start.Add(3 * time.Second)}, "/", variant, "/")
}

func (n *node) demandEPG() {
	n.Helper()
	n.until("the programme of the EPG", func() bool {
		text := n.text(n.view + "/guide.xml")
		return strings.Contains(text, "Tom &amp; Jerry") && strings.Contains(text, "Around the clock")
	})
}
