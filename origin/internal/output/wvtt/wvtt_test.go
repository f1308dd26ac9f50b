package wvtt

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A track is a source of WebVTT segments of 2 s. Without an epoch it is a video, whose files tell nothing.
type track struct {
	media.Absent
	segments media.Slice
	texts    []string
}

var date = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func newTrack(epoch string, texts ...string) *track {
	x := &track{texts: texts}
	for i := range texts {
		s := media.Segment{Number: uint64(i), Epoch: epoch, Ext: ".vtt", Duration: 2 * time.Second, Date: date.Add(time.Duration(i) * 2 * time.Second)}
		if epoch == "" {
			s.Location, s.Date = &media.Location{Name: fmt.Sprintf("../text %c.webvtt", 'a'+i)}, time.Time{}
		}
		x.segments = append(x.segments, s)
	}
	return x
}

func (x *track) List(context.Context, string, media.Query) (*media.Listing, media.Caching, error) {
	return &media.Listing{Segments: x.segments}, media.Caching{}, nil
}

func (x *track) Open(_ context.Context, _, name string) (media.File, error) {
	i := slices.IndexFunc(x.segments, func(s media.Segment) bool { return s.Name() == name })
	if i < 0 {
		return media.File{}, response.NoFile(name, 0)
	}
	f := media.File{Body: web.String(x.texts[i])}
	if x.segments[i].Epoch != "" {
		f.Segment = x.segments[i]
	}
	if x.segments[i].Gap {
		return f, response.Gap(name, 0)
	}
	return f, nil
}

// twins returns the samples of each twin, for a video that begins at the media time start.
func (x *track) twins(t *testing.T, start time.Duration) (all []string) {
	t.Helper()
	segments, zero := x.segments.All(), date.Add(-start)
	if x.segments[0].Epoch == "" {
		segments, zero = Dated(&media.Listing{Segments: x.segments}), time.Unix(0, 0).Add(-start)
	}
	read := func(name string) []byte {
		if !Is(name) {
			t.Fatalf("%s is no name of a twin", name)
		}
		f, err := Open(t.Context(), x, "en", name)
		if err != nil {
			t.Fatal(err)
		}
		p, _ := f.Body.View(0)
		return p
	}
	for s := range segments {
		s = WebVTT.Of(s, zero)
		init, err := cmaf.ParseInit(read(s.Init.Name))
		if err != nil || init.Tracks[0].Codec != "wvtt" || init.Tracks[0].Timescale != s.Timescale {
			t.Fatalf("the init segment has %+v, %v", init, err)
		}
		from, to, text := samples(read(s.Name()), start.Milliseconds())
		if from != s.Start || to != s.Start+s.Ticks {
			t.Errorf("%s lasts from %d to %d, and is listed at %d for %d", s.Name(), from, to, s.Start, s.Ticks)
		}
		all = append(all, text)
	}
	return all
}

// samples describes each sample of a fragment by its start since zero, and the strings of its cues.
func samples(p []byte, zero int64) (from, to int64, text string) {
	var u32 = binary.BigEndian.Uint32
	box := func(name string) []byte { return p[strings.Index(string(p), name)+4:] }
	from = int64(binary.BigEndian.Uint64(box("tfdt")[4:]))
	tfhd, trun, data := box("tfhd"), box("trun"), box("mdat")
	defaults, entries := tfhd[8:], trun[12:]
	var values [2]uint32 // the duration and the size
	for i := range values {
		if u32(tfhd)&(8<<i) != 0 {
			values[i], defaults = u32(defaults), defaults[4:]
		}
	}
	to = from
	for range u32(trun[4:]) {
		for i := range 4 {
			if u32(trun)&(0x100<<i) == 0 {
				continue
			}
			if i < len(values) {
				values[i] = u32(entries)
			}
			entries = entries[4:]
		}
		text += fmt.Sprintf(" %d", to-zero)
		for sample := data[:values[1]]; len(sample) > 0; sample = sample[u32(sample):] {
			var fields []string
			for cue := sample[8:u32(sample)]; len(cue) > 0; cue = cue[u32(cue):] {
				fields = append(fields, string(cue[8:u32(cue)]))
			}
			text += "[" + strings.Join(fields, "|") + "]"
		}
		to, data = to+int64(values[0]), data[values[1]:]
	}
	return from, to, text[1:]
}

