package catalog

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
)

// manyChannels have a programme for each hour from two days ago to six days ahead. One more has only catch-up.
func manyChannels(n, descriptionBytes int) (c Contents) {
	var all []Programme
	for hour := -48; hour < 6*24; hour++ {
		p := programme(fmt.Sprint("Show ", hour), hour*60, hour*60+60)
		p.Description = strings.Repeat("x", descriptionBytes)
		all = append(all, p)
	}
	for i := range n {
		channel := Channel{Name: fmt.Sprint("c", i)}
		channel.Programmes = append(channel.Programmes, source(all...))
		c.Channels = append(c.Channels, channel)
	}
	c.Channels = append(c.Channels, Channel{Name: "replays", CatchUp: time.Hour})
	return c
}

// xmltv writes the EPG as it is in the hour that begins at hour, or its outline, without a builder.
func (v *view) xmltv(_ context.Context, to io.Writer, hour time.Time, whole bool) (err error) {
	text := []byte(xmltvHead + v.linesOf(v.all.channels, v.tunerNumbers()))
	for _, c := range v.all.channels {
		for _, p := range v.inHour(hour).programmePieces(c) {
			if text, err = p(text, whole); err != nil {
				return err
			}
		}
	}
	_, err = to.Write(append(text, xmltvFoot...))
	return err
}

func (r *rig) compressedBytes() int {
	return int(testutil.ToFloat64(r.metrics.epgBytes.WithLabelValues("compressed")))
}

// A new hour or an added programme costs the origin a small part of the EPG, and apps get what a new origin would write.
func TestOnlyTheChangedPiecesOfTheEPGAreCompressed(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, manyChannels(24, 50))
		_, text := r.get(guidePath)
		same(t, r.compressedBytes(), len(text))
		f := func(what string, mostPercent int) {
			t.Helper()
			before := r.compressedBytes()
			_, gzipped := r.get(guidePath, "Accept-Encoding", "gzip")
			if n := r.compressedBytes() - before; n == 0 || n > len(text)*mostPercent/100 {
				t.Errorf("%s: %d of %d bytes were compressed", what, n, len(text))
			}
			var want strings.Builder
			r.must(r.listedView().xmltv(t.Context(), &want, time.Now().Truncate(time.Hour), true))
			z, err := gzip.NewReader(strings.NewReader(gzipped))
			r.must(err)
			z.Multistream(false)
			got, err := io.ReadAll(z)
			r.must(err)
			if _, plain := r.get(guidePath); string(got) != want.String() || plain != want.String() {
				t.Errorf("%s: the EPG is not that of the view", what)
			}
		}
		time.Sleep(time.Hour)
		f("a new hour", 30)
		r.must(r.SetProgrammes("c7", []Programme{programme("Final", 600, 690)}))
		f("an added programme", 5)
	})
}

// At kick-off edges and apps revalidate a large EPG, and fetch nothing.
func TestALargeEPGKeepsItsVersionAtTheFullHour(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		c := manyChannels(7, 8000)
		c.Channels = append(c.Channels, Channel{Name: "match", Event: Event{Start: at(-120)}}) // it grows by the hour
		r := newRig(t, c)
		time.Sleep(50 * time.Minute)
		resp, _ := r.get(guidePath, "Accept-Encoding", "gzip")
		status := func() int {
			again, _ := r.get(guidePath, "Accept-Encoding", "gzip", "If-None-Match", resp.Get("ETag"))
			return again.Status
		}
		time.Sleep(10 * time.Minute)
		same(t, status(), 304)
		r.must(r.EditVersion(KindChannel, "c1", "", Edit{Description: new("It is not in the EPG")}))
		time.Sleep(hourDelay - time.Second)
		same(t, status(), 304)
		time.Sleep(time.Second)
		same(t, status(), 200)
	})
}

// largeGuide returns channels whose XMLTV is a file of more than largeEPG bytes.
func largeGuide(t *testing.T) (c Contents) {
	var b strings.Builder
	b.WriteString("<tv>")
	for i := range 12 {
		c.Channels = append(c.Channels, Channel{Name: fmt.Sprint("c", i)})
		for hour := range 100 {
			fmt.Fprintf(&b, `<programme channel="c%d" start="%s" stop="%s"><title>Show %[1]d</title><desc>%[4]s</desc></programme>`,
				i, at(hour*60).Format(xmltvTime), at(hour*60+60).Format(xmltvTime), strings.Repeat("x", 8000))
		}
	}
	c.Guides = []string{filepath.Join(t.TempDir(), "guide.xml")}
	if err := os.WriteFile(c.Guides[0], []byte(b.String()+"</tv>"), 0o600); err != nil {
		t.Fatal(err)
	}
	return c
}

