package eventloop

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// A Session is a connection over TLS. Its handshake has a goroutine and a connection that blocks. Once a loop
// has it crypto/tls still has the keys and opens all records, but reads what the socket has without waiting,
// and writes to the loop's buffer.
type Session struct {
	TLS       *tls.Conn
	HTTP2     bool // the handshake agreed on it
	Verified  bool // the client showed a certificate that was verified
	Shortcuts bool // it may reach into crypto/tls, to seal records in place and to give back buffers

	Records atomic.Int64 // how many more it may send until it is worn

	readable bool // the socket may have something
	gathered bool // unsent lies in the loop's buffer
	crowded  bool // the socket has been full
	rested   bool // nothing was read since the buffers were given back

	blocking net.Conn // beneath TLS; nil: a loop has the session
	sealer   *sealer  // nil: crypto/tls makes all records
	loop     *loop
	conn     *conn
	http2    *http2 // nil: HTTP/1.1

	heard  []byte // records that were read from the socket, and not yet by crypto/tls
	unsent []byte // records that the socket did not take
	burst  int    // the most that is encrypted at once; it shrinks where the socket takes less than it has room for (tcp_notsent_lowat)
	owed   int    // how many bytes that transmit was given these records complete
}

// NewSession returns a session that is still to make its handshake over c.
func NewSession(c net.Conn, config *tls.Config) *Session {
	s := &Session{blocking: c, burst: maxBurst}
	s.Records.Store(keyRecords)
	s.TLS = tls.Server((*carrier)(s), config)
	return s
}

// keyRecords is after how many records a session is worn. "For AES-GCM, up to 2^24.5 full-size records may be encrypted
// on a given connection" (RFC 8446 section 5.5), which leaves 250 GB for the responses that are under way by then.
const keyRecords = 1 << 23

// Worn reports whether the session should take no more requests, since its key has encrypted many records.
func (s *Session) Worn() bool { return s != nil && s.Records.Load() <= 0 }

// Attach has a session that was handed over go on over c.
func (s *Session) Attach(c net.Conn) {
	s.blocking, s.loop, s.conn, s.readable = c, nil, nil, true
}

// park readies the session for a loop.
func (s *Session) park() {
	s.Attach(nil)
	if s.Shortcuts {
		s.sealer = newSealer(s.TLS)
	}
	s.rested = false
	s.rest()
}

// rest gives back what an idle session does not need.
func (s *Session) rest() {
	if !s.rested {
		s.rested = true
		if s.Shortcuts {
			dropBuffers(s.TLS)
		}
		if s.http2 != nil {
			s.http2.Rest()
		}
	}
}

const (
	// maxRecord is the most plaintext in a record (RFC 8446 section 5.1).
	maxRecord = 16 << 10
	// maxBurst is how many bytes are encrypted for one call of the kernel. A call for each record costs
	// half as much again.
	maxBurst = 256 << 10
	// maxUnsent bounds the records that wait for a client which provokes them and does not read, in bytes.
	maxUnsent = 2 * maxBurst
)

// recordBuffers are what the sessions of a loop share.
type recordBuffers struct {
	plain  []byte // the next record
	sealed []byte // records that are about to be sent
	mark   int    // in sealed: those before it wait for the end of the round, those behind it are one session's
	read   int    // bytes of records that the current receive has read
}

// take returns the records of the session whose turn it is. They are valid until the next is sealed.
func (r *recordBuffers) take() []byte {
	p := r.sealed[r.mark:]
	r.sealed = r.sealed[:r.mark]
	return p
}

// listens reports whether the round may read from the socket before the session's turn.
func (s *Session) listens() bool { return len(s.heard) == 0 && (s.http2 == nil || !s.http2.Failed()) }

// keep copies what was heard and not yet read out of the loop's buffer.
func (s *Session) keep() {
	if len(s.heard) > 0 {
		s.heard = bytes.Clone(s.heard)
	}
}

