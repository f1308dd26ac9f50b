package publish

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"

	srt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"

	"weir/internal/base/unexported"
)

// SRT accepts streams by SRT.
type SRT struct {
	*server
	config     srt.Config
	publishers atomic.Int64
}

// NewSRT returns an SRT server that does not listen yet.
func NewSRT(o Options) (*SRT, error) {
	sv, err := newServer(o, "srt")
	if err != nil {
		return nil, err
	}
	if l := len(o.Passphrase); l > 0 && (l < 10 || l > 79) {
		return nil, errors.New("publish: the passphrase of SRT must have 10 to 79 characters")
	}
	s, c := &SRT{server: sv}, srt.DefaultConfig()
	c.Latency = sv.Latency
	c.ReceiverBufferSize = maxUnplayed
	c.FC = maxUnplayed / (srt.MAX_MSS_SIZE - srt.UDP_HEADER_SIZE) // packets; the smaller of the two limits holds
	c.ListenerControl = bindExclusively
	c.Logger = srtLog{s}
	c.PeerIdleTimeout = 2 * sv.StallTimeout // srtStream times out first, with a clearer error
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("publish: %w", err)
	}
	s.config = c
	return s, nil
}

// An SRTListener is the UDP socket that SRT publishers connect to.
type SRTListener struct{ ln srt.Listener }

// Addr returns the address that the socket is bound to.
func (l *SRTListener) Addr() net.Addr { return l.ln.Addr() }

// Close closes the socket and its connections. It may be called more than once.
func (l *SRTListener) Close() { l.ln.Close() }

// Listen binds addr, a host and a port. It fails if the port is in use.
func (s *SRT) Listen(addr string) (*SRTListener, error) {
	ln, err := srt.Listen("srt", addr, s.config)
	if err != nil {
		return nil, err
	}
	s.admitOlderVersions(ln)
	return &SRTListener{ln}, nil
}

// admitOlderVersions lets ln accept clients from SRT 1.3.0 on, since when the handshake has been the same. The library's
// config allows none before 1.4.1. Only Accept2 reads the field.
func (s *SRT) admitOlderVersions(ln srt.Listener) {
	config, err := unexported.Field[srt.Config](ln, "config")
	if err != nil {
		s.Log.Warn("publishers older than SRT 1.4.1 are refused with this build's version of gosrt", "error", err)
		return
	}
	config.MinVersion = 0x010300
}

// bindExclusively clears SO_REUSEADDR, which the library sets. With it a second process could bind the
// same UDP port, and would receive the packets of the first one's publishers.
func bindExclusively(_, _ string, c syscall.RawConn) error {
	var optErr error
	err := c.Control(func(fd uintptr) {
		optErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 0)
	})
	return errors.Join(err, optErr)
}

// Serve accepts publishers until ctx is done. Then it closes l and all connections, and returns nil when
// all calls of Take have returned.
func (s *SRT) Serve(ctx context.Context, l *SRTListener) error {
	ln := l.ln
	var publishers sync.WaitGroup
	defer publishers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer ln.Close()
	defer context.AfterFunc(ctx, ln.Close)()
	for {
		req, err := ln.Accept2()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("accept SRT publishers: %w", err)
		}
		remote := addrPort(req.RemoteAddr())
		session, why := s.authenticate(req, remote)
		if why != nil {
			req.Reject(srtReasons[why.reason])
			s.refused(why, remote)
			continue
		}
		conn, err := req.Accept()
		if err != nil {
			s.refused(&refusal{reasonHandshake, err}, remote)
			continue
		}
		s.publishers.Add(1)
		publishers.Go(func() {
			defer s.publishers.Add(-1)
			s.publish(ctx, session, conn)
		})
	}
}

// srtReasons are the rejection codes sent to clients. Those with REJX are from SRT's access control.
var srtReasons = map[string]packet.RejectionReason{
	reasonLimit:        packet.REJX_OVERLOAD,
	reasonKey:          packet.REJX_BAD_REQUEST,
	reasonUnauthorized: packet.REJX_UNAUTHORIZED,
	reasonPassphrase:   packet.REJ_BADSECRET,
	reasonPlay:         packet.REJX_BAD_MODE,
}

// authenticate checks the connection limit, the key and the passphrase. The library keeps no state for a client until it
// has returned its SYN cookie.
func (s *SRT) authenticate(req srt.ConnRequest, remote netip.AddrPort) (Session, *refusal) {
	if s.publishers.Load() >= int64(s.MaxConns) {
		return Session{}, s.full()
	}
	if req.StreamId() == "" {
		return Session{}, &refusal{reasonKey, errors.New("the client sends no streamid: set it to the stream key, or " + ownPort)}
	}
	keys, err := ParseKey(req.StreamId())
	if errors.Is(err, errPlay) {
		return Session{}, &refusal{reasonPlay, err}
	}
	if err != nil {
		return Session{}, &refusal{reasonKey, fmt.Errorf("%w; %s", err, streamIDForms)}
	}
	session, why := s.admit(keys, remote)
	if why != nil {
		return Session{}, &refusal{why.reason, fmt.Errorf("%w; %s", why.error, streamIDForms)}
	}
	switch {
	case s.Passphrase == "" && req.IsEncrypted():
		err = errors.New("the client encrypts its stream, and no passphrase is configured")
	case s.Passphrase != "" && !req.IsEncrypted():
		err = errors.New("the client does not encrypt its stream, and a passphrase is configured")
	case s.Passphrase != "" && req.SetPassphrase(s.Passphrase) != nil:
		err = errors.New("the client's passphrase differs from the configured one")
	}
	if err != nil {
		return Session{}, &refusal{reasonPassphrase, err}
	}
	return session, nil
}

// publish passes the stream of a connection to Take.
func (s *SRT) publish(ctx context.Context, session Session, conn srt.Conn) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	p := newSRTStream(conn, s.metrics)
	tasks.Go(p.receive)
	tasks.Go(func() { p.watch(s.StallTimeout) })
	s.take(ctx, session, &reader{stream: p, interrupt: func() { conn.Close() }})
	if p.notTS {
		s.refused(&refusal{reasonFormat, errNotTS}, session.Remote)
	}
}
