package cmaf

import (
	"math/bits"
	"slices"
)

// A firstRun is the first run of video frames of a segment. Its fields are slices of the segment.
type firstRun struct {
	moof, mdat, traf, trun []byte   // whole boxes
	tfhd, tfdt             []byte   // bodies
	offsets                [][]byte // the data offset of each run of the moof
	// movable: all data offsets count from the moof, as CMAF requires, and its boxes have sizes of 32 bits.
	movable bool
}

// firstRun returns that of a segment. Its trun is nil if the first fragment has no video.
func (x *Retimer) firstRun(segment []byte) *firstRun {
	o := &firstRun{moof: firstBox(segment, "moof"), mdat: firstBox(segment, "mdat"), movable: true}
	if o.moof == nil || be.Uint32(o.moof) < 8 {
		return o
	}
	boxes(o.moof[8:], "traf", func(traf, body []byte) {
		inside(body, []string{"tfhd"}, func(p []byte) { o.movable = o.movable && len(p) >= 4 && be.Uint32(p)&0x20001 == 0x20000 })
		_, video := x.videoHeader(body)
		boxes(body, "trun", func(trun, p []byte) {
			flags, first := runFields(p)
			o.movable = o.movable && flags&1 != 0 && len(p) >= 12 && be.Uint32(traf) >= 8
			if o.movable {
				o.offsets = append(o.offsets, p[8:12])
			}
			if video != nil && o.trun == nil && be.Uint32(trun) >= 8 && first+sampleBytes(flags) <= len(p) {
				o.traf, o.trun, o.tfhd = traf, trun, video
				inside(body, []string{"tfdt"}, func(p []byte) { o.tfdt = p })
			}
		})
	})
	return o
}

func firstBox(p []byte, name string) (first []byte) {
	boxes(p, name, func(box, _ []byte) {
		if first == nil {
			first = box
		}
	})
	return first
}

// sampleBytes returns how long the fields of one sample are in a run with these flags.
func sampleBytes(flags uint32) int { return 4 * bits.OnesCount32(flags&0xf00) }

// offsetIn returns where a slice of a segment begins.
func offsetIn(segment, slice []byte) int { return cap(segment) - cap(slice) }

// grow adds to fields of 32 bits.
func grow(by int, fields ...[]byte) {
	for _, field := range fields {
		be.PutUint32(field, be.Uint32(field)+uint32(by))
	}
}

// delay returns by how many ticks the first frame is shown after its decode time.
func (o *firstRun) delay() int64 {
	if o.trun == nil {
		return 0
	}
	flags, first := runFields(o.trun[8:])
	if flags&0x800 == 0 {
		return 0
	}
	return int64(int32(be.Uint32(o.trun[8+first+sampleBytes(flags)-4:])))
}

// WithoutDelay returns a moved segment whose first frame is decoded when it is shown. All frames are shown when they
// were. With B-frames it is decoded earlier, and hls.js puts the first decode time after a discontinuity where the last
// frame before it ends: that leaves a hole, at which it stalls. So the first frames are decoded a millisecond apart,
// until they have caught up. (Negative offsets would do too, but FFmpeg then shows all frames late.)
func (x *Retimer) WithoutDelay(segment []byte) []byte {
	const step = videoScale / 1000
	o := x.firstRun(segment)
	delay := o.delay()
	if delay <= 0 || !o.movable || len(o.tfdt) < 12 || o.tfdt[0] != 1 {
		return segment
	}
	usual := x.trex(x.video).DefaultSampleDuration
	if flags := be.Uint32(o.tfhd); flags&8 != 0 && len(o.tfhd) >= 12+2*int(flags&2) {
		usual = be.Uint32(o.tfhd[8+2*int(flags&2):])
	}
	flags, first := runFields(o.trun[8:])
	trun, late := slices.Clone(o.trun[:8+first]), delay
	for sample := range slices.Chunk(o.trun[8+first:], sampleBytes(flags)) {
		if len(sample) < sampleBytes(flags) {
			return segment
		}
		duration := int64(usual)
		if flags&0x100 != 0 {
			duration, sample = int64(be.Uint32(sample)), sample[4:]
		}
		between, offset := sample[:len(sample)-4], int64(int32(be.Uint32(sample[len(sample)-4:])))
		if late > 0 && offset < late { // it is shown before the first
			return segment
		}
		saved := min(late, max(0, duration-step))
		trun = be.AppendUint32(append(be.AppendUint32(trun, uint32(duration-saved)), between...), uint32(offset-late))
		late -= saved
	}
	if late > 0 {
		return segment
	}
	be.PutUint32(trun[8:], flags|0x100)
	more := len(trun) - len(o.trun)
	grow(more, append(o.offsets, o.moof, o.traf, trun, trun[16:])...)
	be.PutUint64(o.tfdt[4:], be.Uint64(o.tfdt[4:])+uint64(delay))
	at := offsetIn(segment, o.trun)
	return slices.Replace(segment, at, at+len(o.trun), trun...)
}

// WithParameterSets returns a segment whose first frame has the parameter sets. One that is not laid out as CMAF requires stays as
// it is.
func (x *Retimer) WithParameterSets(segment []byte) []byte {
	o := x.firstRun(segment)
	if x.sets == nil || o.trun == nil || !o.movable || o.mdat == nil || be.Uint32(o.mdat) < 8 {
		return segment
	}
	flags, first := runFields(o.trun[8:])
	start := int(be.Uint32(o.trun[16:]))
	at, body := offsetIn(segment, o.moof)+start, offsetIn(segment, o.mdat)+8
	if flags&0x200 == 0 || at < body || at+8 > body+len(o.mdat)-8 {
		return segment
	}
	if be.Uint32(segment[at:]) == 2 && segment[at+4]&0x1f == 9 { // an access unit delimiter stays first
		at += 6
	}
	if at+4 < len(segment) && segment[at+4]&0x1f == 7 { // it has them
		return segment
	}
	size := o.trun[8+first+int(flags&0x100>>6):] // of the first frame
	grow(len(x.sets), append(slices.DeleteFunc(o.offsets, func(p []byte) bool { return int(be.Uint32(p)) <= start }), size, o.mdat)...)
	return slices.Insert(segment, at, x.sets...)
}
