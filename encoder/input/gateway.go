package input

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"weir/internal/format/textfile"
)

const (
	// entryHost stands for the input's URL in FFmpeg's arguments (RFC 6761 section 6.4).
	entryHost = "input.invalid"
	// entryDepth is how many directories that URL has, so that it shows how far a relative URL leads up from it.
	entryDepth = 8

	maxManifest = 32 << 20 // bytes
	maxSecure   = 1000     // servers that one reading reaches by TLS
)

// A gateway is the HTTP proxy of one FFmpeg, and sends its requests with the input's Client. FFmpeg would verify no
// certificate of a segment, and send the secret headers to any server. It sees only http URLs, and the gateway remembers
// which of them stand for https.
type gateway struct {
	in     *Input
	client *http.Client
	note   func(error)
	entry  string // the path that stands for the input's URL

	mu     sync.Mutex
	secure map[string]bool // by host and port
	base   *url.URL        // of the latest manifest
}

// listen opens the one port to which the process may connect.
func (o *Opening) listen() (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open a port for FFmpeg: %w", err)
	}
	o.process.Access.Port = l.Addr().(*net.TCPAddr).AddrPort().Port()
	return l, nil
}

// serveProxy makes h the HTTP proxy of the process. It needs a login, since other users of the machine can connect too.
func (o *Opening) serveProxy(ctx context.Context, h http.Handler) error {
	l, err := o.listen()
	if err != nil {
		return err
	}
	user := "weir:" + rand.Text()
	login := "Basic " + base64.StdEncoding.EncodeToString([]byte(user))
	guarded := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Proxy-Authorization")), []byte(login)) != 1 {
			w.Header().Set("Proxy-Authenticate", `Basic realm="weir"`)
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		h.ServeHTTP(w, r)
	})
	server := &http.Server{Handler: guarded, ReadHeaderTimeout: connectTimeout, BaseContext: func(net.Listener) context.Context { return ctx }}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // until it is closed
	o.closers = append(o.closers, func() {
		_ = server.Close()
		serving.Wait()
	})
	o.process.Env = append(o.process.Env, "http_proxy=http://"+user+"@"+l.Addr().String())
	return nil
}

// openGateway opens an input by HTTP.
func (o *Opening) openGateway(ctx context.Context, in *Input, options []string) ([]string, error) {
	g := &gateway{in: in, client: in.Client(), note: o.note, secure: map[string]bool{}, base: in.Address()}
	g.entry = strings.Repeat("/_", entryDepth) + "/stream" + extension.FindString(path.Base(g.base.Path))
	g.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // FFmpeg resolves URLs against the last one
	if err := o.serveProxy(ctx, g); err != nil {
		return nil, err
	}
	o.closers = append(o.closers, g.client.CloseIdleConnections)
	return append(options, "-i", "http://"+entryHost+g.entry), nil
}

// ServeHTTP implements http.Handler.
func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Hostname() == entryHost {
		g.redirect(w, g.resolve(*r.URL))
		return
	}
	err := g.forward(w, r)
	if r.Context().Err() == nil {
		g.note(g.in.Explain(err))
	}
	if err != nil {
		panic(http.ErrAbortHandler) // FFmpeg must not take a part for the whole
	}
}

// resolve returns the URL that one at entryHost stands for. FFmpeg resolves those of an MPD against its argument, also
// after a redirect.
func (g *gateway) resolve(u url.URL) *url.URL {
	if u.Path == g.entry {
		return g.in.Address()
	}
	rest, up := u.EscapedPath(), entryDepth
	for strings.HasPrefix(rest, "/_/") && up > 0 {
		rest, up = rest[len("/_"):], up-1
	}
	if up < entryDepth {
		rest = strings.Repeat("../", up) + "." + rest
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.base.ResolveReference(&url.URL{Path: unescape(rest), RawPath: rest, RawQuery: u.RawQuery})
}

// redirect sends FFmpeg to a URL. It gets the password for the input's own server, which may request Digest.
func (g *gateway) redirect(w http.ResponseWriter, to *url.URL) {
	if own := g.in.Address(); serverOf(to) == serverOf(own) {
		to.User = own.User
	}
	if to.Scheme == "https" {
		g.downgrade(to)
	}
	w.Header().Set("Location", to.String())
	w.WriteHeader(http.StatusFound)
}

// downgrade makes an https URL one that FFmpeg requests from the gateway. With too many servers it stays, and fails.
func (g *gateway) downgrade(u *url.URL) {
	server := serverOf(u)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.secure[server] || len(g.secure) < maxSecure {
		g.secure[server] = true
		u.Scheme, u.Host = "http", server
	}
}

// target returns the URL that one of FFmpeg's stands for.
func (g *gateway) target(u url.URL) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.secure[serverOf(&u)] {
		u.Scheme, u.Host = "https", serverOf(&u)
	}
	u.Host = strings.TrimSuffix(u.Host, ":"+usualPorts[u.Scheme])
	return u.String()
}

