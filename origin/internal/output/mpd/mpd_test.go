package mpd

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/mpd/mpdtest"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A title is a source whose segment n starts at the media time 2n seconds. Tracks whose names begin with a are audio.
type title struct {
	*media.Presentation
	listings  map[string]*media.Listing
	sources   map[bool]*bench.Source // by whether it is audio
	scheme    media.Scheme
	lost      string // the name of a segment that it lists and lacks
	manifests Manifests
	opened    atomic.Int64
}

var noon = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)

// newTitle returns one with n segments in each track, which change may alter.
func newTitle(t testing.TB, p *media.Presentation, n int, change func(l *media.Listing, s *media.Segment)) *title {
	x := &title{Presentation: p, listings: map[string]*media.Listing{}, sources: map[bool]*bench.Source{}}
	for audio, name := range map[bool]string{true: "sound", false: "mute"} {
		var err error
		if x.sources[audio], err = bench.NewSource(name); err != nil {
			t.Fatal(err)
		}
	}
	for _, track := range p.Tracks() {
		l, list := &media.Listing{Track: track, Target: 2 * time.Second, Ended: true}, make(media.Slice, n)
		init := &media.Init{Location: media.Location{Name: "init.mp4"}}
		for i := range list {
			list[i] = media.Segment{Number: uint64(i), Epoch: "e", Ext: ".m4s", Date: noon.Add(time.Duration(i) * 2 * time.Second), Duration: 2 * time.Second, Init: init}
			if change != nil {
				change(l, &list[i])
			}
		}
		l.Segments, x.listings[track] = list, l
	}
	return x
}

func simple() *media.Presentation {
	return &media.Presentation{Variants: []media.Variant{{Track: "v", Bandwidth: 1e6, Audio: "g"}}, Alternatives: []media.Alternative{{Track: "a", Kind: media.Audio, Group: "g"}}}
}

func (x *title) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	return x.Presentation, media.Caching{}, nil
}

func (x *title) List(_ context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	return x.listings[track], media.Caching{}, nil
}

func (x *title) Open(_ context.Context, track, name string) (media.File, error) {
	x.opened.Add(1)
	src := x.sources[strings.HasPrefix(track, "a")]
	if strings.HasPrefix(name, "init") {
		return media.File{Body: web.Bytes(src.Init())}, nil
	}
	var n time.Duration
	if _, err := fmt.Sscanf(name, "e-%d", &n); err != nil || name == x.lost {
		return media.File{}, response.NoFile(name, time.Second)
	}
	return media.File{Body: web.Bytes(src.MP4(2*n*time.Second, 5))}, nil
}

type uncounted struct{}

func (uncounted) Inc() {}

func (x *title) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if track, name, ok := strings.Cut(req.Path[1:], "/"); ok {
		f, err := x.Open(ctx, track, name)
		return web.NewResponse(200, f.Body), err
	}
	resp, _, err := x.manifests.Serve(ctx, req, media.Selection{Source: x, Whole: x, Title: "/live/c", Times: &media.Times{}, Scheme: x.scheme}, uncounted{})
	return resp, err
}

func (x *title) player(t *testing.T) *mpdtest.Player {
	return &mpdtest.Player{T: t, From: x, Path: "/" + Index, Within: time.Millisecond}
}

// text returns an MPD without checking its segments.
func (x *title) text(t *testing.T, name string) string {
	t.Helper()
	text, _, err := web.Fetch(t.Context(), x, &web.Request{Method: "GET", Path: "/" + name}, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func says(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("there is no %s in\n%s", part, text)
		}
	}
}

