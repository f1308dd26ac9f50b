package datagram

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func wrap(payloadType byte, ssrc uint32, sequence int, payload []byte) []byte {
	b := binary.BigEndian.AppendUint16([]byte{0x80, payloadType}, uint16(sequence))
	return append(binary.BigEndian.AppendUint32(append(b, 0, 0, 0, 0), ssrc), payload...)
}

// rtp returns a packet whose payload carries its sequence number.
func rtp(ssrc uint32, sequence int) []byte { return wrap(typeMP2T, ssrc, sequence, ts(sequence, 7)) }

// A recorder is an unwrapper with what it has written and counted.
type recorder struct {
	unwrapper
	payloads   [][]byte
	lost, late int64
}

func newRecorder() *recorder {
	r := &recorder{}
	r.window.write = func(b []byte, _ time.Time) { r.payloads = append(r.payloads, bytes.Clone(b)) }
	r.window.count = func(lost, late int64) { r.lost, r.late = r.lost+lost, r.late+late }
	return r
}

func (r *recorder) numbers() (all []int) {
	for _, b := range r.payloads {
		all = append(all, numberOf(b))
	}
	return all
}

func span(from, to int) (all []int) {
	for n := from; n <= to; n++ {
		all = append(all, n)
	}
	return all
}

// Viewers see no damage from a network that only reorders or repeats packets, and operators see what it lost.
func TestRTPIsPutBackInOrder(t *testing.T) {
	type dropped int64
	const ms = time.Millisecond
	fec := func(n int) []byte { return wrap(96, 0, n, make([]byte, 1332)) }
	rtcp := append([]byte{0x80, 200, 0, 6}, make([]byte, 24)...)
	for name, c := range map[string]struct {
		events     []any // sequence numbers of SSRC 1, datagrams, pauses, and drops of the kernel
		want       []int
		lost, late int64
	}{
		"in order, at once":      {[]any{1, 2, 3}, span(1, 3), 0, 0},
		"swapped over the wrap":  {[]any{65534, 0, 1, 65535}, []int{65534, 65535, 0, 1}, 0, 0},
		"duplicates":             {[]any{1, 1, 3, 3, 2, 2, 1, 3, 4}, span(1, 4), 0, 0},
		"still waiting":          {[]any{1, 3, 99 * ms, 4}, []int{1}, 0, 0},
		"lost, then late twice":  {[]any{1, 3, 101 * ms, 4, 2, 2}, []int{1, 3, 4}, 1, 1},
		"each gap has its wait":  {[]any{1, 3, 60 * ms, 5, 60 * ms, 6, 4}, []int{1, 3, 4, 5, 6}, 1, 0},
		"the window is full":     {[]any{1, span(3, 258)}, append([]int{1}, span(3, 258)...), 1, 0},
		"a long gap":             {[]any{1, 3, 2000, 1999, 101 * ms, 2001}, []int{1, 3, 1999, 2000, 2001}, 1996, 0},
		"dropped by the kernel":  {[]any{1, dropped(3), 2, 7, 101 * ms, 8}, []int{1, 2, 7, 8}, 4, 0},
		"a new SSRC":             {[]any{1, 3, rtp(2, 2), rtp(2, 4), rtp(2, 3)}, []int{1, 3, 2, 3, 4}, 1, 0},
		"a restart far away":     {[]any{1, 2, 40000, 40001}, []int{1, 2, 40000, 40001}, 0, 0},
		"a restart just behind":  {[]any{span(1, 9), time.Second, 1, 2}, append(span(1, 9), 1, 2), 0, 0},
		"single strays":          {[]any{1, 40000, 2, 40001, rtp(2, 9), 3}, span(1, 3), 0, 0},
		"RTCP, FEC and garbage":  {[]any{rtcp, fec(1), fec(2), 1, rtcp, fec(3), fec(4), []byte("GET /"), []byte{0}, []byte{}, 2}, span(1, 2), 0, 0},
		"plain, RTP, then plain": {[]any{ts(7, 7), 1, 3, ts(8, 7)}, []int{7, 1, 3, 8}, 1, 0},
		"a dynamic payload type": {[]any{wrap(98, 1, 1, ts(1, 7)), wrap(98, 1, 2, ts(2, 1))}, span(1, 2), 0, 0},
	} {
		r, now := newRecorder(), time.Unix(0, 0)
		take := func(b []byte) {
			if err := r.take(b, now); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		for _, event := range c.events {
			switch event := event.(type) {
			case int:
				take(rtp(1, event))
			case []int:
				for _, n := range event {
					take(rtp(1, n))
				}
			case []byte:
				take(event)
			case time.Duration:
				now = now.Add(event)
			case dropped:
				r.window.overflowed(int64(event))
			}
		}
		if got := r.numbers(); !slices.Equal(got, c.want) || r.lost != c.lost || r.late != c.late {
			t.Errorf("%s: got %v, %d lost, %d late; want %v, %d, %d", name, got, r.lost, r.late, c.want, c.lost, c.late)
		}
	}
}

// decorated has two CSRCs, an extension of one word and three bytes of padding.
func decorated() []byte {
	b := wrap(0x80|typeMP2T, 1, 1, slices.Concat(make([]byte, 8), []byte{0xbe, 0xde, 0, 1, 1, 2, 3, 4}, ts(1, 7), []byte{0, 0, 3}))
	b[0] |= 0x32
	return b
}

func TestCSRCsExtensionsAndPaddingAreRemoved(t *testing.T) {
	r := newRecorder()
	if err := r.take(decorated(), time.Time{}); err != nil || len(r.payloads) != 1 || !bytes.Equal(r.payloads[0], ts(1, 7)) {
		t.Errorf("got %x, %v", r.payloads, err)
	}
}

// FFmpeg sends 1472 bytes a datagram by default, so some of its datagrams start like RTP.
func TestAStreamThatIsCutAnywhereIsNotTakenForRTP(t *testing.T) {
	stream := make([]byte, 20_000*packetSize)
	_, _ = rand.NewChaCha8([32]byte{}).Read(stream)
	for i := 0; i < len(stream); i += packetSize {
		stream[i] = syncByte
	}
	copy(stream[1472:], []byte{0x80, typeMP2T})
	r := newRecorder()
	for b := range slices.Chunk(stream, 1472) {
		if err := r.take(b, time.Time{}); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(slices.Concat(r.payloads...), stream) {
		t.Error("the stream has changed")
	}
}

// A radio station that sends MP2 in RTP is handed to FFmpeg.
func TestOtherPayloadsAreRefused(t *testing.T) {
	for payloadType, want := range map[byte]int{14: 2, 96: maxForeign} {
		r, n := newRecorder(), 1
		for n < 1000 && r.take(wrap(payloadType, 1, n, make([]byte, 400)), time.Time{}) != ErrNotTS {
			n++
		}
		if n != want || len(r.payloads) != 0 {
			t.Errorf("type %d is refused at packet %d, want %d; %d were written", payloadType, n, want, len(r.payloads))
		}
	}
}

// FuzzRTP reads its input as one datagram, and then as a list of packets with their SSRC, number and delay. No packet
// is written twice, and nothing stays in the window.
func FuzzRTP(f *testing.F) {
	f.Add(decorated())
	f.Add([]byte{0x90, 33, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0xbe})
	f.Add([]byte{0, 0, 1, 0, 0, 3, 0, 0, 2, 0, 9, 0, 41, 0, 0, 1, 0, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		r, now := newRecorder(), time.Unix(0, 0)
		_ = r.take(b, now)
		r.payloads = nil
		r.window.stop()
		r.cut = false
		for i := 0; i+3 <= min(len(b), 3000); i += 3 {
			now = now.Add(time.Duration(b[i]>>1) * 5 * time.Millisecond)
			if err := r.take(wrap(typeMP2T, uint32(b[i]&1), int(b[i+1])<<8|int(b[i+2]), ts(i, 1)), now); err != nil {
				t.Fatal(err)
			}
		}
		r.window.expire(now.Add(2 * patience))
		got := r.numbers()
		slices.Sort(got)
		if len(slices.Compact(got)) != len(r.payloads) || slices.ContainsFunc(r.window.slots, func(p packet) bool { return p.held }) {
			t.Fatalf("wrote %v, and holds %d", r.numbers(), r.window.held)
		}
	})
}
