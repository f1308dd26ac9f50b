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
	return readAdmitted(r, most, func(_, _ int64) error { return nil })
}

// admitEvery is after how many bytes a body is judged again.
const admitEvery = 1 << 20

// readAdmitted is readUpTo for a body that admit may refuse too, by its size as far as that is known, and the bytes that
// are read.
func readAdmitted(r *http.Request, most int64, admit func(size, read int64) error) ([]byte, error) {
	var body blocks
	rest := io.LimitReader(uploadOf(r), most+1)
	for read, n := int64(0), int64(admitEvery); ; read += n {
		size := max(r.ContentLength, read)
		if size > most {
			return nil, tooLarge(most)
		}
		if err := admit(size, read); err != nil {
			return nil, err
		}
		if n < admitEvery {
			return bytes.Join(body, nil), nil
		}
		var err error
		if n, err = io.Copy(&body, io.LimitReader(rest, admitEvery)); err != nil {
			return nil, api.BadRequest("the body is incomplete: %w", err)
		}
	}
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
