package progressive

import (
	"context"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"weir/internal/transport/web"
)

// A viewer would otherwise see a broken picture, lose the audio, or jump in time.
func TestAStreamSwitchesOnlyWhereAPlayerCanFollow(t *testing.T) {
	const end = 1 << 20
	audio, video := "G\x41\x01"+strings.Repeat(".", 185), "G\x41\x00"+strings.Repeat(".", 185)
	// The other variant has its second chunk later by skew; without a text, it never arrives.
	f := func(text, format string, skew int64, switches bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			s := &script{chunks: [][]string{{"Ka h264,aac"}, {"Kb h264,aac"}, {"410"}}}
			fetch := func(ctx context.Context, p string) (*web.Response, error) {
				if strings.Contains(p, "/hd/") {
					return s.fetch(ctx, p)
				}
				if text == "" {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				body, next := text, ChunkName(3, end)
				if own := ChunkName(2, 2+skew); path.Base(p) != own {
					body, next = "pause", own
				}
				s.open.Add(1)
				return web.NewResponse(http.StatusOK, held{web.String(body), &s.open, false}, NextField, next,
					FormatField, format, KeyField, strconv.Itoa(strings.Index(body, "K"))), nil
			}
			resp, err := OpenSwitching(t.Context(), t.Context(), fetch, Variant{Path: "/live/news/hd/" + ChunkName(1, 1), End: end},
				func(_ context.Context, try func(Variant) bool) {
					try(Variant{Path: "/live/news/sd/" + ChunkName(0, 0)})
				})
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(web.NewReader(t.Context(), resp.Body, 0))
			resp.Close()
			want := "KaKb"
			if switches {
				want = "Ka" + text
			}
			if string(got) != want || err != nil || s.open.Load() != 0 {
				t.Errorf("%q of %s after %d: %q, %v, with %d open chunks", text, format, skew, got, err, s.open.Load())
			}
		})
	}
	f("Kx", "h264,aac", 0, true)
	f("Kx", "h264,aac", 18000, true)
	f(audio+"Kx", "h264,aac", 0, true)
	f(audio+video+"Kx", "h264,aac", 0, false)
	f("x", "h264,aac", 0, false)
	f("Kx", "h264,aac", 90000, false)
	f("Kx", "hevc,aac", 0, false)
	f("Kx", "", 0, false)
	f("", "h264,aac", 0, false)
}
