package origin

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"weir/internal/format/cmaf"
)

// Bodies of a few bytes, which are too short for a box, are refused or stored, and panic nowhere.
func TestBodiesShorterThanABox(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		for _, path := range []string{"Streams(v.cmfv)", "v-00001.m4s", "Switching(s)/Streams(w.cmfa)"} {
			for n := range 10 {
				_, _ = r.send("PUT", "/ingest/c/"+path, strings.NewReader("styp\x00\x00\x00\x08"[:min(n, 8)]))
				_, _ = r.send("PUT", "/ingest/c/"+path, strings.NewReader("\x00\x00\x00\x08styp"[:min(n, 8)]))
			}
		}
	})
}

// spoken is a chunk of one sample, as subtitles have: at and dur are in the track's timescale.
func spoken(at uint64, dur uint32) []byte {
	u32 := func(more ...uint32) (p []byte) {
		for _, n := range more {
			p = binary.BigEndian.AppendUint32(p, n)
		}
		return p
	}
	traf := bytes.Join([][]byte{
		boxOf("tfhd", u32(0x20008, 1, dur)...),
		boxOf("tfdt", u32(1<<24, uint32(at>>32), uint32(at))...),
		boxOf("trun", u32(0x200, 1, 2)...),
	}, nil)
	return append(boxOf("moof", boxOf("traf", traf...)...), boxOf("mdat", 'h', 'i')...)
}

// A segment of subtitles has some hundred bytes, and its end comes with them. It is published like
// any other, whichever way it is pushed.
func TestSegmentsThatEndWithTheirFirstBytes(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "mute")
		init, err := cmaf.ParseInit(e.src.Init())
		if err != nil {
			t.Fatal(err)
		}
		r.put("Streams(v.cmfv)", string(e.src.Init()))
		scale := init.Tracks[0].Timescale
		for i := range 5 {
			time.Sleep(2 * time.Second)
			body := iotest.DataErrReader(bytes.NewReader(spoken(uint64(2*i)*uint64(scale), 2*scale)))
			if _, err := r.send("PUT", "/ingest/c/Streams(v.cmfv)", body); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for _, seg := range r.snap("v").Window {
			got = append(got, fmt.Sprint(seg.Duration, seg.Upload != nil))
		}
		r.is("segments", strings.Join(got, " "), strings.TrimSpace(strings.Repeat("2s true ", 5)))
	})
}
