package s3

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/transport/dns"
)

const (
	// maxConnections is how many requests run at a time. Others wait, for the timeout at most.
	// Slow viewers of films can hold 512, and uploads must not wait for them.
	maxConnections = 1024
	// maxAnswer bounds answers that are no objects. A page of the longest keys has 3 MB.
	maxAnswer = 16 << 20
)

var (
	errStalled  = errors.New("no progress")
	errNotS3    = errors.New("not an answer of S3")
	errTooLarge = errors.New("the server's answer is too large")
)

// A transport ends requests that make no progress, and notes the server's clock and whether it keeps versions.
type transport struct {
	next    http.RoundTripper
	close   func()
	timeout time.Duration
	ahead   atomic.Int64 // of this machine's clock over the server's at the last answer, in nanoseconds

	versioned atomic.Bool // a DELETE only hides an object
}

func newTransport(roots *x509.CertPool, timeout time.Duration) *transport {
	t := &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            dns.Dial(2 * timeout), // these two outlive the request that began them
		TLSHandshakeTimeout:    2 * timeout,
		TLSClientConfig:        &tls.Config{RootCAs: roots},
		MaxConnsPerHost:        maxConnections,
		MaxIdleConnsPerHost:    64,
		IdleConnTimeout:        15 * time.Second, // Amazon closes them after about 20 s
		MaxResponseHeaderBytes: 64 << 10,
		DisableCompression:     true,
	}
	return &transport{next: t, close: t.CloseIdleConnections, timeout: timeout}
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(req.Context())
	stalled := func() { cancel(errStalled) }
	watchdog := time.AfterFunc(t.timeout, stalled)
	var answered atomic.Bool
	defer func() { answered.Store(true); watchdog.Stop() }()
	req = req.WithContext(ctx)
	if req.Body != nil {
		req.Body = requestBody{req.Body, func() {
			if !answered.Load() {
				watchdog.Reset(t.timeout)
			}
		}}
	}
	res, err := t.next.RoundTrip(req)
	if err != nil {
		defer cancel(nil)
		return nil, causeOf(ctx, err)
	}
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		t.ahead.Store(int64(time.Since(date)))
	}
	if req.Method == http.MethodDelete && req.URL.RawQuery == "" && strings.EqualFold(res.Header.Get("X-Amz-Delete-Marker"), "true") {
		t.versioned.Store(res.Header.Get("X-Amz-Version-Id") != "null") // with suspended versioning the marker replaces the object
	}
	object := req.Method == http.MethodGet && req.URL.RawQuery == "" && res.StatusCode < http.StatusMultipleChoices
	if req.Method == http.MethodGet && !object && res.StatusCode == http.StatusOK && strings.HasPrefix(res.Header.Get("Content-Type"), "text/html") {
		defer cancel(nil)
		return nil, errors.Join(errNotS3, res.Body.Close()) // minio-go could take the page for an empty list
	}
	body := &responseBody{ReadCloser: res.Body, ctx: ctx, cancel: cancel, timeout: t.timeout, bounded: !object, watchdog: time.AfterFunc(t.timeout, stalled)}
	body.watchdog.Stop()
	res.Body = body
	return res, nil
}

// causeOf returns errStalled if that is why a request failed with err.
func causeOf(ctx context.Context, err error) error {
	if context.Cause(ctx) == errStalled {
		return errStalled
	}
	return err
}

// A requestBody reports that the connection takes more bytes.
type requestBody struct {
	io.ReadCloser
	progress func()
}

func (b requestBody) Read(p []byte) (int, error) {
	b.progress()
	return b.ReadCloser.Read(p)
}

// A responseBody limits the time of each Read. The reader may take as long as it likes between them.
type responseBody struct {
	io.ReadCloser
	ctx      context.Context
	cancel   context.CancelCauseFunc
	watchdog *time.Timer
	timeout  time.Duration
	bounded  bool // by maxAnswer
	read     int64
}

func (b *responseBody) Read(p []byte) (int, error) {
	if b.bounded && b.read > maxAnswer {
		return 0, errTooLarge
	}
	b.watchdog.Reset(b.timeout)
	n, err := b.ReadCloser.Read(p)
	b.watchdog.Stop()
	b.read += int64(n)
	if err != nil && err != io.EOF {
		err = causeOf(b.ctx, err)
	}
	return n, err
}

func (b *responseBody) Close() error {
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}
