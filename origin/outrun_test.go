package origin

import (
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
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
							if i == 2 && lost == 300 && name == "hanging" { // that disk takes no mark, so catch-up leaves out a long hole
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

// waitsFor returns how long a player that asks again and again waits for a playlist, and how often it gets an error.
func (m *machine) waitsFor(path string) (took time.Duration, refusals int) {
	began := time.Now()
	for m.get("/live/c/"+path).status != 200 && refusals < 100 {
		refusals++
	}
	return time.Since(began), refusals
}

// Many players quit at an error, and play on from a playlist that stalls. So a crash on a sound disk keeps no playlist
// from them for long, whatever the encoder does, and a restart in good order keeps none at all.
func TestAnOriginOnASoundDiskShowsItsPlaylistsWithoutTheEncoder(t *testing.T) {
	for name, c := range map[string]struct {
		down, within time.Duration
		ended        bool
		refusals     int
	}{
		"a crash":            {down: time.Second, within: 3 * time.Second},
		"a reboot":           {down: 2 * time.Minute, within: 30 * time.Second, refusals: 4},
		"an event has ended": {down: 2 * time.Minute, within: 6 * time.Second, ended: true},
	} {
		for _, path := range []string{"180p/index.m3u8", "180p/iframes.m3u8", "@20261125T200004Z/180p/index.m3u8"} {
			t.Run(name+"/"+path, func(t *testing.T) {
				onDisk(t, 75, Options{Defaults: Channel{DVR: time.Hour}}, func(m *machine) {
					m.run(m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1}), 8)
					if c.ended && m.o.End("c") != nil {
						t.Fatal("the channel does not end")
					}
					time.Sleep(c.down)
					m.kill()
					if took, refusals := m.waitsFor(path); took > c.within || refusals > c.refusals {
						t.Errorf("the player has waited for %v, and got %d errors", took, refusals)
					}
					m.halt()
					m.again()
					if took, _ := m.waitsFor(path); took > 0 {
						t.Errorf("after a restart in good order it has waited for %v", took)
					}
				})
			})
		}
	}
}

// What the origin notes of a full disk lasts through further restarts, and ends when the disk has caught up.
func TestOnlyALogThatIsBehindWaitsForTheEncoder(t *testing.T) {
	for _, caughtUp := range []bool{false, true} {
		onDisk(t, 76, Options{Defaults: Channel{DVR: time.Hour}}, func(m *machine) {
			e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
			m.run(e, 8)
			m.disk.Full(0)
			m.run(e, 2)
			m.repairAfter(true)
			if caughtUp {
				m.run(e, 2)
			}
			m.halt()
			m.again()
			if took, _ := m.waitsFor("180p/index.m3u8"); caughtUp && took > 0 || !caughtUp && took < time.Minute {
				t.Errorf("caught up: %v, and the player has waited for %v", caughtUp, took)
			}
		})
	}
}

// A player that met the former stream's EXT-X-ENDLIST would quit in the middle of the next.
func TestAChannelThatBeganAgainDoesNotShowItsOldEnd(t *testing.T) {
	for name, breaks := range diskFaults {
		t.Run(name, func(t *testing.T) {
			onDisk(t, 77, Options{Defaults: Channel{DVR: time.Hour}}, func(m *machine) {
				e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
				m.run(e, 8)
				ended := m.o.End("c")
				time.Sleep(time.Minute)
				breaks(m.disk)
				if err := errors.Join(ended, m.o.Resume("c")); err != nil {
					t.Fatal(err)
				}
				e.Restart()
				m.run(e, 4)
				was := progressOf(t, m.get("/live/c/180p/index.m3u8"))
				m.repairAfter(true)
				got := m.ask("/live/c/180p/index.m3u8")
				if err := m.o.Resume("c"); err != nil { // the log lacks that too
					t.Fatal(err)
				}
				e.Restart()
				m.run(e, 2)
				a := <-got
				if is := progressOf(t, a); is.isBehind(was) || strings.Contains(a.body, "ENDLIST") {
					t.Errorf("the playlist was at %+v, and is at %+v", was, is)
				}
			})
		})
	}
}

// A player keeps its place in a span by counting segments. A disk that was full for longer than the recorder remembers
// takes none from it, whether the origin restarts before or after there is room.
func TestAGrowingSpanKeepsItsSegmentsAfterALongFault(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for restartsFirst, lost := range map[bool]int{false: 1450, true: 300} {
		onDisk(t, 78, Options{Defaults: Channel{DVR: 2 * time.Hour}}, func(m *machine) {
			e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 3})
			path := "/live/c/" + playlist.Span{Start: time.Now().Add(4 * time.Second)}.String() + "/180p/index.m3u8"
			step := func(n int) progress {
				for range n {
					_ = e.Step(m.Context())
					time.Sleep(bench.ClipSegment)
				}
				return progressOf(t, m.get(path))
			}
			step(8)
			m.disk.Full(0)
			was := step(lost)
			if restartsFirst {
				m.repairAfter(false)
			}
			m.disk.Room(-1)
			before := step(4)
			m.halt()
			m.again()
			if is := step(0); before.isBehind(was) || is.isBehind(before) {
				t.Errorf("restarts first: %v: the span was at %+v, then at %+v, and is at %+v", restartsFirst, was, before, is)
			}
		})
	}
}
