package origin

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/scte35/scte35test"
	"weir/playlist"
)

// markedWindow lists the newest five of n segments, with marks of breaks before some of them.
func markedWindow(prefix string, t0 time.Time, n int, marks map[int]string) string {
	first := max(0, n-5)
	s := list(first) + "#EXT-X-PROGRAM-DATE-TIME:" + t0.Add(time.Duration(first)*2*time.Second).UTC().Format("2006-01-02T15:04:05.000Z") + "\n"
	for i := first; i < n; i++ {
		if marks[i] != "" {
			s += marks[i] + "\n"
		}
		s += fmt.Sprintf("#EXTINF:2.000000,\n%s%d.ts\n", prefix, i)
	}
	return s
}

// An advertising break that an encoder marks is one date range, the same in all renditions,
// whichever tells of it first, and whatever its encoder writes. What was said of it stays.
func TestMarkedBreaksAreDateRanges(t *testing.T) {
	tier.Long(t)
	f := func(name, want string, marks map[int]string) {
		t.Helper()
		t.Run(name, func(t *testing.T) {
			underClock(t, Options{Defaults: Channel{Window: time.Minute}}, func(r *rig) {
				t0 := time.Now()
				said := map[string]playlist.DateRange{}
				for n := 1; n <= 24; n++ {
					for i, rendition := range []string{"hi", "lo"} {
						t0 := t0.Add(time.Duration(i) * 200 * time.Millisecond) // segments begin at its own key frames
						if lag := i * 2; n > lag {                              // one is two segments behind
							r.put(fmt.Sprintf("%s%d.ts", rendition, n-lag-1), fmt.Sprint(n-lag-1))
							r.put(rendition+".m3u8", markedWindow(rendition, t0, n-lag, marks))
							r.put(rendition+".m3u8", markedWindow(rendition, t0, n-lag, marks)) // again
						}
					}
					r.put(fmt.Sprintf("sound%d.ts", n-1), fmt.Sprint(n-1)) // sound has no marks
					r.put("sound.m3u8", markedWindow("sound", t0, n, nil))
					time.Sleep(2 * time.Second)
					for _, d := range r.media("hi").DateRanges {
						if was, ok := said[d.ID]; ok && was.Merge(&d) != "" {
							t.Errorf("it was %+v, and is %+v", said[d.ID], d)
						}
						said[d.ID] = d
					}
				}
				begin := r.media("hi").Segments[0].ProgramDateTime
				got := make([]string, 3)
				for i, rendition := range []string{"hi", "lo", "sound"} {
					for _, d := range r.media(rendition).DateRanges {
						got[i] += fmt.Sprintf(" %v", d.Start.Sub(begin))
						if d.Planned != nil {
							got[i] += fmt.Sprintf("(%v)", *d.Planned)
						}
						if d.Duration != nil {
							got[i] += fmt.Sprintf("+%v", d.Duration.Round(time.Second))
						}
						for _, s := range []string{d.SCTE35Out, d.SCTE35In, d.SCTE35Cmd} {
							got[i] += map[bool]string{true: " " + s[:min(4, len(s))]}[s != ""]
						}
						if d.Class != "weir.ad-break" {
							t.Errorf("its class is %s", d.Class)
						}
					}
					r.is(rendition, strings.TrimSpace(got[i]), want)
				}
				if s := r.log.String(); strings.Contains(s, "not listed") {
					t.Error(s)
				}
			})
		})
	}
	const out, in = "#EXT-OATCLS-SCTE35:/DAlAAAAAAAAAP/wFAUAAAABf+/+AAAAAH4AKTLgAAEAAAAAAAAAAAA=\n", "#EXT-OATCLS-SCTE35:/DAgAAAAAAAAAP/wDwUAAAABf18AAQAAAAAAAAAAAAA=\n"
	cont := func(marks map[int]string, from, to int) map[int]string {
		for i := from; i < to; i++ {
			marks[i] = fmt.Sprintf("#EXT-X-CUE-OUT-CONT:ElapsedTime=%d,Duration=8", 2*(i-from+1))
		}
		return marks
	}
	f("out and in", "8s(8s)+10s", map[int]string{4: "#EXT-X-CUE-OUT:8", 9: "#EXT-X-CUE-IN"})
	f("without a length", "8s+10s", map[int]string{4: "#EXT-X-CUE-OUT", 9: "#EXT-X-CUE-IN"})
	f("Elemental's, with messages", "8s(8s)+8s 0xFC 0xFC", cont(map[int]string{4: out + "#EXT-X-CUE-OUT:8", 8: in + "#EXT-X-CUE-IN"}, 5, 8))
	f("ended by silence", "8s(8s)+8s", cont(map[int]string{4: "#EXT-X-CUE-OUT:DURATION=8"}, 5, 8))
	f("Adobe's, without an end", "8s(8s)+8s", map[int]string{4: `#EXT-X-CUE:DURATION="8",ID="0",TYPE="SpliceOut",TIME="4"`})
	f("one after the other", "8s(4s)+4s 12s(4s)+6s", map[int]string{4: "#EXT-X-CUE-OUT:4", 6: "#EXT-X-CUE-IN\n#EXT-X-CUE-OUT:4", 9: "#EXT-X-CUE-IN"})
	f("two without ends", "8s(4s)+4s 20s(4s)+4s", map[int]string{4: "#EXT-X-CUE-OUT:4", 10: "#EXT-X-CUE-OUT:4"})
	f("joined in the middle", "2s(8s)+8s", cont(map[int]string{5: "#EXT-X-CUE-IN"}, 2, 5))
	f("a message alone", "8s(30s)+8s 0xFC 0xFC", map[int]string{4: strings.TrimSpace(out), 8: strings.TrimSpace(in)})
	f("splices without key frames", "7.5s(8s)+9s", map[int]string{4: "#EXT-X-CUE-OUT:8\n#EXT-X-SPLICE-LATE:0.5", 9: "#EXT-X-CUE-IN\n#EXT-X-SPLICE-LATE:1.5"})
	f("a short one", "8s+1s", map[int]string{4: "#EXT-X-CUE-OUT", 5: "#EXT-X-CUE-IN\n#EXT-X-SPLICE-LATE:1.2"})
	f("an end before its last mark", "8s(8s)+8s", cont(map[int]string{4: "#EXT-X-CUE-OUT:8", 10: "#EXT-X-CUE-IN\n#EXT-X-SPLICE-LATE:4"}, 5, 10))
	signal := func(id uint32) string {
		return "#EXT-OATCLS-SCTE35:" + base64.StdEncoding.EncodeToString(scte35test.Signal(0, scte35test.Segmentation(id, 0x10, 0)))
	}
	f("two other messages", "8s+0s 0xFC 8s+0s 0xFC", map[int]string{4: signal(1) + "\n" + signal(2)})
	f("still on", "40s(30s)", map[int]string{20: "#EXT-X-CUE-OUT:30"})
}

