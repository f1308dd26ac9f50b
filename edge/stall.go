package edge

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/web"
)

// encoderStall is how the body of a 503 begins if the origin gave up waiting because the encoder sent no
// new segment in time.
const encoderStall = "no_new_segment"

// countEncoderStall counts a response with which the origin says that the encoder stalled. A body that is
// passed through can be read only once, by the viewer, and is examined on its way.
func countEncoderStall(resp *web.Response, stalled prometheus.Counter) {
	if resp.Status != http.StatusServiceUnavailable || resp.Body == nil {
		return
	}
	if d, ok := resp.Body.(web.Drainer); ok {
		resp.Body = &unavailableBody{d, stalled}
		return
	}
	if p, _ := resp.Body.View(0); bytes.HasPrefix(p, []byte(encoderStall)) {
		stalled.Inc()
	}
}

// unavailableBody is the body of a 503 that is passed through.
type unavailableBody struct {
	web.Drainer
	stalled prometheus.Counter
}

// Drain implements [web.Drainer].
func (b *unavailableBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	head := &headWriter{Writer: w}
	n, err := b.Drainer.Drain(ctx, head)
	if string(head.first) == encoderStall {
		b.stalled.Inc()
	}
	return n, err
}

// headWriter remembers the first bytes written, as many as encoderStall has.
type headWriter struct {
	io.Writer
	first []byte
}

func (w *headWriter) Write(p []byte) (int, error) {
	w.first = append(w.first, p[:min(len(p), len(encoderStall)-len(w.first))]...)
	return w.Writer.Write(p)
}
