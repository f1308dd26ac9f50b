package cmaf

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"time"
)

// videoScale is the time scale of all video: a frame lasts whole ticks of it at every usual rate.
const videoScale = 360_000

var be = binary.BigEndian

// A Retimer moves the fragments of one init segment onto another timeline, so that those of many can follow each other.
//
// Players of FFmpeg (mpv, Kodi) read only the first init segment of a playlist, and drop samples whose times they have
// had, also after a discontinuity. So fragments get new times in one time scale, and their parameter sets.
type Retimer struct {
	Base    time.Duration // the media time at which the first frame is shown
	Movable bool          // the first fragment has a decode time

	init   *Init
	scales map[uint32]uint32        // ticks a second, by track
	edits  map[uint32]time.Duration // what the edit lists add to the times of each
	video  uint32                   // the track with video; 0: none
	sets   []byte                   // its parameter sets, for its samples
	grids  map[uint32]grid          // of the audio tracks
}

// Read sets up a zero Retimer from an init segment and the head of its first segment. It returns the tracks.
func (x *Retimer) Read(init, head []byte) (tracks []Track, _ error) {
	singles, err := Split(init, 0)
	if err != nil || len(singles) == 0 {
		return nil, err
	}
	if x.init, err = ParseInit(init); err != nil {
		return nil, err
	}
	x.scales, x.edits = map[uint32]uint32{}, map[uint32]time.Duration{}
	for _, t := range singles {
		tracks, x.scales[t.ID], x.edits[t.ID] = append(tracks, t.Track), t.Timescale, durationOf(t.Shift, t.Timescale)
		if t.Kind == Video && t.Timescale > 0 && x.video == 0 {
			x.video, x.sets = t.ID, parameterSets(t.Config)
		}
	}
	lead := cmp.Or(x.video, tracks[0].ID)
	decodeTimes(head, func(id uint32, field []byte) {
		if x.Movable || id != lead || x.scales[lead] == 0 {
			return
		}
		var ticks int64
		for _, b := range field {
			ticks = ticks<<8 | int64(b)
		}
		x.Movable = true
		x.Base = durationOf(ticks+x.firstRun(head).delay(), x.scales[lead]) + x.edits[lead]
	})
	x.readGrids(head)
	return tracks, nil
}

func durationOf(ticks int64, scale uint32) time.Duration {
	n := max(1, int64(scale))
	return time.Duration(ticks/n)*time.Second + time.Duration(ticks%n)*time.Second/time.Duration(n)
}

// parameterSets returns those of an H.264 sample description as they stand in a sample (ISO 14496-15 5.3.3.1); nil for
// any other.
func parameterSets(description []byte) (sets []byte) {
	_, p, _ := bytes.Cut(description, []byte("avcC"))
	if len(p) < 6 || p[4]&3 != 3 { // lengths of four bytes
		return nil
	}
	p = p[5:]
	for _, mask := range []byte{0x1f, 0xff} { // sequence, then picture parameter sets
		if len(p) == 0 {
			return nil
		}
		n := p[0] & mask
		for p = p[1:]; n > 0; n-- {
			if len(p) < 2 || len(p) < 2+int(be.Uint16(p)) {
				return nil
			}
			size := int(be.Uint16(p))
			sets, p = append(be.AppendUint32(sets, uint32(size)), p[2:2+size]...), p[2+size:]
		}
	}
	return sets
}

// rescaled returns ticks of the video's own time scale in videoScale.
func (x *Retimer) rescaled(ticks uint64) uint64 {
	scale := uint64(x.scales[x.video])
	return ticks/scale*videoScale + (ticks%scale*videoScale+scale/2)/scale
}

// rescale converts the signed field of size bytes at an offset, if p has it.
func (x *Retimer) rescale(p []byte, at, size int) {
	switch {
	case at+size > len(p):
	case size == 8:
		be.PutUint64(p[at:], x.rescaled(be.Uint64(p[at:])))
	case int32(be.Uint32(p[at:])) < 0:
		be.PutUint32(p[at:], -uint32(x.rescaled(uint64(-be.Uint32(p[at:])))))
	default:
		be.PutUint32(p[at:], uint32(x.rescaled(uint64(be.Uint32(p[at:])))))
	}
}

// MoveInit gives the video of an init segment the common time scale, in place. Edit lists become free space, and
// Move does what they say: browsers ignore most, and FFmpeg would apply those of one programme to all.
func (x *Retimer) MoveInit(init []byte) {
	isVideo := func(p []byte, at int) bool { return x.video != 0 && len(p) >= at+4 && be.Uint32(p[at:]) == x.video }
	inside(init, []string{"moov", "mvex", "trex"}, func(trex []byte) {
		if isVideo(trex, 4) {
			x.rescale(trex, 12, 4)
		}
	})
	inside(init, []string{"moov", "trak"}, func(trak []byte) {
		hideEdits(trak)
		video := false
		inside(trak, []string{"tkhd"}, func(p []byte) { video = len(p) > 0 && isVideo(p, 12+8*int(p[0]&1)) })
		if !video {
			return
		}
		inside(trak, []string{"mdia", "mdhd"}, func(p []byte) {
			if len(p) >= 24 {
				be.PutUint32(p[12+8*int(p[0]&1):], videoScale)
			}
		})
	})
}