// receive reads what there is into b, and reports whether more may be there. It returns 0 bytes without an error
// at the end.
//
// It charges the loop's allowance with each record, and with what came beside plaintext: between two bytes a
// client may send sixteen KeyUpdates, each of which costs a derivation of keys.
func (s *Session) receive(b []byte) (n int, more bool, errno syscall.Errno) {
	l := s.loop
	var err error
	left := l.allowance
	for l.records.read = 0; n < len(b) && err == nil && (n == 0 || l.allowance > 0); {
		var some int
		some, err = s.TLS.Read(b[n:])
		n += some
		left--
		l.allowance = left - max(l.records.read-n, 0)/64
	}
	s.rested = false
	if len(l.records.sealed) > l.records.mark { // an alert, or the answer to a KeyUpdate
		if errno := s.write(false); errno != 0 || len(s.unsent) > maxUnsent {
			return 0, false, syscall.EPIPE
		}
	}
	switch {
	case err == errAgain && n == 0:
		return 0, false, syscall.EAGAIN
	case err != nil && err != errAgain:
		s.conn.halfClosed = true // so that it is read again, and the error with it
	}
	return n, err == nil, 0
}

// blank returns an empty buffer for the plaintext of the next record, which is valid until seal.
func (s *Session) blank() (b []byte) {
	r := &s.loop.records
	if s.sealer == nil {
		r.plain = slices.Grow(r.plain[:0], maxRecord)
		return r.plain
	}
	r.sealed, b = place(r.sealed)
	return b
}

// seal encrypts p. The records wait in the loop's buffer for write or gather.
func (s *Session) seal(p []byte) syscall.Errno {
	var err error
	if r := &s.loop.records; s.sealer != nil {
		r.sealed, err = s.sealer.seal(r.sealed, p)
		s.Records.Add(-int64((len(p) + maxRecord - 1) / maxRecord))
	} else {
		_, err = s.TLS.Write(p)
	}
	if err != nil { // an alert has ended the session
		s.loop.records.take()
		return syscall.EPIPE
	}
	return 0
}

// write sends the records in the loop's buffer, and keeps what the socket does not take. More says that further
// records follow at once, with which the kernel may fill the last packet.
func (s *Session) write(more bool) (errno syscall.Errno) {
	p := s.loop.records.take()
	if s.full() {
		s.unsent = append(s.unsent, p...)
	} else if len(p) > 0 {
		var n int
		if more {
			n, errno = s.conn.socket.transmitHead(p)
		} else {
			n, errno = s.conn.socket.transmit(p, nil)
		}
		if errno == 0 && n < len(p) {
			s.unsent, s.crowded = bytes.Clone(p[n:]), true
		}
		if len(s.unsent) > 2*maxRecord {
			s.burst = max(n, maxRecord)
		} else if n >= s.burst-maxRecord {
			s.burst = min(s.burst+maxRecord, maxBurst)
		}
	}
	return errno
}

// gather leaves the records in the loop's buffer for the end of the round, which must call flush. It reports false if
// the buffer has enough.
func (s *Session) gather() bool {
	r := &s.loop.records
	end := len(r.sealed)
	if end > maxGathered {
		return false
	}
	s.unsent, s.gathered, r.mark = r.sealed[r.mark:end:end], true, end
	return true
}

// unasked returns how many bytes are encrypted before the socket is asked how much room it has. Asking costs as
// much as encrypting 2 KiB, and a socket that has never been full takes a few records.
func (s *Session) unasked() int {
	if s.crowded {
		return maxRecord / 2
	}
	return 4*maxRecord + maxRecord/2
}

// full reports whether records wait for the socket.
func (s *Session) full() bool { return len(s.unsent) > 0 }

// flush sends the records that wait for the socket, as far as it takes them.
func (s *Session) flush() syscall.Errno {
	if !s.full() {
		return 0
	}
	n, errno := s.conn.socket.transmit(s.unsent, nil)
	s.unsent = s.unsent[n:]
	if !s.full() {
		s.unsent = nil
	} else if s.gathered {
		s.unsent, s.crowded = bytes.Clone(s.unsent), true
	}
	s.gathered = false
	return errno
}

// transmit encrypts and sends some of head and then of body. Bytes count as taken when the socket has their
// records, which may be in a later call.
//
// Encryption cannot be undone, so it encrypts no more than the socket has room for: a slow client holds a
// record or two.
func (s *Session) transmit(head, body []byte) (n int, full bool, errno syscall.Errno) {
	errno = s.flush()
	if errno == 0 && !s.full() && s.owed == 0 {
		s.owed, errno = s.sealBurst(head, body)
		if errno == 0 {
			errno = s.write(s.owed < len(head)+len(body) && s.loop.allowance > 0)
		}
	}
	if errno != 0 || s.full() {
		return 0, true, errno
	}
	n, s.owed = s.owed, 0
	return n, false, 0
}

