package damagetest

import (
	"encoding/binary"
	"math"
	"time"
)

// An editor changes a packet, and reports whether it is kept.
type editor func(at time.Duration, p packet, kind Tracks) bool

// edit passes each packet through an editor, which is made anew for each reading.
func (f Feed) edit(newEditor func() editor) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var tracks kinds
		var removed [1 << 13]byte // the source never sent them, so its counters have no gap
		keeps := newEditor()
		f(func(at time.Duration, datagram []byte) bool {
			n := 0
			for p := range packets(datagram) {
				if keeps(at, p, tracks.of(p)) {
					p[3] = p[3]&0xf0 | (p[3]-removed[p.pid()])&15
					n += copy(datagram[n:], p)
				} else if p.hasPayload() {
					removed[p.pid()]++
				}
			}
			return n == 0 || yield(at, datagram[:n])
		})
	}
}

// each changes the packets of some tracks.
func (f Feed) each(of Tracks, change func(at time.Duration, p packet)) Feed {
	return f.edit(func() editor {
		return func(at time.Duration, p packet, kind Tracks) bool {
			if kind&of != 0 || of == All {
				change(at, p)
			}
			return true
		}
	})
}

// Shift adds to the timestamps of some tracks, and to the PCRs on their PIDs.
func (f Feed) Shift(of Tracks, by Curve) Feed {
	return f.each(of, func(at time.Duration, p packet) { p.shift(ticks(by(at))) })
}

// Round rounds the timestamps, as RTMP does to milliseconds.
func (f Feed) Round(unit time.Duration) Feed {
	n := ticks(unit)
	return f.each(All, func(_ time.Duration, p packet) { p.restamp(func(t int64) int64 { return (t + n/2) / n * n }) })
}

// Unstamp replaces the timestamps of some tracks with stuffing.
func (f Feed) Unstamp(of Tracks, during Period) Feed {
	return f.each(of, func(at time.Duration, p packet) {
		if pes := p.pes(); pes != nil && during(at) {
			pes[7] = 0
			for i := range int(pes[8]) {
				pes[9+i] = 0xff
			}
		}
	})
}

// Pause makes the source send no PES packets of some tracks.
func (f Feed) Pause(of Tracks, during Period) Feed {
	return f.edit(func() editor {
		var paused [1 << 13]bool
		return func(at time.Duration, p packet, kind Tracks) bool {
			if p.pes() != nil {
				paused[p.pid()] = kind&of != 0 && during(at)
			}
			return !paused[p.pid()]
		}
	})
}

// Lag makes the multiplexer send some tracks later. Their timestamps and the programme's clock stay right.
func (f Feed) Lag(of Tracks, by Curve) Feed {
	return func(yield func(time.Duration, []byte) bool) {
		var tracks kinds
		var held queue
		var last time.Duration
		for at, datagram := range f {
			for p := range packets(datagram) {
				due := at
				if tracks.of(p)&of != 0 {
					last = max(last, at+by(at))
					due = last
				}
				packet(held.put(due, p)).shiftPCR(ticks(due - at))
				if !held.release(at, yield) {
					return
				}
			}
		}
		held.release(math.MaxInt64, yield)
	}
}

// Resample makes the audio's sample clock fast by a share, or slow if that is negative, while its timestamps stay right.
// It repeats or removes PES packets, which must each be one frame of that length, so content moves by up to half of that.
func (f Feed) Resample(share float64, frame time.Duration) Feed {
	type track struct {
		ahead   float64 // of the timestamps against the content, in frames
		removed bool
		repeat  []byte // the packets of the frame, if it is to be sent again
		counter byte
		lead    int64 // of its first timestamp against the PCR
		due     time.Duration
	}
	return func(yield func(time.Duration, []byte) bool) {
		var tracks kinds
		var audio [1 << 13]*track
		var held queue
		var pcr int64
		var ticked time.Duration
		// Frames arrive as evenly as their new timestamps are spaced, a little later than before.
		send := func(at time.Duration, t *track, p packet) {
			p.restamp(func(pts int64) int64 {
				t.due = max(t.due, at, ticked+duration((pts-pcr-t.lead)<<31>>31)+3*frame)
				return pts
			})
			if p.hasPayload() {
				t.counter++
			}
			p[3] = p[3]&0xf0 | t.counter&15
			held.put(max(at, t.due), p)
		}
		for at, datagram := range f {
			for p := range packets(datagram) {
				if now, ok := p.pcr(); ok {
					pcr, ticked = now, at
				}
				if tracks.of(p) != Audio {
					held.put(at, p)
					continue
				}
				t := audio[p.pid()]
				if t == nil {
					t = &track{}
					p.restamp(func(pts int64) int64 { t.lead = pts - pcr; return pts })
					audio[p.pid()] = t
				}
				if p.pes() != nil {
					for again := range packets(t.repeat) {
						again.shift(ticks(time.Duration(float64(frame) / (1 + share))))
						send(at, t, again)
					}
					if len(t.repeat) > 0 {
						t.ahead += 1 / (1 + share)
					}
					t.repeat = t.repeat[:0]
					p.shift(ticks(time.Duration(t.ahead * float64(frame))))
					t.removed = t.ahead > 0.5 && share < 0
					if t.removed {
						t.ahead--
					} else {
						t.ahead -= share / (1 + share)
					}
				}
				if t.ahead < -0.5 && share > 0 {
					t.repeat = append(t.repeat, p...)
				}
				if !t.removed {
					send(at, t, p)
				}
			}
			if !held.release(at, yield) {
				return
			}
		}
		held.release(math.MaxInt64, yield)
	}
}

// Remap gives the programme map a new version after each interval, and with the second of every two also moves the
// streams to other PIDs. The map has to fit one packet.
func (f Feed) Remap(interval time.Duration) Feed {
	return f.edit(func() editor {
		var version uint16
		var listed [1 << 13]bool
		move := func(pid []byte) {
			listed[readPID(pid)] = true
			writePID(pid, readPID(pid)+version/2%4*0x40)
		}
		return func(at time.Duration, p packet, _ Tracks) bool {
			const programMap = 2
			if b := p.start(); listed[p.pid()] {
				move(p[1:])
			} else if len(b) > 16 && b[0] == 0 && b[1] == programMap {
				section := b[1:][:length(b[2:])-1] // without its CRC
				version = uint16(at / interval)
				section[5] = section[5]&0xc1 | byte(version&31)<<1
				move(section[8:])
				for es := section[12+length(section[10:]):]; len(es) >= 5; es = es[5+length(es[3:]):] {
					move(es[1:])
				}
				binary.BigEndian.PutUint32(b[1+len(section):], crc(section))
			}
			return true
		}
	})
}

// length reads one of a section's lengths.
func length(b []byte) int { return int(b[0]&15)<<8 | int(b[1]) }

// crc is that of ISO 13818-1 annex A.
func crc(section []byte) uint32 {
	sum := ^uint32(0)
	for _, b := range section {
		sum ^= uint32(b) << 24
		for range 8 {
			sum = sum<<1 ^ 0x04c11db7*(sum>>31)
		}
	}
	return sum
}
