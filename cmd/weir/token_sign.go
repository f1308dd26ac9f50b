package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"weir/edge"
	"weir/internal/format/units"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/token"
)

type signCmd struct {
	Key       string        `required:"" placeholder:"FILE" help:"Private key, or HS256 secret."`
	Alg       string        `enum:"ES256,EdDSA,HS256,RS256,PS256,auto" default:"auto" help:"ES256, EdDSA, HS256, RS256, PS256 or auto (by the file)."`
	ID        string        `name:"id" placeholder:"NAME" help:"Name of the key, as the edges know it (default: the file's name)."`
	Path      []string      `required:"" sep:"none" placeholder:"PATH" help:"What the token opens: a path and all below it, as in /live/news/. May be repeated."`
	TTL       time.Duration `name:"ttl" default:"1h" help:"How long the token is valid, as in 4h or 7d."`
	NotBefore time.Duration `placeholder:"DURATION" help:"How long from now it is not valid yet."`
	Issuer    string        `help:"iss, if the edges require one."`
	Audience  []string      `sep:"none" help:"aud, if the edges require one."`
	Subject   string        `help:"sub: the customer it is for."`
	Session   string        `help:"sid: the session it is for, by which it can be revoked."`
	JTI       string        `name:"jti" help:"jti: the token's ID."`
	IP        []string      `name:"ip" sep:"none" placeholder:"ADDR" help:"Valid only from this address or network, as in 192.0.2.0/24. May be repeated."`
	MaxHeight int           `placeholder:"LINES" help:"Open only renditions up to this height, as in 720."`
	MaxRate   string        `name:"max-bitrate" placeholder:"RATE" help:"Open only renditions up to this BANDWIDTH, as in 2.5Mbit/s."`
	Country   []string      `sep:"none" placeholder:"CODE" help:"Valid only in this country, as in DE. May be repeated."`
	Streams   int           `placeholder:"N" help:"Number of concurrent streams that --subject may have."`
	From      time.Time     `placeholder:"TIME" help:"Open nothing from before this time, as in 2026-11-25T20:15:00Z."`
	Until     time.Time     `placeholder:"TIME" help:"Open nothing from after this time."`
	URL       string        `name:"url" placeholder:"URL" help:"Print this URL of an edge with the token in it, instead of the token."`
}

// Help implements kong's HelpProvider.
func (signCmd) Help() string {
	return `Prints a token, for tests, scripts and support.

Examples:
  weir token sign --key k1.pem --path /live/news/ --ttl 4h
  weir token sign --key k1.pem --path /live/news/ --from 2026-11-25T20:15:00Z --until 2026-11-25T22:00:00Z
  weir token sign --key k1.pem --path /live/ --url https://tv.example.com/live/news/index.m3u8`
}

// Run implements the command.
func (c *signCmd) Run(e env) error {
	if c.TTL <= 0 {
		return usageError{fmt.Errorf("--ttl: %s is not positive", c.TTL)}
	}
	k, err := readKey(c.Key, c.ID, c.Alg)
	if err != nil {
		return usageError{err}
	}
	k, replaced := successorOf(k)
	if replaced {
		fmt.Fprintf(e.err, "warning: the key in %s was replaced, so the new one signs this token: weir secret save updates a node's files\n", c.Key)
	}
	now := time.Now()
	claims := token.Claims{ID: c.JTI, Subject: c.Subject, Issuer: c.Issuer, Audience: c.Audience,
		Expires: now.Add(c.TTL), IssuedAt: now, Paths: token.Readings(c.Path), From: c.From, Until: c.Until, Session: c.Session, Streams: c.Streams,
		Most: token.Quality{Height: c.MaxHeight}, Countries: c.Country}
	if claims.Most.Bitrate, err = units.ParseBitRate(cmp.Or(c.MaxRate, "0")); err != nil {
		return usageError{fmt.Errorf("--max-bitrate: %w", err)}
	}
	if claims.Networks, err = token.ParseNetworks(c.IP); err != nil {
		return usageError{fmt.Errorf("--ip: %w", err)}
	}
	if c.NotBefore != 0 {
		claims.NotBefore = now.Add(c.NotBefore)
	}
	raw, err := token.Sign(k, claims)
	if err != nil {
		return usageError{err}
	}
	if c.URL == "" {
		fmt.Fprintln(e.out, raw)
		return nil
	}
	u, err := link(c.URL, raw, claims, now)
	if err != nil {
		return usageError{err}
	}
	fmt.Fprintln(e.out, u)
	return nil
}

