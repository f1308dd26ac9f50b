package transmux

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// A videoTrack puts access units together. A PES packet usually has one, but it may have several, or a part of one.
//
// A frame joins the Muxer's queue with its first slice, and grows there until the next starts. For an encoder, one that
// lost packets is passed on as far as it came: FFmpeg conceals the rest.
type videoTrack struct {
	pid      uint16
	coding   mpegts.Coding
	skips    bool // frames are dropped up to a key frame
	reorders bool // it has B-frames
	bare     bool // no SPS had come by the last key frame
	sets     parameterSets
	format   *videoFormat // of the last key frame
	delay    int64        // of the last frame that had timestamps
	stamp    int64        // timestamp of the last frame
	timed    int64        // media time of the last frame that had one

	drift     drift // against the wall clock
	corrected int64 // what is added to its timestamps for that

	still     frame // the last key frame; zero: it was no IDR frame
	stillData []byte

	// The access unit that is being read.
	idr      bool   // no frame after it refers to one before it
	rest     []byte // of the last unit: the beginning of a start code
	size     int    // its bytes at the end of Muxer.media, while it has no slice
	sliced   bool   // it has one
	queued   bool   // it is the last frame of the queue; or else it is dropped
	unpaired bool   // it may be a first field
	recovers bool   // it has a recovery point
	transfer cmaf.Transfer
	news     parameterSets
	lastNAL  int         // length of the last NAL unit in Muxer.media; 0: what continues it is dropped
	unit     mpegts.Unit // whose timestamps the next frame gets; not Timed: they are used up
}

type parameterSets struct{ vps, sps, pps [][]byte }

// Bounds of an access unit.
const (
	maxFrame = 16 << 20
	maxSets  = 16
	maxSet   = 4 << 10
)

// add reads a unit.
func (v *videoTrack) add(m *Muxer, u *mpegts.Unit) {
	if u.Lost {
		v.abandon(m)
		v.rest = v.rest[:0]
	}
	if v.isHarmful(m, u) {
		v.abandon(m)
		return
	}
	data := u.Data
	if len(v.rest) > 0 {
		data = slices.Concat(v.rest, data)
	}
	data, rest := mpegts.CutStartCode(data)
	v.rest = append(v.rest[:0], rest...)
	if u.Timed || !v.unit.Timed || v.sliced {
		v.unit = *u
		v.unit.Data = nil
	}
	starts := true // no access unit has started in this unit
	for n := range mpegts.NALs(v.coding, data) {
		if v.sliced && (n.Kind >= mpegts.Delimiter && n.Kind <= mpegts.Prefix || n.First) {
			// Two fields are one frame, unless each has a timestamp.
			if v.unpaired && (!starts || !u.Timed) && (n.First || n.Kind != mpegts.SPS) {
				v.unpaired = !n.First
			} else {
				v.abandon(m)
			}
		}
		starts = starts && v.sliced
		v.read(m, &n)
	}
}

// isHarmful reports whether a unit of copied video is incomplete or late. Chromium stops at such a frame. Among B-frames
// it also stops where one is missing, so there the video continues with the next IDR frame.
func (v *videoTrack) isHarmful(m *Muxer, u *mpegts.Unit) bool {
	step := mpegts.Since(u.DTS, v.stamp)
	if u.Timed && !u.Lost && step > 0 && step+mpegts.Since(u.PTS, u.DTS) < v.delay {
		v.reorders = true
	}
	if !u.Lost && !u.Cut || v.coding == mpegts.MPEG2 || m.opts.Copied == nil || !m.opts.Copied() {
		return false
	}
	v.skips = v.skips || v.reorders && v.still.format != nil
	return u.Cut || u.Timed && step <= 0 && step > -maxBack
}

// showStill repeats the last IDR frame once a second while frames are dropped after a loss. The source has not stopped,
// so its viewers must get no discontinuity and no failover.
func (v *videoTrack) showStill(m *Muxer, at int64) {
	if n := len(m.frames); n > 0 && m.frames[n-1].duration == 0 && v.still.format != nil && at-m.frames[n-1].at >= second {
		m.media = append(m.media, v.stillData...)
		v.still.at = at
		m.push(v.still)
	}
}

// abandon ends the access unit that is being read, and drops it if it has no slice.
func (v *videoTrack) abandon(m *Muxer) {
	m.media = m.media[:len(m.media)-v.size]
	if n := len(m.frames); v.queued && n > 0 && m.frames[n-1].key {
		v.still = frame{}
		if v.idr {
			v.still, v.stillData = m.frames[n-1], append(v.stillData[:0], m.media[len(m.media)-m.frames[n-1].size:]...)
		}
	}
	v.size, v.sliced, v.queued, v.unpaired, v.recovers, v.transfer, v.news, v.lastNAL = 0, false, false, false, false, 0, parameterSets{}, 0
}