// A feed has so many other messages that a long window cannot list them all. Its breaks are listed all the same.
func TestOtherMessagesLeaveRoomForBreaks(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: time.Hour, Retention: time.Hour}}, func(r *rig) {
		t0, marks := time.Now(), map[int]string{30: "#EXT-X-CUE-OUT:8"}
		for id := range 300 {
			marks[id/10] = strings.TrimSpace(marks[id/10] + "\n#EXT-OATCLS-SCTE35:" + base64.StdEncoding.EncodeToString(scte35test.Signal(0, scte35test.Segmentation(uint32(id), 0x10, 0))))
		}
		for n := 1; n <= 31; n++ {
			r.put(fmt.Sprintf("x%d.ts", n-1), fmt.Sprint(n-1))
			r.put("index.m3u8", markedWindow("x", t0, n, marks))
			time.Sleep(2 * time.Second)
		}
		if d := r.media("main").DateRanges; d[len(d)-1].Planned == nil {
			t.Errorf("the last of %d ranges is %+v", len(d), d[len(d)-1])
		}
		r.logged("level=WARN", "reason=too_many_date_ranges")
	})
}

// A break that is on while the origin dies is one break afterwards, though its encoder pushes the
// beginning of it again.
func TestBreakGoesOnAfterARestart(t *testing.T) {
	for _, cont := range []string{"", "#EXT-X-CUE-OUT-CONT:%d/8"} {
		onDisk(t, 3, Options{Defaults: Channel{Window: time.Minute}}, func(m *machine) {
			t0 := time.Now()
			marks := map[int]string{4: "#EXT-X-CUE-OUT:8", 8: "#EXT-X-CUE-IN"}
			for i := 5; i < 8 && cont != ""; i++ {
				marks[i] = fmt.Sprintf(cont, 2*(i-4))
			}
			for n := 1; n < 14; n++ {
				if n == 7 {
					m.kill()
				}
				m.put(fmt.Sprintf("x%d.ts", n-1), fmt.Sprint(n-1))
				m.put("index.m3u8", markedWindow("x", t0, n, marks))
				time.Sleep(2 * time.Second)
			}
			want := "ad-" + t0.Add(8*time.Second).UTC().Format("20060102T150405.000Z") + "@8s+8"
			if told := m.told("main", t0); !strings.HasPrefix(told, want) || strings.Contains(told, " ") || len(told) > len(want)+len(".999s") {
				t.Errorf("told: %s, want %ss", told, want)
			}
		})
	}
}

