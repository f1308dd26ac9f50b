package publish

import (
	"bytes"
	"encoding/binary"
	"io"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
	"github.com/prometheus/client_golang/prometheus"
)

// chunked returns a Set Chunk Size message, and messages in chunks of that size.
func chunked(size uint32, messages ...*rawmessage.Message) []byte {
	var out bytes.Buffer
	w := rawmessage.NewWriter(&out, nil, false)
	_ = w.Write(&rawmessage.Message{ChunkStreamID: 2, Type: byte(message.TypeSetChunkSize), Body: binary.BigEndian.AppendUint32(nil, size)})
	w.SetChunkSize(size)
	for _, m := range messages {
		_ = w.Write(m)
	}
	return out.Bytes()
}

// afterHandshake returns the stream of a client that sends these bytes after its handshake.
func afterHandshake(sent ...[]byte) *rtmpStream {
	in := recording{Reader: bytes.NewReader(append(request(secret)[:handshakeBytes], slices.Concat(sent...)...))}
	return newRTMPStream(&limitedConn{Conn: in, received: prometheus.NewCounter(prometheus.CounterOpts{}), left: bytesBeforeKey})
}

// Clients without a key must not exhaust the origin's memory. The test measures the process, so it does not run in
// parallel.
func TestRTMPBoundsMemoryBeforeTheKey(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection shrinks stacks
	f := func(what string, sent []byte) {
		t.Helper()
		p := afterHandshake(sent)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		done := make(chan error)
		go func() { // with a stack of its own
			err := p.accept()
			runtime.ReadMemStats(&after)
			done <- err
		}()
		if <-done == nil {
			t.Errorf("%s: the client was accepted", what)
		}
		if used := int64(after.TotalAlloc+after.StackInuse) - int64(before.TotalAlloc+before.StackInuse); used > 2<<20 {
			t.Errorf("%s: %d bytes sent, %d bytes of memory used", what, len(sent), used)
		}
	}
	of := func(kind message.Type, body []byte) []byte {
		return chunked(maxMessage, &rawmessage.Message{ChunkStreamID: 3, Type: byte(kind), Body: body})
	}
	nested := func(size int) []byte { return bytes.Repeat([]byte{3, 0, 1, 'a'}, size/4) }
	f("the header of a large chunk", of(message.TypeVideo, make([]byte, maxMessage))[:100])
	f("a nested command", of(message.TypeCommandAMF0, nested(60_000)))
	f("a short nested command", of(message.TypeCommandAMF0, nested(maxEarlyCommand)))
	f("nested metadata", of(message.TypeDataAMF0, nested(60_000)))
}

// Encoders set their chunk size before they send the key, and it holds for the frames after it.
func TestRTMPKeepsTheChunkSizeThatWasSetBeforeTheKey(t *testing.T) {
	for _, size := range []uint32{4096, 60_000, bytesBeforeKey + 1, maxMessage} {
		frame := &rawmessage.Message{ChunkStreamID: 6, Type: byte(message.TypeVideo), Body: bytes.Repeat([]byte{0x27, 1}, 100_000)}
		setSize := chunked(size)
		p := afterHandshake(setSize, request(secret)[handshakeBytes:], chunked(size, frame)[len(setSize):])
		if err := p.accept(); err != nil {
			t.Fatal(size, err)
		}
		p.in.admit(time.Second)
		if got, _ := io.ReadAll(p.in); !bytes.HasSuffix(got, frame.Body) {
			t.Errorf("chunks of %d bytes: %d bytes passed, and not the frame", size, len(got))
		}
	}
}
