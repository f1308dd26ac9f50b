package redact

import (
	"regexp"
	"slices"
	"strings"
)

var (
	schemePattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+.-]{0,15}$`)
	hostPattern   = regexp.MustCompile(`^([\pL\pN._-]*|\[[0-9A-Fa-f:.]+(%[\w.-]+)?\])(:\d{1,5})?$`)
	addressOfIPv4 = regexp.MustCompile(`^\d{1,3}(\.\d{1,3}){3}$`)
)

// URL returns what may be shown of the URL of another server. No name in its path counts as that of a title, since many
// have a key in that place. It scans the text instead of parsing it, so that a malformed one is hidden too.
func URL(text string) string {
	scheme, rest, ok := strings.Cut(text, "://")
	if !ok || !schemePattern.MatchString(scheme) {
		return Hidden
	}
	end := strings.IndexAny(rest+"/", "/?#")
	host, rest := rest[:end], rest[end:]
	user := ""
	if at := strings.LastIndexByte(host, '@'); at >= 0 {
		user, host = userOf(host[:at])+"@", host[at+1:]
	}
	if !hostPattern.MatchString(host) || endsPassword(user, host, rest) {
		return scheme + "://" + Hidden
	}
	path, query, hasQuery := strings.Cut(rest, "?")
	shown := scheme + "://" + user + host
	if strings.HasPrefix(path, "/") {
		shown += join(foreignPath(split(path)))
	} else if path != "" {
		shown += "#" + Hidden
	}
	if hasQuery {
		shown += "?" + queryOf(scheme, query)
	}
	return shown
}

// endsPassword reports whether a password with a /, ? or # that is not encoded may end in the rest of a URL. What was
// taken for the host or its port is then a part of that password.
func endsPassword(user, host, rest string) bool {
	at := strings.IndexByte(rest, '@')
	if at < 0 || user == "" && !strings.Contains(host, ":") {
		return false
	}
	name, _, _ := strings.Cut(rest[at:], "/")
	return !span.MatchString(name)
}

// userOf returns what may be shown of the part before a host's @.
func userOf(info string) string {
	name, password, hasPassword := strings.Cut(info, ":")
	if !users.has(name) && !addressOfIPv4.MatchString(name) { // udp://SENDER@GROUP
		name = hideUnlessEmpty(name)
	}
	if hasPassword {
		return name + ":" + hideUnlessEmpty(password)
	}
	return name
}

// queryOf returns what may be shown of a query. All parameters with unknown names become one ***.
func queryOf(scheme, query string) string {
	var shown []string
	for _, pair := range strings.SplitN(query, "&", maxParameters) {
		name, value, _ := strings.Cut(pair, "=")
		switch {
		case pair == "":
		case IsDatagramOption(scheme, name) && !strings.ContainsAny(value, "=&#?"):
			shown = append(shown, pair)
		case switches.has(name) && (value == "" || IsSwitchValue(value)):
			shown = append(shown, pair)
		case switches.has(name), credentials.has(name):
			shown = append(shown, name+"="+Hidden)
		case !slices.Contains(shown, Hidden):
			shown = append(shown, Hidden)
		}
	}
	return strings.Join(shown, "&")
}

const maxParameters = 32

// HiddenNames returns the names in the path of a URL that [URL] does not know to be harmless, without their extensions.
// A server may repeat them in its errors. Small numbers are not among them, since statuses look the same.
func HiddenNames(text string) (names []string) {
	_, rest, _ := strings.Cut(text, "://")
	rest, _, _ = strings.Cut(rest, "?")
	_, path, _ := strings.Cut(rest, "/")
	for name := range strings.SplitSeq(path, "/") {
		stem, _ := cutExtension(name)
		if !isHarmless(stem) && !(isNumber(stem) && len(stem) <= len("404")) {
			names = append(names, stem)
		}
	}
	return names
}
