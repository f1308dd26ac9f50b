package edge

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/edge/audience"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/token"
)

// The edge of newWatermarkCase has these segments.
const unmarkedSegment, markedSegment = 1, 2

// newWatermarkCase returns the edge of [BenchmarkAdmission], and the prefixes of its viewers by their kind.
func newWatermarkCase(t testing.TB, viewers int) (*Edge, map[string][]string) {
	r, m := newRegister(t), newMarker()
	m.from.Store(markedSegment)
	src, _, sign := signerOf(t)
	e := newEdge(t, Options{Tokens: src, Subscribers: r.Copy, Plays: streams.NewPlays(1<<20, 1), Streams: streams.NewByAddress(1 << 20),
		Audience: audience.New(audience.Options{})}, m)
	readDirectories(t, e)
	for e.router.defaultRoute.origins.CodeKey() == nil {
		time.Sleep(time.Millisecond)
	}
	var all []subscriber.Subscriber
	var tokens []string
	for i := range viewers {
		c := token.Claims{Subject: fmt.Sprint("customer", i), IssuedAt: time.Now(), Expires: time.Now().Add(time.Hour), Paths: []string{"/live/"}}
		all, tokens = append(all, subscriber.Subscriber{Name: c.Subject}), append(tokens, "/t/"+sign(c))
	}
	return e, map[string][]string{"token": tokens, "subscriber": r.put(all...)}
}

// warmRequests returns each viewer's request for a segment, which they have made once.
func warmRequests(t testing.TB, e *Edge, prefixes []string, segment int64) (all []*web.Request) {
	for i, prefix := range prefixes {
		all = append(all, newRequest("GET", prefix+hdSegment(segment), "User-Agent", fmt.Sprint(strings.Repeat("Mozilla/5.0 ", 8), i)))
		ask(t, e, all[i])
	}
	return all
}

func hitAtOnce(t testing.TB, e *Edge, req *web.Request) {
	req.Came = time.Now()
	resp, ok := atOnce(e, req)
	if !ok || resp.Status != 200 {
		t.Fatal(resp)
	}
	resp.Body.Close()
}

// Variant B costs its key, and nothing else allocates.
func TestAWatermarkedHitMakesLittleGarbage(t *testing.T) {
	e, kinds := newWatermarkCase(t, 8)
	for kind, prefixes := range kinds {
		unmarked := warmRequests(t, e, prefixes, unmarkedSegment)
		for i, req := range warmRequests(t, e, prefixes, markedSegment) {
			most := testing.AllocsPerRun(50, func() { hitAtOnce(t, e, unmarked[i]) }) + 1
			if n := testing.AllocsPerRun(50, func() { hitAtOnce(t, e, req) }); n > most {
				t.Errorf("%s: %v allocations a hit, at most %v", kind, n, most)
			}
		}
	}
}

// BenchmarkWatermarks compares hits on a watermarked segment, half of them in variant B, with those on an unmarked one.
func BenchmarkWatermarks(b *testing.B) {
	for _, viewers := range []int{20, 10_000} {
		e, kinds := newWatermarkCase(b, viewers)
		for _, kind := range []string{"token", "subscriber"} {
			requests := [2][]*web.Request{warmRequests(b, e, kinds[kind], unmarkedSegment), warmRequests(b, e, kinds[kind], markedSegment)}
			b.Run(fmt.Sprint(kind, "/viewers=", viewers), func(b *testing.B) {
				compareInTurns(b, func(marked, i int) { hitAtOnce(b, e, requests[marked][i%viewers]) })
			})
			b.Run(fmt.Sprint(kind, "/viewers=", viewers, "/sockets"), func(b *testing.B) {
				send := overSocket(b, e)
				compareInTurns(b, func(marked, i int) { send(requests[marked][i%viewers]) })
			})
		}
	}
}

// compareInTurns times short rounds of unmarked and marked hits, and reports their medians. A busy machine slows both alike.
func compareInTurns(b *testing.B, hit func(marked, i int)) {
	const round = 100
	var took [2][]time.Duration
	for i := 0; b.Loop(); {
		for marked := range took {
			began := time.Now()
			for range round {
				hit(marked, i)
				i++
			}
			took[marked] = append(took[marked], time.Since(began))
		}
	}
	median := func(all []time.Duration) float64 {
		return float64(slices.Sorted(slices.Values(all))[len(all)/2]) / round
	}
	b.ReportMetric(median(took[0]), "ns/unmarked")
	b.ReportMetric(median(took[1]), "ns/marked")
	b.ReportMetric(median(took[1])/median(took[0]), "ratio")
}

// overSocket returns a function that sends a request through a listener, and reads its response.
func overSocket(b *testing.B, e *Edge) func(*web.Request) {
	f, err := wire.NewFast(wire.FastOptions{Handler: e, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	go func() { _ = f.Serve(ln) }()
	b.Cleanup(func() { _ = f.Shutdown(context.Background()) })
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { conn.Close() })
	in := bufio.NewReader(conn)
	return func(req *web.Request) {
		_, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: edge\r\nUser-Agent: %s\r\n\r\n", req.Path, req.Header.Get("User-Agent"))
		var line []byte
		if err == nil {
			line, err = in.ReadSlice('\n')
		}
		if err != nil || string(line) != "HTTP/1.1 200 OK\r\n" {
			b.Fatalf("%q: %v", line, err)
		}
		_, _ = in.Discard(in.Buffered()) // a response this small comes at once, or the next status line is wrong
	}
}
