package encoder

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
)

// The preferred input is back, but its frames take three seconds longer than those on air. Viewers get it all the
// same, after two segments.
func TestAnInputThatComesLaterGetsOnAir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const segment = 2 * time.Second
		nowhere := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, errors.New("nobody is there") })
		out, err := output.New(output.Options{Channel: "c", Ingest: []web.Handler{nowhere}, Segment: segment})
		if err != nil {
			t.Fatal(err)
		}
		c := newChannel(Channel{Name: "c", Segment: segment, Inputs: []input.Input{{Text: "a"}, {Text: "b"}}}, &env{}, out, slog.New(slog.DiscardHandler))
		h := &fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video}}}}
		list := []output.Rendition{{Name: "v", Kind: cmaf.Video}}
		chunk := func(n int) fragment.Chunk {
			return fragment.Chunk{Start: fragment.Zero + time.Duration(n)*segment, Duration: segment, Key: true, Samples: 50}
		}
		began := time.Now()
		onAir := out.Begin(h, list, began, true)
		late := &clock{}
		r := &run{plan: &ladder.Plan{Tracks: make([]ladder.Track, 1)}, feed: c.sources[0].feed, follower: newFollower(h, late, []fragment.Chunk{chunk(0)}), began: began, from: fragment.Zero}
		late.zero = began.Add(-3 * time.Second) // what comes now was taken three seconds ago
		c.current = &run{index: 1, feed: c.sources[1].feed, follower: newFollower(h, &clock{zero: began}, []fragment.Chunk{chunk(0)}), from: fragment.Zero, stream: onAir}
		c.next = r
		for n := range 10 {
			time.Sleep(segment)
			onAir.Write(chunk(n))
			first := chunk(n)
			s, ok := c.air(r, h, list, &first)
			if !ok {
				t.Fatal("it is not wanted any more")
			}
			if s != nil {
				if waited := time.Since(began); waited != 3*segment {
					t.Errorf("it waited for %v", waited)
				}
				return
			}
		}
		t.Error("it never gets on air")
	})
}