// read adds a NAL unit to the access unit.
func (v *videoTrack) read(m *Muxer, n *mpegts.NAL) {
	switch n.Kind {
	case mpegts.Delimiter, mpegts.Filler:
		v.lastNAL = 0
		return
	case mpegts.Continued:
		if v.lastNAL == 0 {
			return
		}
	case mpegts.VPS:
		v.news.vps = addSet(v.news.vps, n.Data)
	case mpegts.SPS:
		v.news.sps = addSet(v.news.sps, n.Data)
	case mpegts.PPS:
		v.news.pps = addSet(v.news.pps, n.Data)
	case mpegts.Prefix:
		v.readMessages(n.Data)
	case mpegts.Suffix:
		if d := n.Data; v.coding == mpegts.MPEG2 && len(d) > 3 && d[0] == 0xb5 && d[1]>>4 == 8 && d[3]&3 == 3 { // picture_structure: a frame
			v.unpaired = false
		}
	case mpegts.Slice, mpegts.KeySlice:
		if !v.sliced {
			v.begin(m, n)
		}
	}
	size := &v.size
	if v.queued {
		size = &m.frames[len(m.frames)-1].size
	}
	if v.sliced && !v.queued || *size+len(n.Data) > maxFrame {
		v.lastNAL = 0
		return
	}
	before := len(m.media)
	if n.Kind != mpegts.Continued {
		m.media, v.lastNAL = append(m.media, 0, 0, 0, 1), 0
		if v.coding == mpegts.MPEG2 {
			m.media = append(m.media[:before], 0, 0, 1)
		}
	}
	m.media = append(m.media, n.Data...)
	v.lastNAL += len(n.Data)
	if v.coding != mpegts.MPEG2 { // a length in the place of the start code
		binary.BigEndian.PutUint32(m.media[len(m.media)-v.lastNAL-4:], uint32(v.lastNAL))
	}
	*size += len(m.media) - before
}

func addSet(list [][]byte, set []byte) [][]byte {
	if len(list) == maxSets || len(set) > maxSet || slices.ContainsFunc(list, func(o []byte) bool { return slices.Equal(o, set) }) {
		return list
	}
	return append(list, slices.Clone(set))
}

func (v *videoTrack) readMessages(sei []byte) {
	header := map[mpegts.Coding]int{mpegts.H264: 1, mpegts.HEVC: 2}[v.coding]
	if header == 0 || len(sei) < header {
		return
	}
	cmaf.Messages(sei[header:], func(kind int, payload []byte) {
		v.recovers = v.recovers || kind == cmaf.RecoveryPoint && v.coding == mpegts.H264
		if kind == cmaf.AlternativeTransfer && len(payload) > 0 {
			v.transfer = cmaf.Transfer(payload[0])
		}
	})
}

// recoveryPoint is an SEI message behind its length. It says that decoding can start at its frame (ITU-T H.264 D.2.8).
// Chromium starts at no other I-frame than one that has it, or an IDR frame.
const recoveryPoint = "\x00\x00\x00\x05\x06\x06\x01\x84\x80"

// begin makes a frame of the access unit, at its first slice. Only now are its parameter sets known to be whole.
func (v *videoTrack) begin(m *Muxer, slice *mpegts.NAL) {
	for _, x := range []struct{ old, new *[][]byte }{{&v.sets.vps, &v.news.vps}, {&v.sets.sps, &v.news.sps}, {&v.sets.pps, &v.news.pps}} {
		if *x.new != nil {
			*x.old = *x.new
		}
	}
	f := frame{size: v.size, key: slice.First && (slice.Kind == mpegts.KeySlice || v.recovers || slice.Intra && (v.news.sps != nil || v.unit.Random))}
	if f.key {
		v.format, f.key = v.readFormat()
		v.bare = v.sets.sps == nil
	}
	if f.key && v.coding == mpegts.H264 && slice.Kind != mpegts.KeySlice && !v.recovers {
		m.media = append(m.media, recoveryPoint...)
		v.size += len(recoveryPoint)
		f.size = v.size
	}
	f.at, f.format = m.lead(v.timestamp(m)), v.format
	f.delay = v.delay
	v.idr = slice.Kind == mpegts.KeySlice && (v.coding == mpegts.H264 || slice.Data[0]>>1 <= 20) // or BLA; CRA is 21
	v.sliced, v.queued = true, f.key || !v.skips
	v.unpaired = v.format != nil && v.format.Parameters.Interlaced
	if v.queued {
		// An open GOP cannot follow the still frame. Under a new header, the output makes its key frame reset the decoder.
		if v.skips && !v.idr && v.still.format != nil && m.broken == "" {
			m.broken = "the source's video resumed with an open GOP after a loss"
		}
		m.push(f)
		v.skips = false
	} else {
		m.media = m.media[:len(m.media)-v.size]
		v.showStill(m, f.at)
	}
	v.size = 0
}

