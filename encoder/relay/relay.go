// Package relay lets FFmpeg read a file of another machine by way of loopback.
//
// It promises that the file's URL and credentials appear in no error and no process list, and that a file which
// could not be read is never taken for one that has ended.
package relay

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

// responseTimeout is how long a source's server may be silent while FFmpeg waits for it.
const responseTimeout = time.Minute

var errSilent = fmt.Errorf("no response for %v", responseTimeout)

// A File is at a server that supports ranges.
type File struct {
	URL    string // of HTTP or HTTPS
	Header http.Header
	Client *http.Client // nil: a default one, for tests
}

// Open starts a relay for one process, and returns its address and the size of the file. stop returns the first
// failure of the file's server.
func (f File) Open(ctx context.Context) (address string, size int64, stop func() error, err error) {
	r, err := startRelay(ctx, &f)
	if err != nil {
		return "", 0, nil, err
	}
	return r.address, r.size, r.close, nil
}

// A relay lets one FFmpeg read a URL by way of loopback. By itself FFmpeg would show the URL and its credentials in
// the process list, accept any certificate, follow redirects, and take a broken connection for the end of the file.
type relay struct {
	src     *File
	client  http.Client
	size    int64
	address string // with a random path
	server  *http.Server
	stopped chan struct{}

	mu  sync.Mutex
	err error // the first failure of the source's server
}

func startRelay(ctx context.Context, src *File) (*relay, error) {
	if u, err := url.Parse(src.URL); err != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("the file has no http or https URL")
	}
	r := &relay{src: src, stopped: make(chan struct{})}
	if src.Client != nil {
		r.client = *src.Client
	}
	r.client.Timeout = 0 // a response lasts as long as its piece
	r.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	if err := r.measure(ctx); err != nil {
		return nil, fmt.Errorf("fetch the file: %w", err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	const path = "/file"
	user := "weir:" + rand.Text()
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+path, onlyFor(user, r.serve))
	r.address = "http://" + user + "@" + l.Addr().String() + path
	r.server = &http.Server{Handler: mux, ReadHeaderTimeout: responseTimeout, MaxHeaderBytes: 8 << 10}
	go func() {
		defer close(r.stopped)
		_ = r.server.Serve(l) // until close
	}()
	return r, nil
}

// onlyFor serves the requests that have a login, for the server or for a proxy. FFmpeg takes only a proxy's from its
// environment, which other users of the machine cannot read.
func onlyFor(user string, serve http.HandlerFunc) http.HandlerFunc {
	login := []byte("Basic " + base64.StdEncoding.EncodeToString([]byte(user)))
	return func(w http.ResponseWriter, req *http.Request) {
		given := cmp.Or(req.Header.Get("Proxy-Authorization"), req.Header.Get("Authorization"))
		if subtle.ConstantTimeCompare([]byte(given), login) != 1 {
			w.Header().Set("Proxy-Authenticate", `Basic realm="weir"`)
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		serve(w, req)
	}
}

// measure requests the size of the file.
func (r *relay) measure(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, responseTimeout, errSilent)
	defer cancel()
	res, err := r.get(ctx, "bytes=0-0")
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusPartialContent {
		return nil // the file is empty
	}
	_, size, _ := strings.Cut(res.Header.Get("Content-Range"), "/")
	if r.size, err = strconv.ParseInt(size, 10, 64); err != nil {
		return errors.New("its server does not state its size")
	}
	return nil
}

// get returns a response with that range, or one that says that the file has no such bytes.
func (r *relay) get(ctx context.Context, byteRange string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.src.URL, nil)
	if err != nil {
		return nil, errors.Unwrap(err) // without the URL
	}
	maps.Copy(req.Header, r.src.Header)
	req.Header.Set("Range", byteRange)
	res, err := r.client.Do(req)
	switch {
	case err != nil:
		return nil, errors.Unwrap(err)
	case res.StatusCode == http.StatusPartialContent, res.StatusCode == http.StatusRequestedRangeNotSatisfiable,
		res.StatusCode == http.StatusOK && res.ContentLength == 0:
		return res, nil
	}
	_ = res.Body.Close()
	return nil, fmt.Errorf("its server responds to a request for a range with %d %s", res.StatusCode, http.StatusText(res.StatusCode))
}

// serve responds to FFmpeg's request for the file from some byte on.
func (r *relay) serve(w http.ResponseWriter, req *http.Request) {
	body := &remote{relay: r, ctx: req.Context()}
	defer body.drop()
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, req, "", time.Time{}, body)
}

func (r *relay) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil {
		r.err = fmt.Errorf("fetch the file: %w", err)
	}
}

// close stops the relay, and returns the first failure of the source's server.
func (r *relay) close() error {
	_ = r.server.Close()
	<-r.stopped
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}
