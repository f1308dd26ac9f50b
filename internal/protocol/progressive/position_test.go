package progressive

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"weir/internal/transport/web"
)

const newsStream = "/live/news/" + Stream

func TestAStreamResumesAtItsByte(t *testing.T) {
	before := [][]string{{"aKb h264"}, {"cde h264"}}
	f := func(sent string, after [][]string, rest string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			resp := (&script{chunks: before}).follow(t, t.Context(), 0)
			AllowResuming(resp, &web.Request{Path: newsStream})
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(web.NewReader(t.Context(), resp.Body, 0), got); string(got) != sent {
				t.Fatalf("%q, %v", got, err)
			}
			resp.Body.View(int64(len(sent))) // as a listener looks for more
			at, err := PositionOf(resp.Resume(int64(len(sent))), newsStream)
			resp.Close()
			if err != nil {
				t.Fatal(err)
			}
			next := &script{chunks: after}
			resp = Resume(t.Context(), next.fetch, at, nil)
			got, err = web.ReadAll(t.Context(), resp.Body, 1000)
			resp.Close()
			if string(got) != rest || err != nil || next.open.Load() != 0 {
				t.Errorf("after %q: %q, %v, with %d chunks open", sent, got, err, next.open.Load())
			}
		})
	}
	same := [][]string{{"aKb"}, {"503", "cde"}, {"f"}, {"410"}}
	f("", same, "Kbcdef")
	f("Kb", same, "cdef")
	f("Kbc", same, "def")
	f("Kbcde", same, "f")
	f("Kbc", [][]string{nil, {"xyz"}, {"f"}, {"410"}}, strings.Repeat("\xff", packetSize-1)+"f")
	f("Kbc", [][]string{nil, {"lost"}, {"f"}, {"410"}}, strings.Repeat("\xff", packetSize-1)+"f")
	f("Kbcde", [][]string{nil, nil, {"f hevc"}}, "")
}

// The routes may have changed with the restart, and the viewer is admitted only to the title that they have requested.
func TestAPositionStaysWithinItsTitle(t *testing.T) {
	for _, position := range []string{`{"path":"/live/sport/hd/weir-1-1.ts"}`, `{"path":"/live/news/hd/weir-whole.mp4"}`,
		`{"path":"/live/news/hd/weir-1-1.ts","offset":-1}`, `[`} {
		if _, err := PositionOf(&web.Request{Position: position}, newsStream); err == nil {
			t.Errorf("it accepts %s", position)
		}
	}
}
