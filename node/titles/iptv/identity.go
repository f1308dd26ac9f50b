package iptv

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"weir/encoder/input"
	"weir/internal/protocol/api"
)

// Address returns an input without its options.
func Address(text string) string {
	if strings.Contains(text, "|") { // Cut is slow
		text, _ = input.Cut(text)
	}
	return text
}

// address returns the URL of an input, which is empty if it has none.
func address(text string) *url.URL {
	if u, err := url.Parse(Address(text)); err == nil {
		return u
	}
	in, _ := input.Parse(text) // it is slower, and takes more
	return cmp.Or(in.Address(), &url.URL{})
}

// Host returns the name or the address in an input's URL, or "".
func Host(text string) string { return strings.ToLower(address(text).Hostname()) }

// credential matches the parameters of a URL that change while its stream stays.
var credential = regexp.MustCompile(`(?i)^(t|e|st|ts|sid|mac|md5|hdn\w+|policy)=|^[^=]*(token|auth|sig|expir|time|session|secret|hash|user|pass)[^=]*=`)

// locator returns what says in an entry's URL which stream it is, without what may be a token or a login.
func locator(e api.Entry) string {
	u := address(e.Input)
	if u.Host == "" {
		return ""
	}
	if id := streamID(u); id != "" {
		return u.Host + " " + id
	}
	query := slices.DeleteFunc(strings.Split(u.RawQuery, "&"), credential.MatchString)
	return u.Host + u.Path + "?" + strings.Join(query, "&")
}

// SameButForLogin reports whether two inputs name one stream in one format, perhaps with different tokens or logins.
func SameButForLogin(a, b string) bool {
	return locator(api.Entry{Input: a}) == locator(api.Entry{Input: b}) && path.Ext(address(a).Path) == path.Ext(address(b).Path)
}

// streamID returns the digits of the ID in the URL of an Xtream server's stream, or "".
func streamID(u *url.URL) string {
	if m := xtreamPath.FindStringSubmatch(u.EscapedPath()); m != nil && (m[1] != "" || m[3] != ".m3u8") {
		return m[2]
	}
	return ""
}

// Marks returns texts of which an entry keeps at least one when its title, its URL's path or its host changes. Another
// provider's entry of the same title has none of them.
func Marks(e api.Entry) []string {
	u := address(e.Input)
	return []string{cmp.Or(locator(e), e.Input), u.Host + "\n" + e.Title, u.RequestURI() + "\n" + e.Title}
}

// later matches the +1 of a channel that repeats another. Lists often give it the ID of that, and no shift.
var later = regexp.MustCompile(`\+\d+`)

// guideKey returns what two entries with the same programmes have in common, or "".
func guideKey(e api.Entry) string {
	if e.GuideID == "" {
		return ""
	}
	return strings.ToLower(e.GuideID) + " " + e.GuideShift.Duration().String() + later.FindString(e.Title)
}

// titleKey returns a title without case, spaces and punctuation.
func titleKey(e api.Entry) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '+' {
			return unicode.ToLower(r)
		}
		return -1
	}, e.Title)
}

// quality matches what a title says of its stream, and not of its station. Public lists add the last two.
var quality = regexp.MustCompile(`(?i)\b(sd|[fu]?hd|4k|hevc|h\.?26[45]|\d{3,4}[pi]|geo-blocked|not 24/7)\b`)

// stationKey is titleKey without words such as HD.
func stationKey(e api.Entry) string {
	return titleKey(api.Entry{Title: quality.ReplaceAllString(e.Title, "")})
}

// MatchBackups returns, for each entry, the channel of another provider that shows the same, or "". earlier has the
// entries that those channels were given last time.
func MatchBackups(entries []api.Entry, channels, earlier map[string]api.Entry) []string {
	m := newMatching(entries)
	m.byKey(channels, func(e api.Entry) string { return guideKey(e) + "\n" + titleKey(e) })
	alike := func(e, c api.Entry) bool { return areAlike(wordsOf(e.Title), wordsOf(c.Title)) }
	m.byKeyIf(channels, guideKey, alike)
	m.byKey(channels, titleKey)
	m.byKey(channels, stationKey)
	m.byKeyIf(channels, guideKey, func(e, _ api.Entry) bool { return strings.ContainsFunc(e.GuideID, unicode.IsLetter) }) // each partner has its own 101
	m.byKey(earlier, func(e api.Entry) string { return guideKey(e) + "\n" + titleKey(e) })
	m.byKeyIf(earlier, func(e api.Entry) string { return cmp.Or(locator(e), e.Input) }, alike) // the URL alone may be another station's by now
	return m.names
}
