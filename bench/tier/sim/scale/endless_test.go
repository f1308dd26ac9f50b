package scale

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// A player learns the variant of each chunk, however the edge divides its bytes.
func TestChunksTellTheirVariant(t *testing.T) {
	d := Deployment{Bitrate: 5e6, Ladder: true}
	w := &world{ladder: d.variants()}
	f := func(folder, key string, want int) {
		t.Helper()
		origin := w.markingChunks(web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, web.String(strings.Repeat("G", 188)), progressive.KeyField, key), nil
		}))
		path := "/live/ch1/" + folder + "/" + progressive.ChunkName(7, 90_000)
		packets, _, err := web.Fetch(t.Context(), origin, &web.Request{Path: path}, maxBody)
		if err != nil || len(packets) != 188 {
			t.Fatalf("%s: %d bytes, %v", path, len(packets), err)
		}
		for _, piece := range []int{1, 5, 188} {
			chunks := chunkReader{body: inPieces{web.Bytes(packets), piece}}
			if got, err := chunks.next(t.Context()); got != want || err != nil || chunks.offset != 188 {
				t.Errorf("%s in pieces of %d: variant %d after %d bytes, %v", path, piece, got, chunks.offset, err)
			}
		}
	}
	f(topName, "0", 0)
	f("480p", "0", 2)
	f("480p", "", pauseChunk)
}

// inPieces shows at most so many bytes of a body at once.
type inPieces struct {
	web.Body
	size int
}

func (b inPieces) View(off int64) ([]byte, web.State) {
	p, state := b.Body.View(off)
	return p[:min(len(p), b.size)], state
}
