package publish

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
)

// RTMP accepts streams by RTMP or RTMPS.
type RTMP struct {
	*server
	gate gate
	tls  func() *tls.Config // nil: plain RTMP
}

// NewRTMP returns an RTMP server that does not listen yet.
func NewRTMP(o Options) (*RTMP, error) { return newRTMP(o, "rtmp", nil) }

// NewRTMPS is NewRTMP for RTMP within TLS. The server calls config for each connection.
func NewRTMPS(o Options, config func() *tls.Config) (*RTMP, error) {
	return newRTMP(o, "rtmps", config)
}

func newRTMP(o Options, protocol string, config func() *tls.Config) (*RTMP, error) {
	sv, err := newServer(o, protocol)
	if err != nil {
		return nil, err
	}
	return &RTMP{server: sv, gate: gate{most: sv.MaxConns}, tls: config}, nil
}

// Serve accepts publishers until ctx is done. Then it closes ln and all connections, and returns nil when
// all calls of Take have returned.
func (r *RTMP) Serve(ctx context.Context, ln net.Listener) error {
	var clients sync.WaitGroup
	defer clients.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer ln.Close()
	defer context.AfterFunc(ctx, func() { ln.Close() })()
	for {
		conn, err := ln.Accept()
		switch {
		case err == nil:
			if r.enter(conn) { // here, since goroutines start in any order, and the gate evicts the first that entered
				clients.Go(func() { r.serve(ctx, conn) })
			}
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept RTMP publishers: %w", err)
		default: // as when too many files are open
			r.faults.Any("accept").Warn(r.Log, "cannot accept a connection of a publisher", "protocol", r.protocol, "error", err)
			select {
			case <-ctx.Done():
			case <-time.After(100 * time.Millisecond):
			}
		}
	}
}

// enter makes room for a connection, or refuses and closes it.
func (r *RTMP) enter(conn net.Conn) bool {
	oldest, ok := r.gate.enter(conn)
	if !ok {
		r.refused(r.full(), addrPort(conn.RemoteAddr()))
		conn.Close()
	}
	if oldest != nil {
		oldest.Close()
	}
	return ok
}

func (r *RTMP) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	remote := addrPort(conn.RemoteAddr())
	defer r.gate.giveUp(conn)

	conn.SetDeadline(time.Now().Add(r.HandshakeTimeout))
	in := &limitedConn{Conn: conn, received: r.metrics.bytes, left: bytesBeforeKey}
	if r.tls != nil { // conn stays the one to close, since closing TLS may wait for the client
		in.Conn = tls.Server(conn, r.tls())
	}
	p := newRTMPStream(in)
	session, why := r.authenticate(p, remote)
	if why == nil && !r.gate.promote(conn) {
		why = r.handshakeRefusal(net.ErrClosed)
	}
	if why != nil {
		if ctx.Err() == nil {
			r.reject(p, why, remote)
		}
		return
	}
	defer r.gate.leave()
	p.in.admit(r.StallTimeout)
	if p.status("status", "NetStream.Publish.Start", "publishing") != nil {
		return // the client disconnected
	}
	stream := &reader{stream: p, interrupt: p.in.interrupt}
	r.take(ctx, session, stream)
	if format, ok := errors.AsType[unsupportedCodec](p.err); ok {
		r.reject(p, &refusal{reasonFormat, format}, remote)
	} else if errors.Is(p.err, io.EOF) { // FFmpeg sends deleteStream after FCUnpublish, and fails if it cannot
		p.in.SetDeadline(time.Now().Add(r.StallTimeout))
		p.drain()
	} else if stream.err == nil && ctx.Err() == nil {
		p.dismiss("NetStream.Publish.BadName", "the server ended the stream: the channel may be stopped or in use, or a limit exceeded; see the server's log")
	}
}

// authenticate performs the handshake and checks the client's key.
func (r *RTMP) authenticate(p *rtmpStream, remote netip.AddrPort) (Session, *refusal) {
	if err := p.accept(); err != nil {
		return Session{}, r.handshakeRefusal(err)
	}
	if !p.conn.Publish {
		return Session{}, &refusal{reasonPlay, errPlay}
	}
	keys, err := p.in.key()
	if err != nil {
		return Session{}, &refusal{reasonKey, err}
	}
	return r.admit(keys, remote)
}

