package membership

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
)

// Limits of a request to an origin.
const (
	dialTimeout     = 2 * time.Second
	responseTimeout = 12 * time.Second
	requestTimeout  = 2 * time.Minute
	maxResponse     = 2 * maxSharedBytes
)

var (
	errOtherService = errors.New("it belongs to another service than the one that made the invitation")
	errNotWeir      = errors.New("another program listens there")
)

// A client sends requests to the origins of one service. Only callOne may be used concurrently.
type client struct {
	transport *http.Transport
	service   string                 // the fingerprint of the key that it trusts
	last      string                 // the origin that has responded last
	local     atomic.Pointer[string] // the address from which this machine has connected last
}

func newClient(s *state) (*client, error) {
	config, err := s.OwnKey.Config()
	if err != nil {
		return nil, err
	}
	config.ServerName = s.Service    // an origin shows the key of that name
	config.InsecureSkipVerify = true // no authority vouches for an origin: VerifyConnection decides
	config.VerifyConnection = func(c tls.ConnectionState) error {
		switch tunnel.OtherEnd(&c) {
		case "":
			return errNotWeir
		case s.Service:
			return nil
		}
		return errOtherService
	}
	c := &client{service: s.Service}
	c.transport = &http.Transport{DialContext: c.dial, TLSClientConfig: config, TLSHandshakeTimeout: 2 * dialTimeout,
		ResponseHeaderTimeout: responseTimeout, MaxResponseHeaderBytes: maxRequest, IdleConnTimeout: idleTimeout / 2}
	return c, nil
}

// clientFor returns c, or a new client if that is nil or trusts a key that was replaced.
func clientFor(s *state, c *client) (*client, error) {
	if c != nil && c.service == s.Service {
		return c, nil
	}
	if c != nil {
		c.close()
	}
	return newClient(s)
}

func (c *client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := dns.Dial(dialTimeout)(ctx, network, address)
	if err == nil {
		host, _, _ := net.SplitHostPort(conn.LocalAddr().String())
		c.local.Store(&host)
	}
	return conn, err
}

func (c *client) close() { c.transport.CloseIdleConnections() }

// prefer has the next call begin with the origin that has made an invitation with these addresses.
func (c *client) prefer(via []string) {
	if len(via) > 0 {
		c.last = via[0]
	}
}

// call sends a request to the origins in turn, until one decides it.
func (c *client) call(ctx context.Context, origins []string, path string, request, response any) error {
	failure := errors.New("this machine knows no other origin")
	first := max(slices.Index(origins, c.last), 0)
	for i, origin := range slices.Concat(origins[first:], origins[:first]) {
		err := c.callOne(ctx, origin, path, request, response)
		if err == nil || isRefusal(err) {
			c.last = origin
			return err
		}
		if _, responded := errors.AsType[*api.Error](err); responded || i == 0 {
			failure = err
		}
	}
	return failure
}

// isRefusal reports whether an origin has decided against a request, so that no other needs to be asked.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Status < http.StatusInternalServerError && e.Reason != reasonUnknown
}

// isStranger reports whether an origin has said that it does not list this machine.
func isStranger(err error) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Reason == reasonUnknown && e.Status == http.StatusForbidden
}

func hasReason(err error, reason string) bool {
	e, ok := errors.AsType[*api.Error](err)
	return ok && e.Reason == reason
}

func (c *client) callOne(ctx context.Context, origin, path string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	target := url.URL{Scheme: "https", Host: origin, Path: path}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, target.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	resp, err := c.transport.RoundTrip(req)
	if err != nil {
		return unreachable(origin, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if err != nil {
		return unreachable(origin, err)
	}
	if resp.StatusCode == http.StatusOK {
		return json.Unmarshal(text, response)
	}
	refusal := &api.Error{Status: resp.StatusCode}
	if json.Unmarshal(text, refusal) != nil || refusal.Text == "" {
		return fmt.Errorf("%s responds with %d, and runs another release of weir: install the same on both machines", origin, resp.StatusCode)
	}
	return refusal
}

// unreachable says what to check when a request has had no response.
func unreachable(origin string, err error) error {
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		err = errNotWeir
	}
	if errors.Is(err, errOtherService) || errors.Is(err, errNotWeir) {
		return fmt.Errorf("nothing was sent to %s: %w", origin, err)
	}
	host, port, _ := net.SplitHostPort(origin)
	return fmt.Errorf("port %s of %s is closed or does not respond (%w): check that weir runs there, "+
		"that the firewall lets TCP through, and that this is the right address (weir invite --address)", port, host, err)
}
