package output

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/internal/fragment"
	"weir/playlist"
)

// A piece is a chunk as a test writes it down, in milliseconds.
type piece struct {
	track, from, to int
	key             bool
}

// Segments that have the same number are of the same time in all renditions, whatever the order in which FFmpeg writes
// the tracks, and whether all of them have something.
func TestRenditionsAreCutTogether(t *testing.T) {
	f := func(name string, exact bool, pieces []piece, apart int, want ...int) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &ingest{}
				c := start(t, g)
				began := time.Now()
				s := c.Begin(header, three, began, exact)
				for _, p := range pieces {
					s.Write(fragment.Chunk{Track: p.track, Start: fragment.Zero + time.Duration(p.from)*time.Millisecond, Duration: time.Duration(p.to-p.from) * time.Millisecond,
						Samples: 1, Key: p.key || p.track == 2, Bytes: []byte("x")})
				}
				s.End()
				synctest.Wait()
				next := c.number
				for _, r := range three {
					m := g.media(t, r.Name)
					skipped := len(want) - len(m.Segments)
					if m.MediaSequence+uint64(len(m.Segments)) != next || skipped < 0 || r.Kind == "video" && skipped > 0 {
						t.Errorf("%s: segments from %d on, want up to %d: %+v", r.Name, m.MediaSequence, next, m.Segments)
						continue
					}
					for i, x := range m.Segments {
						at := int(x.ProgramDateTime.Sub(began).Milliseconds())
						if d := at - want[skipped+i]; d > apart || d < -apart {
							t.Errorf("%s: segment %d begins at %d ms, want %d", r.Name, skipped+i, at, want[skipped+i])
						}
						if x.Duration > 6*time.Second || x.Duration < 500*time.Millisecond && !x.Gap {
							t.Errorf("%s: segment %d lasts %v", r.Name, skipped+i, x.Duration)
						}
					}
				}
			})
		})
	}
	// steady has all tracks in chunks of 500 ms; audio from one time to another.
	steady := func(end int, keys map[int]bool, audioFrom, audioTo int) (list []piece) {
		for at := 0; at < end; at += 500 {
			list = append(list, piece{0, at, at + 500, keys[at]}, piece{1, at, at + 500, keys[at]})
			if at >= audioFrom && at < audioTo {
				list = append(list, piece{2, at, at + 500, true})
			}
		}
		return list
	}
	grid := map[int]bool{0: true, 2000: true, 4000: true, 6000: true, 8000: true, 10000: true, 12000: true}
	f("exact", true, steady(8000, grid, 0, 8000), 0, 0, 2000, 4000, 6000)
	f("exact, with a short end", true, steady(5000, grid, 0, 8000), 0, 0, 2000, 4000)
	f("irregular", false, steady(10000, map[int]bool{0: true, 500: true, 3500: true, 4500: true, 5500: true, 9000: true}, 0, 10000), 0, 0, 2000, 3500, 5500, 7500, 9000)
	f("a key frame each second", false, steady(8000, map[int]bool{0: true, 1000: true, 2000: true, 3000: true, 4000: true, 5000: true, 6000: true, 7000: true}, 0, 8000), 0, 0, 2000, 4000, 6000)
	f("a key frame each 1.5 s", false, steady(6000, map[int]bool{0: true, 1500: true, 3000: true, 4500: true}, 0, 6000), 0, 0, 1500, 3000, 4500)
	f("audio that begins within the first segment", true, steady(6000, grid, 500, 6000), 500, 0, 2000, 4000)
	f("audio that begins in the third segment", true, steady(8000, grid, 4500, 8000), 500, 0, 2000, 4000, 6000)
	f("audio that begins in the third segment, not exact", false, steady(8000, grid, 4500, 8000), 500, 0, 2000, 4000, 6000)
	f("audio that ends early", true, steady(14000, grid, 0, 3000), 0, 0, 2000, 4000, 6000, 8000, 10000, 12000)
	// FFmpeg 5.1 with a copied source beside an encoded rendition: that one's key frame comes first.
	f("a copied source", false, []piece{{0, 20, 1700, true}, {1, 20, 1680, true}, {2, 0, 1650, true}, {0, 1700, 2000, false}, {1, 1680, 2020, false}, {2, 1650, 1950, true},
		{0, 2000, 2020, false}, {1, 2020, 2100, true}, {2, 1950, 2010, true}, {0, 2020, 3980, true}, {1, 2100, 4020, false}, {2, 2010, 3960, true},
		{0, 3980, 4020, false}, {1, 4020, 4100, true}, {0, 4020, 5000, true}, {1, 4100, 5000, false}, {2, 3960, 5000, true}}, 110, 0, 2000, 4000)
	// An encoder's own key frame, which the source does not have, is none to cut at.
	f("a key frame that only one has", false, []piece{{0, 0, 1500, true}, {1, 0, 1500, true}, {2, 0, 1500, true}, {1, 1500, 1900, false}, {1, 1900, 2100, true}, {0, 1500, 2200, false}, {0, 2200, 2400, false},
		{1, 2100, 2400, false}, {2, 1500, 2400, true}, {0, 2400, 4000, true}, {1, 2400, 4000, true}, {2, 2400, 4000, true}}, 0, 0, 2400)
}

