package eventloop

import (
	"time"
)

// A round is what a loop does for several connections at a time. First it hears what all of them
// say, then it answers all, then it sends all answers: each time what the processor needs lies in
// its caches, and a small answer takes an eighth less of its time.
type round struct {
	ear     []byte            // what was heard
	said    [roundSize][]byte // by event; nil: nothing was heard yet
	outbox  []*exchange       // small answers that are to be sent
	streams []*http2          // connections of HTTP/2 that have frames to send
	opened  int               // requests of HTTP/2 since the last dispatch
	mark    int               // where their text ends in the loop's buffer
	sending bool              // they are being sent: others go out at once
}

const (
	// maxEvents is how many events a loop takes from the kernel at a time.
	maxEvents = 256
	// roundSize is how many events, posts or requests make a round.
	roundSize = 64
	// earSize is how much is heard beforehand: a request has some hundred bytes, as a rule.
	earSize = 64 << 10
	// maxGathered bounds the text of answers that are to be sent.
	maxGathered = 256 << 10
)

// serve answers those who have something to say.
func (l *loop) serve(events []event) {
	for len(events) > 0 {
		some := events[:min(len(events), roundSize)]
		events = events[len(some):]
		l.hear(some)
		for i := range some {
			if c := l.connOf(&some[i]); c != nil {
				l.allowance = visit
				l.heard(c, &some[i], l.said[i])
			}
			if l.opened >= roundSize { // more responses would not stay in the processor's caches
				l.dispatch()
			}
		}
		l.dispatch()
	}
}

// connOf returns the connection of an event; nil: it is closed.
func (l *loop) connOf(e *event) *conn {
	if c := l.conns[e.place()]; c != nil && c.age == e.age() {
		return c
	}
	return nil
}

// hear reads from the connections that wait for no answer.
func (l *loop) hear(events []event) {
	free, most := l.ear, len(l.in)
	for i := range events {
		l.said[i] = nil
		c := l.connOf(&events[i])
		if c == nil || c.tls != nil && !c.tls.listens() || c.exchange != nil || len(c.rest) > 0 || !events[i].readable() || len(free) < most {
			continue
		}
		if n, errno := c.socket.receive(free[:most]); errno == 0 && n > 0 { // else read finds out
			l.said[i], free = free[:n:n], free[n:]
		}
	}
}

// gather puts an answer among those that are sent together, if it is small and all there. Its head
// was written just now.
func (l *loop) gather(t *exchange) (ok bool) {
	if l.sending || t.chunked || l.mark > maxGathered {
		return false
	}
	defer func() {
		if recover() != nil { // by a method of the body: it is met again, and told of
			ok = false
		}
	}()
	if !t.ended && t.advance() != nil || !t.ended || t.file != 0 || len(t.piece) > fewBytes {
		return false
	}
	end := len(l.out)
	l.out = append(l.out, t.piece...)
	t.head, t.piece, t.joined = l.out[l.mark:end], l.out[end:], true
	l.mark = len(l.out)
	t.c.exchange = t
	l.outbox = append(l.outbox, t)
	return true
}

// dispatch sends what was gathered. It first encrypts all that is small, and then calls the kernel for all.
func (l *loop) dispatch() {
	for i := 0; i < len(l.streams); i++ { // sending may add more
		l.allowance, l.streams[i].listed = visit, false
		l.streams[i].send(true)
	}
	for _, t := range l.outbox {
		if t.c.tls != nil {
			t.c.tls.prepare(t.head[:len(t.head)+len(t.piece)])
		}
	}
	for i := 0; i < len(l.streams); i++ {
		h := l.streams[i]
		l.streams[i] = nil
		if h.listed || h.c.tls.gathered {
			l.allowance, h.listed = visit, false
			h.send(false)
		}
	}
	l.streams, l.opened = l.streams[:0], 0
	if len(l.outbox) > 0 {
		l.now, l.sending = time.Now(), true
	}
	for i, t := range l.outbox {
		l.outbox[i] = nil
		l.allowance = visit
		l.push(t)
	}
	l.outbox, l.mark, l.sending = l.outbox[:0], 0, false
	l.records.sealed, l.records.mark = l.records.sealed[:0], 0
}
