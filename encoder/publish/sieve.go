package publish

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
	"github.com/prometheus/client_golang/prometheus"
)

const (
	handshakeBytes  = 1 + 1536 + 1536 // C0, C1 and C2: RTMP 1.0, 5.2
	bytesBeforeKey  = 64 << 10        // limit until the client has sent its key; encoders need 5 KB
	maxCommand      = 64 << 10        // of commands and metadata; encoders need 1 KB
	maxEarlyCommand = 4 << 10         // of commands before the key: a nested object needs 140 times its size on the stack
	maxMessage      = 10 << 20        // the library's limit
	minChunk        = 128             // smaller chunks cost more memory than they bring
)

// A sieve filters the messages of an RTMP client before the library parses them. It drops those that would make
// the library close the connection or crash: deeply nested AMF objects overflow the stack and end the process.
//
// It also takes the stream key out, since the library puts it into a URL, and from there into errors.
type sieve struct {
	*limitedConn
	handshake int // bytes that are still to pass as they are
	count     *bytecounter.Reader
	incoming  *chunkReader // reads from count
	messages  *rawmessage.Reader
	chunks    *rawmessage.Writer // writes to passed
	passed    bytes.Buffer
	chunkSize uint32 // as the client set it
	layouts   layouts

	app, name string // what the client connected to, and wants to publish
}

// newSieve returns a sieve. ack acknowledges received bytes to the client.
func newSieve(l *limitedConn, ack func(uint32) error) *sieve {
	s := &sieve{limitedConn: l, handshake: handshakeBytes, chunkSize: minChunk, count: bytecounter.NewReader(l), layouts: layouts{}}
	s.incoming = newChunkReader(s.count)
	s.messages = rawmessage.NewReader(s.incoming, s.count, ack)
	s.chunks = rawmessage.NewWriter(&s.passed, nil, false)
	return s
}

// admit lifts the limits that hold until the client is authenticated. stall is the read timeout from now on.
func (s *sieve) admit(stall time.Duration) {
	s.stall = stall
	_ = s.setChunkSize(s.chunkSize) // it was checked when the client set it
}

func (s *sieve) Read(p []byte) (int, error) {
	if s.handshake > 0 {
		n, err := s.count.Read(p[:min(len(p), s.handshake)])
		if s.handshake == handshakeBytes && n > 0 && p[0] != 3 {
			return 0, errors.New("the client does not speak RTMP version 3; RTMPS needs the port of ingest.rtmps, and RTMPE is not supported")
		}
		s.handshake -= n
		if s.handshake == 0 {
			return n, errors.Join(err, s.enlargeChunks())
		}
		return n, err
	}
	for s.passed.Len() == 0 {
		m, err := s.messages.Read()
		if err != nil {
			return 0, err
		}
		if ok, err := s.check(m); err != nil {
			return 0, err
		} else if !ok {
			continue
		}
		if err := s.chunks.Write(m); err != nil {
			return 0, err
		}
	}
	return s.passed.Read(p)
}

// enlargeChunks raises the chunk size towards the library, so that every message is one chunk.
func (s *sieve) enlargeChunks() error {
	defer s.chunks.SetChunkSize(maxMessage)
	return s.chunks.Write(&rawmessage.Message{
		ChunkStreamID: message.ControlChunkStreamID,
		Type:          byte(message.TypeSetChunkSize),
		Body:          binary.BigEndian.AppendUint32(nil, maxMessage),
	})
}

// check reports whether a message passes, and changes commands and audio.
func (s *sieve) check(m *rawmessage.Message) (ok bool, err error) {
	switch message.Type(m.Type) {
	case message.TypeSetChunkSize, message.TypeAbortMessage, message.TypeSetWindowAckSize:
		if len(m.Body) != 4 {
			return false, errors.New("a control message is not 4 bytes long")
		}
		return false, s.control(message.Type(m.Type), binary.BigEndian.Uint32(m.Body))
	case message.TypeUserControl:
		return len(m.Body) == 6 && binary.BigEndian.Uint16(m.Body) == uint16(message.UserControlTypePingRequest), nil
	case message.TypeCommandAMF0:
		return s.command(m)
	case message.TypeDataAMF0:
		return s.isAdmitted() && len(m.Body) <= maxCommand && isReadable(m.Body), nil
	case message.TypeAudio:
		// An empty audio message signals silence.
		if len(m.Body) < 3 {
			return false, nil
		}
		m.Body = s.layouts.complete(m.Body)
		return true, checkAudio(m.Body)
	case message.TypeVideo:
		// Short ones are commands for players, and metadata is AMF.
		if len(m.Body) < 6 || m.Body[0]&0x8f == 0x80|byte(message.VideoExTypeMetadata) {
			return false, nil
		}
		return true, checkVideo(m.Body)
	}
	return false, nil
}