// An ad service that reads the encoder's own tags gets them where they stood, also after the
// origin died, and where the segment behind them was lost.
func TestMarksArePassedOnAsTheyCame(t *testing.T) {
	for _, how := range []AdMarkers{AdOriginal, AdBoth} {
		onDisk(t, 4, Options{Defaults: Channel{Window: time.Minute, AdMarkers: how}}, func(m *machine) {
			t0 := time.Now()
			marks := map[int]string{4: "#EXT-OATCLS-SCTE35:/DAg\n#EXT-X-CUE-OUT:8", 5: "#EXT-X-CUE-OUT-CONT:2/8", 6: "#EXT-X-ASSET:CAID=0x1\n#EXT-X-CUE-OUT-CONT:4/8", 8: "#EXT-X-CUE-IN"}
			for n := 1; n < 14; n++ {
				if n != 9 { // the first behind the break
					m.put(fmt.Sprintf("x%d.ts", n-1), fmt.Sprint(n-1))
				}
				m.put("index.m3u8", markedWindow("x", t0, n, marks))
				time.Sleep(2 * time.Second)
			}
			time.Sleep(3 * time.Second)
			for range 2 {
				p := m.watch("main")
				if len(p.Segments) < 12 {
					t.Fatalf("%d segments", len(p.Segments))
				}
				for i, s := range p.Segments {
					if got := strings.Join(s.Marks, "\n"); got != marks[i] {
						t.Errorf("before segment %d stands %q, want %q", i, got, marks[i])
					}
				}
				if n := len(p.DateRanges); (n == 1) != (how == AdBoth) {
					t.Errorf("%d date ranges", n)
				}
				m.kill()
			}
		})
	}
}

