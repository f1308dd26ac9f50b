package audience

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/internal/cmcd"
	"weir/internal/transport/web"
	"weir/token"
)

// picturesByName takes renditions such as 720p for those with video.
type picturesByName struct{}

func (picturesByName) HasPictures(path string) bool { return strings.Contains(path, "0p/") }

// A client makes requests from one address.
type client struct {
	c       *Counter
	address string
	agent   string
	claims  *token.Claims
}

func (v client) send(kind Kind, path, report string) {
	header := web.NewHeader("User-Agent", v.agent)
	v.c.Record(&Request{Now: time.Now(), Path: path, Kind: kind, Claims: v.claims, Client: netip.MustParseAddr(v.address),
		Header: &header, CMCD: cmcd.OfEvent(report), Catalog: picturesByName{}}).Add(100)
}

func (v client) fetch(report string) { v.send(Segment, "/live/news/720p/1.m4s", report) }
func (v client) post(report string)  { v.send(Event, "/live/news/_cmcd", report) }

// counted returns a channel of a new count.
func counted(c *Counter, name string) Channel {
	for _, ch := range c.Count().Channels {
		if ch.Name == name {
			return ch
		}
	}
	return Channel{}
}

func TestAViewerIsTheTokensSessionElseThatOfCMCDElseTheDevice(t *testing.T) {
	c := New(Options{})
	want := func(n int, why string) {
		t.Helper()
		if got := counted(c, "news").Viewers; got != n {
			t.Fatalf("%d viewers, want %d: %s", got, n, why)
		}
	}
	client{c, "192.0.2.1", "a", &token.Claims{Subject: "ann", Session: "s"}}.fetch(`sid="1"`)
	client{c, "192.0.2.2", "b", &token.Claims{Subject: "ann", Session: "s", ID: "renewed"}}.fetch(`sid="2"`)
	want(1, "one session of a token")
	client{c, "192.0.2.1", "a", &token.Claims{Subject: "bob", Session: "s"}}.fetch("")
	want(2, "another customer")
	client{c, "192.0.2.1", "a", &token.Claims{Subject: "cy"}}.fetch(`sid="1"`)
	client{c, "192.0.2.3", "b", nil}.fetch(`sid="1"`)
	want(3, "one session of CMCD")
	for _, agent := range []string{"a", "a", "b"} {
		client{c, "192.0.2.1", agent, nil}.fetch("")
	}
	want(5, "two devices")
	client{c, "192.0.2.9", "paused", nil}.send(Playlist, "/live/news/720p/index.m3u8", `bs,sid="9"`)
	want(5, "a playlist makes no viewer")
}

func TestViewersAreCountedByRenditionAndCountryUntilTheyLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{Country: func(a netip.Addr) string { return map[bool]string{true: "DE"}[a.Is4()] }})
		ann, bob := client{c: c, address: "192.0.2.1"}, client{c: c, address: "2001:db8::1"}
		for _, rendition := range []string{"360p", "360p", "720p"} {
			ann.send(Segment, "/live/news/"+rendition+"/1.m4s", "")
			ann.send(Segment, "/live/news/sound/1.m4s", "")
			bob.send(Segment, "/live/news/@2026-01-01T10:00:00Z/sound/1.m4s", "ot=a")
			bob.send(Segment, "/live/news/@2026-01-01T10:00:00Z/low/1.m4s", "ot=v")
			bob.send(Segment, "/live/news/@2026-01-01T10:00:00Z/sound/1.m4s", "ot=a")
			time.Sleep(4 * time.Second)
		}
		ch := counted(c, "news")
		slices.SortFunc(ch.Groups, func(a, b Group) int { return strings.Compare(a.Rendition, b.Rendition) })
		if !slices.Equal(ch.Groups, []Group{{"720p", "DE", 1}, {"low", "", 1}}) || ch.Bytes != 1500 || ch.Watched != 16*time.Second || len(ch.Samples) != 2 {
			t.Errorf("%+v", ch)
		}
		time.Sleep(Window - 3*time.Second)
		m := c.metrics
		if ch := counted(c, "news"); ch.Viewers != 0 || ch.Watched != 20*time.Second || testutil.ToFloat64(m.watched.WithLabelValues("news")) != 20 ||
			testutil.ToFloat64(m.bytes.WithLabelValues("news")) != 1500 || testutil.ToFloat64(m.viewers.WithLabelValues("news")) != 0 {
			t.Errorf("after they left: %+v", ch)
		}
		time.Sleep(forgetAfter)
		if s := c.Count(); len(s.Channels) != 0 || testutil.CollectAndCount(m.viewers) != 1 || testutil.CollectAndCount(m.latency) != 1 {
			t.Errorf("an hour later: %+v", s)
		}
	})
}

