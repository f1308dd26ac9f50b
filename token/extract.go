package token

import (
	"cmp"
	"fmt"
	"iter"
	"net/url"
	"strings"
)

// Where a request may carry a token.
const (
	PathPrefix = "/t/"        // "/t/{token}/live/…": relative URIs inherit it
	QueryName  = "token"      // "?token={token}"
	CookieName = "weir_token" // "Cookie: weir_token={token}"

	// SignedName is the name that RFC 9246 uses (section 2): "/a;URISigningPackage={token}",
	// "?URISigningPackage={token}", or a cookie of that name.
	SignedName = "URISigningPackage"
)

// A Carrier is the part of a request that brought a token.
type Carrier uint8

// The carriers, in the order in which they are read.
const (
	None Carrier = iota
	Prefix
	Query
	SignedPath
	SignedQuery
	Authorization
	Cookie
)

// String returns the carrier's name in logs and metrics.
func (c Carrier) String() string {
	return [...]string{"none", "prefix", "query", "signed_path", "signed_query", "authorization", "cookie"}[c]
}

// Extract returns the first token of a request, and the path and query without any token, so that
// nothing that identifies a viewer gets into cache keys or upstream requests. Both are clean even
// if there is an error.
//
// Path is decoded and normalised; query is as sent, without "?"; cookieHeader has all Cookie
// fields, joined; authorization is the Authorization field. The order is prefix, query, those of
// RFC 9246, Authorization, cookie; [Tokens] returns the others as well. A path with two tokens, or
// a carrier that has only an empty one, is ErrMalformed, and so is a query whose parameter name is
// percent-encoded to look different. Schemes other than Bearer are ignored.
func Extract(path, query, cookieHeader, authorization string) (raw string, c Carrier, cleanPath, cleanQuery string, err error) {
	fromPath, cleanPath, errPath := cutPrefix(path)
	var fromQuery, signedPath, signedQuery string
	var errQuery, errSigned, errSignedQuery error
	if query != "" {
		fromQuery, cleanQuery, errQuery = cutQuery(query)
		signedQuery, cleanQuery, errSignedQuery = cutSigned(cleanQuery, '&')
	}
	if strings.IndexByte(cleanPath, '=') >= 0 {
		signedPath, cleanPath, errSigned = cutSignedPath(cleanPath)
	}
	switch {
	case fromPath != "" || errPath != nil:
		return fromPath, Prefix, cleanPath, cleanQuery, errPath
	case fromQuery != "" || errQuery != nil:
		return fromQuery, Query, cleanPath, cleanQuery, errQuery
	case signedPath != "" || errSigned != nil:
		return signedPath, SignedPath, cleanPath, cleanQuery, errSigned
	case signedQuery != "" || errSignedQuery != nil:
		return signedQuery, SignedQuery, cleanPath, cleanQuery, errSignedQuery
	case authorization == "" && cookieHeader == "":
		return "", None, cleanPath, cleanQuery, nil
	}
	raw, c, err = fromHeader(cookieHeader, authorization)
	return raw, c, cleanPath, cleanQuery, err
}

// fromHeader returns the token of a request whose URL has none.
func fromHeader(cookieHeader, authorization string) (string, Carrier, error) {
	if raw, err := bearer(authorization); raw != "" || err != nil {
		return raw, Authorization, err
	}
	if raw, err := cookie(cookieHeader); raw != "" || err != nil {
		return raw, Cookie, err
	}
	return "", None, nil
}

// Tokens yields all tokens of a request in the order of Extract: an old token in a URL does not
// invalidate a good one in a cookie. There are none if the URI is ambiguous.
func Tokens(path, query, cookieHeader, authorization string) iter.Seq2[string, Carrier] {
	return func(yield func(string, Carrier) bool) {
		prefix, path, errPath := cutPrefix(path)
		signedPath, _, errSigned := cutSignedPath(path)
		signedQuery, _, errSignedQuery := cutSigned(query, '&')
		_, _, errQuery := cutQuery(query)
		if errPath != nil || errSigned != nil || errSignedQuery != nil || errQuery == errDisguised || prefix != "" && !yield(prefix, Prefix) {
			return
		}
		for pair := range strings.SplitSeq(query, "&") {
			if name, value, _ := strings.Cut(pair, "="); name == QueryName {
				value = unescape(value)
				if value != "" && !yield(value, Query) {
					return
				}
			}
		}
		auth, _ := bearer(authorization)
		if signedPath != "" && !yield(signedPath, SignedPath) || signedQuery != "" && !yield(signedQuery, SignedQuery) || auth != "" && !yield(auth, Authorization) {
			return
		}
		for _, name := range [...]string{SignedName, CookieName} {
			for value := range cookies(cookieHeader, name) {
				if value != "" && !yield(value, Cookie) {
					return
				}
			}
		}
	}
}

// unescape removes what was added to a token in a URL or cookie: percent-encoding, which it does
// not need, and a trailing blank or line break from a file or shell.
func unescape(value string) string {
	if strings.IndexByte(value, '%') >= 0 {
		if plain, err := url.PathUnescape(value); err == nil {
			value = plain
		}
	}
	if value == "" || isTokenByte(value[0]) && isTokenByte(value[len(value)-1]) {
		return value
	}
	return strings.Trim(value, " \t\r\n+") // forms write a blank as "+"
}

