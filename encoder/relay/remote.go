package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/internal/base/backoff"
)

// attempts is how often in a row a request may bring no byte.
const attempts = 3

// A remote reads the file of a relay. Where a response is cut, it requests the rest: servers drop a client that
// pauses, as FFmpeg does on a busy machine.
type remote struct {
	relay *relay
	ctx   context.Context // of FFmpeg's request
	at    int64

	body   io.ReadCloser // from at on; nil: none is open
	cancel context.CancelCauseFunc
}

func (f *remote) Seek(offset int64, whence int) (int64, error) {
	f.drop()
	f.at = offset + [...]int64{io.SeekStart: 0, io.SeekCurrent: f.at, io.SeekEnd: f.relay.size}[whence]
	return f.at, nil
}

func (f *remote) Read(p []byte) (n int, err error) {
	if f.at >= f.relay.size {
		return 0, io.EOF
	}
	for attempt := range attempts {
		if attempt > 1 {
			backoff.Sleep(f.ctx, 200*time.Millisecond)
		}
		n, err = f.read(p)
		if n > 0 {
			f.at += int64(n)
			return n, nil
		}
		f.drop()
		if f.ctx.Err() != nil { // FFmpeg hangs up whenever it seeks
			return 0, f.ctx.Err()
		}
	}
	if err == nil || err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	f.relay.fail(err)
	return 0, err
}

func (f *remote) read(p []byte) (int, error) {
	ctx := f.ctx
	if f.body == nil {
		ctx, f.cancel = context.WithCancelCause(ctx)
	}
	cancel := f.cancel
	defer time.AfterFunc(responseTimeout, func() { cancel(errSilent) }).Stop()
	if f.body == nil {
		res, err := f.relay.get(ctx, fmt.Sprintf("bytes=%d-", f.at))
		if err != nil {
			return 0, err
		}
		f.body = res.Body
		span, size, _ := strings.Cut(res.Header.Get("Content-Range"), "/")
		if res.StatusCode != http.StatusPartialContent || !strings.HasPrefix(span, fmt.Sprintf("bytes %d-", f.at)) || size != fmt.Sprint(f.relay.size) {
			return 0, errors.New("its server responds with another range, or the file has changed")
		}
	}
	return f.body.Read(p)
}

// drop ends the open response.
func (f *remote) drop() {
	if f.cancel != nil {
		f.cancel(nil)
	}
	if f.body != nil {
		_ = f.body.Close()
	}
	f.body, f.cancel = nil, nil
}
