package config

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/edge/cdn/signature"
	"weir/internal/protocol/rights"
)

// CDN is what an edge may assume of the caches in front of it, and the CDNs that send media in its place.
type CDN struct {
	ChecksViewers bool          `yaml:"checks_viewers" live:"true"`
	Providers     []CDNProvider `yaml:"providers" live:"true"`                // in order of preference
	Currency      string        `yaml:"currency" kind:"currency" live:"true"` // of their prices
}

// A CDNProvider is a CDN that admits viewers to segments by signed URLs.
type CDNProvider struct {
	Name         string   `yaml:"name" kind:"name"`
	Kind         string   `yaml:"kind" enum:"cloudfront,bunny,weir"`
	Host         string   `yaml:"host" kind:"cdnhost"` // as in https://cdn.example.com, once it is loaded
	Key          string   `yaml:"key" kind:"cdnkey"`
	KeyID        string   `yaml:"key_id" kind:"keyid" optional:"true"`
	PullKey      []string `yaml:"pull_key" kind:"pullkey" words:"true"`
	Use          string   `yaml:"use" enum:"overflow,always,off" optional:"true"` // "" is CDNOverflow
	Countries    []string `yaml:"countries" kind:"name" words:"true" optional:"true"`
	MonthlyLimit Size     `yaml:"monthly_limit" min:"0B" max:"1048576TiB" optional:"true"`
	Price        string   `yaml:"price" kind:"price" optional:"true"` // of a GB, as a decimal number; "": not known
}

// The values of CDNProvider.Use.
const (
	CDNOverflow = "overflow"
	CDNAlways   = "always"
	CDNOff      = "off"
)

// Masked stands for a secret of a CDN wherever that is shown.
const Masked = "***"

const (
	maxCDNs                = 8
	minPullKey, maxPullKey = 16, 256

	cdnHostExample  = "a host name or a URL without a path, as in cdn.example.com"
	priceExample    = "the price of a GB without its currency, as in 0.008"
	currencyExample = "the code of a currency, as in USD or EUR"
)

var (
	pricePattern    = regexp.MustCompile(`^\d{1,6}(\.\d{1,9})?$`)
	currencyPattern = regexp.MustCompile(`^[A-Z]{3}$`)
)

// Prices returns what a GB of 10^9 bytes costs at each CDN that has a price.
func (c *CDN) Prices() map[string]float64 {
	all := map[string]float64{}
	for _, p := range c.Providers {
		if price, err := strconv.ParseFloat(p.Price, 64); err == nil { // else it has none
			all[p.Name] = price
		}
	}
	return all
}

func checkPrice(s string) error {
	if !pricePattern.MatchString(s) {
		return errorf("must be %s", priceExample)
	}
	return nil
}

func currencyCode(s string) (string, error) {
	s = strings.ToUpper(trimPasted(s))
	if !currencyPattern.MatchString(s) {
		return "", errorf("must be %s", currencyExample)
	}
	return s, nil
}

// CountryCodes returns the countries of a checked entry in upper case; nil: it is for all viewers.
func (p *CDNProvider) CountryCodes() []string {
	codes, _ := rights.ParseCountries(p.Countries) // they have been checked
	return codes
}

// cdnHost returns the scheme, host and port of a CDN. Its errors echo nothing, since a key may have been pasted here.
func cdnHost(s string) (string, error) {
	s = trimPasted(s)
	if !strings.Contains(s, "://") {
		s = "https://" + s
	}
	u, err := url.Parse(s)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", errorf("must be %s", cdnHostExample)
	}
	if u.User != nil || strings.Trim(u.Path, "/") != "" || strings.ContainsAny(s, "?#") {
		return "", errorf("has a path, a query or a user: it must be %s", cdnHostExample)
	}
	site, ok := originOf(u)
	if !ok || len(site) > maxPublic || u.Port() == "0" || strings.Contains(site, "*") {
		return "", errorf("must be %s, of at most %d bytes", cdnHostExample, maxPublic)
	}
	return site, nil
}

// pasted keeps a text without what editors and clipboards add to it.
func pasted(s string) (string, error) {
	return strings.ReplaceAll(trimPasted(s), "\r\n", "\n"), nil
}

// cdnCalled returns how problems name an entry.
func cdnCalled(name string, i int) string {
	if checkName(name) != nil {
		return fmt.Sprintf("CDN %d", i+1)
	}
	return "CDN " + name
}