// A source has key frames at its scene cuts, too, and no GOP longer than a segment. No segment exceeds the target duration,
// for an origin would then cut it where players cannot switch.
func TestSceneCutsMakeNoSegmentTooLong(t *testing.T) {
	const frame = 40 * time.Millisecond
	for seed := range uint64(50) {
		synctest.Test(t, func(t *testing.T) {
			g, dice := &ingest{}, rand.New(rand.NewPCG(seed, 0))
			s := start(t, g).Begin(header, three[:2], time.Now(), false)
			at := fragment.Zero
			for gop, frames := 0, 50; gop < listed; gop, frames = gop+1, min(50, 2+dice.IntN(70)) {
				for i := range frames {
					for _, track := range []int{1, 0} { // FFmpeg writes an encoded key frame before the copied one
						s.Write(fragment.Chunk{Track: track, Start: at, Duration: frame, Key: i == 0, Bytes: []byte("x")})
					}
					at += frame
				}
			}
			s.End()
			synctest.Wait()
			copied, encoded := g.media(t, "720p").Segments, g.media(t, "360p").Segments
			if !slices.EqualFunc(copied, encoded, func(a, b playlist.Segment) bool {
				return a.Duration == b.Duration && a.Duration < 2500*time.Millisecond
			}) {
				t.Errorf("seed %d:\n%s\n%s", seed, g.texts["720p/index.m3u8"], g.texts["360p/index.m3u8"])
			}
		})
	}
}

// A source with GOPs of a second loses one key frame. A few minutes later its segments have their full length again.
func TestALostKeyFrameIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		s := start(t, g).Begin(header, three[:1], time.Now(), false)
		for i := range time.Duration(180) {
			s.Write(fragment.Chunk{Start: fragment.Zero + i*time.Second, Duration: time.Second, Key: i != 5, Bytes: []byte("x")})
		}
		synctest.Wait()
		if last := g.media(t, "720p").Segments[listed-1]; last.Duration != 2*time.Second {
			t.Errorf("segments last %v", last.Duration)
		}
	})
}

// A source without key frames ends up in segments all the same: an origin takes none that has no end.
func TestVideoWithoutKeyFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		s := c.Begin(header, three[:1], time.Now(), false)
		for i := range 10 {
			s.Write(fragment.Chunk{Start: fragment.Zero + time.Duration(i)*time.Second, Duration: time.Second, Key: i == 0, Bytes: make([]byte, maxSegment/4)})
		}
		s.End()
		synctest.Wait()
		if n := len(g.media(t, "720p").Segments); n != 2 {
			t.Errorf("%d segments", n)
		}
	})
}

