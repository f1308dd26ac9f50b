package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/dns"
	"weir/internal/transport/hostaddr"
)

// Limits of a client.
const (
	maxResponse = 64 << 20        // a list of 100,000 films
	slow        = 5 * time.Minute // to make an asset of many files
)

// CredentialField is the header field by which a command proves that root or the node's own user runs it.
const CredentialField = "Weir-Pass"

// Options configures a [Client].
type Options struct {
	URL        string        // of a node's admin listener, as in http://127.0.0.1:9180
	Token      string        // of its admin.token_file; "": none is sent
	Credential string        // that the node has handed out on its machine; "": none is sent
	Timeout    time.Duration // of one request, connecting included. 0: 15 s
	Kind       string        // of node, for errors: "origin" or "edge". "": origin
	Refused    string        // the text of the error if the node refuses a request for its token; "": the node's own

	Roots *x509.CertPool // who may sign the certificate of an https listener; nil: the system's CAs

	SubPath bool // URL may have a path, below which a proxy serves the listener
	Private bool // plain HTTP must not cross the internet

	Transport http.RoundTripper // reaches the listener; nil: the network
}

// usualPorts are the default ports of admin listeners.
var usualPorts = map[string]int{"origin": 9180, "edge": 9190}

// A Client makes requests to one node.
type Client struct {
	kind       string
	base       string
	token      string
	credential string
	refused    string
	timeout    time.Duration
	http       http.Client
	pieces     pieces

	confirmed bool
}

// New returns a client. It makes no request yet.
func New(o Options) (*Client, error) {
	kind := cmp.Or(o.Kind, "origin")
	u, err := url.Parse(o.URL)
	switch {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("%q is not the URL of an admin listener: it is http://HOST:PORT, as in http://127.0.0.1:%d", o.URL, usualPorts[kind])
	case strings.Trim(u.Path, "/") != "" && !o.SubPath, strings.Contains(u.Path+"/", "/api/"), u.RawQuery != "" || u.User != nil:
		return nil, fmt.Errorf("%q: leave out everything after the port", u.Redacted())
	}
	base := u.Scheme + "://" + u.Host + strings.TrimRight(u.EscapedPath(), "/")
	c := &Client{base: base, token: o.Token, credential: o.Credential, refused: o.Refused, timeout: o.Timeout, kind: kind}
	c.timeout = cmp.Or(c.timeout, 15*time.Second)
	dial := dns.Dial(5 * time.Second)
	if o.Private && u.Scheme == "http" {
		dial = hostaddr.PrivateOnly(dial)
	}
	c.http.Transport = &http.Transport{ // without a proxy: an admin listener is asked directly
		DialContext:            dial,
		TLSClientConfig:        &tls.Config{RootCAs: o.Roots},
		TLSHandshakeTimeout:    5 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		DisableKeepAlives:      true,
	}
	c.http.Transport = cmp.Or(o.Transport, c.http.Transport)
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return c, nil
}

// URL returns that of the node's admin listener.
func (c *Client) URL() string { return c.base }

// Channels returns all channels, by name.
func (c *Client) Channels(ctx context.Context) ([]Channel, error) {
	var a Channels
	_, err := c.request(ctx, http.MethodGet, ChannelsPath, nil, &a)
	return a.Channels, err
}

// Channel returns one.
func (c *Client) Channel(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodGet, channelPath(name), nil, &a)
	return a, err
}

// End ends a channel, and returns its state.
func (c *Client) End(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/end", nil, &a)
	return a, err
}

// Resume accepts uploads again for a channel that was ended.
func (c *Client) Resume(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/resume", nil, &a)
	return a, err
}

// Switch pins one of a channel's encoders, or unpins it, and returns the channel.
func (c *Client) Switch(ctx context.Context, name string, r SwitchRequest) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/switch", r, &a)
	return a, err
}

// Remove removes a channel.
func (c *Client) Remove(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodDelete, channelPath(name), nil, &a)
	return a, err
}

// ForceRemove removes a channel, and its archive no matter which origin uploaded it.
func (c *Client) ForceRemove(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodDelete, channelPath(name)+"?force=true", nil, &a)
	return a, err
}

// DateRanges returns the date ranges in a channel's playlists.
func (c *Client) DateRanges(ctx context.Context, name string) ([]DateRange, error) {
	var a DateRanges
	_, err := c.request(ctx, http.MethodGet, channelPath(name)+"/dateranges", nil, &a)
	return a.DateRanges, err
}

// AddDateRange adds a date range, or attributes to one that exists; created says which.
func (c *Client) AddDateRange(ctx context.Context, name string, d DateRange) (all DateRange, created bool, err error) {
	status, err := c.request(ctx, http.MethodPost, channelPath(name)+"/dateranges", d, &all)
	return all, status == http.StatusCreated, err
}

// MakeAsset makes one, and returns when it can be played.
func (c *Client) MakeAsset(ctx context.Context, r AssetRequest) (a Asset, err error) {
	_, err = c.request(ctx, http.MethodPost, AssetsPath, r, &a)
	return a, err
}

// RemoveAsset removes an asset or a film.
func (c *Client) RemoveAsset(ctx context.Context, name string) error {
	_, err := c.request(ctx, http.MethodDelete, AssetsPath+"/"+url.PathEscape(name), nil, nil)
	return err
}