// Segments are divided where they are too long, and gathered where they are short: a break is
// where it was all the same.
func TestBreaksSurviveDividingAndGathering(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	dir := ffmpeg(t, append(lavfi(36), "-f", "hls", "-hls_time", "4", "-hls_list_size", "0", "-hls_segment_filename", "four%d.ts", "index.m3u8")...)
	short := ffmpeg(t, append(lavfi(36), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "two%d.ts", "index.m3u8")...)
	f := func(name, dir string, seconds, target int, o Channel, marks map[int]string, want, at string) {
		t.Run(name, func(t *testing.T) {
			o.Window, o.AdMarkers = time.Minute, AdBoth
			underClock(t, Options{Defaults: o}, func(r *rig) {
				for n := 1; n <= 36/seconds; n++ {
					r.put(fmt.Sprintf("x%d.ts", n-1), read(t, dir, fmt.Sprintf("%s%d.ts", name, n-1)))
					text := strings.ReplaceAll(markedWindow("x", time.Now(), n, marks), "EXTINF:2.0", fmt.Sprintf("EXTINF:%d.0", seconds))
					text = strings.Replace(text, "TARGETDURATION:2", fmt.Sprintf("TARGETDURATION:%d", target), 1)
					r.put("index.m3u8", dateLine.ReplaceAllString(text, ""))
					time.Sleep(time.Duration(seconds) * time.Second)
				}
				time.Sleep(time.Duration(target) * time.Second)
				m := r.media("main")
				begin, got := m.Segments[0].ProgramDateTime, ""
				for _, s := range m.Segments {
					if len(s.Marks) > 0 {
						got += fmt.Sprintf(" %v:%s", s.ProgramDateTime.Sub(begin).Round(time.Second), strings.TrimPrefix(s.Marks[0], "#EXT-X-CUE-"))
					}
				}
				r.is("marks", strings.TrimSpace(got), at)
				if len(m.DateRanges) != 1 {
					t.Fatalf("%+v", m.DateRanges)
				}
				d := m.DateRanges[0]
				r.is("told", fmt.Sprint(d.Start.Sub(begin).Round(time.Second), "+", d.Duration.Round(time.Second)), want)
			})
		})
	}
	f("four", dir, 4, 4, Channel{TargetDuration: 2 * time.Second}, map[int]string{2: "#EXT-X-CUE-OUT", 4: "#EXT-X-CUE-IN"}, "8s+8s", "8s:OUT 16s:IN")
	f("four", dir, 4, 4, Channel{TargetDuration: 2 * time.Second}, map[int]string{2: "#EXT-X-CUE-OUT", 3: "#EXT-X-CUE-OUT-CONT:4/12", 4: "#EXT-X-CUE-OUT-CONT:8/12"}, "8s+12s",
		"8s:OUT 12s:OUT-CONT:4/12 14s:OUT-CONT 16s:OUT-CONT:8/12 18s:OUT-CONT")
	f("two", short, 2, 12, Channel{}, map[int]string{4: "#EXT-X-CUE-OUT", 8: "#EXT-X-CUE-IN"}, "8s+8s", "8s:OUT 16s:IN")
}

var dateLine = regexp.MustCompile("#EXT-X-PROGRAM-DATE-TIME.*\n")

// Segments that lack parameter sets are published with those of the first one. A break begins with
// the segment that it stands before there, too.
func TestABreakBeginsWithASegmentThatLacksParameterSets(t *testing.T) {
	tier.Long(t)
	clip := ffmpeg(t, append(pictures("-c:v", "libx264", "-preset", "veryfast", "-x264-params", "open-gop=1:bframes=3:keyint=50:min-keyint=50:scenecut=0"),
		"-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	underClock(t, Options{}, func(r *rig) {
		t0 := time.Now()
		for n := 1; n <= 4; n++ {
			r.put(fmt.Sprintf("x%d.ts", n-1), read(t, clip, fmt.Sprintf("x%d.ts", n-1)))
			r.put("index.m3u8", markedWindow("x", t0, n, map[int]string{2: "#EXT-X-CUE-OUT:30"}))
			time.Sleep(2 * time.Second)
		}
		m := r.media("main")
		if len(m.Segments) != 4 || len(m.DateRanges) != 1 || !m.DateRanges[0].Start.Equal(m.Segments[2].ProgramDateTime) {
			t.Error(r.get("/live/c/main/index.m3u8").body)
		}
	})
}

// The rendition that told of a break last dies within it: the others tell when it is over.
func TestABreakEndsWithoutTheRenditionThatToldOfIt(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: 2 * time.Minute}}, func(r *rig) {
		t0 := time.Now()
		for n := 1; n <= 40; n++ {
			for _, name := range []string{"hi", "lo"} {
				if name == "hi" || n < 8 {
					r.put(fmt.Sprintf("%s%d.ts", name, n-1), fmt.Sprint(n-1))
					r.put(name+".m3u8", markedWindow(name, t0, n, map[int]string{4: "#EXT-X-CUE-OUT:20"}))
				}
			}
			time.Sleep(2 * time.Second)
		}
		if d := r.media("hi").DateRanges; len(d) != 1 || d[0].Duration == nil || *d[0].Duration != 20*time.Second {
			t.Errorf("%+v", d)
		}
	})
}
