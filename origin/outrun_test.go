package origin

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/base/synctest"
	"weir/internal/storage/disk/disktest"
	"weir/playlist"
)

// restored returns the window that an origin has of a rendition, also while it withholds that from viewers.
func (m *machine) restored(name string) *playlist.Media {
	window := m.snap(name).Window
	p := &playlist.Media{MediaSequence: window[0].Number}
	for _, s := range window {
		p.Segments = append(p.Segments, playlist.Segment{URI: s.Name, Duration: s.Duration, ProgramDateTime: s.Date, Gap: s.Past().Gap})
	}
	return p
}

// A progress is how far a playlist has come.
type progress struct {
	first, next uint64
	parts       int
	edge        time.Time
}

func progressOf(t testing.TB, a answer) (at progress) {
	t.Helper()
	p, err := playlist.ParseMedia([]byte(a.body))
	if a.status != 200 || err != nil {
		t.Errorf("%d %v: %s", a.status, err, a.body)
		return at
	}
	last := p.Segments[len(p.Segments)-1]
	at = progress{first: p.MediaSequence, next: p.Next(), edge: last.ProgramDateTime.Add(last.Duration)}
	if p.Partial != nil {
		at.parts = len(p.Partial.Parts)
	}
	return at
}

func (p progress) isBehind(was progress) bool {
	return p.first < was.first || p.next < was.next || p.next == was.next && p.parts < was.parts || p.edge.Before(was.edge)
}

// newestIn returns the highest number of a segment that an MPD names.
func newestIn(t testing.TB, a answer) (newest uint64) {
	t.Helper()
	if a.status != 200 {
		t.Errorf("%d: %s", a.status, a.body)
	}
	for _, timeline := range regexp.MustCompile(`(?s)startNumber="(\d+)".*?</SegmentTimeline>`).FindAllStringSubmatch(a.body, -1) {
		n, _ := strconv.ParseUint(timeline[1], 10, 64)
		for _, s := range regexp.MustCompile(`<S [^>]*?(?:r="(\d+)")?/>`).FindAllStringSubmatch(timeline[0], -1) {
			more, _ := strconv.ParseUint(s[1], 10, 64)
			n += 1 + more
		}
		newest = max(newest, n-1)
	}
	return newest
}

// diskFaults keep the log from having what is published.
var diskFaults = map[string]func(*disktest.Fake){
	"hanging": func(d *disktest.Fake) { d.Stall() },
	"full":    func(d *disktest.Fake) { d.Full(0) },
	"broken":  func(d *disktest.Fake) { d.Fail(disktest.Write, syscall.EIO) },
}

// repairAfter ends the origin, by a kill or in order, and starts the next one on a disk that works.
func (m *machine) repairAfter(kill bool) {
	if !kill {
		m.halt()
	}
	m.disk.Kill(m.rng)
	m.disk.Resume()
	m.disk.Room(-1)
	m.disk.Fail(disktest.Write, nil)
	m.halt()
	synctest.Wait() // for a recorder that was abandoned
	m.again()
}

// ask requests a path in the background, as a player does the moment that the origin is back.
func (m *machine) ask(path string) <-chan answer {
	got := make(chan answer, 1)
	go func() { got <- m.get(path) }()
	synctest.Wait()
	return got
}

