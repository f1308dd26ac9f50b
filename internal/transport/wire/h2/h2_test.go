package h2

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"weir/internal/transport/web"
)

// A peer is a client that writes with x/net's framer and encoder, and the handler of its connection.
type peer struct {
	*http2.Framer
	t     testing.TB
	conn  *Conn
	now   time.Time
	sent  bytes.Buffer // and not yet received
	block bytes.Buffer
	enc   *hpack.Encoder
	next  uint32 // id

	requests  []Request
	left      map[*Stream]int // bytes of each open response; -1: it is not answered
	got       map[uint32][]byte
	malformed int
}

func newPeer(t testing.TB, streams int, settings ...http2.Setting) *peer {
	p := &peer{t: t, now: time.Unix(1e9, 0), next: 1, left: map[*Stream]int{}, got: map[uint32][]byte{}}
	p.conn = NewServer(Options{Streams: streams, MaxHeader: 16 << 10}).NewConn(p)
	p.Framer, p.enc = http2.NewFramer(&p.sent, nil), hpack.NewEncoder(&p.block)
	p.AllowIllegalWrites = true
	p.sent.WriteString(Preface)
	_ = p.WriteSettings(settings...)
	return p
}

func (p *peer) Open(s *Stream, r *Request)       { p.requests, p.left[s] = append(p.requests, *r), -1 }
func (p *peer) Data(s *Stream, b []byte, _ bool) { p.got[s.id] = append(p.got[s.id], b...) }
func (p *peer) Reset(s *Stream)                  { delete(p.left, s) }
func (p *peer) Malformed(string)                 { p.malformed++ }

// ask opens a stream for a GET with more fields: name, value, ...
func (p *peer) ask(path string, last bool, more ...string) uint32 {
	return p.open(last, append([]string{":method", "GET", ":authority", "weir", ":scheme", "https", ":path", path}, more...)...)
}

// open opens a stream with these fields. Like a browser it does not index the path.
func (p *peer) open(last bool, fields ...string) uint32 {
	p.block.Reset()
	for f := range slices.Chunk(fields, 2) {
		_ = p.enc.WriteField(hpack.HeaderField{Name: f[0], Value: f[1], Sensitive: f[0] == ":path"})
	}
	p.next += 2
	_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: p.next - 2, EndStream: last, EndHeaders: true, BlockFragment: p.block.Bytes()})
	return p.next - 2
}

// deliver has the connection receive what was written.
func (p *peer) deliver() *Error {
	defer p.sent.Reset()
	return p.conn.Receive(p.sent.Bytes(), p.now)
}

func (p *peer) mustDeliver() {
	p.t.Helper()
	if err := p.deliver(); err != nil {
		p.t.Fatal(err)
	}
}

// respond opens a stream whose response has a priority and so many bytes.
func (p *peer) respond(priority string, size int) uint32 {
	id := p.ask("/", true)
	p.mustDeliver()
	s := p.conn.stream(id)
	s.Priority, p.left[s] = web.PriorityOf("", priority), size
	p.conn.AppendHeader(nil, s, p.conn.BeginHeader(nil, s, 200), false)
	p.conn.HasData(s)
	return id
}

// send sends one frame of data, and returns its stream and length; 0: none can.
func (p *peer) send() (id uint32, n int) {
	p.conn.AppendControl(nil)
	s := p.conn.Next()
	if s == nil {
		return 0, 0
	}
	id, left := s.id, p.left[s]
	_, n = p.conn.AppendData(nil, s, zeros[:min(left, len(zeros))], left <= len(zeros), maxFrame)
	p.left[s] = left - n
	if left == n {
		delete(p.left, s)
	}
	return id, n
}

var zeros = make([]byte, 2*maxFrame)

// order returns the streams of the next n frames.
func (p *peer) order(n int) (ids []uint32) {
	for range n {
		id, _ := p.send()
		ids = append(ids, id)
	}
	return ids
}

