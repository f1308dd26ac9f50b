package datagram

import "time"

const (
	windowSize = 256                    // how many packets wait for a missing one at most
	patience   = 100 * time.Millisecond // and for how long

	// A sequence number that is further from the expected one belongs to a restarted sender (RFC 3550, appendix A.1).
	// So does an old one after restartSilence.
	maxDropout     = 3000
	restartSilence = 500 * time.Millisecond
)

// A window puts RTP packets back in order. It holds packets only while an earlier one is missing.
type window struct {
	write func(payload []byte, arrived time.Time)
	count func(lost, late int64)

	started  bool
	ssrc     uint32
	next     uint16     // the sequence number that is written next
	lastSeen time.Time  // when the last new packet arrived
	written  [4096]bool // by sequence number, for the maxDropout packets before next
	slots    []packet   // by sequence number; allocated at the first gap
	held     int
	since    time.Time // when the first packet behind the gap arrived
	counted  int64     // the kernel's drops whose gap is still to come

	stray       packet // may be the first of a restarted sender, which the packet after it shows
	strayHeader header
}

// A packet is a copy of a payload that has to wait.
type packet struct {
	payload []byte
	arrived time.Time
	held    bool
}

func (p *packet) hold(payload []byte, arrived time.Time) {
	*p = packet{append(p.payload[:0], payload...), arrived, true}
}

func (w *window) add(h header, payload []byte, arrived time.Time) {
	w.expire(arrived)
	if !w.started {
		w.start(h)
	}
	ahead := int(int16(h.sequence - w.next))
	if h.ssrc != w.ssrc || max(ahead, -ahead) > maxDropout || ahead < 0 && arrived.Sub(w.lastSeen) > restartSilence {
		if step := h.sequence - w.strayHeader.sequence; !w.stray.held || h.ssrc != w.strayHeader.ssrc || step == 0 || step >= windowSize {
			w.strayHeader = h
			w.stray.hold(payload, arrived)
			return
		}
		w.stop()
		w.start(w.strayHeader)
		w.forward(w.stray.payload, w.stray.arrived)
		ahead = int(h.sequence - w.next)
	}
	if ahead < 0 {
		if written := &w.written[int(h.sequence)%len(w.written)]; !*written {
			*written = true
			w.count(0, 1)
		}
		return
	}
	w.lastSeen, w.stray.held = arrived, false
	for h.sequence-w.next >= windowSize {
		w.skip(h.sequence - windowSize + 1)
	}
	if h.sequence == w.next {
		w.forward(payload, arrived)
		w.release()
		return
	}
	if w.slots == nil {
		w.slots = make([]packet, windowSize)
	}
	if p := &w.slots[h.sequence%windowSize]; !p.held {
		p.hold(payload, arrived)
		w.held++
		if w.held == 1 {
			w.since = arrived
		}
	}
}

func (w *window) start(h header) {
	w.started, w.ssrc, w.next, w.counted = true, h.ssrc, h.sequence, 0
	clear(w.written[:])
}

// stop writes all that is held, because its sender has stopped.
func (w *window) stop() {
	for w.held > 0 {
		w.skip(w.next + windowSize)
	}
	w.started, w.stray.held = false, false
}

// expire stops waiting for the packets that have been missing for too long.
func (w *window) expire(now time.Time) {
	for w.held > 0 && now.Sub(w.since) > patience {
		w.skip(w.next + windowSize)
	}
}

// skip counts packets as lost up to the first one that is held, or up to limit.
func (w *window) skip(limit uint16) {
	var lost int64
	for ; w.next != limit && (w.held == 0 || !w.slots[w.next%windowSize].held); w.next++ {
		w.written[int(w.next)%len(w.written)] = false
		lost++
	}
	known := min(lost, w.counted)
	w.counted -= known
	if lost > known {
		w.count(lost-known, 0)
	}
	w.release()
}

// release writes the held packets that are next.
func (w *window) release() {
	before := w.held
	for ; w.held > 0 && w.slots[w.next%windowSize].held; w.held-- {
		p := &w.slots[w.next%windowSize]
		p.held = false
		w.forward(p.payload, p.arrived)
	}
	if w.held > 0 && w.held < before {
		w.since = w.lastSeen
		for i := range w.slots {
			if p := &w.slots[i]; p.held && p.arrived.Before(w.since) {
				w.since = p.arrived
			}
		}
	}
}

func (w *window) forward(payload []byte, arrived time.Time) {
	w.written[int(w.next)%len(w.written)] = true
	w.next++
	w.write(payload, arrived)
}

// overflowed counts datagrams that the kernel dropped, and keeps their gap from being counted as well.
func (w *window) overflowed(dropped int64) {
	if dropped > 0 {
		w.counted += dropped
		w.count(dropped, 0)
	}
}