// Players tell of one stall several times and in several ways.
func TestAStallIsCountedOnceWithItsLength(t *testing.T) {
	for name, c := range map[string]struct {
		reports []string // one a second; "e=" is an event
		stalls  int
		stalled time.Duration
	}{
		"version 1":               {[]string{"bs", "bs", "", "", "", "bs"}, 2, 0},
		"length, much later":      {[]string{"bs", "", "", "", "", "bsd=(4000)"}, 1, 4 * time.Second},
		"stated length":           {[]string{"sta=r", "bs,bsd=(1500),sta=p", "", "", "", "", "bs,bsd=(1500),sta=p"}, 1, 1500 * time.Millisecond},
		"between two requests":    {[]string{"bs,bsd=(300),sta=p"}, 1, 300 * time.Millisecond},
		"long, by requests":       {[]string{"sta=r", "", "", "", "sta=r", "sta=p", "", "", "", "bs,sta=p"}, 1, 5 * time.Second},
		"a late blocking request": {[]string{"sn=5,sta=r", "sn=4,sta=p", "sn=7,sta=p", "sn=6,sta=r"}, 1, 2 * time.Second},
		"events":                  {[]string{"e=ps,sta=r,ts=1000", "sta=p", "sta=r", "", "e=t,sta=r,ts=5000", "e=ps,sta=p,ts=6000", "bs,sta=r"}, 1, 5 * time.Second},
		"two in a row":            {[]string{"e=ps,sta=r,ts=1000", "e=ps,sta=p,ts=1200", "e=ps,sta=r,ts=2000", "e=ps,sta=p,ts=2300"}, 2, 500 * time.Millisecond},
		"overtaken event":         {[]string{"e=ps,sta=r,ts=1000", "e=ps,sta=p,ts=3000", "e=ps,sta=r,ts=2000"}, 1, 2 * time.Second},
		"start":                   {[]string{"sta=s", "sta=r", "sta=p"}, 0, 0},
		"seek":                    {[]string{"sta=k", "sta=r", "sta=p", "bs,sta=p"}, 0, 0},
		"after a seek":            {[]string{"sta=k", "sta=p", "sta=r", "sta=p"}, 1, time.Second},
		"hidden page":             {[]string{"bg,sta=r", "bg,bs,bsd=(900),sta=p"}, 0, 0},
		"unknown version":         {[]string{"bs,v=3"}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := client{c: New(Options{}), address: "192.0.2.1"}
				v.fetch("br=1")
				if strings.Contains(strings.Join(c.reports, ""), "sta=") {
					v.fetch("msd=1")
				}
				for _, report := range c.reports {
					time.Sleep(time.Second)
					if strings.HasPrefix(report, "e=") {
						v.post(report)
					} else {
						v.fetch(report)
					}
				}
				q := counted(v.c, "news").Quality
				if q.Stalls != c.stalls || q.Stalled != c.stalled || q.Stalling != min(c.stalls, 1) || testutil.ToFloat64(v.c.metrics.stalls.WithLabelValues("news")) != float64(c.stalls) {
					t.Errorf("%+v", q)
				}
				for range 3 {
					time.Sleep(stallMemory / 3)
					v.fetch("")
				}
				if q := counted(v.c, "news").Quality; q.Stalling != 0 {
					t.Errorf("a minute later: %+v", q)
				}
			})
		})
	}
}

