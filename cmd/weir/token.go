package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"weir/edge"
	"weir/edge/keys"
	"weir/internal/format/textfile"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/token"
)

type tokenCmd struct {
	Keygen  keygenCmd  `cmd:"" help:"Make a key pair: the private key signs tokens, edges get the public key."`
	Sign    signCmd    `cmd:"" help:"Make a token."`
	Verify  verifyCmd  `cmd:"" help:"Show what a token allows, or why an edge refuses it."`
	Explain explainCmd `cmd:"" help:"Explain each part of a token, also without its key."`
	Revoke  revokeCmd  `cmd:"" help:"Revoke tokens on all edges before they expire."`
	Revoked revokedCmd `cmd:"" help:"List revocations."`
}

// shown is a token from the command line, and what it is checked by.
type shown struct {
	Token    string   `arg:"" help:"The token, a URL that contains one, or - to read it from standard input."`
	Config   string   `short:"c" placeholder:"FILE" help:"weir.yaml or edge.yaml: check as that node does."`
	Key      []string `sep:"none" placeholder:"FILE" help:"A key, instead of a config. May be repeated."`
	Alg      string   `enum:"ES256,EdDSA,HS256,RS256,PS256,auto" default:"auto" help:"The keys' algorithm: ES256, EdDSA, HS256, RS256, PS256 or auto (by the file)."`
	ID       string   `name:"id" placeholder:"NAME" help:"Name of the one --key (default: the file's name)."`
	Issuer   []string `sep:"none" help:"Accepted issuers (default: any)."`
	Audience string   `help:"Required audience (default: the token must have none)."`
	Path     string   `placeholder:"PATH" help:"Check a request for this path (default: the URL's)."`
	Client   string   `placeholder:"ADDR" help:"Check a request from this address, for a token that is bound to one."`
	Country  string   `placeholder:"CODE" help:"Check a request from this country (default: the country of --client in the config's tokens.countries_file)."`

	host string // of the URL, once token has read it
}

// keyed reports whether there are keys to check the token by.
func (c *shown) keyed() bool { return c.Config != "" || len(c.Key) > 0 }

// verifier returns what checks a token for a request with that path; "": it is not known.
func (c *shown) verifier(e env, path string) (*token.Verifier, error) {
	o := token.Options{Issuers: c.Issuer, Audience: c.Audience, Memo: 1}
	switch {
	case c.Config != "" && len(c.Key) > 0:
		return nil, errors.New("--config and --key contradict each other: give one")
	case c.Config != "":
		return verifierOf(e, c.Config, c.host, path)
	case len(c.Key) == 0:
		return nil, errors.New("no key to verify the token by: give --config edge.yaml or --key FILE")
	case len(c.Key) > 1 && c.ID != "":
		return nil, errors.New("--id names one key, and there are several: leave it out, and their IDs are the names of the files")
	}
	for _, file := range c.Key {
		k, err := readKey(file, c.ID, c.Alg)
		if err != nil {
			return nil, err
		}
		o.Keys = append(o.Keys, k)
	}
	return token.New(o)
}

// verifierOf returns a verifier with the keys of an edge that are on this machine: of the keys that
// issuers publish these are the copies.
func verifierOf(e env, file, host, path string) (*token.Verifier, error) {
	cfg, _, err := loadEdge(file)
	if err != nil {
		return nil, err
	}
	ledger, err := secrets.OpenLedger(nil, cfg)
	if err != nil {
		fmt.Fprintf(e.err, "warning: keys count as their files have them: %v\n", err)
	} else {
		cfg = ledger.Edge(cfg)
	}
	all := cfg
	cfg = all.For(host, path)
	if !cfg.Tokens.On() && all.AnyTokens() {
		return nil, fmt.Errorf("%s: no route with tokens has this host and path: give the whole URL, as viewers request it", file)
	}
	if !cfg.Tokens.On() {
		return nil, fmt.Errorf("%s: no tokens.keys: this edge serves all viewers and ignores tokens", file)
	}
	o := cfg.Tokens.Options()
	for _, set := range cfg.Tokens.KeySets {
		kept := cmp.Or(set.Copy, all.KeySetFile(set.URL))
		_, published, err := keys.KeySet{Copy: kept}.ReadCopy()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", kept, err)
		}
		for _, k := range published {
			k.Issuer, k.Paths = set.Issuer, set.Paths
			o.Keys = append(o.Keys, k)
		}
	}
	return token.New(o)
}

