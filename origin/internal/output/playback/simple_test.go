package playback_test

import (
	"bytes"
	"encoding/xml"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/media"
	"weir/origin"
	"weir/origin/internal/output/mpd/mpdtest"
)

// A counter plays the first representation of the simple MPD as FFmpeg does: it loads the MPD once, and counts on.
type counter struct {
	*rig
	text string
	MPD  struct {
		Start    time.Time        `xml:"availabilityStartTime,attr"`
		Delay    mpdtest.Duration `xml:"suggestedPresentationDelay,attr"`
		Template []struct {
			Timescale uint32 `xml:"timescale,attr"`
			Duration  int64  `xml:"duration,attr"`
			Offset    int64  `xml:"presentationTimeOffset,attr"`
			Number    int64  `xml:"startNumber,attr"`
			Media     string `xml:"media,attr"`
		} `xml:"Period>AdaptationSet>Representation>SegmentTemplate"`
	}
	each time.Duration
	next int64 // counts from the start of the period
}

func (r *rig) counter() *counter {
	r.Helper()
	c := &counter{rig: r, text: string(r.body("/live/c/simple.mpd"))}
	tier.ValidMPD(r.T, []byte(c.text))
	r.must(xml.Unmarshal([]byte(c.text), &c.MPD))
	c.each = media.DurationOf(c.MPD.Template[0].Duration, c.MPD.Template[0].Timescale)
	c.next = int64((time.Since(c.MPD.Start) - c.MPD.Delay.Duration) / c.each)
	return c
}

// fetch requests the next segment, and returns the media time that the MPD states for it.
func (c *counter) fetch() (answer, time.Duration) {
	x := c.MPD.Template[0]
	at := media.DurationOf(x.Offset+c.next*x.Duration, x.Timescale)
	a := c.request("GET", "/live/c/"+strings.Replace(x.Media, "$Number$", strconv.FormatInt(x.Number+c.next, 10), 1))
	c.next++
	return a, at
}

var whatChanges = regexp.MustCompile(`(publishTime|bandwidth)="[^"]*"`)

// For an hour the segments are 0.4 to 2.4 s long. A viewer who counts receives each byte once and in order, at the time
// that the MPD states, and a viewer who comes later finds the same MPD.
func TestTheSimpleMPDStaysTrueOverIrregularSegments(t *testing.T) {
	tier.LongIfRaced(t)
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		f := r.feed(bench.FeedOptions{Start: 1234567 * time.Millisecond, Rungs: []bench.Rung{{Path: "v", Source: "mute"}}})
		r.push(f, 20)
		c, pushed, played := r.counter(), make(chan []byte), make(chan []byte)
		go func() {
			var all []byte
			for i := range 2000 {
				cut := f.Cut([]int{5, 5, 1, 6, 6, 6, 3, 2, 6, 5, 6}[i%11])
				time.Sleep(cut.Duration())
				r.must(f.Media(r.Context(), 0, cut))
				r.must(f.List(r.Context(), 0, cut, false))
				all = append(all, f.Bytes(0, cut)...)
			}
			if later := r.counter(); whatChanges.ReplaceAllString(later.text, "") != whatChanges.ReplaceAllString(c.text, "") {
				r.Errorf("the MPD was\n%s\nand is\n%s", c.text, later.text)
			}
			r.must(r.End("c"))
			pushed <- all
		}()
		empty := 0
		go func() {
			var all []byte
			for {
				a, at := c.fetch()
				if due := c.MPD.Start.Add(time.Duration(c.next) * c.each); a.status != http.StatusOK || time.Since(due) > time.Second/2 && len(all) > 1<<20 {
					if a.status != http.StatusNoContent {
						r.Errorf("segment %d is %d, %v after its time: %.99q", c.next-1, a.status, time.Since(due), a.body)
					}
					played <- all
					return
				}
				_, tfdt, ok := bytes.Cut(a.body, []byte("tfdt"))
				if !ok {
					empty++
					continue
				}
				ticks := int64(0)
				for _, b := range tfdt[4 : 8+4*tfdt[0]] {
					ticks = ticks<<8 | int64(b)
				}
				if is := media.DurationOf(ticks, c.MPD.Template[0].Timescale); (is - at).Abs() > 1200*time.Millisecond {
					r.Errorf("segment %d is listed at %v, and begins at %v", c.next-1, at, is)
				}
				all = append(all, a.body...)
			}
		}()
		if want, got := <-pushed, <-played; !bytes.HasSuffix(got, want) || empty == 0 {
			r.Errorf("%d bytes were pushed, and the viewer has %d and %d empty segments", len(want), len(got), empty)
		}
	})
}

// FFmpeg skips a segment that fails, and would race through all numbers. So a request waits for an encoder that pauses,
// and only a response without media makes FFmpeg stop.
func TestASlotWaitsAndThenEndsWithItsTimeline(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		f := r.ladder(bench.FeedOptions{Start: 1234567 * time.Millisecond})
		r.push(f, 4)
		c, answers := r.counter(), make(chan answer, 99)
		go func() {
			for a := (answer{}); a.status != http.StatusNoContent; answers <- a {
				a, _ = c.fetch()
			}
		}()
		statuses := func(want string) {
			r.Helper()
			got := ""
			for synctest.Wait(); len(answers) > 0; {
				got += " " + strconv.Itoa((<-answers).status)
			}
			if got != want {
				r.Errorf("at %v the viewer has%s, want%s", time.Since(r.began), got, want)
			}
		}
		statuses(" 200 200 200 200") // of which the first is before the channel began
		time.Sleep(11 * time.Second)
		statuses("")
		r.push(f, 1)
		statuses(" 200")
		time.Sleep(15 * time.Second)
		statuses(" 404")
		f.Restart(0)
		r.push(f, 1)
		statuses(" 204")
		r.push(f, 8)
		if a, _ := r.counter().fetch(); a.status != http.StatusOK || !bytes.Contains(a.body, []byte("moof")) {
			r.Errorf("a new viewer receives %d", a.status)
		}
	})
}

// A slot of which a segment may have left the window would have other bytes than before.
func TestSlotsAreOnlyOfTheWindowOfAClearChannel(t *testing.T) {
	scheme := media.Clear
	inRig(t, encrypting(recorded, &scheme, keys{}, prometheus.NewRegistry()), &strings.Builder{}, func(r *rig) {
		f := r.ladder(bench.FeedOptions{})
		r.push(f, 30)
		c := r.counter()
		fails := func(what string, a answer) {
			r.Helper()
			if a.status != http.StatusNotFound {
				r.Errorf("%s is %d", what, a.status)
			}
		}
		c.next -= 14
		a, _ := c.fetch()
		fails("an old slot", a)
		fails("the simple MPD of a span", r.request("GET", r.span(4, 20)+"simple.mpd"))
		c, scheme = r.counter(), media.CENC
		a, _ = c.fetch()
		fails("a slot of an encrypted channel", a)
		fails("its simple MPD", r.request("GET", "/live/c/simple.mpd"))
	})
}