func (c *Edge) checkCDNs(s *source) {
	all := c.CDN.Providers
	s.checkCDNEntries(CDNsKey, all)
	for i, p := range all {
		key, called := item(CDNsKey, i), cdnCalled(p.Name, i)
		if own := c.keyWithHost(p.Host); own != "" {
			s.badf(key+".host", "%s: host is that of %s, where viewers log in: give the CDN a name of its own, such as cdn.example.com", called, own)
		}
		switch {
		case p.Use == CDNOff:
		case len(p.Countries) > 0 && c.Tokens.CountriesFile == "":
			s.badf(key+".countries", "%s: countries need a database of addresses: give tokens.countries_file", called)
		case c.Query == QueryAll:
			s.badf(key, "%s contradicts query: all, with which each signature would be another object in the cache: set query to hls", called)
		case !c.Playlists.Read:
			s.badf(key, "%s contradicts playlists.read false: players learn of it from the playlists", called)
		case c.CDN.ChecksViewers:
			s.badf(key, "%s contradicts cdn.checks_viewers, which is for a CDN in front of the whole edge: set that to false", called)
		}
	}
}

// keyWithHost returns the key by which viewers reach the edge itself at the host of a site; "": they do not.
func (c *Edge) keyWithHost(site string) string {
	_, host, _ := strings.Cut(site, "://")
	public, err := url.Parse(c.PublicURL)
	switch {
	case host == "":
		return ""
	case host == c.Domain.Name || slices.Contains(c.TLS.ACME.Names, host):
		return "the service's domain"
	case err == nil && host == public.Host:
		return "public_url"
	}
	return ""
}

// checkCDNEntries checks what depends on no other key.
func (s *source) checkCDNEntries(key string, all []CDNProvider) {
	if len(all) > maxCDNs {
		s.badf(key, "has %d CDNs: at most %d are allowed", len(all), maxCDNs)
		return
	}
	for i, p := range all {
		at := item(key, i)
		if slices.ContainsFunc(s.bad, func(b Problem) bool { return strings.HasPrefix(b.Key, at) }) {
			continue // a field that could not be read would seem to be missing
		}
		if slices.ContainsFunc(all[:i], func(other CDNProvider) bool { return p.Name != "" && other.Name == p.Name }) {
			s.badf(at+".name", "%s is given twice: give each entry a name of its own", cdnCalled(p.Name, i))
		}
		if err := cmp.Or(p.checkRequired(), p.checkKey(), p.checkPullKeys(), p.checkCountries()); err != nil {
			s.badf(at, "%s: %v", cdnCalled(p.Name, i), err)
		}
	}
}

func (p *CDNProvider) checkRequired() error {
	switch {
	case p.Name == "":
		return errorf("name is missing: choose one, such as main")
	case p.Kind == "":
		return errorf("kind is missing: allowed are cloudfront, bunny and weir")
	case p.Host == "":
		return errorf("host is missing: give %s", cdnHostExample)
	case p.Key == "":
		return errorf("key is missing: give the key with which weir signs its URLs")
	case len(p.PullKey) == 0:
		return errorf("pull_key is missing: make one with openssl rand -hex 32")
	case p.Key == Masked || slices.Contains(p.PullKey, Masked):
		return errorf("key or pull_key has %s in the place of its secret: give the secret", Masked)
	}
	return nil
}

func (p *CDNProvider) checkKey() error {
	_, err := signature.New(p.Kind, p.Host, p.Key, p.KeyID)
	return err
}

func (p *CDNProvider) checkPullKeys() error {
	if len(p.PullKey) > 2 {
		return errorf("pull_key has %d keys: allowed is one, or two while it is replaced", len(p.PullKey))
	}
	for _, key := range p.PullKey {
		switch {
		case strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' || r == ',' }):
			return errorf("pull_key has a blank, a comma or a character that is not ASCII: give only the header's value, or two as [NEW, FORMER]")
		case len(key) < minPullKey || len(key) > maxPullKey:
			return errorf("pull_key needs %d to %d characters: make one with openssl rand -hex 32", minPullKey, maxPullKey)
		case key == p.Key:
			return errorf("pull_key is the same as key, and travels in each request of the CDN: make another with openssl rand -hex 32")
		}
	}
	return nil
}

func (p *CDNProvider) checkCountries() error {
	if _, err := rights.ParseCountries(p.Countries); err != nil {
		return errorf("countries: %w", err)
	}
	return nil
}