// An audio track that ends while the video continues gets gaps: a playlist that stalls has
// players wait.
func TestATrackThatEndsGetsGaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		for at := time.Duration(0); at < 16*time.Second; at += time.Second {
			for track := range header.Tracks {
				if track < 2 || at < 4*time.Second {
					s.Write(fragment.Chunk{Track: track, Start: fragment.Zero + at, Duration: time.Second, Key: at%(2*time.Second) == 0, Bytes: []byte("x")})
				}
			}
		}
		synctest.Wait()
		if m := g.media(t, "en"); len(m.Segments) != 8-maxLag || m.Segments[1].Gap || !m.Segments[2].Gap || m.Segments[2].Duration != 2*time.Second {
			t.Errorf("%+v", m.Segments)
		}
	})
}

// A source ends with a whole segment of video and a little more audio. Viewers get no gap for that.
func TestAudioAfterTheLastSegmentIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		c.play(s, 0, 4*time.Second, 0)
		s.Write(fragment.Chunk{Track: 2, Start: fragment.Zero + 4*time.Second, Duration: 42 * time.Millisecond, Key: true, Bytes: []byte("rest")})
		s.End()
		synctest.Wait()
		for _, r := range three {
			if m := g.media(t, r.Name); len(m.Segments) != 2 {
				t.Errorf("%s: %+v", r.Name, m.Segments)
			}
		}
	})
}

// FFmpeg writes the key frame of the leading track a fragment before the other tracks reach that segment. If another
// input goes on air just then, viewers of the other renditions get no gap: all end with the segment before.
func TestAChangeOfInputAtAKeyFrameLeavesNoGap(t *testing.T) {
	const ms = time.Millisecond
	f := func(name string, segments int, gaps []string, last ...piece) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := &ingest{}
				c := start(t, g)
				s := c.Begin(header, three, time.Now(), true)
				c.play(s, 0, 4*time.Second, 0)
				for _, p := range last {
					s.Write(fragment.Chunk{Track: p.track, Start: fragment.Zero + time.Duration(p.from)*ms, Duration: time.Duration(p.to-p.from) * ms, Key: p.key, Bytes: []byte("x")})
				}
				c.play(c.Begin(header, three, time.Now(), true), 0, 2*time.Second, 0)
				synctest.Wait()
				if dropped, newest := segments == 2, s.Newest()-fragment.Zero; dropped != (newest == 4*time.Second) {
					t.Errorf("%d segments end at %v", segments, newest)
				}
				files := 0
				for _, r := range three {
					m := g.media(t, r.Name)
					if len(m.Segments) != segments+1 || !m.Segments[segments].Discontinuity ||
						slices.ContainsFunc(m.Segments, func(x playlist.Segment) bool { return x.Gap }) != slices.Contains(gaps, r.Name) {
						t.Errorf("%s, want %d segments before the discontinuity:\n%s", r.Name, segments, g.texts[r.Name+"/index.m3u8"])
					}
					files += len(m.Segments)
				}
				if got := g.files(".m4s"); len(got) != files-len(gaps) {
					t.Errorf("uploads that no playlist names: %q", got)
				}
			})
		})
	}
	f("only the leading track", 2, nil, piece{0, 4000, 4040, true}, piece{0, 4040, 4160, false})
	f("no audio yet", 2, nil, piece{0, 4000, 4080, true}, piece{1, 4000, 4080, true})
	f("all tracks", 3, nil, piece{0, 4000, 4080, true}, piece{1, 4000, 4080, true}, piece{2, 4000, 4064, true})
	f("a whole part without audio", 3, []string{"en"}, piece{0, 4000, 4320, true}, piece{1, 4000, 4080, true})
}

// Viewers of low latency do not wait for a track that is late: a segment's upload starts with its first part at the latest.
func TestAPartDoesNotWaitForALateTrack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		s.Write(fragment.Chunk{Start: fragment.Zero, Duration: 292 * time.Millisecond, Key: true, Bytes: []byte("x")})
		synctest.Wait()
		if name := fmt.Sprintf("720p/%d-1-%[1]d.m4s", c.number); g.tries[name] != 1 {
			t.Errorf("%s is not under way: %v", name, g.tries)
		}
	})
}
