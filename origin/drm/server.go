package drm

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/origin/drm/internal/cpix"
)

// The IDs of the DRM systems.
const (
	Widevine  = cpix.Widevine
	PlayReady = cpix.PlayReady
	FairPlay  = cpix.FairPlay
)

// A Server is a DRM vendor's key server, which speaks SPEKE 2.0.
type Server struct {
	URL           *url.URL
	Header, Value string         // the field that authenticates weir; Value "": there is none
	Roots         *x509.CertPool // nil: the system's
	Timeout       time.Duration
	ContentPrefix string
	Systems       []string

	Licenses            map[string]string // the URLs for players, by system
	FairPlayCertificate string            // likewise

	dial func(ctx context.Context, network, addr string) (net.Conn, error) // of tests; nil: by the system
}

// digest changes with the settings that call for other keys. It is "" for a nil Server. Like the header field, the
// URL's query may be a credential: it stays out of the records, and a new one changes no key.
func (s *Server) digest() string {
	if s == nil {
		return ""
	}
	address, _, _ := strings.Cut(s.URL.String(), "?")
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", address, s.ContentPrefix, slices.Sorted(slices.Values(s.Systems))))
	return fmt.Sprintf("%x", sum[:8])
}

// request returns the keys for which weir proposes these IDs. period is 0 for keys that do not rotate.
func (s *Server) request(ctx context.Context, t stream, period int64, keys []media.Protection) ([]*media.Key, error) {
	r := cpix.Request{ContentID: s.ContentPrefix + strings.ReplaceAll(t.title[1:], "/", "-"), Period: period, Keys: keys,
		Systems: slices.DeleteFunc(slices.Sorted(slices.Values(s.Systems)), func(id string) bool { return id == FairPlay && t.scheme != media.CBCS })}
	if len(r.Systems) == 0 {
		return nil, fmt.Errorf("key %s: FairPlay needs cbcs, and drm.key_server.systems has no other system", keys[0].KeyID.UUID())
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	document, err := s.post(ctx, r.Document())
	if err != nil && ctx.Err() == context.DeadlineExceeded {
		err = fmt.Errorf("no complete response within %v (drm.key_server.timeout)", s.Timeout)
	}
	if err != nil {
		return nil, fmt.Errorf("key %s: %w", keys[0].KeyID.UUID(), err)
	}
	return r.Read(document)
}

func (s *Server) post(ctx context.Context, document []byte) ([]byte, error) {
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: s.URL.Scheme, Host: s.URL.Host}, MaxBody: cpix.MaxResponse,
		Dial: s.dial, DialTimeout: s.Timeout, TLS: &tls.Config{RootCAs: s.Roots, MinVersion: tls.VersionTLS12}})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	req := &web.Request{Method: http.MethodPost, Path: "/" + strings.TrimPrefix(s.URL.Path, "/"), Body: bytes.NewReader(document), Header: web.NewHeader(
		"Content-Type", "application/xml", "Content-Length", strconv.Itoa(len(document)), "Accept-Encoding", "identity",
		"X-Speke-Version", "2.0", "User-Agent", "weir")}
	req.Sent, req.Query = s.URL.RawPath, s.URL.RawQuery
	if s.Value != "" {
		req.Header.Set(s.Header, s.Value)
	}
	resp, err := c.Serve(ctx, req)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return nil, s.refusal(ctx, resp)
	}
	return web.ReadAll(ctx, resp.Body, cpix.MaxResponse)
}

// announce adds the URLs that players need to a key's signalling.
func (s *Server) announce(key *media.Key) {
	for i := 0; s != nil && i < len(key.Systems); i++ {
		system := &key.Systems[i]
		system.LicenseURL = s.Licenses[system.ID]
		if system.ID == FairPlay {
			system.CertificateURL = s.FairPlayCertificate
		}
	}
}
