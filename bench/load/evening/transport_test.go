package evening

import (
	"errors"
	"fmt"
	"time"
)

const (
	packetSize = 188
	frame      = 40 * time.Millisecond
)

// A transportStream finds the holes in MPEG-TS, by PID. It reads only headers: a demultiplexer for each viewer would
// take as much processor time as weir.
type transportStream struct {
	byPID  map[int]*elementaryStream
	silent time.Duration // of video since the last audio
}

func newTransportStream() *transportStream {
	return &transportStream{byPID: map[int]*elementaryStream{}}
}

type elementaryStream struct {
	counter byte
	pts     int64 // of its last PES packet; -1: there was none
}

// read checks whole packets, and returns how much video they add. The sources have no B-frames.
func (t *transportStream) read(p []byte) (video time.Duration, _ error) {
	for ; len(p) > 0; p = p[packetSize:] {
		if p[0] != 0x47 {
			return 0, errors.New("a packet has no sync byte")
		}
		if p[3]&0x10 == 0 { // it has no payload
			continue
		}
		pid, counter := int(p[1]&31)<<8|int(p[2]), p[3]&15
		s := t.byPID[pid]
		if s == nil {
			s = &elementaryStream{pts: -1}
			t.byPID[pid] = s
		} else if counter != (s.counter+1)&15 {
			return 0, fmt.Errorf("hole: packets of PID %d are missing", pid)
		}
		s.counter = counter
		pes := pesHeader(p[:packetSize])
		if pes == nil {
			continue
		}
		step, limit := s.advance(pes), segment/4 // a packet of audio has several frames
		if pes[3]&0xf0 == 0xe0 {
			video, limit = video+step, frame*3/2
			t.silent += step
		} else {
			t.silent = 0
		}
		if t.silent > 2*segment {
			return 0, errors.New("hole: the video goes on without audio")
		}
		if step < 0 || step > limit {
			return 0, fmt.Errorf("hole: the timestamps of PID %d jump by %v", pid, step)
		}
	}
	return video, nil
}

// pesHeader returns the header of the PES packet that starts in a packet, if it has a PTS (ISO 13818-1, 2.4.3.6).
func pesHeader(packet []byte) []byte {
	pes := packet[4:]
	if packet[3]&0x20 != 0 {
		pes = pes[min(1+int(pes[0]), len(pes)):]
	}
	if packet[1]&0x40 == 0 || len(pes) < 14 || string(pes[:3]) != "\x00\x00\x01" || pes[7]&0x80 == 0 {
		return nil
	}
	return pes
}

// advance returns the time since the PES packet before.
func (s *elementaryStream) advance(pes []byte) time.Duration {
	last := s.pts
	s.pts = int64(pes[9]&14)<<29 | int64(pes[10])<<22 | int64(pes[11]>>1)<<15 | int64(pes[12])<<7 | int64(pes[13]>>1)
	if last < 0 {
		return 0
	}
	return time.Duration((s.pts-last)<<31>>31) * time.Second / 90_000 // it has 33 bits
}
