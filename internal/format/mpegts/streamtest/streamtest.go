// Package streamtest judges a transport stream as a strict receiver does. It shares no code with the muxer.
package streamtest

import (
	"fmt"
	"time"
)

// A Verdict is what a stream has.
type Verdict struct {
	Faults  []string
	Units   map[int]int   // PES packets, by PID
	Lasts   time.Duration // from the first clock reference to the last, without the jumps that are flagged
	MaxStep time.Duration // between two decode times of one PID
	Flagged int           // discontinuities
}

// Judge checks that a stream starts with its tables and a key frame, that continuity counters, clock references and decode
// times run on, and that tables and clock references are as frequent as ETSI TR 101 290 demands. Its end may be cut.
func Judge(p []byte) Verdict {
	v := Verdict{Units: map[int]int{}}
	counters, decoded := map[int]byte{}, map[int]int64{}
	clock, tables := int64(-1), time.Duration(0)
	since := func(a, b int64) time.Duration { return time.Duration((a-b)<<31>>31) * time.Second / 90000 }
	for n := 0; len(p) >= 188 && len(v.Faults) < 10; n, p = n+1, p[188:] {
		pid, payload, flags := int(p[1]&31)<<8|int(p[2]), p[4:188], byte(0)
		unless := func(ok bool, format string, args ...any) {
			if !ok {
				v.Faults = append(v.Faults, fmt.Sprintf("packet %d at %v, PID %#x: ", n, v.Lasts, pid)+fmt.Sprintf(format, args...))
			}
		}
		if p[0] != 0x47 {
			unless(false, "no sync byte")
			break
		}
		unless(n > 1 || pid == n*0x1000, "the stream does not start with PAT and PMT")
		if pid == 0x1fff { // a null packet has no continuity counter (ISO 13818-1 2.4.3.3)
			continue
		}
		if p[3]&0x20 != 0 {
			payload = p[5+int(p[4]) : 188]
			if p[4] > 0 {
				flags = p[5]
			}
		}
		was, seen := counters[pid]
		counters[pid] = p[3] & 15
		unless(!seen || p[3]&15 == (was+p[3]>>4&1)&15, "continuity counter %d after %d", p[3]&15, was)
		if flags&0x80 != 0 {
			v.Flagged, clock = v.Flagged+1, -1
			clear(decoded)
		}
		if flags&0x10 != 0 {
			pcr := int64(p[6])<<25 | int64(p[7])<<17 | int64(p[8])<<9 | int64(p[9])<<1 | int64(p[10])>>7
			if step := since(pcr, clock); clock >= 0 {
				unless(step > 0 && step <= 40*time.Millisecond, "the clock advances by %v", step)
				v.Lasts += step
			}
			clock = pcr
		}
		if pid == 0 {
			unless(v.Lasts-tables <= time.Second/2, "no PAT for %v", v.Lasts-tables)
			tables = v.Lasts
		}
		if p[1]&0x40 == 0 || pid == 0 || pid == 0x1000 {
			continue
		}
		unless(len(v.Units) > 0 || flags&0x40 != 0, "the first frame is no random access point")
		t := payload[9+5*int(payload[7]>>6&1):]
		dts := int64(t[0]>>1&7)<<30 | int64(t[1])<<22 | int64(t[2]>>1)<<15 | int64(t[3])<<7 | int64(t[4]>>1)
		if was, seen := decoded[pid]; seen {
			unless(since(dts, was) > 0, "the decode time advances by %v", since(dts, was))
			v.MaxStep = max(v.MaxStep, since(dts, was))
		}
		unless(clock < 0 || since(dts, clock) > 0 && since(dts, clock) <= 3*time.Second/2, "a frame is sent %v before it is decoded", since(dts, clock))
		decoded[pid] = dts
		v.Units[pid]++
	}
	if len(v.Units) == 0 {
		v.Faults = append(v.Faults, "there are no frames")
	}
	return v
}
