package encoder

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// bytesPerSecond is that of [numberedStream].
const bytesPerSecond = 100 * 188

// numberedStream returns a minute of a transport stream with 25 frames a second, whose content depends on the seed.
func numberedStream(seed byte) (all []byte) {
	for i := range 6000 {
		p := bytes.Repeat([]byte{seed, byte(i)}, 94)
		copy(p, []byte{0x47, 1, 0, 0x10 | byte(i&15)})
		if pts := i * 900; i%4 == 0 {
			p[1] |= 0x40
			copy(p[4:], []byte{0, 0, 1, 0xe0, 0, 0, 0x80, 0x80, 5, 0x21, byte(pts >> 22), byte(pts>>14) | 1, byte(pts >> 7), byte(pts<<1) | 1})
		}
		all = append(all, p...)
	}
	return all
}

// A liveBody sends its backlog at once, and the rest in real time.
type liveBody struct {
	rest    []byte
	backlog int
	end     error
	ctx     context.Context // of its request
}

func (b *liveBody) Read(p []byte) (int, error) {
	if b.ctx.Err() != nil {
		return 0, b.ctx.Err()
	}
	if len(b.rest) == 0 {
		return 0, b.end
	}
	n := copy(p[:min(len(p), 1448)], b.rest)
	b.rest, b.backlog = b.rest[n:], b.backlog-n
	if b.backlog < 0 {
		time.Sleep(time.Duration(n) * time.Second / bytesPerSecond)
	}
	return n, nil
}

// A provider hangs up every 20 s. Viewers get each byte once if its backlog has the same bytes. Any other response is left to
// a new reading, which skips nothing.
func TestTheNextResponseContinuesAStream(t *testing.T) {
	const s = bytesPerSecond
	tv, other := numberedStream(1), numberedStream(2)
	live := func(data []byte, backlog int) *liveBody {
		return &liveBody{rest: data, backlog: backlog * s, end: io.EOF}
	}
	first := func() *liveBody { return live(tv[:20*s+77], 6) }
	f := func(what string, want, requests int, responses ...*liveBody) {
		synctest.Test(t, func(t *testing.T) {
			x := &feed{shouldBeLive: true, content: content{since: time.Now()}, journal: journal{log: slog.New(slog.DiscardHandler)}}
			made := 0
			request := func(ctx context.Context) (*opened, error) {
				made++
				if made > len(responses) {
					return nil, errors.New("refused")
				}
				responses[made-1].ctx = ctx
				return &opened{client: &http.Client{Transport: &http.Transport{}}, resp: &http.Response{Body: io.NopCloser(responses[made-1])}}, nil
			}
			o, _ := request(t.Context())
			body := (&reading{feed: x}).continued(t.Context(), o)
			body.request = request
			var got []byte
			err := (&receiver{write: func(p []byte, _ time.Time) { got = append(got, p...) }}).copyFrom(t.Context(), body)
			if err != nil || !bytes.Equal(got, tv[:want]) || made != requests {
				t.Errorf("%s: %d bytes of %d in %d requests, %v", what, len(got), want, made, err)
			}
		})
	}
	reset := live(tv[14*s+5:40*s], 6)
	reset.end = io.ErrUnexpectedEOF
	f("backlogs", 60*s, 4, first(), reset, live(tv[34*s:], 6))
	f("a response that ends at once", 21*s, 2, first(), live(tv[14*s:21*s], 6), live(tv[15*s:], 6))
	f("the same bytes from the start", 20*s+77, 2, first(), live(tv, 30))
	f("the clock restarts", 20*s+77, 2, first(), live(other, 30))
	f("other frames with the same timestamps", 20*s+77, 2, first(), live(other[14*s:], 6))
	f("another end", 20*s+77, 2, first(), live(append(tv[14*s:18*s:18*s], other[18*s:]...), 6))
	f("a hole", 20*s+77, 2, first(), live(tv[22*s:], 6))
	f("the overlap comes in real time", 20*s+77, 2, first(), live(tv[14*s:], 0))
	f("no backlog", 20*s, 1, live(tv[:20*s], 0), live(tv[19*s:], 6))
}
