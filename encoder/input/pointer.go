package input

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/textfile"
)

// A pointer file is a .pls or an .m3u that names the servers of one stream, as radio stations publish them.

// MaxPointer is how many bytes a pointer file has at most.
const MaxPointer = 64 << 10

// maxServers is how many entries of a pointer file are tried.
const maxServers = 16

// ErrChannels is the error for a list whose entries are different channels.
var ErrChannels = errors.New("the server sends a list of channels, and no stream: weir channel import adds them")

var (
	pointerStart = regexp.MustCompile(`(?i)^\s*(?:#EXT|(?:[#;].*[\r\n]\s*)*(?:\[playlist\]|\[reference\]|[a-z]+://))`)
	numberedURL  = regexp.MustCompile(`(?i)^(?:file|ref)(\d{1,9})\s*=\s*(.+)`)
	// serverNote matches what the titles of one station's servers differ in.
	serverNote = regexp.MustCompile(`(?i)\(.*?\)|\[.*?\]|#\d+|\b(main|primary|secondary|backup|fallback|spare|mirror|relay|server|stream|link)\s*\d*\b|\b\d+\s*k(bps)?\b|\b(mp3|aac|ogg)\b|[^\pL\pN]`)
)

// MayPoint reports whether a response that begins with head may be a pointer file. Only one of nothing but relative URLs
// has to be named as such.
func MayPoint(resp *http.Response, head []byte) bool {
	text := string(textfile.UTF8(head))
	isNamed := strings.EqualFold(path.Ext(resp.Request.URL.Path), ".m3u") || containsAny(resp.Header.Get("Content-Type"), "mpegurl")
	isPlain := !strings.ContainsFunc(text, func(r rune) bool { return r == '<' || r < '\t' }) && strings.TrimSpace(text) != ""
	return !strings.Contains(text, "#EXT-X-") && (pointerStart.MatchString(text) || isNamed && isPlain)
}

// Servers returns the inputs that a pointer file at base names. They have the rules and the options of in, but its
// secrets only on its own server.
func (in *Input) Servers(file []byte, base *url.URL) (servers []Input, err error) {
	file, _ = textfile.Decode(file, textfile.Western) // nobody sees its titles
	urls, err := urlsIn(string(file))
	if err != nil {
		return nil, err
	}
	for _, text := range urls {
		if next, ok := in.follow(text, base); ok && len(servers) < maxServers {
			servers = append(servers, next)
		}
	}
	if len(servers) == 0 {
		return nil, errors.New("the server sends a playlist without a URL of a stream (http, rtmp, rtsp)")
	}
	return servers, nil
}

// urlsIn returns the URLs of a pointer file, in its order.
func urlsIn(text string) (urls []string, err error) {
	places := map[string]int{}
	var title, wanted string
	hasSections, hasOthers := false, false
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		line = strings.TrimSpace(line)
		switch m := numberedURL.FindStringSubmatch(line); {
		case line == "":
		case line[0] == '[':
			hasSections = true
		case hasSections && m != nil:
			urls = append(urls, m[2])
			places[m[2]], _ = strconv.Atoi(m[1]) // it has only digits
		case strings.HasPrefix(strings.ToUpper(line), "#EXTINF"):
			_, title, _ = strings.Cut(line[strings.LastIndexByte(line, '"')+1:], ",")
			title = strings.ToLower(serverNote.ReplaceAllString(title, ""))
		case hasSections, line[0] == '#', line[0] == ';':
		case title != "" && wanted != "" && title != wanted: // another station must not stand in for the first
			hasOthers = true
		default:
			urls, wanted = append(urls, line), cmp.Or(wanted, title)
		}
	}
	if hasOthers && (containsAny(text, "tvg-", "group-title") || strings.Count(text, "#EXTINF") > maxServers) {
		return nil, ErrChannels
	}
	slices.SortStableFunc(urls, func(a, b string) int { return places[a] - places[b] })
	return urls, nil
}

// follow returns the input for an entry of a pointer file. ok is false for what no server may lead to.
func (in *Input) follow(entry string, base *url.URL) (next Input, ok bool) {
	address, options := Cut(entry)
	if !scheme.MatchString(address) {
		to, err := base.Parse(escapeTarget(address))
		if err != nil {
			return next, false
		}
		address = to.String()
	}
	next, err := Parse(Join(address, slices.DeleteFunc(options, func(o Option) bool { return o.Name == VerifyTLS })...))
	if err != nil || !slices.Contains([]Kind{HTTP, HLS, RTMP, RTSP}, next.Kind) || next.Listens() {
		return next, false
	}
	own, to := in.Address(), next.Address()
	isOwn := to != nil && isSameServer(own, to)
	if isOwn && to.User == nil && own.User != nil {
		to.User = own.User
		next.source[len(next.source)-1] = to.String()
		next.fromURL = append(next.fromURL, to.String())
	}
	next.inherit(append([]Option{{UserAgent, in.settings.userAgent}}, in.settings.headers...), isOwn)
	next.settings.verify, next.settings.verifySet, next.rules = in.settings.verify, in.settings.verifySet, in.rules
	return next, true
}