// A player that is stuck makes no requests. It counts as stalling meanwhile, and the length is known in the end.
func TestALongStallIsNotForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		v.fetch("sta=p")
		v.fetch("sta=r")
		time.Sleep(45 * time.Second)
		if ch := counted(v.c, "news"); ch.Viewers != 0 || ch.Quality.Stalling != 1 {
			t.Errorf("%+v", ch)
		}
		v.fetch("sta=p")
		if q := counted(v.c, "news").Quality; q.Stalls != 1 || q.Stalled != 45*time.Second {
			t.Errorf("%+v", q)
		}
	})
}

// A player that was steered away still posts its events to this edge, which is not to blame for its stalls.
func TestStallsElsewhereAreNotHeldAgainstThisEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		v.fetch("sta=p")
		time.Sleep(Window + time.Second)
		v.post("e=ps,sta=r,ts=1000")
		if s := v.c.Count(); len(s.Networks) != 0 {
			t.Errorf("%+v", s.Networks)
		}
	})
}

// Where nothing says which renditions have video, a viewer who returns to an earlier one is found there.
func TestAViewerReturnsToARenditionOfUnknownKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		for _, rendition := range []string{"low", "high", "low", "low", "low", "low"} {
			v.send(Segment, "/live/news/"+rendition+"/1.ts", "")
			time.Sleep(6 * time.Second)
		}
		if ch := counted(v.c, "news"); ch.Groups[0].Rendition != "low" {
			t.Errorf("%+v", ch)
		}
	})
}

func TestAnErrorIsCountedOnceUnderItsCode(t *testing.T) {
	for want, reports := range map[string][]string{
		"levelLoad": {"e=ps,sta=f,ts=1", `e=e,ec=("levelLoad"),sta=f,ts=2`, "e=t,sta=f,ts=3", "sta=f"},
		"unnamed":   {"e=e,ts=1"},
		"fatal":     {"sta=f", "sta=f"},
	} {
		synctest.Test(t, func(t *testing.T) {
			v := client{c: New(Options{}), address: "192.0.2.1"}
			for _, report := range reports {
				v.fetch(report)
				time.Sleep(sameIncident)
			}
			if errors := v.c.Count().Errors; len(errors) != 1 || errors[0].Code != want {
				t.Errorf("%q: %+v", reports, errors)
			}
		})
	}
}

// A player that reports a thousand times a second weighs no more than any other.
func TestAPlayerHasOneVoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		v := client{c: New(Options{Registerer: reg}), address: "192.0.2.1"}
		for range 1000 {
			v.fetch(`br=(3000;v),bs,bsd=(100),ec=("net"),ltc=2500,msd=2400,sid="a"`)
			time.Sleep(time.Millisecond)
		}
		want := Quality{Reporting: 1, Stalling: 1, Watched: 999 * time.Millisecond, Stalls: 1, Stalled: 100 * time.Millisecond, Errors: 1,
			Starts: 1, SlowStarts: 1, FirstFrame: 2400 * time.Millisecond, Bitrates: 1, Bitrate: 3e6, Latencies: 1, Latency: 2500 * time.Millisecond}
		if got := counted(v.c, "news").Quality; got != want {
			t.Errorf("%+v", got)
		}
		families, _ := reg.Gather()
		for _, f := range families {
			if h := f.Metric[len(f.Metric)-1].Histogram; h != nil && h.GetSampleCount() != 1 {
				t.Errorf("%s has %d samples", f.GetName(), h.GetSampleCount())
			}
		}
		flapping := client{c: New(Options{}), address: "192.0.2.1"}
		for range 1000 {
			flapping.fetch("sta=p")
			flapping.fetch("sta=r")
		}
		if q := counted(flapping.c, "news").Quality; q.Stalls != stallBurst {
			t.Errorf("%d stalls at once", q.Stalls)
		}
		for i := range 50 {
			v.fetch(fmt.Sprintf(`bs,ec=("e%d"),sid="made up %d"`, i, i))
		}
		client{c: v.c, address: "192.0.77.1"}.fetch("br=1")
		for i := range 9 {
			client{c: flapping.c, address: fmt.Sprintf("2001:db8:0:%d::1", i)}.fetch("bs")
		}
		if n := flapping.c.Count().Networks; len(n) != 2 || n[0].StallingAddresses != 1 || n[1].StallingAddresses != 1 {
			t.Errorf("one site of IPv6: %+v", n)
		}
		s := v.c.Count()
		if n := s.Networks; len(n) != 1 || n[0].Prefix.String() != "192.0.0.0/16" || n[0].Addresses != 2 || n[0].StallingAddresses != 1 || n[0].Quality.Stalling != 51 {
			t.Errorf("%+v", n)
		}
		if len(s.Errors) != maxErrors || s.Errors[0].Code != "e49" || s.Errors[0].Channel != "news" {
			t.Errorf("%+v", s.Errors)
		}
	})
}