// handshakeRefusal returns the refusal that an error of a handshake stands for.
func (r *RTMP) handshakeRefusal(err error) *refusal {
	record, _ := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case record.RecordHeader[0] == 3: // the version of RTMP
		err = errors.New("the client speaks plain RTMP on the port of ingest.rtmps: its URL must start with rtmps://")
	case errors.Is(err, net.ErrClosed):
		err = fmt.Errorf("the client was evicted before it sent a stream key: the limits are %d connections in the handshake, and %d in all (ingest.max_channels)", maxHandshakes, r.MaxConns)
		return &refusal{reasonLimit, err}
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("the client sent no stream key within %v", r.HandshakeTimeout)
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the client closed the connection before it sent a stream key")
	}
	return &refusal{reasonHandshake, err}
}

// reject refuses a client, and tells it why if it speaks RTMP.
func (r *RTMP) reject(p *rtmpStream, why *refusal, remote netip.AddrPort) {
	r.refused(why, remote)
	switch why.reason {
	case reasonUnauthorized: // only the operator may see the error of Admit; OBS knows Denied, but not Unauthorized
		p.dismiss("NetStream.Publish.Denied", "the stream key is not valid")
	case reasonKey:
		p.dismiss("NetStream.Publish.Denied", why.Error())
	case reasonPlay:
		p.dismiss("NetStream.Play.Failed", why.Error())
	case reasonFormat:
		p.dismiss("NetStream.Publish.Rejected", why.Error())
	}
}

// An rtmpStream is what an RTMP client pushes, as MPEG-TS. Each Read reads as many messages as it needs.
type rtmpStream struct {
	in   *sieve
	conn *gortmplib.ServerConn
	mux  *muxer
	err  error // how it ended
}

func newRTMPStream(l *limitedConn) *rtmpStream {
	p := &rtmpStream{mux: newMuxer()}
	p.in = newSieve(l, func(n uint32) error { return p.conn.Write(&message.Acknowledge{Value: n}) })
	p.conn = &gortmplib.ServerConn{RW: p.in}
	return p
}

// accept performs the handshake and reads commands up to publish or play.
func (p *rtmpStream) accept() (err error) {
	defer recoverTo(&err)
	if err := p.conn.Initialize(); err != nil {
		return err
	}
	return p.conn.AcceptConn()
}

func (p *rtmpStream) Read(b []byte) (int, error) {
	for p.mux.out.Len() == 0 {
		if p.err != nil {
			return 0, p.err
		}
		p.err = p.next()
	}
	return p.mux.out.Read(b)
}

// next reads a message.
func (p *rtmpStream) next() (err error) {
	defer recoverTo(&err)
	m, err := p.conn.Read()
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the publisher has sent nothing for %v", p.in.stall)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("the publisher's connection was closed before its stream had ended: %w", err)
	case err != nil:
		return err
	}
	if c, ok := m.(*message.CommandAMF0); ok {
		switch c.Name {
		case "FCUnpublish", "closeStream", "deleteStream":
			return io.EOF
		}
		return nil
	}
	return p.mux.add(m)
}

// status sends an onStatus message to the client.
func (p *rtmpStream) status(level, code, text string) (err error) {
	defer recoverTo(&err)
	return p.conn.Write(&message.CommandAMF0{
		ChunkStreamID:   5,
		MessageStreamID: 1 << 24, // the stream 1, in little-endian
		Name:            "onStatus",
		Arguments: amf0.Data{nil, amf0.Object{
			{Key: "level", Value: level}, {Key: "code", Value: code}, {Key: "description", Value: text},
		}},
	})
}

// dismiss sends the client the reason why its connection ends, and gives it a second to read that.
func (p *rtmpStream) dismiss(code, text string) {
	p.in.SetDeadline(time.Now().Add(time.Second))
	if p.status("error", code, text) == nil {
		p.drain()
	}
}

// drain ends the server's side of the connection, and reads until the client ends its own or the deadline passes.
// Closing a socket with unread bytes resets it, so the client would lose the last message or fail to write.
func (p *rtmpStream) drain() {
	conn, ok := p.in.Conn.(interface{ CloseWrite() error }) // TCP and TLS have it
	if ok && conn.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, p.in.Conn)
	}
}

// recoverTo turns a panic of the library into an error, so that bad input ends only the client's own connection.
func recoverTo(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("the RTMP library panicked: %v", p)
	}
}