// prepare encrypts a small response, which transmit is given later in the round.
func (s *Session) prepare(p []byte) {
	if !s.full() && s.owed == 0 && len(s.loop.records.sealed)+len(p) < maxGathered/2 && s.seal(p) == 0 {
		s.owed = len(p)
		s.gather()
	}
}

// sealBurst encrypts the beginning of head and body, and returns how many bytes that is.
func (s *Session) sealBurst(head, body []byte) (n int, errno syscall.Errno) {
	n = len(head) + len(body)
	if n > s.unasked()+maxRecord {
		if most := max(min(s.conn.socket.room(), s.burst), maxRecord); n > most+maxRecord {
			n = max(most/maxRecord*maxRecord, len(head))
		}
	}
	s.loop.allowance -= n / maxRecord
	body = body[:n-len(head)]
	if len(head) > 0 && len(body) > 0 { // they share a record
		first := min(len(body), max(maxRecord-len(head), 0))
		head, body = append(append(s.blank(), head...), body[:first]...), body[first:]
	}
	for _, p := range [...][]byte{head, body} {
		if len(p) > 0 && errno == 0 {
			errno = s.seal(p)
		}
	}
	return n, errno
}

// closeWrite tells the client that nothing follows (close_notify), if the socket takes that now.
func (s *Session) closeWrite() {
	_ = s.TLS.CloseWrite() // it fails after an alert, which has told as much
	_ = s.write(false)
}

// A carrier is a session as the connection beneath crypto/tls.
type carrier Session

// errAgain says that the socket has nothing now. After a temporary error crypto/tls keeps what it has of a
// record, and goes on with it at the next Read; that is how read deadlines work, too.
var errAgain error = again{}

// errNoData ends a session whose client sends far more bytes of records in one receive than they yield plaintext.
var errNoData = errors.New("the client sends records without data")

type again struct{}

func (again) Error() string   { return "the socket has nothing now" }
func (again) Timeout() bool   { return true }
func (again) Temporary() bool { return true }

// Read implements [net.Conn]. A socket that gave less than it was asked for is empty until the kernel tells of
// it again, so most requests take one call.
func (c *carrier) Read(b []byte) (int, error) {
	switch {
	case len(c.heard) > 0:
		n := copy(b, c.heard)
		c.heard = c.heard[n:]
		if len(c.heard) == 0 {
			c.heard = nil
		}
		if c.blocking == nil {
			c.loop.records.read += n
		}
		return n, nil
	case c.blocking != nil:
		return c.blocking.Read(b)
	case !c.readable:
		return 0, errAgain
	case c.loop.records.read > len(c.loop.in)+4*maxRecord: // far more than the plaintext that was asked for
		return 0, errNoData
	}
	n, errno := c.conn.socket.receive(b)
	c.readable = n == len(b) || c.conn.halfClosed
	switch {
	case errno == syscall.EAGAIN:
		return 0, errAgain
	case errno != 0:
		return 0, errors.New(errno.Error()) // some are temporary to crypto/tls
	case n == 0:
		return 0, io.EOF
	}
	c.loop.records.read += n
	return n, nil
}

// Write implements [net.Conn]. After the handshake crypto/tls calls it once for each record.
func (c *carrier) Write(p []byte) (int, error) {
	c.Records.Add(-1)
	if c.blocking != nil {
		return c.blocking.Write(p)
	}
	c.loop.records.sealed = append(c.loop.records.sealed, p...)
	return len(p), nil
}

// SetReadDeadline implements [net.Conn]. It and the methods below are not called while a loop has the session.
func (c *carrier) SetReadDeadline(t time.Time) error { return c.blocking.SetReadDeadline(t) }

// SetDeadline implements [net.Conn].
func (c *carrier) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// Close implements [net.Conn].
func (c *carrier) Close() error { return c.blocking.Close() }

// LocalAddr implements [net.Conn].
func (c *carrier) LocalAddr() net.Addr { return c.blocking.LocalAddr() }

// RemoteAddr implements [net.Conn].
func (c *carrier) RemoteAddr() net.Addr { return c.blocking.RemoteAddr() }

// SetWriteDeadline implements [net.Conn]. It does nothing: what is beneath paces its writes itself, since a
// TLS connection is unusable after a write that timed out.
func (c *carrier) SetWriteDeadline(time.Time) error { return nil }