// isReadable reports whether the library can read a data message. Some have values of AMF3, which weir does not need.
func isReadable(data []byte) bool {
	_, err := amf0.Unmarshal(data)
	return err == nil
}

// control applies a protocol control message. The library never sees it, since the sieve reassembles the chunks.
func (s *sieve) control(t message.Type, value uint32) error {
	switch t {
	case message.TypeSetChunkSize:
		return s.setChunkSize(value)
	case message.TypeAbortMessage:
		s.incoming.abort(value)
		s.messages.AbortChunkStream(value)
	case message.TypeSetWindowAckSize:
		// Nothing is acknowledged before the library has a connection to do so.
		s.messages.SetWindowAckSize(max(value, bytesBeforeKey))
	}
	return nil
}

// setChunkSize sets the size of the client's chunks. The library allocates a chunk before it reads it, so the size is
// capped until the client is authenticated. No chunk is misread for that: a larger one would exceed bytesBeforeKey.
func (s *sieve) setChunkSize(size uint32) error {
	if size < minChunk || size > maxMessage {
		return errors.New("the client sends chunks of less than 128 bytes or more than 10 MiB")
	}
	s.chunkSize = size
	if !s.isAdmitted() {
		size = min(size, bytesBeforeKey)
	}
	s.incoming.size = size
	return s.messages.SetChunkSize(size)
}

// command reports whether a command passes. It records the application and stream name, which hold the key, and
// replaces them with placeholders.
func (s *sieve) command(m *rawmessage.Message) (ok bool, err error) {
	if len(m.Body) > maxCommand {
		return false, errors.New("the client sends a command of more than 64 KiB")
	}
	if len(m.Body) > maxEarlyCommand && !s.isAdmitted() {
		return false, errors.New("the client sends a command of more than 4 KiB before its stream key")
	}
	words, err := amf0.Unmarshal(m.Body)
	if err != nil || len(words) < 3 {
		return false, errors.New("the client sends a command that cannot be read")
	}
	said := words[2:]
	words = append(words[:2:2], nil)
	switch words[0] {
	case "connect":
		switch object := said[0].(type) {
		case amf0.Object:
			s.app, _ = object.GetString("app")
		case amf0.ECMAArray:
			s.app, _ = amf0.Object(object).GetString("app")
		}
		words[2] = amf0.Object{{Key: "app", Value: "live"}, {Key: "tcUrl", Value: "rtmp://weir/live"}}
	case "publish", "play":
		if len(said) > 1 {
			s.name, _ = said[1].(string)
		}
		words = append(words, "stream")
	case "createStream", "FCUnpublish", "closeStream", "deleteStream":
	default:
		return false, nil
	}
	m.Body, err = words.Marshal()
	return true, err
}

// key extracts the key from the application and stream name. Any application is allowed, such as live in
// rtmp://HOST/live. FFmpeg splits rtmp://HOST/live/CHANNEL/SECRET into the application live/CHANNEL and the name
// SECRET; OBS sends an empty name if the whole URL is in its Server field.
func (s *sieve) key() ([]Key, error) {
	app, _, _ := strings.Cut(s.app, "?")
	name := strings.TrimSpace(s.name)
	if _, more, ok := strings.Cut(strings.Trim(app, "/"), "/"); ok && (name == "" || !strings.Contains(more, "/")) {
		if k, err := ParseKey(strings.TrimSuffix(more+"/"+name, "/")); err == nil {
			return k, nil
		}
	}
	return ParseKey(name)
}

// A limitedConn is the connection of an RTMP client. Until the client has sent its key, one deadline and a byte
// limit apply. After that each read has its own deadline.
type limitedConn struct {
	net.Conn
	received prometheus.Counter
	left     int           // bytes that the client may still send before its key
	stall    time.Duration // read timeout; 0: the client is not authenticated yet
	stopped  atomic.Bool   // by interrupt
}

// isAdmitted reports whether the client is authenticated.
func (l *limitedConn) isAdmitted() bool { return l.stall > 0 }

// interrupt makes pending and later reads fail, and leaves the connection open for a last status message.
func (l *limitedConn) interrupt() {
	l.stopped.Store(true)
	l.SetDeadline(time.Now())
}

func (l *limitedConn) Read(p []byte) (int, error) {
	if l.isAdmitted() {
		l.SetDeadline(time.Now().Add(l.stall)) // for acknowledgements as well
	} else if l.left == 0 {
		return 0, errors.New("the client sends more than 64 KiB before its stream key")
	} else {
		p = p[:min(len(p), l.left)]
	}
	if l.stopped.Load() { // checked after SetDeadline, which may have replaced the deadline of interrupt
		return 0, net.ErrClosed
	}
	n, err := l.Conn.Read(p)
	l.left -= min(n, l.left)
	l.received.Add(float64(n))
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF // a publisher ends its stream by a command
	}
	return n, err
}