// fetch sends one of FFmpeg's requests.
func (g *gateway) fetch(r *http.Request) (*http.Response, error) {
	req, err := http.NewRequestWithContext(r.Context(), http.MethodGet, g.target(*r.URL), nil)
	if err != nil {
		return nil, err
	}
	if part := r.Header.Get("Range"); part != "" {
		req.Header.Set("Range", part)
	}
	if isDigest(r) {
		req.Header.Set("Authorization", r.Header.Get("Authorization"))
	}
	resp, err := g.client.Do(req)
	if err == nil && resp.StatusCode == http.StatusPartialContent && resp.Header.Get("Content-Encoding") == "gzip" {
		_ = resp.Body.Close()
		req.Header.Del("Range") // the client decompresses only what is whole
		return g.client.Do(req)
	}
	return resp, err
}

// forward gives FFmpeg the source's response to a request.
func (g *gateway) forward(w http.ResponseWriter, r *http.Request) error {
	resp, err := g.fetch(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if to, err := resp.Location(); err == nil && resp.StatusCode/100 == 3 {
		if err := checkScheme(to); err != nil {
			return err
		}
		g.redirect(w, to)
		return nil
	}
	body := bufio.NewReader(resp.Body)
	w.Header()["Content-Type"] = resp.Header["Content-Type"]
	if start, _ := body.Peek(body.Size()); resp.StatusCode/100 == 2 && isManifest(start) { // an error returns with the next read
		return g.sendManifest(w, body, resp.Request.URL)
	}
	for _, name := range []string{"Content-Range", "Accept-Ranges", "Www-Authenticate"} {
		w.Header()[name] = resp.Header[name]
	}
	if resp.ContentLength >= 0 {
		w.Header().Set("Content-Length", strconv.FormatInt(resp.ContentLength, 10))
	}
	w.WriteHeader(resp.StatusCode)
	_, err = io.Copy(flushing{w}, body)
	return err
}

// isManifest reports whether the start of a body is that of an HLS playlist or an MPD.
func isManifest(start []byte) bool {
	start = bytes.TrimSpace(textfile.UTF8(start))
	return bytes.HasPrefix(start, []byte("#EXTM3U")) || bytes.HasPrefix(start, []byte("<")) && bytes.Contains(start, []byte("MPD"))
}

// secureURL matches the start of a URL in a manifest that is https, or has the manifest's scheme. It matches none in a query.
var secureURL = regexp.MustCompile(`(?i)(^|[\s"'>\[])(https:)?//([^\s"'<>/?#]+)`)

// sendManifest passes on a manifest without https URLs. FFmpeg has no TLS, so it cannot open one that is missed.
func (g *gateway) sendManifest(w http.ResponseWriter, body io.Reader, from *url.URL) error {
	g.mu.Lock()
	g.base = from
	g.mu.Unlock()
	text, err := io.ReadAll(io.LimitReader(body, maxManifest+1))
	if err != nil {
		return err
	}
	if len(text) > maxManifest {
		return fmt.Errorf("the source's manifest has more than %d MiB", maxManifest>>20)
	}
	text = secureURL.ReplaceAllFunc(text, func(found []byte) []byte {
		m := secureURL.FindSubmatch(found)
		u, err := url.Parse("https://" + string(m[3]))
		if err != nil || len(m[2]) == 0 && from.Scheme != "https" {
			return found
		}
		g.downgrade(u)
		return fmt.Append(nil, string(m[1]), u.String())
	})
	w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	_, err = w.Write(text)
	return err
}

// flushing passes on each write at once.
type flushing struct{ w http.ResponseWriter }

func (f flushing) Write(p []byte) (int, error) {
	n, err := f.w.Write(p)
	if err != nil {
		return n, err
	}
	return n, http.NewResponseController(f.w).Flush()
}
