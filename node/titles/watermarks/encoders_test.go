package watermarks

import (
	"context"
	"net/http"
	"testing"

	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// An encoder marks its channels while one origin of a pair is away.
func TestAnEncoderAsksEachOriginForThePictureKey(t *testing.T) {
	want := watermark.PictureKey{1, 2}
	responds := func(status int, body []byte) web.Handler {
		return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(status, web.Bytes(body)), nil
		})
	}
	away, odd, good := responds(http.StatusBadGateway, nil), responds(http.StatusOK, []byte("short")), responds(http.StatusOK, want[:])
	if got, err := PictureKeyOf([]web.Handler{away, odd, good})(t.Context()); got != want || err != nil {
		t.Errorf("got %x: %v", got, err)
	}
	if _, err := PictureKeyOf([]web.Handler{odd})(t.Context()); err == nil {
		t.Error("five bytes are taken for a key")
	}
}