// wide returns a peer whose windows hold nothing up.
func wide(t *testing.T) *peer {
	p := newPeer(t, 128, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
	_ = p.WriteWindowUpdate(0, 1<<30)
	return p
}

// A playlist goes before sound, and that before pictures. Of equals the earlier goes first, unless they are incremental.
func TestStreamsTakeTurns(t *testing.T) {
	f := func(want []uint32, priorities ...string) {
		t.Helper()
		p := wide(t)
		for _, priority := range priorities {
			p.respond(priority, 2*maxFrame)
		}
		if got := p.order(len(want)); !slices.Equal(got, want) {
			t.Errorf("%q: frames of %v, want %v", priorities, got, want)
		}
	}
	f([]uint32{5, 5, 3, 3, 1, 1, 0}, "u=3", "u=2", "u=1")
	f([]uint32{1, 1, 3, 3, 0}, "u=3", "u=3")
	f([]uint32{1, 3, 1, 3, 0}, "u=3,i", "u=3,i")
}

// However much is urgent, what is not comes too; and a stream that has waited for long shares the line with its equals.
func TestNoStreamStarves(t *testing.T) {
	p := wide(t)
	urgent, other, last := p.respond("u=0", 1<<20), p.respond("u=0", 1<<20), p.respond("u=7", 1<<20)
	if got := p.order(2 * spareTurn); !slices.Contains(got, other) || !slices.Contains(got, last) {
		t.Errorf("frames of %v", got)
	}
	p.conn.Hurry(p.conn.stream(other))
	if got, want := p.order(4), []uint32{urgent, other, urgent, other}; !slices.Equal(got, want) {
		t.Errorf("in a hurry: frames of %v, want %v", got, want)
	}
}

// Whatever a client does with its windows it never gets more than they allow, and in the end it gets all.
func TestWindowsAreObeyed(t *testing.T) {
	for seed := range uint64(200) {
		r, p := rand.New(rand.NewPCG(seed, 1)), newPeer(t, 128)
		initial, shared := initialWindow, initialWindow
		window, left := map[uint32]int{}, map[uint32]int{}
		for range 1 + r.IntN(6) {
			size := 1 + r.IntN(200<<10)
			id := p.respond(fmt.Sprintf("u=%d,i=?%d", r.IntN(3), r.IntN(2)), size)
			window[id], left[id] = initial, size
		}
		for len(left) > 0 {
			id, n := p.send()
			if id != 0 {
				if n == 0 || n > min(window[id], shared) {
					t.Fatalf("seed %d: %d bytes into windows of %d and %d", seed, n, window[id], shared)
				}
				window[id], left[id], shared = window[id]-n, left[id]-n, shared-n
				if left[id] == 0 {
					delete(left, id)
				}
			}
			for waiting := range left {
				if id == 0 && shared > 0 && window[waiting] > 0 {
					t.Fatalf("seed %d: stream %d has windows and sends nothing", seed, waiting)
				}
			}
			switch n, id := 1+r.IntN(30000), uint32(1+2*r.IntN(len(window))); r.IntN(6) {
			case 0:
				_ = p.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(n)})
				for id := range window {
					window[id] += n - initial
				}
				initial = n
			case 1, 2:
				_, shared = p.WriteWindowUpdate(0, uint32(n)), shared+n
			default:
				_, window[id] = p.WriteWindowUpdate(id, uint32(n)), window[id]+n
			}
			p.now = p.now.Add(time.Second)
			p.mustDeliver()
		}
	}
}