// Viewers find each language and role in their player's menu, and players switch only between what is alike.
func TestSetsSayWhatTheyAreFor(t *testing.T) {
	audio := func(track, group, label, language string, role cmaf.Role) media.Alternative {
		return media.Alternative{Track: track, Kind: media.Audio, Group: group, Label: label, Language: language, Characteristics: role.Characteristics(), Default: language == "de", Channels: "2"}
	}
	surround := audio("a-surround", "hi", "Kino", "no language!", "")
	surround.Channels = "6/JOC"
	text := newTitle(t, &media.Presentation{
		Variants: []media.Variant{
			{Track: "lo", Bandwidth: 1e6, Height: 360, FrameRate: 29.97, Audio: "lo", Captions: "cc"},
			{Track: "hi", Bandwidth: 3e6, Height: 720, FrameRate: 12.5, Audio: "hi", Captions: "cc"},
			{Track: "hdr", Bandwidth: 9e6, VideoRange: "PQ", Audio: "hi"},
		},
		Alternatives: []media.Alternative{
			audio("a-told", "lo", `"Told" <&>`, "en_GB", cmaf.Description), audio("a-lo", "lo", "Deutsch", "de", ""), audio("a-hi", "hi", "Deutsch", "de", ""), surround,
			{Kind: media.Captions, Group: "cc", Service: "CC1", Language: "en"}, {Kind: media.Captions, Group: "cc", Service: "SERVICE2", Language: "es"},
		},
	}, 2, nil).player(t).Load().Text
	sets := strings.Split(text, "<AdaptationSet")[1:]
	if len(sets) != 5 {
		t.Fatal(text)
	}
	says(t, sets[0], `id="lo"`, `id="hi"`, `"30000/1001"`, `"12500/1000"`, `cea-608:2015" value="CC1=en"`, `cea-708:2015" value="2=lang:es"`)
	says(t, sets[1], `id="hdr"`, `TransferCharacteristics" value="16"`)
	says(t, sets[2], `lang="en-GB"`, "&#34;Told&#34; &lt;&amp;&gt;", `AudioPurposeCS:2007" value="1"`, `value="description"`, `value="alternate"`)
	says(t, sets[3], `lang="de"`, `id="a-lo"`, `id="a-hi"`, `value="main"`)
	says(t, sets[4], `"audio" lang="und"`, `configuration:2011" value="6"`)
}

// Sizes with keys of their own are sets between which players may switch. Each key period is a period.
func TestProtectionIsSignalled(t *testing.T) {
	p := simple()
	p.Variants = append(p.Variants, media.Variant{Track: "hd", Bandwidth: 5e6, Audio: "g"})
	x := newTitle(t, p, 10, func(l *media.Listing, s *media.Segment) {
		s.Protection = &media.Protection{Scheme: media.CBCS, KeyID: media.KeyID{l.Track[0], byte(s.Number / 5)}, LicenseURL: "weir.clearkey"}
		s.Ext = fmt.Sprintf(".%d.m4s", s.Number/5)
		if l.Track == "hd" {
			s.Protection.Systems = []media.System{{ID: "edef8ba9-79d6-4ace-a3c8-27dcd51d21ed", DASH: "<cenc:pssh>AAAA</cenc:pssh>", LicenseURL: "https://drm.example.com/?a&b"}, {ID: "hls-only"}}
		}
	})
	m := x.player(t).Load()
	says(t, m.Text, `value="cbcs" cenc:default_KID="76010000-0000-0000-0000-000000000000"`, `switching:2016" value="2"`, "<dashif:Laurl>weir.clearkey<", "<cenc:pssh>AAAA<", "/?a&amp;b<")
	if len(m.Periods) != 2 || strings.Contains(m.Text, "hls-only") {
		t.Error(m.Text)
	}
}

func TestWhatDASHCannotCarryIsRefusedWithTheReason(t *testing.T) {
	whole := newTitle(t, simple(), 2, nil)
	whole.scheme = media.AES128
	for why, x := range map[string]*title{
		"cannot decrypt aes-128": whole,
		"to cbcs-cenc":           whole,
		"arrived encrypted":      newTitle(t, simple(), 2, func(_ *media.Listing, s *media.Segment) { s.Tags = &playlist.SegmentTags{Key: &playlist.Key{}} }),
		"a is MPEG-TS or packed": newTitle(t, simple(), 2, func(l *media.Listing, s *media.Segment) {
			if l.Track == "a" {
				s.Init = nil
			}
		}),
	} {
		_, err := x.Serve(t.Context(), &web.Request{Method: "GET", Path: "/" + Index})
		says(t, fmt.Sprint(err), why)
		if web.ReasonOf(err) != "no_dash" {
			t.Errorf("%s: %v", why, err)
		}
	}
}

// window is the runs of a track whose window starts at a segment.
type window struct{ media.Began }

func (w window) RunOf(s *media.Segment, rotation time.Duration) (media.Run, bool) {
	return w.Run(rotation), s.Number == w.Number
}
func (window) Former() [][]media.Run { return nil }

