package input

import (
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/redact"
	"weir/internal/transport/dns"
	"weir/internal/transport/rawsocket"
)

const (
	// defaultAgent is FFmpeg's, since many sources admit only players that they know.
	defaultAgent = "Lavf/61.7.100"

	connectTimeout = 10 * time.Second // for the connection, and again for TLS
	headerTimeout  = 20 * time.Second // a source may tune in before it responds
	maxRedirects   = 8
	maxCookies     = 200
)

// Client returns a new client for an input that is read by HTTP. It sends the input's user agent and headers, but its
// password and secret headers only to the input's own server. Only a request's context limits the time for the body.
// Pass its errors through Explain, and call CloseIdleConnections when the input is closed.
func (in *Input) Client() *http.Client {
	if in.rules.Fenced {
		return in.clientWithin(in.fence())
	}
	return in.client()
}

// client is Client for any address.
func (in *Input) client() *http.Client {
	cookies, _ := cookiejar.New(nil) // it never fails
	return &http.Client{
		Jar: &jar{Jar: cookies, known: map[[3]string]bool{}},
		Transport: &transport{settings: in.settings, own: cmp.Or(in.Address(), &url.URL{}), Transport: &http.Transport{
			Proxy: proxy, DialContext: forHTTP(dns.Dial(connectTimeout)), TLSClientConfig: in.tlsConfig(), DisableCompression: true, MaxIdleConns: 16, MaxIdleConnsPerHost: 4,
			TLSHandshakeTimeout: connectTimeout, ResponseHeaderTimeout: headerTimeout, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: maxHeader,
		}},
		CheckRedirect: func(req *http.Request, via []*http.Request) error {
			if len(via) > maxRedirects {
				return fmt.Errorf("the source redirects more than %d times", maxRedirects)
			}
			req.Header.Del("Referer") // net/http would send the URL, with its token, to the next server
			return checkScheme(req.URL)
		},
	}
}

// checkScheme returns why a redirect is not followed.
func checkScheme(to *url.URL) error {
	if kindOf[to.Scheme] != HTTP {
		return fmt.Errorf("the source redirects to %.12s:, and weir follows only to http and https", to.Scheme)
	}
	return nil
}

func (in *Input) tlsConfig() *tls.Config {
	config := &tls.Config{InsecureSkipVerify: !in.verifies(), Renegotiation: tls.RenegotiateOnceAsClient}
	if !in.verifies() { // cameras and old servers have nothing newer
		config.MinVersion = tls.VersionTLS10
		for _, suite := range append(tls.CipherSuites(), tls.InsecureCipherSuites()...) {
			config.CipherSuites = append(config.CipherSuites, suite.ID)
		}
	}
	return config
}

// A transport adds an input's options to each request, also after a redirect.
type transport struct {
	*http.Transport
	settings   settings
	own        *url.URL
	challenged atomic.Bool // the own server has requested the password by Basic authentication
}

// WantsDigest reports whether a server requests Digest authentication, which only FFmpeg speaks.
func WantsDigest(resp *http.Response) bool {
	return resp.StatusCode == http.StatusUnauthorized && containsAny(strings.Join(resp.Header.Values("WWW-Authenticate"), " "), "digest")
}

