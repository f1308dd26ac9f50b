package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// A match is the event "news" from 01:00 to 03:00, at an origin whose publishing the test decides.
type match struct {
	*rig
	until, since time.Time // of what is published and recorded
	ended        bool
}

func newMatch(t *testing.T, own ...Programme) *match {
	c := news(own...)
	c.Channels[0].Title, c.Channels[0].CatchUp, c.Channels[0].Event = "Final", 48*time.Hour, Event{Start: at(60), End: at(180)}
	m := &match{rig: newRig(t, c)}
	m.opts.Airing = func(string) (time.Time, bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.until, m.ended
	}
	m.opts.RecordedSince = func(context.Context) map[string]time.Time {
		m.mu.Lock()
		defer m.mu.Unlock()
		return map[string]time.Time{"news": m.since}
	}
	m.run()
	return m
}

func (m *match) plan(e Event) {
	m.change(func(c *Contents) {
		c.Channels = []Channel{c.Channels[0]}
		c.Channels[0].Event = e
	})
}

// publish lets the clock run to a minute, up to which the channel is then published.
func (m *match) publish(minute int, ended bool) {
	time.Sleep(time.Until(at(minute)))
	m.mu.Lock()
	m.until, m.ended = at(minute), ended
	if m.since.IsZero() {
		m.since = at(minute)
	}
	m.mu.Unlock()
	time.Sleep(5 * time.Second)
}

var xmltvProgramme = regexp.MustCompile(`start="\d{8}(\d{4})\d\d \+0000" stop="\d{8}(\d{4}).*<title>(.*)</title>`)

// announces checks the programmes of XMLTV, and that the channel's own guide has as many.
func (m *match) announces(want string) {
	m.Helper()
	_, text := m.get("/guide.xml")
	var all []string
	for _, p := range xmltvProgramme.FindAllStringSubmatch(text, -1) {
		all = append(all, fmt.Sprintf("%s %s-%s", p[3], p[1], p[2]))
	}
	same(m, strings.Join(all, ", "), want)
	var g lineup.Guide
	_, text = m.get(lineup.GuideDir + "news.json")
	m.must(json.Unmarshal([]byte(text), &g))
	same(m, len(g.Programmes), len(all))
}

func (m *match) lists(want lineup.Event) {
	m.Helper()
	same(m, *m.lineup().Channels[0].Event, want)
}

func TestAnEventIsAnnouncedOnceAndFollowsItsPlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t)
		m.announces("Final 0100-0300")
		m.lists(lineup.Event{Start: at(60).Unix(), End: at(180).Unix(), NoReplay: true})
		if c := m.page("/catalog.json").Channels[0]; c.Now != nil || c.Next.Title != "Final" {
			t.Errorf("now %v, next %v", c.Now, c.Next)
		}
		m.plan(Event{Start: at(90), End: at(225)})
		m.announces("Final 0130-0345")
		m.plan(Event{Start: at(90), End: at(225), Stopped: true})
		m.announces("")
		m.lists(lineup.Event{Start: at(90).Unix(), End: at(225).Unix(), NoReplay: true, Cancelled: true})

		m.plan(Event{Start: at(90)})
		m.announces("Final 0130-0430")
		m.publish(300, false)
		m.announces("Final 0130-0700")
		m.publish(25*60+31, false)
		for _, stopped := range []bool{false, true} {
			m.plan(Event{Start: at(90), Stopped: stopped})
			time.Sleep(5 * time.Second)
			if e := m.lineup().Channels[0].Event; e != nil {
				t.Errorf("a channel that was launched yesterday is an event: %+v", e)
			}
		}
	})
}

// Home does not lead with an abandoned match as live. What was aired keeps its programme and its replay.
func TestAnEventThatIsStoppedOnAirEndsThereUntilItGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t)
		stop := func(stopped bool) {
			m.plan(Event{Start: at(60), End: at(180), Stopped: stopped})
			time.Sleep(5 * time.Second)
		}
		m.publish(70, false)
		m.publish(100, false)
		m.mu.Lock()
		m.until = m.until.Add(500 * time.Millisecond) // media seldom end at a full second
		m.mu.Unlock()
		stop(true)
		m.announces("Final 0100-0140")
		m.lists(lineup.Event{Start: at(60).Unix(), End: at(100).Unix()})

		stop(false)
		m.announces("Final 0100-0140") // its feed has yet to arrive
		m.publish(110, false)
		m.announces("Final 0100-0300")

		m.mu.Lock()
		m.until = time.Time{} // the feed is lost, and the playlists expire
		m.mu.Unlock()
		time.Sleep(time.Until(at(150)))
		stop(true)
		m.announces("Final 0100-0230")
	})
}

// The EPG of the broadcaster names the match, also in its build-up and in extra time. The rest of its day is not aired.
func TestAnEventTakesItsProgrammesFromItsOwnEPG(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, programme("Darts", 0, 70), programme("Ajax v Roma", 75, 165), programme("Golf", 165, 300), programme("Chess", 300, 400))
		m.announces("Ajax v Roma 0100-0300")
		m.plan(Event{Start: at(60), End: at(300)})
		m.announces("Ajax v Roma 0100-0245, Golf 0245-0500")
		m.plan(Event{Start: at(600), End: at(700)})
		m.announces("Final 1000-1140")
	})
}

func TestAnEventIsReplayedToItsRealEndWhileItsRecordingLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t)
		const master = "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,URI=\"%[1]saudio/index.m3u8\"\n#EXT-X-SESSION-KEY:URI=\"skd://a\"\n#EXT-X-STREAM-INF:BANDWIDTH=1\n%[1]shd/index.m3u8\n# %[2]s\n"
		origin := m.Replays(web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			return web.NewResponse(200, web.String(fmt.Sprintf(master, "", req.Path))), nil
		}))
		plays := func(span string) {
			t.Helper()
			resp, err := origin.Serve(t.Context(), &web.Request{Method: "GET", Path: "/live/news/index.m3u8"})
			m.must(err)
			text, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
			m.must(err)
			same(t, string(text), fmt.Sprintf(master, span, "/live/news/"+span+"index.m3u8"))
		}
		m.publish(70, false) // the feed is late
		plays("")
		m.publish(150, true)
		m.announces("Final 0100-0230")
		m.lists(lineup.Event{Start: at(60).Unix(), End: at(150).Unix()})
		plays(fmt.Sprintf("@%d-%d/", at(60).Unix(), at(150).Unix()))

		m.publish(155, false) // its operator has resumed it
		m.announces("Final 0100-0300")
		plays("")
		m.publish(180, true)
		plays(fmt.Sprintf("@%d-%d/", at(60).Unix(), at(180).Unix()))

		m.mu.Lock()
		m.since = at(100) // the disk is full
		m.mu.Unlock()
		time.Sleep(5 * time.Second)
		m.lists(lineup.Event{Start: at(60).Unix(), End: at(180).Unix(), NoReplay: true})
		plays("")

		m.plan(Event{Start: at(200), End: at(210)}) // the next one, whose feed never comes
		time.Sleep(time.Hour)
		m.lists(lineup.Event{Start: at(200).Unix(), End: at(210).Unix(), NoReplay: true})
	})
}

func TestTheLineupHasTheTimesOfAHiddenEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t)
		m.must(m.EditVersion(KindChannel, "news", "", Edit{Hidden: new(true)}))
		e := m.lineup().Find("/live/news/")
		if e == nil || e.Event == nil || e.Event.Start != at(60).Unix() || e.CatchUp == 0 || e.Title != "" {
			t.Errorf("its entry is %+v", e)
		}
	})
}