// A viewer sees each cue for as long as its file says, whichever program wrote that file.
func TestTwinsShowCuesAtTheTimesOfTheVideo(t *testing.T) {
	f := func(name string, start time.Duration, texts []string, want ...string) {
		for _, epoch := range []string{"e1", ""} {
			if got := newTrack(epoch, texts...).twins(t, start); !slices.Equal(got, want) {
				t.Errorf("%s, epoch %q:\n got %q\nwant %q", name, epoch, got, want)
			}
		}
	}
	const mapped = "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00:00.000\n\n"
	const crossing = "00:01.500 --> 00:02.500\nacross\n"
	f("empty", 10*time.Second, []string{"WEBVTT", mapped}, "0[]", "2000[]")
	f("repeated", 10*time.Second, []string{mapped + crossing, mapped + crossing}, "0[] 1500[across]", "2000[across] 2500[]")
	f("overlapping", 10*time.Second, []string{mapped + "NOTE x\n\nid\n00:00.200 --> 00:01.000 line:0 align:start\n<v Al>a\n<i>b</i>\n\n00:00.500 --> 00:01.200\nc<00:00.900>d\n"},
		"0[] 200[id|line:0 align:start|<v Al>a\n<i>b</i>] 500[id|line:0 align:start|<v Al>a\n<i>b</i>][cd] 1000[cd] 1200[]")
	f("FFmpeg's", 0, []string{"WEBVTT\n\n00:01.000 --> 00:06.500\nlong\n", "WEBVTT\n", "WEBVTT\n", "WEBVTT\n"},
		"0[] 1000[long]", "2000[long]", "4000[long]", "6000[long] 6500[]")
	f("from Windows", 10*time.Second, []string{"\ufeff" + strings.ReplaceAll(mapped+crossing, "\n", "\r\n")}, "0[] 1500[across]")
	f("damaged", 10*time.Second, []string{mapped + "00:01.000 --> 00:00.500\nbackwards\n\n0:0 --> 1\nno times\n\n" + crossing}, "0[] 500[] 1000[] 1500[across]")
	late := 400_000 * time.Hour // as in a schedule, whose clock has wrapped many times
	f("wrapped", late, []string{fmt.Sprintf("WEBVTT\nX-TIMESTAMP-MAP=LOCAL:00:01.000,MPEGTS:%d\n\n", late.Milliseconds()*90%(1<<33)) + crossing}, "0[] 500[across] 1500[]")
}

// After a restart the encoder uses the same media times again.
func TestCuesStayInTheirPeriod(t *testing.T) {
	x := newTrack("e1", "WEBVTT\n\n00:01.000 --> 00:03.000\nold\n", "WEBVTT\n")
	x.segments[1].Timeline++
	if got := x.twins(t, 0); got[1] != "2000[]" {
		t.Errorf("the second period has %q", got[1])
	}
}

// A player that lacks a segment of subtitles stops.
func TestAGapHasATwin(t *testing.T) {
	for _, epoch := range []string{"e1", ""} {
		x := newTrack(epoch, "WEBVTT\n\n00:01.000 --> 00:03.000\nbefore\n", "")
		x.segments[1].Gap = true
		if got := x.twins(t, 0); got[1] != "2000[before] 3000[]" {
			t.Errorf("epoch %q: the gap has %q", epoch, got[1])
		}
	}
}

func TestOnlyWebVTTHasTwins(t *testing.T) {
	x := newTrack("", "\x47 a transport stream", "WEBVTT\n")
	for _, name := range []string{"wvtt-0-0.m4s", "wvtt-0-2.m4s", "wvtt-0-e1-1.m4s", "wvtt-n9999999999999-1.m4s"} {
		if _, err := Open(t.Context(), x, "en", name); web.StatusOf(err) != http.StatusNotFound {
			t.Errorf("%s: %v", name, err)
		}
	}
}