// timestamp returns the decode time of the next frame on the source's clock.
func (v *videoTrack) timestamp(m *Muxer) int64 {
	u, t := &v.unit, &m.timeline
	switch {
	case u.Timed:
		v.stamp, v.delay = u.DTS, mpegts.Since(u.PTS, u.DTS)
		if abs(v.delay) > maxSkew {
			v.delay = 0
		}
	case t.begun && t.newest-v.timed < second: // a source needs a timestamp only every 0.7 s
		v.stamp += t.usual()
	default:
		v.stamp, _ = m.timestampOf(u, true)
		v.delay = 0
	}
	t.anchor(v.stamp, m.opts.Anchored)
	if u.Timed {
		v.timed, u.Timed = t.newest, false
	}
	if m.opts.RealTime && t.begun {
		v.followDrift(m)
	}
	return v.stamp + v.corrected
}

// followDrift corrects timestamps that were made up from a wrong frame rate, as for a bare stream of H.264. If the audio
// is as slow as the video, the source or its network is slow, which nothing here can repair.
func (v *videoTrack) followDrift(m *Muxer) {
	t, now := &m.timeline, m.wall(&v.unit)
	if v.drift.observe(now, now-(t.newest-v.corrected)) {
		slope := v.drift.slope()
		wrong := math.Abs(slope) > 0.01 && slope > -1.5 && slope < 0.85 && v.drift.straightness() > 0.99
		alike := slices.ContainsFunc(m.audio, func(a *audioTrack) bool { return a.begun && math.Abs(a.wallDrift.slope()) > math.Abs(slope)/4 })
		if v.drift.judge(wrong && !alike) {
			m.report(Drifted, 0, "the clock of the video runs %s against real time: weir corrects its timestamps", pace(slope))
		} else if wrong && alike && v.drift.n == 2*minWindows {
			m.report(Drifted, 0, "the source runs %s against real time, in video and audio: check its encoder and its network", pace(slope))
		}
	}
	// Frames stay in order, and leave no gap.
	step := mpegts.Since(v.stamp+v.corrected+t.offset, t.newest)
	if step > 0 && step < maxGap {
		v.corrected += max(-step*3/4, min(v.drift.correction(now)-v.corrected, 8*step, (maxGap-step)/2))
	}
}

// A videoFormat is what a header says of video.
type videoFormat struct{ cmaf.Entry }

// readFormat returns the format of a key frame; false: its parameter sets are missing or damaged.
func (v *videoTrack) readFormat() (*videoFormat, bool) {
	s := &v.sets
	if s.sps == nil || v.coding != mpegts.MPEG2 && s.pps == nil || v.coding == mpegts.HEVC && s.vps == nil {
		return v.format, false
	}
	f := &videoFormat{cmaf.Entry{Timescale: second, VPS: s.vps, SPS: s.sps, PPS: s.pps}}
	switch v.coding {
	case mpegts.H264:
		f.Name = "avc1"
	case mpegts.HEVC:
		f.Name = "hvc1"
	default:
		const mainProfile = 0x61
		f.Name, f.Object, f.Config = "mp4v", mainProfile, append([]byte{0, 0, 1}, s.sps[0]...)
	}
	var err error
	if f.Parameters, err = parametersOf(v.coding, s.sps[0]); err != nil {
		return v.format, false
	}
	if v.transfer.VideoRange() != "" {
		f.Parameters.Transfer = v.transfer
	}
	return f, true
}

// parametersOf reads an SPS, or the sequence header of MPEG-2.
func parametersOf(coding mpegts.Coding, sps []byte) (cmaf.Parameters, error) {
	switch coding {
	case mpegts.H264:
		return cmaf.ParametersH264(sps)
	case mpegts.HEVC:
		return cmaf.ParametersH265(sps)
	}
	return cmaf.ParametersMPEG2(sps)
}

// equal reports whether frames of both formats fit one header. Each key frame brings its own parameter sets, so only
// what players and ladders take from the header counts.
func (f *videoFormat) equal(o *videoFormat) bool {
	if f == nil || o == nil {
		return f == o
	}
	a, b := &f.Parameters, &o.Parameters
	const profile = len("avc1.64")
	return a.Codec[:profile] == b.Codec[:profile] && a.Width == b.Width && a.Height == b.Height && a.Interlaced == b.Interlaced && f.shape() == o.shape() &&
		(a.Transfer == b.Transfer || !isHDR(a.Transfer) && !isHDR(b.Transfer))
}

func isHDR(t cmaf.Transfer) bool { return t.VideoRange() == cmaf.PQ || t.VideoRange() == cmaf.HLG }

// shape returns how many times as wide as high a pixel is shown.
func (f *videoFormat) shape() float64 {
	if p := &f.Parameters; p.PixelWidth > 0 && p.PixelHeight > 0 {
		return float64(p.PixelWidth) / float64(p.PixelHeight)
	}
	return 1
}

func (f *videoFormat) String() string {
	if f == nil {
		return "none"
	}
	p := &f.Parameters
	return fmt.Sprintf("%s %dx%d, shown %.2f:1", p.Codec, p.Width, p.Height, f.shape()*float64(p.Width)/float64(p.Height))
}