// Requests come out as they went in: in whatever pieces they arrive, whatever the client does with its table, and
// although the connection rests between them.
func TestRequestsArriveAsSent(t *testing.T) {
	for seed := range uint64(100) {
		r, p := rand.New(rand.NewPCG(seed, 2)), newPeer(t, 128)
		word := func(n int) string {
			const letters = "abcxyzABCXYZ0189-_.%"
			b := make([]byte, n)
			for i := range b {
				b[i] = letters[r.IntN(len(letters))]
			}
			return string(b)
		}
		tokens, values := []string{word(200), word(40), word(5)}, []string{word(900), word(30), word(30), ""}
		for i := range 60 {
			if r.IntN(10) == 0 { // which makes two updates in one header
				p.enc.SetMaxDynamicTableSize(uint32(r.IntN(200)))
				p.enc.SetMaxDynamicTableSize(uint32(200 + r.IntN(3897)))
			}
			token := tokens[i/10%len(tokens)]
			path, name, value := "/t/"+token[:len(token)-r.IntN(3)]+"/"+[]string{word(r.IntN(20)), "a.m3u8", "b.m3u8"}[r.IntN(3)], fmt.Sprint("x-", r.IntN(5)), values[r.IntN(len(values))]
			id := p.ask(path, false, name, value, "cookie", "a=1", "cookie", " b=2 ")
			_ = p.WriteDataPadded(id, true, []byte(token), make([]byte, r.IntN(9)))
			for p.sent.Len() > 0 {
				if err := p.conn.Receive(p.sent.Next(1+r.IntN(300)), p.now); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			got := p.requests[i]
			if got.Target != path || got.Host != "weir" || got.Header.Get(name) != value || got.Header.Get("Cookie") != "a=1; b=2" ||
				got.Header.Len() != 2 || string(p.got[id]) != token || !p.conn.PartialSince().IsZero() {
				t.Fatalf("seed %d, request %d: %+v, want %s with %s: %s", seed, i, got, path, name, value)
			}
			if r.IntN(4) == 0 {
				p.conn.Rest()
			}
		}
	}
}

// A request that differs from the one before it in its path alone is checked as well as any other.
func TestEachOfEqualRequestsIsChecked(t *testing.T) {
	p := newPeer(t, 128)
	for _, path := range []string{"/a", "/b?c", "/b?c\r\n", "", "/" + strings.Repeat("0", 17<<10), "/d"} {
		p.ask(path, true, "range", "bytes=0-")
	}
	p.ask("/d", true, "range", "bytes=1-")
	p.ask("/d", false, "range", "bytes=1-")
	p.mustDeliver()
	var got []string
	for _, r := range p.requests {
		got = append(got, fmt.Sprint(r.Target, r.Header.Get("Range"), " ", r.Complete, r.Err != nil))
	}
	want := []string{"/abytes=0- true false", "/b?cbytes=0- true false", " true true", "/dbytes=0- true false", "/dbytes=1- true false", "/dbytes=1- false false"}
	if !slices.Equal(got, want) || p.malformed != 2 {
		t.Errorf("%q, %d malformed", got, p.malformed)
	}
}

// CONNECT needs no scheme. That does not excuse the next request, which has a path, from having one.
func TestARequestIsNotJudgedByTheOneBefore(t *testing.T) {
	p := newPeer(t, 128)
	for _, path := range []string{"", "/a"} {
		p.open(true, ":method", "CONNECT", ":authority", "weir", ":path", path)
	}
	p.mustDeliver()
	if len(p.requests) != 1 || p.malformed != 1 {
		t.Errorf("%d requests, %d malformed", len(p.requests), p.malformed)
	}
}

// A viewer's token is decoded once, not with each request.
func TestTheBeginningOfPathsIsRemembered(t *testing.T) {
	p, token := newPeer(t, 128), strings.Repeat("eyJhbGciOiJIUzI1NiJ9", 10)
	for _, file := range []string{"/a.m3u8", "/b.m4s"} {
		p.ask("/t/"+token+file, true)
	}
	p.mustDeliver()
	if known := p.conn.table.path.text; len(known) < len(token)-20 || !strings.HasPrefix("/t/"+token, known) {
		t.Errorf("it remembers %q", known)
	}
}

// A client's decoder reads the headers of responses, whatever table it allows, and those that repeat become short.
func TestResponsesUseTheClientsTable(t *testing.T) {
	for seed := range uint64(100) {
		r, p := rand.New(rand.NewPCG(seed, 3)), wide(t)
		dec, size := hpack.NewDecoder(tableSize, nil), uint32(tableSize)
		header := func(want ...hpack.HeaderField) int {
			id := p.ask("/", true)
			p.mustDeliver()
			s := p.conn.stream(id)
			block := p.conn.BeginHeader(nil, s, 404)
			for _, f := range want {
				block = p.conn.AppendRepeated(block, strings.ToUpper(f.Name), f.Value)
			}
			p.conn.AppendHeader(nil, s, block, true)
			var got []hpack.HeaderField
			dec.SetEmitFunc(func(f hpack.HeaderField) { got = append(got, f) })
			if _, err := dec.Write(block); errors.Join(err, dec.Close()) != nil || got[0].Value != "404" || !slices.Equal(got[1:], want) {
				t.Fatalf("seed %d, table of %d: %v, %v; want %v", seed, size, got, err, want)
			}
			return len(block)
		}
		exposed := hpack.HeaderField{Name: "access-control-expose-headers", Value: web.ExposedHeaders}
		if first, second := header(exposed), header(exposed); first < 100 || second != 6 {
			t.Fatalf("a header of %d bytes, and then of %d", first, second)
		}
		for range 100 {
			switch r.IntN(12) {
			case 0:
				size = []uint32{0, 100, 800, 65536}[r.IntN(4)]
				_ = p.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: size})
				dec.SetAllowedMaxDynamicTableSize(size)
			case 1:
				p.conn.Rest()
			}
			header(exposed, hpack.HeaderField{Name: "cache-control", Value: fmt.Sprint("max-age=", r.IntN(40))})
		}
	}
}