// Define has weir encode a channel; d is in the form of the config file. One that it encodes already is changed.
func (c *Client) Define(ctx context.Context, name string, d map[string]any) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPut, channelPath(name)+"/encoder", d, &a)
	return a, err
}

// Start has weir encode a channel again that was stopped.
func (c *Client) Start(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/start", nil, &a)
	return a, err
}

// Stop has weir no longer encode a channel.
func (c *Client) Stop(ctx context.Context, name string) (a Channel, err error) {
	_, err = c.request(ctx, http.MethodPost, channelPath(name)+"/stop", nil, &a)
	return a, err
}

func channelPath(name string) string { return ChannelsPath + "/" + url.PathEscape(name) }

// request makes one request, and decodes the body into response.
func (c *Client) request(ctx context.Context, method, path string, body, response any) (status int, err error) {
	timeout := c.timeout
	if method == http.MethodPost && (path == AssetsPath || path == StoreMovePath) || method == http.MethodPatch && strings.Contains(path, "/subtitles/") {
		timeout = max(timeout, slow)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("no response within %v", timeout))
	defer cancel()
	var send io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return 0, err
		}
		send = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, send)
	if err != nil {
		return 0, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if c.confirmed && method != http.MethodGet {
		Confirm(req.URL)
	}
	return c.send(req, response)
}

// do sends a request with the token.
func (c *Client) do(req *http.Request) (*http.Response, error) {
	req.Header.Set("Accept", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	if c.credential != "" {
		req.Header.Set(CredentialField, c.credential)
	}
	return c.http.Do(req)
}

// refusal returns what to tell a user whose request the node has refused for its token, with that text.
func (c *Client) refusal(req *http.Request, text string) string {
	if c.refused != "" && req.Method == http.MethodGet { // the node may know other ways to read than by a token
		return c.refused + " (the node says: " + text + ")"
	}
	return cmp.Or(c.refused, text)
}

// send sends a request, and decodes the body into response.
func (c *Client) send(req *http.Request, response any) (status int, err error) {
	ctx := req.Context()
	resp, err := c.do(req)
	if err != nil {
		return 0, c.unreachable(ctx, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	switch {
	case err != nil:
		return resp.StatusCode, c.unreachable(ctx, err)
	case len(text) > maxResponse:
		return resp.StatusCode, fmt.Errorf("%s responds with more than %d MiB", c.base, maxResponse>>20)
	case resp.StatusCode == http.StatusNoContent:
		return resp.StatusCode, nil
	case !isJSON(resp.Header.Get("Content-Type")):
		return resp.StatusCode, c.notAnAPI(resp.StatusCode, text)
	case resp.StatusCode/100 != 2:
		seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 20) // nodes send no date
		e := &Error{Status: resp.StatusCode, RetryAfter: time.Duration(seconds) * time.Second}
		if json.Unmarshal(text, e) != nil || e.Text == "" {
			return resp.StatusCode, c.notAnAPI(resp.StatusCode, text)
		}
		if e.Status == http.StatusUnauthorized && e.Reason == "admin_token" {
			e.Text = c.refusal(req, e.Text)
		}
		if e.Reason == "no_such_path" { // a node of the other kind, as a rule
			return resp.StatusCode, fmt.Errorf("%w (is %s the admin listener of an %s?)", e, c.base, c.kind)
		}
		return resp.StatusCode, e
	case response == nil:
		return resp.StatusCode, nil
	}
	if err := json.Unmarshal(text, response); err != nil {
		return resp.StatusCode, fmt.Errorf("%s: unexpected response: %w", c.base, err)
	}
	return resp.StatusCode, nil
}

// unreachable adds the node's URL and what to check.
func (c *Client) unreachable(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	if ue, ok := errors.AsType[*url.Error](err); ok {
		err = ue.Err
	}
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
		return &UnreachableError{fmt.Errorf("%s: %w (name its CA by --admin-ca, or on an edge by admin.origin_ca_file)", c.base, err)}
	}
	return &UnreachableError{fmt.Errorf("%s: %w (is the %s up, and is this its admin.listen?)", c.base, err, c.kind)}
}

// An UnreachableError says that a node did not answer, as while it restarts.
type UnreachableError struct{ error }

// Unwrap returns the cause.
func (e *UnreachableError) Unwrap() error { return e.error }

// ReasonProxyLimit is that of the [Error] by which a client reports a 413 that no node has sent.
const ReasonProxyLimit = "proxy_limit"

func (c *Client) notAnAPI(status int, text []byte) error {
	if status == http.StatusRequestEntityTooLarge {
		return &Error{Status: status, Reason: ReasonProxyLimit,
			Text: "a proxy in front of " + c.base + " refuses a request of this size: raise its limit, which is client_max_body_size in nginx"}
	}
	line, _, _ := strings.Cut(string(text[:min(len(text), 200)]), "\n")
	return fmt.Errorf("%s responds with %d without JSON: %q (is this the admin listener of an %s?)", c.base, status, line, c.kind)
}

func isJSON(contentType string) bool {
	kind, _, err := mime.ParseMediaType(contentType)
	return err == nil && kind == "application/json"
}
