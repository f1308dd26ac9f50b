package tvapp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"io"
	"net/http"
	"net/url"
	"strings"

	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/node/internal/viewers/player"
	"weir/token"
)

const maxResponse = 8 << 20 // bytes

// ParseSite takes the address of a service as an operator types or pastes it. The result has no slash at its end.
func ParseSite(address string) (*url.URL, error) {
	address = strings.TrimSpace(address)
	if !strings.Contains(address, "://") {
		address = "https://" + address
	}
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return nil, errors.New("the address is not like https://tv.example.com")
	}
	_, code, _ := strings.Cut(u.Path, subscriber.LinkPrefix)
	code, _, _ = strings.Cut(code, "/")
	if u.User != nil || u.RawQuery != "" || u.Fragment != "" || subscriber.IsCode(code) || strings.HasPrefix(u.Path, token.PathPrefix) {
		return nil, errors.New("the address has a login, a link or a query, which everybody who installs the app would get: give only the service's address")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(strings.TrimRight(u.Path, "/"), "/play")}, nil
}

// ReadBrand requests from a site what a television will, and returns its brand, and its logo or nil.
func ReadBrand(ctx context.Context, client *http.Client, site *url.URL) (brand viewerapi.Identity, logo image.Image, err error) {
	text, err := get(ctx, client, site.String()+viewerapi.Root+"service")
	if err != nil {
		return brand, nil, fmt.Errorf("%w: give the address at which viewers open the app", err)
	}
	if json.Unmarshal(text, &brand) != nil {
		return brand, nil, fmt.Errorf("%s is not weir: give the address at which viewers open the app", site)
	}
	if _, err := get(ctx, client, site.String()+"/play/icon-48.png"); err != nil {
		return brand, nil, fmt.Errorf("%w: the app needs player.serve, and this host in player.hosts if that is set", err)
	}
	if !strings.HasPrefix(brand.Logo, "/") {
		return brand, nil, nil
	}
	file, err := get(ctx, client, site.String()+brand.Logo)
	if err == nil {
		logo, err = player.DecodeLogo(file)
	}
	if err != nil {
		return brand, nil, fmt.Errorf("read brand.logo: %w", err)
	}
	return brand, logo, nil
}

func get(ctx context.Context, client *http.Client, address string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s has the status %d", address, resp.StatusCode)
	}
	return io.ReadAll(io.LimitReader(resp.Body, maxResponse))
}