// Each flood ends its connection after a bounded number of frames, if no time passes.
func TestFloodsEndTheConnection(t *testing.T) {
	f := func(want Abuse, most int, one func(p *peer)) {
		t.Helper()
		p := newPeer(t, 128)
		for n := 1; n <= most; n++ {
			one(p)
			if err := p.deliver(); err != nil {
				if err.Abuse != want || n < most-2 || len(p.left) > 0 || !p.conn.Failed() {
					t.Errorf("%v after %d, with %d streams left; want too many %s after %d", err, n, len(p.left), want, most)
				}
				return
			}
			p.conn.AppendControl(nil)
		}
		t.Errorf("%s: it goes on after %d", want, most)
	}
	f(TooManyStreams, 3001, func(p *peer) { p.ask("/", true) })
	f(TooManyControls, 1000, func(p *peer) { _ = p.WritePing(false, [8]byte{}) })
	f(TooManyResets, 501, func(p *peer) { _ = p.WriteRSTStream(p.ask("/", true), http2.ErrCodeCancel) })
	f(TooManyResets, 501, func(p *peer) { _ = p.WriteWindowUpdate(p.ask("/", true), 0) }) // the server resets these
	f(TooManyWindowUpdates, 2001, func(p *peer) { _ = p.WriteWindowUpdate(0, 1) })
	for size, most := range map[int]int{0: 37, maxFrame: 5} { // a header without end, in empty frames and in full ones
		f(TooManyContinuations, most, func(p *peer) {
			if p.conn.block == nil {
				_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{0x82}})
			}
			_ = p.WriteContinuation(1, false, make([]byte, size))
		})
	}
}

// A client that pings slowly and never reads does not collect answers without a bound.
func TestUnreadAnswersAreBounded(t *testing.T) {
	p := newPeer(t, 128)
	for range maxControl {
		p.now = p.now.Add(time.Second)
		_ = p.WritePing(false, [8]byte{})
		if p.deliver() != nil {
			return
		}
	}
	t.Errorf("%d bytes wait", len(p.conn.control))
}

// What good clients do is no abuse: a player that seeks wildly, one that reads a long segment in small sips, a CDN
// that has one connection.
func TestFramesOfGoodClientsPass(t *testing.T) {
	f := func(name string, each time.Duration, times int, one func(p *peer)) {
		t.Helper()
		p := wide(t)
		for i := range times {
			p.now, p.requests = p.now.Add(each), nil
			one(p)
			if p.deliver() != nil {
				t.Fatalf("%s: cut after %d", name, i)
			}
		}
	}
	f("fifty requests given up each second", time.Second/50, 30000, func(p *peer) { _ = p.WriteRSTStream(p.ask("/", true), http2.ErrCodeCancel) })
	f("500 Mbit/s in sips of 4 KiB", 256*time.Microsecond, 20000, func(p *peer) {
		id := p.respond("", maxFrame)
		p.send()
		for range 4 {
			_, _ = p.WriteWindowUpdate(0, 4<<10), p.WriteWindowUpdate(id, 4<<10)
		}
	})
	f("20,000 playlists a second", 50*time.Microsecond, 40000, func(p *peer) { p.respond("", 100); p.send() })
}