// After a restart apps have their EPG before any source is read, but not a channel that has gone meanwhile. A rename
// writes only some channels' lines.
func TestTheSavedEPGStandsInAfterARestart(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, largeGuide(t))
		r.run()
		_, before := r.get(guidePath)
		texts, _ := filepath.Glob(filepath.Join(r.dir, "epg", "*.text"))
		r.must(r.EditVersion(KindChannel, "c1", "", Edit{Title: new("Renamed")}))
		time.Sleep(2 * time.Second)
		info, err := os.Stat(texts[0])
		if err != nil || info.Size() != int64(len(before)) || r.compressedBytes() > len(before)+2000 {
			t.Errorf("a rename has written the EPG again: %v", err)
		}
		r.stop()

		r.must(os.Remove(filepath.Join(r.dir, "guide.json"))) // so only the saved EPG has programmes
		r.change(func(c *Contents) { c.Channels = c.Channels[1:] })
		r.open()
		_, text := r.get(guidePath)
		same(t, strings.Count(text, "<programme"), 1100)
		same(t, strings.Contains(text, "c0.weir"), false)
		same(t, strings.Contains(text, "Renamed"), true)
		_, saved := r.get("/catalog/epg/c2.json")
		r.run()
		time.Sleep(2 * time.Second)
		_, one := r.get("/catalog/epg/c2.json")
		same(t, strings.TrimSpace(saved) == one, true)
		_, read := r.get(guidePath)
		if read != text || r.epg.restored.Load() || r.compressedBytes() > 2000 {
			t.Errorf("the source's EPG differs, or has cost %d bytes", r.compressedBytes())
		}
		r.stop()

		r.must(os.WriteFile(filepath.Join(r.dir, "epg", "index"), []byte("damaged"), 0o600))
		r.open()
		_, anew := r.get(guidePath)
		same(t, anew == text, true)
	})
}

// An origin that has written lost pieces again keeps them, although the text is the same. Else it would write the whole
// EPG after each edit, and have none after a restart.
func TestALostEPGIsSavedAgainByAnEditThatLeavesItsText(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, largeGuide(t))
		r.run()
		_, before := r.get(guidePath)
		r.must(os.RemoveAll(filepath.Join(r.dir, "epg")))
		r.must(r.EditVersion(KindChannel, "c1", "", Edit{Description: new("News")}))
		time.Sleep(2 * time.Second)
		_, after := r.get(guidePath)
		same(t, after == before, true)
		r.stop()
		r.open()
		same(t, r.epg.isRestored(r.opts.Log), true)
	})
}

// An app that keeps its EPG for a day does not receive an empty one from a new origin.
func TestThereIsNoEPGBeforeASourceIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news()
		c.Guides = []string{filepath.Join(t.TempDir(), "missing.xml")}
		r := newRig(t, c)
		r.running.Store(true)
		resp, _ := r.get(guidePath)
		same(t, resp.Status, 503)
		r.run()
		resp, _ = r.get(guidePath)
		same(t, resp.Status, 200) // the source has failed, and the status says so
	})
}

// While the only source hangs, apps receive no EPG without its programmes, also if that is large. But the channels that
// have their own do not wait for as long as a download may take.
func TestAHangingSourceHoldsUpTheFirstEPGOnlyForAWhile(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		// Nothing can listen on this port. An open connection would stop the fake clock, and may outlive its request.
		c := Contents{Guides: []string{"http://127.0.0.1:0/guide.xml"}}
		own := programme("Show", 0, 600)
		own.Description = strings.Repeat("x", largeEPG)
		c.Channels = []Channel{{Name: "own", Programmes: []func(from, to time.Time) []Programme{source(own)}}}
		r := newRig(t, c)
		r.running.Store(true)
		r.followGuides(t.Context(), &census{})
		r.guides.Wait() // nothing collects the download's failure, so the source stays unread
		same(t, len(r.Guides()), 1)
		resp, _ := r.get(guidePath)
		same(t, resp.Status, 503)
		time.Sleep(2 * time.Minute)
		resp, text := r.get(guidePath)
		same(t, resp.Status, 200)
		same(t, len(text) > largeEPG, true)
	})
}