// cutPrefix removes a token from the beginning of a path. A second one would get into cache keys,
// so it is removed as well and refused.
func cutPrefix(path string) (raw, clean string, err error) {
	clean = path
	for n := 0; strings.HasPrefix(clean, PathPrefix); n++ {
		tok, _, whole := strings.Cut(clean[len(PathPrefix):], "/")
		if n > 0 || !whole || tok == "" {
			err = ErrMalformed
		}
		raw, clean = tok, clean[len(PathPrefix)+len(tok):]
		if !whole {
			clean = "/"
		}
	}
	if err != nil {
		raw = ""
	}
	return raw, clean, err
}

// cutQuery removes the token parameters from a query, and returns the first token.
func cutQuery(query string) (raw, clean string, err error) {
	if !mentions(query) {
		return "", query, nil
	}
	kept := make([]byte, 0, len(query))
	for rest, more := query, true; more; {
		var pair string
		pair, rest, more = strings.Cut(rest, "&")
		name, value, _ := strings.Cut(pair, "=")
		switch decoded, bad := url.QueryUnescape(name); {
		case bad != nil || decoded != QueryName && (decoded != SignedName || name == SignedName):
			if len(kept) > 0 {
				kept = append(kept, '&')
			}
			kept = append(kept, pair...)
		case name != QueryName:
			err = errDisguised
		case raw == "": // otherwise the playlist's URI had it already, and the player added it again
			raw = unescape(value)
			if raw == "" {
				err = cmp.Or(err, ErrMalformed)
			}
		}
	}
	if err == errDisguised {
		return "", string(kept), err
	}
	if raw != "" {
		err = nil
	}
	return raw, string(kept), err
}

// errDisguised is the error for a parameter name that some parsers would take for ours.
var errDisguised = fmt.Errorf("%w: the name of the parameter is percent-encoded", ErrMalformed)

// cutSignedPath removes the token of RFC 9246 from a path.
func cutSignedPath(path string) (raw, clean string, err error) {
	raw, clean, err = cutSigned(path, ';')
	if err != nil || raw != "" && (!plain(clean) || strings.HasPrefix(clean, PathPrefix)) {
		return "", "/", ErrMalformed // the token concealed another path
	}
	return raw, clean, nil
}

// cutSigned removes the token of RFC 9246 from a path (before is ';') or a query ('&'), with the
// separator before it, or after it if more attributes follow (section 2.1.15). After an error
// everything from there on is removed.
func cutSigned(s string, before byte) (raw, clean string, err error) {
	const mark = SignedName + "="
	i := strings.Index(s, mark)
	if i < 0 {
		return "", s, nil
	}
	j := i + len(mark)
	for j < len(s) && (isTokenByte(s[j]) || before == '&' && (s[j] == '%' || s[j] == '+')) { // a path is decoded
		j++
	}
	raw = s[i+len(mark) : j]
	if before == '&' {
		raw = unescape(raw)
	}
	head, rest := s[:max(0, i-1)], s[j:]
	if raw == "" || i == 0 && before == ';' || i > 0 && s[i-1] != before || strings.Contains(rest, mark) {
		return "", head, ErrMalformed
	}
	switch {
	case rest != "" && rest[0] == before:
		clean = s[:i] + rest[1:]
	case before == ';' && strings.HasSuffix(head, "/"): // it was a segment by itself
		clean = head + strings.TrimPrefix(rest, "/")
	default:
		clean = head + rest
	}
	return raw, clean, nil
}

func isTokenByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.'
}

// mentions reports whether a query can contain a token at all. Most do not, and are not changed.
func mentions(query string) bool {
	return query != "" && (strings.Contains(query, QueryName) || strings.IndexByte(query, '%') >= 0)
}

// bearer reads an Authorization field (RFC 6750 section 2.1). Several fields joined with a comma
// are refused as malformed.
func bearer(field string) (string, error) {
	scheme, rest, _ := cutAny(field, " \t")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", nil
	}
	rest = strings.Trim(rest, " \t")
	if rest == "" {
		return "", ErrMalformed
	}
	return rest, nil
}

// cookie returns the token in our cookie, or in that of RFC 9246 if that comes first.
func cookie(field string) (string, error) {
	if raw := renewedToken(field); raw != "" {
		return raw, nil
	}
	var err error
	for value := range cookies(field, CookieName) {
		if value != "" {
			return value, nil
		}
		err = ErrMalformed
	}
	return "", err
}

// renewedToken returns the token that an earlier response has set (RFC 9246 section 3.1), from all
// Cookie fields, joined.
func renewedToken(cookieHeader string) string {
	for value := range cookies(cookieHeader, SignedName) {
		if value != "" {
			return value
		}
	}
	return ""
}

// cookies yields the values of all cookies called name (RFC 6265 section 4.2.1), less quotes. There may
// be several for paths or domains that contain one another: "cookies with longer paths are listed
// before cookies with shorter paths" (section 5.4). Fields that were joined with a comma, as other
// headers are, read like one.
func cookies(field, name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !strings.Contains(field, name) {
			return
		}
		for rest, more := field, true; more; {
			var pair string
			pair, rest, more = cutAny(rest, ";,")
			n, value, _ := strings.Cut(strings.Trim(pair, " \t"), "=")
			if n == name && !yield(unescape(strings.Trim(value, `"`))) {
				return
			}
		}
	}
}

func cutAny(s, seps string) (before, after string, found bool) {
	if i := strings.IndexAny(s, seps); i >= 0 {
		return s[:i], s[i+1:], true
	}
	return s, "", false
}
