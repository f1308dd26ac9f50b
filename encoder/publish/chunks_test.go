package publish

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
)

// passed returns the bytes that the library gets of what a client sends after its key.
func passed(t *testing.T, sent []byte) []byte {
	t.Helper()
	p := afterHandshake(request(secret)[handshakeBytes:], sent)
	if err := p.accept(); err != nil {
		t.Fatal(err)
	}
	p.in.admit(time.Second)
	got, _ := io.ReadAll(p.in) // it ends with the recording
	return got
}

// After 4 h 39 min an encoder stays on air, whatever it sends for the extended timestamp in a message's further chunks.
func TestExtendedTimestampsMayBeRepeatedOrNot(t *testing.T) {
	f := func(what string, first uint32, repeated func(at uint32) []byte) {
		t.Helper()
		var sent []byte
		var frames [][]byte
		for i := range uint32(3) {
			at := first + 40*i
			frame := append([]byte{0x27, 1}, bytes.Repeat([]byte{byte('a' + i)}, 300)...)
			if i > 0 { // media that look like the timestamp
				binary.BigEndian.PutUint32(frame[minChunk:], at)
			}
			header := []byte{6, 0xff, 0xff, 0xff, 0, byte(len(frame) >> 8), byte(len(frame)), byte(message.TypeVideo), 1, 0, 0, 0}
			between := append([]byte{continuation<<6 | 6}, repeated(at)...)
			sent = binary.BigEndian.AppendUint32(append(sent, header...), at)
			sent = append(sent, bytes.Join(slices.Collect(slices.Chunk(frame, minChunk)), between)...)
			frames = append(frames, frame)
		}
		got := passed(t, sent)
		for i, frame := range frames {
			if !bytes.Contains(got, frame) {
				t.Errorf("%s: frame %d is lost", what, i)
			}
		}
	}
	same := func(at uint32) []byte { return binary.BigEndian.AppendUint32(nil, at) }
	f("repeated", extendedMark, same)
	f("left out", extendedMark, func(uint32) []byte { return nil })
	f("zeros", extendedMark, func(uint32) []byte { return make([]byte, 4) })
	f("repeated, although it is small", 1000, same)
}

// Encoders send cue points and captions with values of AMF3, which weir has no use for.
func TestDataThatCannotBeReadIsSkipped(t *testing.T) {
	name, err := amf0.Data{"onCuePoint"}.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	const amf3, integer = 0x11, 4
	end, err := amf0.Data{"FCUnpublish", 4.0, nil}.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	_, err = read(t, chunked(minChunk,
		&rawmessage.Message{ChunkStreamID: 5, Type: byte(message.TypeDataAMF0), Body: append(name, amf3, integer, 7)},
		&rawmessage.Message{ChunkStreamID: 4, Type: byte(message.TypeCommandAMF0), Body: end}))
	if err != nil {
		t.Error("the stream has ended with", err)
	}
}