// Frames of refused uploads that were on their way are no fault of the client, however many were refused.
func TestFramesOfResetStreamsAreIgnored(t *testing.T) {
	p := newPeer(t, 128)
	var ids []uint32
	for range 20 {
		ids = append(ids, p.ask("/", false))
	}
	p.mustDeliver()
	for _, id := range ids {
		p.conn.Abort(p.conn.stream(id), NoError)
	}
	for _, id := range ids {
		_ = p.WriteData(id, false, zeros[:1000])
		_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndStream: true, EndHeaders: true})
	}
	p.mustDeliver()
	if p.malformed > 0 {
		t.Errorf("%d count as malformed", p.malformed)
	}
}

// After GOAWAY open streams go on, new ones reach no handler, and the connection is over with the last.
func TestGoAwayLetsOpenStreamsEnd(t *testing.T) {
	p := wide(t)
	id := p.respond("", 10)
	p.conn.AppendControl(nil)
	p.conn.GoAway()
	f, err := http2.NewFramer(nil, bytes.NewReader(p.conn.AppendControl(nil))).ReadFrame()
	if g, ok := f.(*http2.GoAwayFrame); !ok || g.LastStreamID != id || g.ErrCode != http2.ErrCodeNo {
		t.Fatal(f, err)
	}
	p.ask("/", true)
	p.mustDeliver()
	if len(p.requests) != 1 || p.conn.Over() {
		t.Errorf("%d requests, over: %v", len(p.requests), p.conn.Over())
	}
	p.send()
	if !p.conn.Over() {
		t.Error("it is not over")
	}
}

// Whatever a client sends, the handler gets only what HTTP/1.1 can carry, and the client only whole frames.
func FuzzReceive(f *testing.F) {
	p := newPeer(f, 4)
	p.sent.Reset()
	_ = p.WriteData(p.ask("/t/"+strings.Repeat("token", 9)+"/a?b", false, "content-length", "3", "host", "weir"), true, []byte("abc"))
	id := p.ask("/t/"+strings.Repeat("token", 9)+"/c", false, "te", "trailers")
	_ = p.WriteHeaders(http2.HeadersFrameParam{StreamID: id, EndStream: true, PadLength: 3, Priority: http2.PriorityParam{Weight: 3}})
	_, _, _ = p.WriteContinuation(id, true, nil), p.WriteWindowUpdate(1, 7), p.WriteRSTStream(1, 8)
	_, _ = p.WriteSettings(http2.Setting{ID: 4, Val: 9}, http2.Setting{ID: 1}), p.WritePing(false, [8]byte{})
	f.Add(p.sent.Bytes(), uint8(7))
	f.Fuzz(func(t *testing.T, frames []byte, size uint8) {
		p := newPeer(t, 4)
		p.mustDeliver()
		for piece := range slices.Chunk(frames, 1+int(size)) {
			_ = p.conn.Receive(piece, p.now)
			if size%2 == 0 {
				p.conn.Rest()
			}
		}
		if len(p.left) != len(p.conn.Streams()) || len(p.left) > 4 {
			t.Errorf("the handler has %d streams, the connection %d", len(p.left), len(p.conn.Streams()))
		}
		for _, r := range p.requests {
			for field := range r.Header.All() {
				if !field.Valid() || web.IsHopByHop(field.Name) {
					t.Errorf("field %q", field)
				}
			}
			if _, query, _ := strings.Cut(r.Target, "?"); r.Err == nil && strings.ContainsAny(r.Method+r.Host+query, "\x00\r\n") {
				t.Errorf("request %+v", r)
			}
		}
		for out := http2.NewFramer(nil, bytes.NewReader(p.conn.AppendControl(nil))); ; {
			if _, err := out.ReadFrame(); err == io.EOF {
				return
			} else if err != nil {
				t.Fatal(err)
			}
		}
	})
}
