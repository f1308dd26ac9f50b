package cmaf

import (
	"bytes"
	"slices"
	"testing"
	"time"
)

// muxed returns a real file as its init segment and its fragments, and a Retimer that knows them.
func muxed(t testing.TB) (x *Retimer, init, segment []byte) {
	all := sample(t, "h264-aac.mp4")
	at := bytes.Index(all, []byte("moof")) - 4
	x = &Retimer{}
	if _, err := x.Read(all[:at], all[at:]); err != nil {
		t.Fatal(err)
	}
	return x, all[:at:at], all[at:]
}

// Video and audio of one file are moved by the same time, last as long as before, and keep their samples.
func TestFragmentsGetTheChannelsClockAndTheirParameterSets(t *testing.T) {
	x, init, segment := muxed(t)
	times := func(init, segment []byte) (all [][2]time.Duration) {
		is, err := ParseInit(init)
		if err != nil {
			t.Fatal(err)
		}
		info, err := InspectSegment(segment, is)
		if err != nil {
			t.Fatal(err)
		}
		for _, track := range info.Tracks {
			scale := time.Duration(is.Track(track.TrackID).Timescale)
			if track.TrackID == x.video && len(segment) > 0 && track.BaseTime > 1e6 && scale != videoScale {
				t.Errorf("the video's time scale is %d", scale)
			}
			all = append(all, [2]time.Duration{time.Duration(track.BaseTime) * time.Second / scale, time.Duration(track.Duration) * time.Second / scale})
		}
		return all
	}
	before, size := times(init, segment), len(segment)
	x.MoveInit(init)
	segment = x.WithParameterSets(x.Move(segment, time.Hour))
	for i, is := range times(init, segment) {
		if is[0] != before[i][0]+time.Hour || is[1] != before[i][1] {
			t.Errorf("track %d has %v, and had %v", i, is, before[i])
		}
	}
	if len(x.sets) == 0 || len(segment) != size+len(x.sets) || !bytes.Contains(segment, x.sets) || len(x.WithParameterSets(segment)) != len(segment) {
		t.Errorf("%d bytes became %d, with parameter sets of %d", size, len(segment), len(x.sets))
	}
}

// A film of FFmpeg with B-frames has edit lists, and frames that are shown after their decode times. On the air its
// first frame is decoded and shown when the airing begins, or else hls.js stalls at a hole. The audio keeps its place
// without the edit lists, and so does each frame.
func TestAnAiringBeginsWithoutAHole(t *testing.T) {
	all := sample(t, "bframes.mp4")
	at := bytes.Index(all, []byte("moof")) - 4
	x, init, segment := &Retimer{}, all[:at:at], all[at:]
	if _, err := x.Read(init, segment); err != nil {
		t.Fatal(err)
	}
	type frame struct {
		decoded, shown time.Duration
		data           string
	}
	samples := func() (video, audio []frame) {
		is, err := ParseInit(init)
		if err != nil {
			t.Fatal(err)
		}
		inside(segment, []string{"moof", "traf"}, func(traf []byte) {
			tfhd, trun := firstBox(traf, "tfhd")[8:], firstBox(traf, "trun")[8:]
			id, ticks, data := be.Uint32(tfhd[4:]), int64(be.Uint64(firstBox(traf, "tfdt")[12:])), segment[be.Uint32(trun[8:]):]
			flags, first := runFields(trun)
			fields := trun[first:]
			field := func(flag, usual uint32) uint32 {
				if flags&flag != 0 {
					usual, fields = be.Uint32(fields), fields[4:]
				}
				return usual
			}
			for range be.Uint32(trun[4:]) {
				duration, size, _, offset := field(0x100, be.Uint32(tfhd[8:])), field(0x200, 0), field(0x400, 0), field(0x800, 0)
				scale := is.Track(id).Timescale
				s := frame{durationOf(ticks, scale), durationOf(ticks+int64(offset), scale), string(data[:size])}
				ticks, data = ticks+int64(duration), data[size:]
				if id == x.video {
					video = append(video, s)
				} else {
					audio = append(audio, s)
				}
			}
		})
		return video, audio
	}
	was, wasAudio := samples()
	x.MoveInit(init)
	segment = x.WithParameterSets(x.WithoutDelay(x.Move(segment, time.Hour-x.Base)))
	is, audio := samples()
	if was[0].shown != was[0].decoded+80*time.Millisecond || len(is) != len(was) || is[0].decoded != time.Hour || bytes.Contains(init, []byte("edts")) {
		t.Fatalf("%d frames became %d, of which the first is decoded at %v", len(was), len(is), is[0].decoded)
	}
	was[0].data = string(x.sets) + was[0].data
	for i, s := range is {
		if s.shown != time.Hour+was[i].shown-was[0].shown || s.data != was[i].data || i > 0 && s.decoded <= is[i-1].decoded {
			t.Errorf("frame %d is decoded at %v and shown at %v, or has other bytes", i, s.decoded, s.shown)
		}
	}
	if n := len(is) - 1; is[n].shown-is[n].decoded != was[n].shown-was[n].decoded {
		t.Error("the decode times do not lead to those of the next segment")
	}
	for i, s := range audio { // the encoder's first 1024 samples come before the film
		if want := time.Hour + durationOf(int64(i-1)*1024, 48000); (s.shown-want).Abs() > time.Millisecond || s.data != wasAudio[i].data {
			t.Errorf("frame %d of the audio is at %v, want %v, or has other bytes", i, s.shown, want)
		}
	}
}

// The audio of a film that weir has encoded has decode times of 32 bits where it was divided, and of 64 elsewhere. All
// get the channel's clock, or else FFmpeg stalls at the end of the first film.
func TestDecodeTimesOf32BitsAreMoved(t *testing.T) {
	fragment := func(tfdt []byte, sample string) []byte {
		moof := func(offset int) []byte {
			return makeBox("moof", makeBox("mfhd", make([]byte, 8)), makeBox("traf", makeBox("tfhd", []byte{0, 2, 0, 0, 0, 0, 0, 1}), makeBox("tfdt", tfdt),
				makeBox("trun", be.AppendUint32([]byte{0, 0, 0, 1, 0, 0, 0, 1}, uint32(offset)))))
		}
		return append(moof(len(moof(0))+8), makeBox("mdat", []byte(sample))...)
	}
	narrow := func(ticks uint32) []byte { return be.AppendUint32(make([]byte, 4), ticks) }
	wide := func(ticks uint64) []byte { return be.AppendUint64([]byte{1, 0, 0, 0}, ticks) }
	x, segment := &Retimer{}, slices.Concat(fragment(narrow(48000), "a"), fragment(wide(49024), "b"), fragment(narrow(50048), "c"))
	if _, err := x.Read(sample(t, "aac.init"), segment); err != nil || !x.Movable || x.Base != time.Second {
		t.Fatalf("%+v, %v", x, err)
	}
	const by = 1000 * 3600 * 48000
	want := slices.Concat(fragment(wide(by+48000), "a"), fragment(wide(by+49024), "b"), fragment(wide(by+50048), "c"))
	if got := x.Move(segment, 1000*time.Hour); !bytes.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func FuzzRetimer(f *testing.F) {
	x, init, segment := muxed(f)
	f.Add(init)
	f.Add(sample(f, "bframes.mp4"))
	f.Add(segment[:min(len(segment), 20_000)])
	f.Fuzz(func(t *testing.T, data []byte) {
		data = slices.Clone(data)
		parameterSets(data)
		x.MoveInit(data)
		x.WithParameterSets(x.WithoutDelay(x.Move(data, time.Hour)))
	})
}
