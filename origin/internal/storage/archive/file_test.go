package archive_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/transport/web"
)

// file returns the response for the MPEG-TS in the directory of a span.
func (n *node) file(dir string, header ...string) answer {
	n.w.Helper()
	viewers := func(p *process) web.Handler { return new(progressive.Group).Viewers(p.Viewers()) }
	resp, err := n.serve(context.Background(), &web.Request{Method: "GET", Path: dir + progressive.Stream, Header: web.NewHeader(header...)}, viewers)
	if err != nil {
		n.w.Fatalf("GET %s: %v", dir, err)
	}
	text, _ := web.ReadAll(context.Background(), resp.Body, 1<<30)
	return answer{resp.Status, resp.Header, string(text)}
}

// A player may get its ranges from memory, from the disk and from the bucket, and from any origin.
func TestCatchUpIsTheSameFileWhereverItsSegmentsAre(t *testing.T) {
	tier.Long(t)
	// If these change, so must the constant revision in package muxed: caches would join ranges of both versions.
	for ts, want := range map[bool]uint32{false: 0xd87690e5, true: 0x3be07139} {
		t.Run(fmt.Sprint("MPEG-TS ", ts), func(t *testing.T) {
			inWorld(t, byMinute, func(w *world) {
				a, b := w.pair()
				e := a.encoder(bench.FeedOptions{TS: ts})
				w.run(time.Minute, e)
				dir := w.span(10*time.Second, 50*time.Second)
				first := a.file(dir)
				if v := streamtest.Judge([]byte(first.body)); first.status != http.StatusOK || v.Faults != nil || v.Lasts < 40*time.Second || sum(first.body) != want {
					w.Errorf("%d with the checksum %#x: %+v", first.status, sum(first.body), v)
				}
				same := func(where string, n *node) {
					got := n.file(dir, "Range", "bytes=1000-", "If-Range", first.header.Get("ETag"))
					if got.status != http.StatusPartialContent || got.body != first.body[1000:] {
						w.Errorf("%s: %d with %d bytes of %d", where, got.status, len(got.body), len(first.body))
					}
				}
				same("from the other origin", b)
				w.run(30*time.Second, e)
				a.stop()
				same("after a restart", a.start())
				w.run(4*time.Minute, e)
				same("after it has left the disk", b)
				same("from the bucket alone", w.origin())
			})
		})
	}
}

// The index of each pack has the sizes, so only those indexes and one segment are read.
func TestTheFirstByteOfThreeArchivedHoursReadsOneSegment(t *testing.T) {
	tier.Long(t)
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{Rungs: []bench.Rung{{Path: "a", Source: "lo"}}})
		for range (3*time.Hour + 10*time.Minute) / segment {
			time.Sleep(segment)
			if err := e.Step(w.Context()); err != nil {
				w.Fatal(err)
			}
		}
		stranger := w.origin()
		before := stranger.bucket.Calls(blobtest.Get)
		got := stranger.file(w.span(0, 3*time.Hour), "Range", "bytes=0-187")
		const packs = 3*12 + 1
		if reads := stranger.bucket.Calls(blobtest.Get) - before; got.status != http.StatusPartialContent || !strings.HasPrefix(got.body, "\x47") || reads > packs+2 {
			w.Errorf("%d after %d reads of 1,800 segments in %d packs", got.status, reads, packs)
		}
	})
}

// An origin would hold all of a file that it has from its peer in memory.
func TestAnOriginDoesNotFetchCatchUpFromItsPeer(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		w.run(time.Minute, a.encoder(bench.FeedOptions{}))
		for file, want := range map[string]int{"index.m3u8": http.StatusOK, progressive.Whole: http.StatusNotFound} {
			resp, err := b.serve(w.Context(), &web.Request{Method: "GET", Path: "/peer/v1/view" + w.span(10*time.Second, 50*time.Second) + "a/" + file}, (*process).PeerHandler)
			if err != nil || resp.Status != want {
				w.Errorf("%s for the peer: %+v, %v", file, resp, err)
			}
		}
	})
}