// A player that gets an older playlist than it had jumps back, or gives up. However far the disk was behind and
// however the origin has ended, the first playlists after its start have at least what viewers had.
func TestAPlaylistNeverGoesBackAfterARestart(t *testing.T) {
	for name, breaks := range diskFaults {
		for _, lost := range []int{1, 4, 20, 300} { // segments: less than a window, more, and more than gaps can take
			for _, kill := range []bool{false, true} {
				t.Run(name+"/"+strconv.Itoa(lost)+"/kill="+strconv.FormatBool(kill), func(t *testing.T) {
					if lost > 20 || name != "full" {
						tier.Long(t)
					}
					onDisk(t, 71, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
						e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
						paths := []string{"180p/index.m3u8", "180p/steady.m3u8", playlist.Span{Start: time.Now().Add(4 * time.Second)}.String() + "/180p/index.m3u8"}
						step := func(n int) {
							for range n {
								_ = e.Step(m.Context())
								time.Sleep(bench.ClipSegment)
							}
						}
						step(8)
						breaks(m.disk)
						step(lost)
						var was []progress
						for _, path := range paths {
							was = append(was, progressOf(t, m.get("/live/c/"+path)))
						}
						down := time.Now()
						m.repairAfter(kill)
						for range time.Since(down) / bench.ClipSegment {
							e.Skip()
						}
						var asked []<-chan answer
						for _, path := range paths {
							asked = append(asked, m.ask("/live/c/"+path))
						}
						blocked := m.ask("/live/c/180p/index.m3u8?_HLS_msn=" + strconv.FormatUint(was[0].next, 10))
						step(2)
						for i, got := range append(asked, blocked) {
							is := progressOf(t, <-got)
							if i == 2 && lost == 300 { // catch-up leaves out a hole that is too long for gaps
								is.next = was[i].next
							}
							if is.isBehind(was[i%len(was)]) {
								t.Errorf("request %d: the playlist was at %+v, and is at %+v", i, was[i%len(was)], is)
							}
						}
					})
				})
			}
		}
	}
}

// The same holds for the parts of low latency, and for an MPD, which has no gaps at its end.
func TestPartsAndMPDsNeverGoBackAfterARestart(t *testing.T) {
	for name, breaks := range diskFaults {
		t.Run(name, func(t *testing.T) {
			onDisk(t, 72, Options{}, func(m *machine) {
				e := m.chunker("v", "hi")
				e.init()
				for i := range 14 {
					if i == 8 {
						breaks(m.disk)
					}
					e.segment(5)
				}
				f := e.open()
				e.chunk(f)
				e.chunk(f)
				was, newest := progressOf(t, m.get("/live/c/v/index.m3u8")), newestIn(t, m.get("/live/c/steady.mpd"))
				m.repairAfter(true)
				_ = f.cut()
				e.r = m.rig
				hls, dash := m.ask("/live/c/v/index.m3u8"), m.ask("/live/c/steady.mpd")
				e.init()
				e.segment(5)
				e.segment(5)
				if is := progressOf(t, <-hls); was.parts == 0 || is.isBehind(was) {
					t.Errorf("the playlist was at %+v, and is at %+v", was, is)
				}
				if is := newestIn(t, <-dash); newest == 0 || is < newest {
					t.Errorf("the MPD was at segment %d, and is at %d", newest, is)
				}
			})
		})
	}
}

// Without an encoder the old window never returns: players are told to try again, and an end comes after all that they had.
func TestAWithheldPlaylistEndsBehindWhatViewersHad(t *testing.T) {
	onDisk(t, 73, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 8)
		m.disk.Full(0)
		m.run(e, 10)
		was := progressOf(t, m.get("/live/c/180p/index.m3u8"))
		m.repairAfter(false)
		time.Sleep(time.Minute)
		for _, file := range []string{"180p/index.m3u8", "180p/iframes.m3u8"} {
			if a := m.get("/live/c/" + file); a.status != 503 || a.header.Get("Retry-After") == "" || !strings.Contains(a.body, "restarted") {
				t.Errorf("%s: %d %s", file, a.status, a.body)
			}
		}
		if a := m.get("/live/c/" + playlist.Span{Start: was.edge.Add(-30 * time.Second)}.String() + "/180p/index.m3u8"); a.status != 200 {
			t.Errorf("catch-up: %d %s", a.status, a.body)
		}
		if err := m.o.End("c"); err != nil {
			t.Fatal(err)
		}
		a := m.get("/live/c/180p/index.m3u8")
		if is := progressOf(t, a); is.isBehind(was) || !slices.Contains(strings.Fields(a.body), "#EXT-X-ENDLIST") {
			t.Errorf("the playlist was at %+v, and ends at %+v\n%s", was, is, a.body)
		}
	})
}

// An encoder that has paused while the origin was down never makes up for that time, and viewers do not wait for it to.
func TestAPausedEncoderIsShownSoonAfterItsNextSegment(t *testing.T) {
	onDisk(t, 74, Options{}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 8)
		time.Sleep(20 * time.Second)
		m.kill()
		_ = e.Step(m.Context())
		began := time.Now()
		if m.watch("180p") == nil || time.Since(began) > time.Second {
			t.Errorf("viewers have waited for %v", time.Since(began))
		}
	})
}
