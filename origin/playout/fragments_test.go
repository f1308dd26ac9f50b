package playout

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"weir/internal/cmaf"
)

// muxed returns a real file as its init segment and its fragments, and a part that knows them.
func muxed(t testing.TB) (x *part, init, segment []byte) {
	all := read(t, "../../internal/cmaf/testdata/h264-aac.mp4")
	at := bytes.Index(all, []byte("moof")) - 4
	is, err := cmaf.ParseInit(all[:at])
	if err != nil {
		t.Fatal(err)
	}
	x = &part{}
	x.readTimes(all[at:], is.Tracks)
	return x, all[:at:at], all[at:]
}

// Picture and sound of one file are moved by the same time, last as long as before, and keep their samples.
func TestFragmentsGetTheChannelsClockAndTheirParameterSets(t *testing.T) {
	x, init, segment := muxed(t)
	times := func(init, segment []byte) (all [][2]time.Duration) {
		is, err := cmaf.ParseInit(init)
		if err != nil {
			t.Fatal(err)
		}
		info, err := cmaf.InspectSegment(segment, is)
		if err != nil {
			t.Fatal(err)
		}
		for _, track := range info.Tracks {
			scale := time.Duration(is.Track(track.TrackID).Timescale)
			if track.TrackID == x.video && len(segment) > 0 && track.BaseTime > 1e6 && scale != videoScale {
				t.Errorf("the pictures' time scale is %d", scale)
			}
			all = append(all, [2]time.Duration{time.Duration(track.BaseTime) * time.Second / scale, time.Duration(track.Duration) * time.Second / scale})
		}
		return all
	}
	before, size := times(init, segment), len(segment)
	x.moveInit(init)
	x.move(segment, time.Hour)
	segment = x.withSets(segment)
	for i, is := range times(init, segment) {
		if is[0] != before[i][0]+time.Hour || is[1] != before[i][1] {
			t.Errorf("track %d has %v, and had %v", i, is, before[i])
		}
	}
	if len(x.sets) == 0 || len(segment) != size+len(x.sets) || !bytes.Contains(segment, x.sets) || len(x.withSets(segment)) != len(segment) {
		t.Errorf("%d bytes became %d, with parameter sets of %d", size, len(segment), len(x.sets))
	}
}

func FuzzMediaOfAnyBytesNeverPanic(f *testing.F) {
	x, init, segment := muxed(f)
	f.Add(init)
	f.Add(segment[:min(len(segment), 20_000)])
	f.Add([]byte("WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00.000\n\nSTYLE\n::cue {}\n\n1\n00:01.000 --> 00:02.000\nHello\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		data = slices.Clone(data)
		cuesOf(string(data), 0, 0, time.Hour, true)
		parameterSets(data)
		x.moveInit(data)
		x.move(data, time.Hour)
		x.withSets(data)
	})
}