// A key period is longer than the window, and the second key stays in use because its server is away. The audio's dates
// are a frame early, so it gets each key a segment after the video.
func TestAKeyPeriodKeepsItsStart(t *testing.T) {
	const rotation, listed = 30 * time.Second, 6
	all := newTitle(t, simple(), 60, func(l *media.Listing, s *media.Segment) {
		s.Date = s.Date.Add(10*time.Millisecond - s.KeyDate().Sub(s.Date))
		if l.Track == "a" {
			s.Date = s.Date.Add(-21 * time.Millisecond)
		}
		key := byte(min(2, s.KeyDate().Add(rotation).Sub(noon)/rotation))
		s.Ext, s.Protection = fmt.Sprintf(".%d.m4s", key), &media.Protection{Scheme: media.CBCS, KeyID: media.KeyID{key}, Rotation: rotation}
	})
	x, began, ids := newTitle(t, simple(), 0, nil), map[string]*window{"v": {}, "a": {}}, map[string]bool{}
	p := x.player(t)
	for from := 1; from < 60-listed; from++ {
		for track, w := range began {
			list := all.listings[track].Segments.(media.Slice)
			first, err := media.Selection{Whole: x, Times: &media.Times{}}.Exact(t.Context(), track, list[from])
			if err != nil {
				t.Fatal(err)
			}
			w.Follow(&first, &list[from-1], rotation)
			x.listings[track] = &media.Listing{Track: track, Segments: list[from : from+listed], Target: 2 * time.Second, Live: &media.Live{}, Runs: *w}
		}
		for _, period := range p.Load().Periods {
			ids[period.ID] = true
		}
	}
	if len(ids) != 7 {
		t.Errorf("three changes in each track made the periods %v", ids)
	}
}

// A day of DVR costs a few reads. Its encoder rounds durations down, so that its dates are a minute behind at the end.
func TestALongSpanIsNotRead(t *testing.T) {
	const n = 43200
	x := newTitle(t, simple(), n, func(_ *media.Listing, s *media.Segment) {
		s.Duration -= 1500 * time.Microsecond
		s.Size = 12000 // which a DVR lists
		s.Date = noon.Add(time.Duration(s.Number) * s.Duration)
	})
	_, text := x.player(t).Get("/"+Index, "")
	says(t, string(text), `mediaPresentationDuration="PT86400S"`)
	if x.opened.Load() > 12 || len(text) > 4000 {
		t.Errorf("%d files were read for %d bytes", x.opened.Load(), len(text))
	}
}

func TestThumbnailsHaveToBeRegular(t *testing.T) {
	cues := func(change func(i int, c *timedtext.Cue)) (list []timedtext.Cue) {
		for i := range 7 {
			c := timedtext.Cue{Start: time.Duration(i) * time.Second, End: time.Duration(i+1) * time.Second, Text: fmt.Sprintf("v1/s%d.jpg#xywh=%d,%d,16,9", 1+i/4, i%2*16, i%4/2*9)}
			change(i, &c)
			list = append(list, c)
		}
		return list
	}
	if got := fmt.Sprint(*thumbnailsOf(cues(func(int, *timedtext.Cue) {}))); !strings.HasPrefix(got, "{v1/s$Number$.jpg image/jpeg 1 {16 9} {2 2} 4") {
		t.Error(got)
	}
	for _, text := range []string{"v1/s1.jpg#xywh=0,0,16,9", "v1/s1.jpg", "v1/s1.jpg#xywh=16,0,0,0", "other.jpg#xywh=16,0,16,9"} {
		if got := thumbnailsOf(cues(func(i int, c *timedtext.Cue) {
			if i == 1 {
				c.Text = text
			}
		})); got != nil {
			t.Errorf("with %s there are %+v", text, got)
		}
	}
}

// BenchmarkRender renders a new version for four videos and their audio, whose segments are of two lengths as those of AAC are.
func BenchmarkRender(b *testing.B) {
	for _, n := range []int{15, 1800, 43200, 3 * 43200} {
		b.Run(fmt.Sprint(2*time.Second*time.Duration(n)), func(b *testing.B) {
			p := simple()
			p.Variants = append(p.Variants, media.Variant{Track: "v2"}, media.Variant{Track: "v3"}, media.Variant{Track: "v4"})
			x := newTitle(b, p, n, func(l *media.Listing, s *media.Segment) {
				if l.Track == "a" {
					s.Date = s.Date.Add(time.Duration(s.Number%4) * 16 * time.Millisecond / 3)
				}
			})
			sel := media.Selection{Source: x, Whole: x, Times: &media.Times{}}
			b.ReportAllocs()
			for b.Loop() {
				for _, l := range x.listings {
					l.Memo, l.Publishing = media.Memo{}, time.Now().String()
				}
				if _, _, err := x.manifests.Serve(b.Context(), &web.Request{Method: "GET", Header: web.NewHeader("Accept-Encoding", "gzip")}, sel, uncounted{}); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
