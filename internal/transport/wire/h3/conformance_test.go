package h3

import (
	"context"
	"os"
	"testing"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/wiretest"
)

// Viewers cannot tell HTTP/3 from the other protocols. What is left out is about the syntax of HTTP/1.1,
// or more than quic-go's client does: TestLargeHeadersAre431 and TestInterimResponsesAreBounded ask that.
func TestConforms(t *testing.T) {
	t.Parallel()
	wiretest.Run(t, func(t *testing.T, h web.Handler) (string, func()) {
		s := start(t, Options{Handler: ordered(t, h), Limits: Limits{HeaderTimeout: soon,
			MaxHeader: wiretest.MaxHeader, MaxBody: wiretest.MaxBody, MinSendRate: wiretest.MinSendRate, WriteStall: wiretest.WriteStall}})
		return "h3://" + s.addr, s.stop
	}, "Smuggling", "HTTP10GetsAGrowingBodyWithItsLength", "HTTP10GetsAnEndlessBodyAsItGrows", "InterimAnswersAreForHTTP11", "OversizeHeaderIs431", "HeaderWithoutEndIsCut", "HeaderOfManyFieldsIs431",
		"InterimAnswersAreBounded")
}

// ordered tells the race detector that a request comes after what its test did before, and its response
// after what h did. The detector infers that from the system calls read and write, which carry TCP, but
// not from sendmsg and recvmmsg, which carry QUIC.
func ordered(t *testing.T, h web.Handler) web.HandlerFunc {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = r.Close(), w.Close() })
	pass := func() {
		_, _ = w.Write([]byte{0})
		_, _ = r.Read(make([]byte, 1))
	}
	return func(ctx context.Context, req *web.Request) (*web.Response, error) {
		pass()
		defer pass()
		return h.Serve(ctx, req)
	}
}