// readKey reads a token key. Without an algorithm the content determines it.
func readKey(file, id, alg string) (token.Key, error) {
	f, err := os.Open(file)
	if err != nil {
		return token.Key{}, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, 1<<20))
	if err != nil {
		return token.Key{}, err
	}
	if id == "" {
		id = config.KeyID(file)
	}
	k, err := config.ParseTokenKey(id, strings.TrimSuffix(alg, "auto"), text)
	if err != nil {
		return k, fmt.Errorf("%s: %w", file, err)
	}
	return k, nil
}

// link puts a token into a URL of an edge, and replaces one that is there. It is an error if the token
// can never open that URL, wherever the viewer is.
func link(text, raw string, claims token.Claims, now time.Time) (string, error) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return "", fmt.Errorf("--url: %q is not a URL, as in http://edge1:8090/live/news/index.m3u8", text)
	}
	subPath := cutBeforeToken(u)
	former, by, _, query, err := token.Extract(u.Path, u.RawQuery, "", "")
	if err != nil {
		return "", fmt.Errorf("--url: the token in it: %w: leave it out", err)
	}
	escaped := u.EscapedPath()
	if by == token.Prefix {
		escaped = strings.TrimPrefix(escaped, token.PathPrefix+former)
	}
	if escaped == "" {
		escaped = "/"
	}
	path, err := web.CleanPath(escaped)
	if err != nil {
		return "", fmt.Errorf("--url: edges with tokens refuse paths like %s", escaped)
	}
	refusal := everOpens(claims, path, now)
	prefix := token.PathPrefix + raw
	// What stands before one of weir's own paths is either a proxy's, or part of a path of another origin.
	if at := ownPath.FindStringIndex(escaped); at != nil && at[0] > 0 && by != token.Prefix {
		own, _ := web.CleanPath(escaped[at[0]:]) // it is the end of a valid path
		switch asOwn := everOpens(claims, own, now); {
		case asOwn == nil && refusal == nil: // only the query is right for both
			prefix, query = "", strings.TrimPrefix(query+"&"+token.QueryName+"="+raw, "&")
		case asOwn == nil:
			subPath, escaped, refusal = escaped[:at[0]], escaped[at[0]:], nil
		}
	}
	if refusal != nil {
		return "", refusal
	}
	setEscapedPath(u, subPath+prefix+escaped)
	u.RawQuery = query
	return u.String(), nil
}

// ownPath matches where a path of weir's edge begins.
var ownPath = regexp.MustCompile(`/(live|vod|catalog|play|embed)/|/((playlist|channels)\.m3u|(guide|device)\.xml|(catalog|discover|lineup)\.json)$`)

// cutBeforeToken removes what a proxy has put before the token in the path of a URL, such as "/tv", and returns it.
func cutBeforeToken(u *url.URL) (subPath string) {
	escaped := u.EscapedPath()
	at := strings.Index(escaped, token.PathPrefix+"eyJ") // every JSON Web Token begins so
	if at <= 0 {
		return ""
	}
	setEscapedPath(u, escaped[at:])
	return escaped[:at]
}

func setEscapedPath(u *url.URL, escaped string) {
	u.RawPath = escaped
	u.Path, _ = url.PathUnescape(escaped) // its parts are from EscapedPath
}

// everOpens returns why claims can never open path; nil: they can.
func everOpens(c token.Claims, path string, now time.Time) error {
	c.Networks, c.Countries = nil, nil
	if now.Before(c.NotBefore) {
		now = c.NotBefore
	}
	err := c.Allows(edge.Ask(now, path, netip.Addr{}))
	if errors.Is(err, token.ErrTime) && now.Before(c.From) {
		err = c.Allows(edge.Ask(c.From, path, netip.Addr{}))
	}
	switch {
	case errors.Is(err, token.ErrPath):
		return fmt.Errorf("--url: its path %q is not below --path %s", path, quoted(c.Paths))
	case errors.Is(err, token.ErrExpired):
		return errors.New("--ttl: the token expires before --not-before or --from")
	case errors.Is(err, token.ErrTime):
		return fmt.Errorf("--url: what %q lists is never between --from and --until", path)
	}
	return err
}

func quoted(paths []string) string {
	return strings.Trim(fmt.Sprintf("%q", paths), "[]")
}
