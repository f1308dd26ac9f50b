package assets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"net/http"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	answerWithin = time.Minute // the other origin may have to read a programme's log first
	slowestLink  = 64 << 10    // bytes a second
)

var (
	errGone     = errors.New("the other origin does not have its files either: restore them from a backup, or remove the asset")
	errDamaged  = errors.New("the other origin's disk has damaged it")
	errChecksum = errors.New("the other origin's response does not match its size or checksum")
)

// unreachable is the error of a request that got no whole response: nothing else is worth asking now.
type unreachable struct{ error }

func (u unreachable) Unwrap() error { return u.error }

// A remote is the library of another origin.
type remote struct {
	peer web.Handler
	name string // in its fleet; "": it is the other origin of the pair
}

// get requests a path, and has read read the body, which is expected to have about size bytes.
func (s remote) get(ctx context.Context, path string, size int64, read func(context.Context, *web.Response) error) error {
	within := answerWithin + time.Duration(size/slowestLink)*time.Second
	ctx, cancel := context.WithTimeoutCause(ctx, within, fmt.Errorf("the other origin has not responded within %v", within))
	defer cancel()
	resp, err := s.peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return unreachable{err}
	}
	if resp.Body == nil {
		resp.Body = web.Bytes(nil)
	}
	defer resp.Close()
	switch resp.Status {
	case http.StatusOK:
		return read(ctx, resp)
	case http.StatusGone:
		return errGone
	case http.StatusNoContent:
		return errDamaged
	}
	text, _ := web.ReadAll(ctx, resp.Body, 300) // the status is enough
	return fmt.Errorf("the other origin responds with %d: %q", resp.Status, text)
}

// bytes returns a body of at most limit bytes that has its checksum in the header.
func (s remote) bytes(ctx context.Context, path string, limit int64) (p []byte, err error) {
	err = s.get(ctx, path, 0, func(ctx context.Context, resp *web.Response) error {
		p, err = web.ReadAll(ctx, resp.Body, limit)
		switch {
		case errors.Is(err, web.ErrTooLarge):
			return fmt.Errorf("the other origin's response to %s has more than %d bytes", path, limit)
		case err != nil:
			return unreachable{err}
		case checksum(p) != resp.Get(checksumField):
			return errChecksum
		}
		return nil
	})
	return p, err
}

func (s remote) json(ctx context.Context, path string, v any) error {
	text, err := s.bytes(ctx, path, maxMessage)
	if err == nil && json.Unmarshal(text, v) != nil {
		err = invalid(fmt.Errorf("%s is %s", path, response.Quote(string(text))))
	}
	return err
}

func invalid(err error) error { return fmt.Errorf("the other origin's response is invalid: %w", err) }

// media calls store with the bytes of a segment, which arrive while it runs, if the other origin responds with them.
// If they are not those that were listed, store does not get them all.
func (s remote) media(ctx context.Context, path string, x *listedSegment, store func(iter.Seq[[]byte])) error {
	return s.get(ctx, path, x.Size, func(ctx context.Context, resp *web.Response) (failed error) {
		store(func(yield func([]byte) bool) {
			w := &verifier{left: x.Size, want: x.Sum, yield: yield}
			var err error
			if d, ok := resp.Body.(web.Drainer); ok {
				_, err = d.Drain(ctx, w)
			} else {
				_, err = web.Copy(ctx, w, resp.Body, 0)
			}
			switch {
			case w.stopped: // store knows why
			case w.wrong || err == nil && w.left > 0:
				failed = errChecksum
			case w.left > 0:
				failed = unreachable{err}
			}
		})
		return failed
	})
}

// A verifier passes bytes on, the last only if the checksum of all is right.
type verifier struct {
	left           int64
	sum, want      uint32
	yield          func([]byte) bool
	wrong, stopped bool
}

func (v *verifier) Write(p []byte) (int, error) {
	v.left, v.sum = v.left-int64(len(p)), crc32.Update(v.sum, castagnoli, p)
	v.wrong = v.wrong || v.left < 0 || v.left == 0 && v.sum != v.want
	if v.wrong {
		return 0, errChecksum
	}
	v.stopped = v.stopped || !v.yield(p)
	if v.stopped {
		return 0, io.ErrClosedPipe
	}
	return len(p), nil
}