func isDigest(req *http.Request) bool {
	return strings.HasPrefix(req.Header.Get("Authorization"), "Digest ")
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(given *http.Request) (*http.Response, error) {
	req := given.Clone(given.Context())
	req.URL.RawQuery = escapeTarget(req.URL.RawQuery)
	req.Header.Set("User-Agent", cmp.Or(t.settings.userAgent, defaultAgent))
	req.Header.Set("Accept", cmp.Or(req.Header.Get("Accept"), "*/*"))
	own := isSameServer(t.own, req.URL)
	// A camera that wants Digest keeps its password off the network, so without TLS the server has to ask first.
	logsIn := own && t.own.User != nil && !isDigest(req)
	withheld := logsIn && req.URL.Scheme != "https" && !t.challenged.Load()
	if withheld {
		req.Header.Del("Authorization") // net/http has set it from the URL
	} else if logsIn {
		password, _ := t.own.User.Password()
		req.SetBasicAuth(t.own.User.Username(), password)
	}
	for _, h := range t.settings.headers {
		switch name := http.CanonicalHeaderKey(h.Name); {
		case !own && !isPublic(name):
		case name == "Host":
			req.Host = h.Value
		case name == "Cookie" && req.Header.Get(name) != "":
			req.Header.Set(name, req.Header.Get(name)+"; "+h.Value)
		default:
			req.Header.Set(name, h.Value)
		}
	}
	resp, err := t.Transport.RoundTrip(req)
	if err == nil && withheld && resp.StatusCode == http.StatusUnauthorized && !WantsDigest(resp) {
		_ = resp.Body.Close()
		t.challenged.Store(true)
		return t.RoundTrip(given)
	}
	if err == nil && resp.Header.Get("Location") != "" {
		resp.Header.Set("Location", escapeURL(resp.Header.Get("Location")))
	}
	if err != nil || resp.StatusCode != http.StatusOK || !strings.EqualFold(resp.Header.Get("Content-Encoding"), "gzip") {
		return resp, err
	}
	plain, err := gzip.NewReader(resp.Body) // buckets serve gzipped playlists unasked
	if err != nil {
		_ = resp.Body.Close()
		return nil, err
	}
	resp.ContentLength, resp.Body = -1, struct {
		io.Reader
		io.Closer
	}{plain, resp.Body}
	return resp, nil
}

// isSameServer reports whether a URL is on an input's own server, which may have moved from http to https.
func isSameServer(own, u *url.URL) bool {
	port := func(u *url.URL) string {
		return cmp.Or(u.Port(), usualPorts[u.Scheme])
	}
	return strings.EqualFold(u.Hostname(), own.Hostname()) &&
		(u.Scheme == own.Scheme && port(u) == port(own) || u.Scheme == "https" && port(u) == "443" && port(own) == "80")
}

// proxy follows FFmpeg's rule: http_proxy is for http and https alike, except for the domains in no_proxy.
func proxy(req *http.Request) (*url.URL, error) {
	address := os.Getenv("http_proxy")
	if !strings.HasPrefix(address, "http://") {
		return nil, nil
	}
	for _, domain := range strings.Fields(strings.ReplaceAll(os.Getenv("no_proxy"), ",", " ")) {
		if domain == "*" || strings.HasSuffix("."+req.URL.Hostname(), "."+strings.TrimLeft(domain, "*.")) {
			return nil, nil
		}
	}
	u, err := url.Parse(address)
	if err != nil {
		return nil, errors.New("the environment's http_proxy is no URL")
	}
	return u, nil
}

// dial connects to an address that the input's rules allow.
func (in *Input) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if in.rules.Fenced {
		return in.fence().dial(ctx, network, address)
	}
	return dns.Dial(connectTimeout)(ctx, network, address)
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// forHTTP returns a function that makes the connections of a client with dial.
func forHTTP(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &lenientConn{Conn: rawsocket.Wrap(c)}, nil
	}
}

// A jar keeps a bounded number of cookies.
type jar struct {
	*cookiejar.Jar
	mu    sync.Mutex
	known map[[3]string]bool // by host, path and name
}

// SetCookies implements http.CookieJar.
func (j *jar) SetCookies(u *url.URL, cookies []*http.Cookie) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range cookies {
		key := [3]string{u.Host, cmp.Or(c.Path, u.Path[:strings.LastIndexByte(u.Path, '/')+1]), c.Name}
		if j.known[key] || len(j.known) < maxCookies {
			j.known[key] = true
			j.Jar.SetCookies(u, []*http.Cookie{c})
		}
	}
}

// quotedURL matches a URL or a path with a query in an error.
var quotedURL = regexp.MustCompile(`"[^"]*[/?][^"]*"|\b[a-z]+://\S+`)

// Explain returns an error of the input's Client without URLs and secrets. errors.Is and errors.As still find its cause.
func (in *Input) Explain(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	if e, ok := errors.AsType[*url.Error](err); ok {
		text = strings.Replace(text, e.Error(), e.Err.Error(), 1)
	}
	text = in.hideSecrets([]string{quotedURL.ReplaceAllString(text, hidden)})[0]
	text = redact.Secrets(in.hiddenNames()).Text(text)
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		text += " (the option verify_tls=false accepts any certificate)"
	}
	if in.rules.Fenced && errors.Is(err, ErrPrivate) {
		text += " (weir source set NAME --allow-private allows that)"
	}
	return &explained{text, err}
}

type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.cause }