// widened returns a segment whose decode times have 64 bits: those of a channel do not fit into 32.
func widened(segment []byte) []byte {
	narrow := false
	decodeTimes(segment, func(_ uint32, field []byte) { narrow = narrow || len(field) < 8 })
	if !narrow {
		return segment
	}
	// with returns a box of a type in which f has replaced the boxes of another.
	with := func(name string, body []byte, inner string, f func(body []byte) []byte) []byte {
		out := append(make([]byte, 4), name...)
		boxes(body, "", func(box, body []byte) {
			if string(box[4:8]) == inner {
				box = f(body)
			}
			out = append(out, box...)
		})
		be.PutUint32(out, uint32(len(out)))
		return out
	}
	wide := func(tfdt []byte) []byte {
		if len(tfdt) >= 8 && tfdt[0] == 0 {
			tfdt = be.AppendUint64([]byte{1, 0, 0, 0}, uint64(be.Uint32(tfdt[4:])))
		}
		return append(append(be.AppendUint32(nil, uint32(8+len(tfdt))), "tfdt"...), tfdt...)
	}
	out := make([]byte, 0, len(segment)+1024)
	boxes(segment, "", func(box, body []byte) {
		if string(box[4:8]) != "moof" {
			out = append(out, box...)
			return
		}
		moof, first := with("moof", body, "traf", func(traf []byte) []byte { return with("traf", traf, "tfdt", wide) }), true
		inside(moof, []string{"moof", "traf"}, func(traf []byte) {
			fromMoof := first // ISO 14496-12 8.8.7.1
			inside(traf, []string{"tfhd"}, func(p []byte) { fromMoof = fromMoof || len(p) >= 4 && be.Uint32(p)&0x20000 != 0 })
			inside(traf, []string{"trun"}, func(trun []byte) {
				if flags, _ := runFields(trun); fromMoof && flags&1 != 0 && len(trun) >= 12 {
					grow(len(moof)-len(box), trun[8:])
				}
			})
			first = false
		})
		out = append(out, moof...)
	})
	return out
}

// Move returns a segment with later times, and may change the one it gets. Its index has the old times, and becomes
// free space.
func (x *Retimer) Move(segment []byte, by time.Duration) []byte {
	segment = widened(segment)
	decodeTimes(segment, func(id uint32, field []byte) {
		scale, by := int64(x.scales[id]), by+x.edits[id]
		if id == x.video && id != 0 {
			scale = videoScale
			x.rescale(field, 0, 8)
		}
		be.PutUint64(field, be.Uint64(field)+uint64(movedTicks(by, scale)))
	})
	inside(segment, []string{"moof", "traf"}, func(traf []byte) {
		flags, tfhd := x.videoHeader(traf)
		if tfhd == nil {
			return
		}
		if flags&8 != 0 { // default-sample-duration: ISO 14496-12 8.8.7
			x.rescale(tfhd, 8+8*int(flags&1)+2*int(flags&2), 4)
		}
		inside(traf, []string{"trun"}, func(trun []byte) {
			flags, first := runFields(trun)
			size := sampleBytes(flags)
			for at := first; size > 0 && at+size <= len(trun); at += size {
				if flags&0x100 != 0 { // the sample's duration: 8.8.8
					x.rescale(trun, at, 4)
				}
				if flags&0x800 != 0 { // its composition time offset
					x.rescale(trun, at+size-4, 4)
				}
			}
		})
	})
	boxes(segment, "sidx", func(box, _ []byte) { copy(box[4:], "free") })
	return segment
}

// movedTicks returns what [Retimer.Move] adds to a decode time for a duration.
func movedTicks(d time.Duration, scale int64) int64 {
	return int64(d/time.Second)*scale + (int64(d%time.Second)*scale+int64(time.Second/2))/int64(time.Second)
}

// videoHeader returns the flags and the body of a track fragment's header, if it is of the video.
func (x *Retimer) videoHeader(traf []byte) (flags uint32, tfhd []byte) {
	inside(traf, []string{"tfhd"}, func(p []byte) {
		if len(p) >= 8 && x.video != 0 && be.Uint32(p[4:]) == x.video {
			flags, tfhd = be.Uint32(p), p
		}
	})
	return flags, tfhd
}

// runFields returns the flags of a track run, and the offset of its first sample's fields.
func runFields(trun []byte) (flags uint32, first int) {
	if len(trun) >= 8 {
		flags = be.Uint32(trun)
	}
	return flags, 8 + 4*int(flags&1) + int(flags&4)
}

// decodeTimes calls f with the track and the field of each decode time in fragments (ISO 14496-12 8.8.12).
func decodeTimes(fragments []byte, f func(track uint32, field []byte)) {
	inside(fragments, []string{"moof", "traf"}, func(traf []byte) {
		var id uint32
		boxes(traf, "tfhd", func(_, body []byte) {
			if len(body) >= 8 {
				id = be.Uint32(body[4:])
			}
		})
		boxes(traf, "tfdt", func(_, body []byte) {
			if len(body) >= 8 && body[0] <= 1 && len(body) >= 8+4*int(body[0]) {
				f(id, body[4:8+4*body[0]])
			}
		})
	})
}

// boxes calls f for the boxes of a type, or for all if that is "", up to the first box that is cut.
func boxes(p []byte, want string, f func(box, body []byte)) {
	_ = raw(p, func(name string, box, body []byte) error {
		if want == "" || name == want {
			f(box, body)
		}
		return nil
	})
}
