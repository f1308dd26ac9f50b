package mpegts

import "io"

// A stretch is a part of a segment, which may lie in several pieces of memory.
type stretch struct {
	at       func(off int64) []byte // the bytes from an offset on, as many as lie together
	from, to int64
}

// each is each for the packets of the stretch. What a packet holds is only good until f returns.
func (s stretch) each(f func(packet) bool) {
	var joint [packetSize]byte
	for off := s.from; off+packetSize <= s.to; {
		p := s.view(off)
		whole := len(p) / packetSize * packetSize
		if whole == 0 { // it lies in two pieces, or more
			whole = packetSize
			if _, err := io.ReadFull(&reader{stretch{s.at, off, s.to}}, joint[:]); err != nil {
				return
			}
			p = joint[:]
		}
		if !each(p[:whole], f) {
			return
		}
		off += int64(whole)
	}
}

func (s stretch) view(off int64) []byte {
	if off >= s.to {
		return nil
	}
	p := s.at(off)
	return p[:min(int64(len(p)), s.to-off)]
}

// A reader reads a stretch from its beginning.
type reader struct{ left stretch }

// Read implements [io.Reader].
func (r *reader) Read(b []byte) (int, error) {
	p := r.left.view(r.left.from)
	if len(p) == 0 {
		return 0, io.EOF
	}
	n := copy(b, p)
	r.left.from += int64(n)
	return n, nil
}