// The next segment may be seconds away when a playlist request says that the player plays again.
func TestAPlaylistRequestEndsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := client{c: New(Options{}), address: "192.0.2.1"}
		v.fetch("sta=p")
		v.fetch("sta=r")
		time.Sleep(time.Second)
		v.send(Playlist, "/live/news/720p/index.m3u8", "sta=p")
		time.Sleep(5 * time.Second)
		v.fetch("sta=p")
		if q := counted(v.c, "news").Quality; q.Stalls != 1 || q.Stalled != time.Second {
			t.Errorf("%+v", q)
		}
		v.fetch("sta=k")
		time.Sleep(2 * Window)
		v.c.Count()
		for i := range v.c.unsettled {
			if n := v.c.unsettled[i].Load(); n != 0 {
				t.Errorf("%d sessions are unsettled after all have ended", n)
			}
		}
	})
}

func TestWhatIsRememberedIsBounded(t *testing.T) {
	const most = 25_600
	c := New(Options{MaxViewers: most})
	v := client{c: c, address: "192.0.2.1"}
	for i := range maxFilms + 10 {
		v.send(Playlist, fmt.Sprintf("/vod/%d/index.m3u8", i), "")
	}
	v.send(Playlist, "/live/\xff/index.m3u8", "")
	v.send(File, "/live/file/logo.png", "")
	v.send(Event, "/live/made-up/_cmcd", "bs")
	for i := range 2 * most {
		v.send(Segment, fmt.Sprintf("/live/news/%d0p/1.ts", i%100), fmt.Sprintf(`sid="%d"`, i))
	}
	news := counted(c, "news")
	if len(c.Snapshot().Channels) != maxFilms+2 || counted(c, Other).Bytes != 1300 || testutil.ToFloat64(c.metrics.stalls.WithLabelValues(Other)) != 0 {
		t.Errorf("%d channels, other %+v", len(c.Snapshot().Channels), counted(c, Other))
	}
	if news.Viewers != most || testutil.ToFloat64(c.metrics.uncounted) != most || len(news.Groups) != maxRenditions+1 {
		t.Errorf("%d viewers in %d groups", news.Viewers, len(news.Groups))
	}
	if n := len(news.Samples); news.Shift != 1 || n > maxSamples || n < news.Viewers*48/100 {
		t.Errorf("%d samples, shift %d", n, news.Shift)
	}
}

func BenchmarkCount(b *testing.B) {
	c := New(Options{})
	for i := range 100_000 {
		client{c: c, address: fmt.Sprintf("10.%d.%d.1", i/256%256, i%256)}.fetch(fmt.Sprintf(`br=3000,sid="%d"`, i))
	}
	for b.Loop() {
		c.Count()
	}
}
