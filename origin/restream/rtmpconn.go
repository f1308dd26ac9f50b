package restream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
	"golang.org/x/sys/unix"
)

// firstStream is the ID of stream 1 as the library has it. All media are sent there.
const firstStream = 0x1000000

const chunkSize = 4096

var errStalled = fmt.Errorf("the target has taken nothing for %s", timeout)

// An rtmpConn is the connection of a publisher. The library's own client stops at any message that it cannot parse, and
// FFmpeg's server sends one.
type rtmpConn struct {
	*socket
	messages *message.ReadWriter
	media    *rawmessage.Writer // on chunk streams that messages does not use
}

// A socket has a lock for its users, which its reader lets go of while it waits. The library answers pings as it reads,
// and those writes must not mix with others.
type socket struct {
	conn net.Conn
	mu   sync.Mutex
	err  error // of reading; guarded by mu
}

func (s *socket) Read(p []byte) (int, error) {
	s.mu.Unlock()
	n, err := s.conn.Read(p)
	s.mu.Lock()
	if err != nil {
		s.err = err
	}
	return n, err
}

func (s *socket) Write(p []byte) (int, error) {
	_ = s.conn.SetWriteDeadline(time.Now().Add(timeout)) // Write fails too
	return s.conn.Write(p)
}

// Close does not block, as that of TLS would while the target takes nothing.
func (s *socket) Close() error {
	if c, ok := s.conn.(*tls.Conn); ok {
		return c.NetConn().Close()
	}
	return s.conn.Close()
}

func connectRTMP(ctx context.Context, t *Target) (*rtmpConn, error) {
	dialer := &net.Dialer{Control: limitStall}
	dial := dialer.DialContext
	if t.scheme == "rtmps" {
		dial = (&tls.Dialer{NetDialer: dialer}).DialContext
	}
	conn, err := dial(ctx, "tcp", t.address)
	if err != nil {
		return nil, err
	}
	c := &rtmpConn{socket: &socket{conn: conn}}
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	err = c.publish(t)
	if !stop() {
		return nil, fmt.Errorf("the target has not accepted the stream: %w", context.Cause(ctx))
	} else if err != nil {
		_ = c.Close()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("%w: check the stream key", errClosed)
		}
		return nil, err
	}
	go func() { // until the connection is closed
		c.mu.Lock()
		defer c.mu.Unlock()
		defer c.Close()
		defer contain(&c.err)
		_, c.err = c.await(func(*message.CommandAMF0) bool { return false })
	}()
	return c, nil
}

// publish has the server accept a stream (RTMP 1.0, 7.2.1.1 and 7.2.2.6).
func (c *rtmpConn) publish(t *Target) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	counted := bytecounter.NewReadWriter(c.socket)
	if _, _, err := handshake.DoClient(counted, false, false); err != nil {
		return err
	}
	c.messages, c.media = message.NewReadWriter(counted, counted, false), rawmessage.NewWriter(counted, counted.Writer, false)
	c.media.SetChunkSize(chunkSize)
	calls, err := 0, c.messages.Write(&message.SetChunkSize{Value: chunkSize})
	call := func(stream uint32, name string, arguments ...any) {
		calls++
		if err == nil {
			err = c.messages.Write(&message.CommandAMF0{ChunkStreamID: 3, MessageStreamID: stream, Name: name, CommandID: calls, Arguments: arguments})
		}
	}
	result := func(m *message.CommandAMF0) bool { return m.Name == "_result" && m.CommandID == calls }
	call(0, "connect", amf0.Object{{Key: "app", Value: t.app}, {Key: "type", Value: "nonprivate"}, {Key: "flashVer", Value: "FMLE/3.0 (compatible; weir)"},
		{Key: "tcUrl", Value: t.scheme + "://" + t.address + "/" + t.app}})
	if err == nil {
		_, err = c.await(result)
	}
	call(0, "releaseStream", nil, t.key)
	call(0, "FCPublish", nil, t.key)
	call(0, "createStream", nil)
	if err != nil {
		return err
	}
	if m, err := c.await(result); err != nil {
		return err
	} else if len(m.Arguments) < 2 || m.Arguments[1] != any(1.0) {
		return errors.New("the target has made no stream with the ID 1")
	}
	call(firstStream, "publish", nil, t.key, "live")
	if err == nil {
		_, err = c.await(func(m *message.CommandAMF0) bool { return statusOf(m, "code") == "NetStream.Publish.Start" })
	}
	return err
}

// await reads until a command is the wanted one, or refuses the stream. The caller holds the lock.
func (c *rtmpConn) await(wanted func(*message.CommandAMF0) bool) (*message.CommandAMF0, error) {
	for c.err == nil {
		read, _ := c.messages.Read() // a message that cannot be parsed is skipped
		m, ok := read.(*message.CommandAMF0)
		switch {
		case !ok:
		case wanted(m):
			return m, nil
		case m.Name == "_error" && m.CommandID != 2 && m.CommandID != 3, // servers need not know releaseStream and FCPublish
			m.Name == "onStatus" && statusOf(m, "level") == "error":
			return nil, fmt.Errorf("the target refuses the stream: %q", cmp.Or(statusOf(m, "description"), statusOf(m, "code")))
		}
	}
	return nil, c.err
}

// statusOf returns a field of the information in a server's command.
func statusOf(m *message.CommandAMF0, field string) (text string) {
	for _, argument := range m.Arguments {
		switch x := argument.(type) {
		case amf0.Object:
			text, _ = x.GetString(field)
		case amf0.ECMAArray:
			text, _ = amf0.Object(x).GetString(field)
		}
	}
	return text
}

// send writes a tag, unless the server has ended the stream.
func (c *rtmpConn) send(t tag) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.err
	if err == nil { // the type serves as the chunk stream, so that the timestamps of each rise
		err = c.media.Write(&rawmessage.Message{ChunkStreamID: byte(t.kind), Type: byte(t.kind), MessageStreamID: firstStream,
			Timestamp: durationOf(max(0, t.dts)), Body: t.body})
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return errStalled
	} else if errors.Is(err, io.EOF) {
		return errClosed
	}
	return err
}

// limitStall has the kernel end a connection whose target takes nothing. A write blocks only when megabytes are queued,
// which for radio takes minutes.
func limitStall(_, _ string, c syscall.RawConn) (failed error) {
	err := c.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
	})
	return cmp.Or(err, failed)
}
