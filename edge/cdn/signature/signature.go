// Package signature makes the queries by which a CDN admits a viewer to media.
//
// It promises that a query opens the paths with one prefix until one time, whatever parameters a player adds. Equal
// arguments give equal queries, so all edges list the same URLs.
package signature

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// The kinds of signature.
const (
	CloudFront = "cloudfront"
	Bunny      = "bunny"
	Weir       = "weir" // a token that the recipes in deploy/cdn check
)

// The least lengths of shared secrets, in bytes.
const minBunnyKey, minWeirKey = 8, 32

// A Signer returns the query, without "?", that opens the paths with a prefix until a time. The prefix is a directory
// with its last slash or a whole path, and has to be [Plain].
type Signer func(prefix string, expires time.Time) string

// New returns the Signer for a CDN at a site such as "https://cdn.example.com". Only CloudFront has a keyID. No error
// has a part of the key.
func New(kind, site, key, keyID string) (Signer, error) {
	switch {
	case kind == CloudFront:
		return newCloudFront(site, key, keyID)
	case kind != Bunny && kind != Weir:
		return nil, fmt.Errorf("%.40q is no kind of CDN: allowed are cloudfront, bunny and weir", kind)
	case keyID != "":
		return nil, errors.New("only CloudFront has a key_id: delete it")
	case strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }):
		return nil, errors.New("the key has a blank or a character that is not ASCII: copy it again")
	case kind == Bunny && len(key) < minBunnyKey:
		return nil, errors.New("the key is too short: copy the pull zone's URL token authentication key")
	case kind == Bunny:
		return newBunny(key), nil
	case len(key) < minWeirKey:
		return nil, fmt.Errorf("the key needs at least %d characters: make one with openssl rand -hex 32", minWeirKey)
	}
	return newToken(key), nil
}

// Plain reports whether a path needs no escaping, has no wildcard, and is read alike by all CDNs.
func Plain(path string) bool {
	for i := range len(path) {
		switch c := path[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_', c == '~':
		case (c == '/' || c == '.') && (i == 0 || path[i-1] != '/'):
		default:
			return false
		}
	}
	return strings.HasPrefix(path, "/")
}

// newBunny signs by Bunny's advanced token authentication: the path, the expiry, and the parameters sorted by name.
func newBunny(key string) Signer {
	return func(prefix string, expires time.Time) string {
		signed, sent := "token_ignore_params=true", "token_ignore_params=true"
		if strings.HasSuffix(prefix, "/") { // without this parameter the token is for one file
			signed, sent = signed+"&token_path="+prefix, sent+"&token_path="+url.QueryEscape(prefix)
		}
		until := strconv.FormatInt(expires.Unix(), 10)
		return "token=HS256-" + mac(key, prefix+until+signed) + "&" + sent + "&expires=" + until
	}
}

// newToken makes a viewer's token of weir (RFC 7519) with only the claims that it needs.
func newToken(key string) Signer {
	header := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"HS256"}`))
	return func(prefix string, expires time.Time) string {
		claims := fmt.Appendf(nil, `{"path":["%s"],"exp":%d}`, prefix, expires.Unix())
		signed := header + "." + base64.RawURLEncoding.EncodeToString(claims)
		return "token=" + signed + "." + mac(key, signed)
	}
}

func mac(key, text string) string {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}
