package admin

import (
	"bytes"
	"io"
	"net/http"

	"weir/internal/protocol/api"
)

// readUpTo reads a body that may be larger than [api.MaxBody]. It refuses one of more than most bytes, and does so
// without reading it if the request states its length.
func readUpTo(r *http.Request, most int64) ([]byte, error) {
	if r.ContentLength > most {
		return nil, tooLarge(most)
	}
	var body blocks
	n, err := io.Copy(&body, io.LimitReader(uploadOf(r), most+1))
	if err != nil {
		return nil, api.BadRequest("the body is incomplete: %w", err)
	}
	if n > most {
		return nil, tooLarge(most)
	}
	return bytes.Join(body, nil), nil
}

func tooLarge(most int64) error {
	return api.Errorf(http.StatusRequestEntityTooLarge, "too_large", "the body has more than %d MiB", most>>20)
}

// blocks collects bytes without moving them, so that a body which turns out too large costs only its limit.
type blocks [][]byte

// Write implements [io.Writer].
func (b *blocks) Write(p []byte) (int, error) {
	const size = 256 << 10
	if len(*b) == 0 || len((*b)[len(*b)-1])+len(p) > size {
		*b = append(*b, make([]byte, 0, size))
	}
	last := &(*b)[len(*b)-1]
	*last = append(*last, p...)
	return len(p), nil
}
