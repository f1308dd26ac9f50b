package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"weir/encoder/input"
)

const (
	maxFetched    = 4 << 20
	fetchWithin   = 20 * time.Second // and again for its turn
	fetchesOfHost = 4                // at once
	userAgent     = "Mozilla/5.0 (compatible; weir)"
)

var (
	errNoTurn = errors.New("too many images are being fetched")
	errFailed = errors.New("the image cannot be fetched")
	errBadURL = errors.New("it is no http or https URL")
)

// fetch returns the checked image of a source.
func (s *Store) fetch(ctx context.Context, from Source) ([]byte, error) {
	address, _ := input.Cut(from.URL) // a list may not choose header fields
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errBadURL
	}
	lane := s.poolOf(from).laneOf(from.URL)
	select {
	case lane.admitted <- struct{}{}:
		defer func() { <-lane.admitted }()
	default:
		return nil, errNoTurn
	}
	select {
	case lane.running <- struct{}{}:
		defer func() { <-lane.running }()
	case <-time.After(fetchWithin):
		return nil, errNoTurn
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if !from.Foreign { // the operator has chosen the host, but not where that redirects to
		from.Host = u.Host
	}
	var rules input.Rules
	if from.Foreign && s.opts.Rules != nil {
		rules = s.opts.Rules(from.URL)
	}
	rules.Fenced, rules.Own = true, from.Host
	ended := lane.begin()
	file, err := download(ctx, u, rules)
	ended()
	if err != nil {
		return nil, err
	}
	checked, err := s.check(file)
	if err != nil && len(file) > 0 && !strings.HasPrefix(http.DetectContentType(file), "text/html") { // else the host has a fault
		return nil, unfitError{err}
	}
	return checked, err
}

// download returns the body at a URL.
func download(ctx context.Context, u *url.URL, rules input.Rules) ([]byte, error) {
	in, err := input.Parse(u.String())
	if err != nil {
		return nil, errBadURL
	}
	rules.Options = input.Join(rules.Options, input.Option{Name: input.UserAgent, Value: userAgent}) // the first one counts
	in = in.Under(rules)
	ctx, cancel := context.WithTimeoutCause(ctx, fetchWithin, fmt.Errorf("it takes more than %s", fetchWithin))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.URL(), nil)
	if err != nil {
		return nil, errBadURL
	}
	req.Header.Set("Accept", "image/png, image/jpeg, image/webp, image/gif")
	client := in.Client()
	defer client.CloseIdleConnections()
	resp, err := client.Do(req)
	if err != nil {
		return nil, in.Explain(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the server responds with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	file, err := io.ReadAll(io.LimitReader(resp.Body, maxFetched+1))
	if len(file) > maxFetched {
		return nil, unfitError{fmt.Errorf("it has more than %d MiB", maxFetched>>20)}
	}
	return file, in.Explain(err)
}