// token returns the token, and the path to check it for; "": none.
func (c *shown) token(e env) (raw, path string, err error) {
	raw = c.Token
	if raw == "-" {
		text, err := io.ReadAll(io.LimitReader(e.in, 64<<10))
		if err != nil {
			return "", "", err
		}
		raw = string(textfile.UTF8(text)) // PowerShell's > writes UTF-16
	}
	raw = strings.TrimSpace(raw)
	asked := c.Path
	if clean, err := web.CleanPath(asked); err == nil { // as in a URL
		asked = clean
	}
	if !strings.Contains(raw, "/") {
		return raw, asked, nil
	}
	u, err := url.Parse(raw)
	if err != nil {
		return "", "", errors.New("neither a token nor a URL")
	}
	c.host = u.Host
	cutBeforeToken(u)
	raw, _, path, _, err = token.Extract(u.Path, u.RawQuery, "", "")
	if err == nil && raw == "" {
		err = errors.New("the URL contains no token: it belongs before the path, as in /t/TOKEN/live/news/index.m3u8")
	}
	if asked != "" {
		path = asked
	}
	return raw, path, err
}

// revocations is the part of --help that says which revocations count.
const revocations = `Revocations count if the config names the file or directory that has them. Otherwise only the running edges
know them: see weir token revoked.`

// revoked returns token.ErrRevoked if the edge's files say so. Where it cannot know, it says so on e.
func (c *shown) revoked(e env, claims *token.Claims) error {
	why := "there is no config"
	if c.Config != "" {
		cfg, _, err := loadEdge(c.Config)
		if err != nil {
			return usageError{err}
		}
		files := keys.RevocationsOptions{File: func() string { return cfg.Tokens.RevokedFile }, Defaults: cfg.RevokedFiles}
		switch is, err := keys.Revoked(files, claims, time.Now()); {
		case err != nil:
			why = err.Error()
		case is:
			return token.ErrRevoked
		default:
			return nil
		}
	}
	fmt.Fprintf(e.err, "revocations were not checked: %s. weir token revoked lists them\n", why)
	return nil
}

// judge returns why an edge would refuse verified claims. Without a path it checks only what does not
// depend on one.
func (c *shown) judge(claims *token.Claims, path string) error {
	now := time.Now()
	if path == "" {
		if !now.Before(claims.Expires) {
			return token.ErrExpired
		}
		return nil
	}
	var client netip.Addr
	if c.Client != "" {
		var err error
		if client, err = netip.ParseAddr(c.Client); err != nil {
			return usageError{fmt.Errorf("--client: %q is not an address, as in 192.0.2.7", c.Client)}
		}
	}
	ask := edge.Ask(now, path, client)
	if claims.Countries != nil {
		var err error
		if ask.Country, err = c.country(client); err != nil {
			return usageError{err}
		}
	}
	err := claims.Allows(ask)
	switch {
	case errors.Is(err, token.ErrPath) && claims.Paths != nil && !token.Covers(claims.Paths, path):
		return fmt.Errorf("%w: it opens %s, and this is %q", err, quoted(claims.Paths), path)
	case !errors.Is(err, token.ErrCountry):
		return err
	case ask.Country == "":
		return fmt.Errorf("%w: the viewer's country is not known. That needs a public address and tokens.countries_file in edge.yaml, or here --country", err)
	}
	return fmt.Errorf("%w: the viewer is in %s", err, ask.Country)
}

// country returns the country of the client; "": not known.
func (c *shown) country(client netip.Addr) (string, error) {
	if c.Country != "" || c.Config == "" {
		return c.Country, nil
	}
	cfg, _, err := loadEdge(c.Config)
	if err != nil || cfg.Tokens.CountriesFile == "" {
		return "", err
	}
	db, err := config.LoadCountries(cfg.Tokens.CountriesFile)
	if err != nil {
		return "", err
	}
	return db.Of(client), nil
}
