package input

import (
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"weir/internal/base/redact"
)

// Secrets returns what looks like a secret in the input, in each form in which FFmpeg may write it, the longest first.
// It looks for those of a URL at each call: most inputs of a long list are never opened.
func (in *Input) Secrets() []string {
	if in.fromURL == nil {
		return in.secrets
	}
	return secretsOf(in.fromURL)
}

// hidden stands in the place of a secret.
const hidden = redact.Hidden

// Editable returns the input with *** for what looks like a secret, for an operator who may change it. That is a guess,
// so all others get [Input.String].
func (in *Input) Editable() string {
	switch in.Kind {
	case Args:
		return "args: " + strings.Join(in.hideSecrets(in.source), " ")
	case File, Loop, Slate, Device:
		return in.String()
	}
	return hide(in.Text)
}

// hideSecrets returns arguments of FFmpeg, or error messages, without what looks like a secret.
func (in *Input) hideSecrets(args []string) []string {
	out, secrets := make([]string, len(args)), in.Secrets()
	for i, w := range args {
		if i > 0 && isSecretOption(args[i-1]) {
			out[i] = hidden
		} else {
			out[i] = hide(w)
		}
		for _, s := range secrets {
			if looksRandom(s) { // so it equals no host name or option, and can be masked by value
				out[i] = strings.ReplaceAll(out[i], s, hidden)
			}
		}
	}
	return out
}

// secretsOf returns the secrets in arguments of FFmpeg, as they are written and decoded.
func secretsOf(args []string) (out []string) {
	add := func(s string) {
		if s != "" && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	for i, w := range args {
		var found []string
		if i > 0 && isSecretOption(args[i-1]) {
			found = append(found, w)
		}
		if !slices.Contains(args[:i], w) { // an input's text is often its argument too
			for _, p := range secretParts(w) {
				found = append(found, w[p.from:p.to])
			}
		}
		for _, s := range found {
			add(s)
			if plain, err := url.PathUnescape(s); err == nil {
				add(plain)
			}
			if plain, err := url.QueryUnescape(s); err == nil {
				add(plain)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b string) int { return len(b) - len(a) }) // a secret may be part of another
	return out
}

// hide returns a URL without its secrets. It masks by position and not by value: masking a host name that equals
// the password would reveal the password.
func hide(text string) string {
	parts := secretParts(text)
	for i := len(parts) - 1; i >= 0; i-- {
		text = text[:parts[i].from] + hidden + text[parts[i].to:]
	}
	return text
}

// A part is a byte range of a text.
type part struct{ from, to int }

// shortestKey is the length of the shortest key that weir accepts from publishers.
const shortestKey = 8

// looksLikeKey reports whether a word of a URL may be a key: it is long, or hexadecimal.
func looksLikeKey(s string) bool {
	return len(s) >= 16 || len(s) >= shortestKey && strings.Trim(s, "0123456789abcdefABCDEF") == ""
}

var (
	extension = regexp.MustCompile(`\.[a-z][a-z0-9]{1,3}$`)

	// IPTV servers have /live/USER/PASSWORD/123.ts and /USER/PASSWORD/123.ts, also without the extension.
	iptvPath = regexp.MustCompile(`^(?:/(?:live|movie|series)/[^/]+/([^/]+)/\d+(?:\.\w+)?|/[^/]+/([^/]+)/\d+(?:\.ts|\.m3u8)?)$`)
)

// looksRandom reports whether an element of a path may be a key: one of its words looks like one, or it changes
// between digits, upper case and lower case more often than names do.
func looksRandom(element string) bool {
	if plain, err := url.PathUnescape(element); err == nil {
		element = plain
	}
	if strings.HasPrefix(element, "@") { // a time in weir's DVR
		return false
	}
	all := 0
	for word := range strings.FieldsFuncSeq(element, func(r rune) bool { return classOf(r) == other }) {
		changes := changesIn(word)
		if looksLikeKey(word) || len(word) >= shortestKey && changes >= 3 {
			return true
		}
		all += changes
	}
	return all >= 5
}

// A class is a kind of character in a URL.
type class int

const (
	other class = iota
	digit
	lower
	upper
)

func classOf(r rune) class {
	switch {
	case '0' <= r && r <= '9':
		return digit
	case 'a' <= r && r <= 'z':
		return lower
	case 'A' <= r && r <= 'Z':
		return upper
	}
	return other
}

// changesIn counts how often a word changes its class, except after a single capital: h264Preview does so twice. A regular
// expression for this would take a tenth of the import of a list.
func changesIn(word string) (changes int) {
	var before, last class
	for _, r := range word {
		next := classOf(r)
		isCapitalised := before != upper && last == upper && next == lower
		if last != other && next != last && !isCapitalised {
			changes++
		}
		before, last = last, next
	}
	return changes
}

// keyOffset returns where a key stands in a path by the convention of a protocol, whatever it looks like, and the
// characters that end it; -1: nowhere.
func keyOffset(protocol, path string) (at int, ends string) {
	protocol, path = strings.ToLower(protocol), strings.TrimRight(path, "/")
	switch {
	case strings.HasPrefix(protocol, "rtmp"): // the stream key; in rtmp://HOST/live/news, news is a name
		if at := strings.LastIndexByte(path, '/') + 1; strings.Count(path, "/") > 1 && len(path[at:]) >= shortestKey {
			return at, "?"
		}
	case strings.HasPrefix(protocol, "http"):
		if m := iptvPath.FindStringSubmatchIndex(path); m != nil {
			at := max(m[2], m[4])
			isCamera := strings.HasPrefix(strings.ToLower(path[at:]), "channel") // /Streaming/Channels/101
			isTitle := path[:at] == "/live/" && strings.HasSuffix(path, ".m3u8")
			if !isCamera && !isTitle {
				return at, "/"
			}
		}
	}
	return -1, ""
}

// secretParts finds the secrets of a URL and of the options behind it, in order.
func secretParts(text string) []part {
	end, options := optionParts(text)
	parts := urlSecrets(text[:end])
	for _, o := range options {
		name, value, _ := strings.Cut(text[o.from:o.to], "=")
		at := o.to - len(value)
		encodesSecret := unescape(value) != value && len(urlSecrets(unescape(value))) > 0
		if !isPublic(canonical(name)) && value != "" || encodesSecret {
			parts = append(parts, part{at, o.to})
			continue
		}
		for _, p := range urlSecrets(value) { // of a Referer
			parts = append(parts, part{at + p.from, at + p.to})
		}
	}
	return parts
}

// urlSecrets finds the secrets of a URL, in order: a password or a key in the user's place, keys in the path, and
// every parameter that is not known to be harmless.
// It scans the text instead of parsing it, so that it also finds the secrets of a malformed URL.
func urlSecrets(text string) (parts []part) {
	protocol, _, ok := strings.Cut(text, "://")
	if !ok {
		return nil
	}
	at := len(protocol) + len("://")
	add := func(from, to int) {
		if from < to {
			parts = append(parts, part{from, to})
		}
	}
	if end := passwordEnd(text[at:]); end >= 0 {
		user, password, _ := strings.Cut(text[at:at+end], ":")
		if _, err := netip.ParseAddr(user); err != nil && (password == "" || looksRandom(user)) { // udp://SENDER@GROUP has an address
			add(at, at+len(user))
		}
		add(at+end-len(password), at+end)
		at += end
	}
	if n := strings.IndexAny(text[at:], "/?#"); n >= 0 {
		at += n
	} else {
		return parts
	}
	file, _, _ := strings.Cut(text[at:], "?")
	key, keyEnds := keyOffset(protocol, file)
	if key >= 0 {
		key += at
	}
	for end, queried := 0, false; at < len(text); at = end {
		queried = queried || text[at] == '?'
		at++
		between := "&?#/;" // cameras have rtsp://HOST/user=admin&password=x&channel=1
		switch {
		case queried:
			between = "&"
		case at == key:
			between = keyEnds
		}
		end = len(text)
		if strings.ContainsAny(text[at:], between) {
			end = at + strings.IndexAny(text[at:], between)
		}
		element := text[at:end]
		name, value, named := strings.Cut(strings.TrimRight(element, "="), "=") // base64 ends with =
		switch {
		case at == key, named && (looksRandom(name) || !queried && strings.Contains(value, "=") && looksRandom(element)):
			add(at, end)
		case named:
			if !isHarmless(protocol, name, value) {
				add(at+len(name)+1, end)
			}
		case queried:
			if !isHarmless(protocol, name, "") && (name == element || looksRandom(name)) { // NAME= has no value
				add(at, end)
			}
		default: // without the extension, since segments may be named after a playlist
			if stem := extension.ReplaceAllString(element, ""); looksRandom(stem) {
				add(at, at+len(stem))
			}
		}
	}
	return parts
}

// passwordEnd returns where the @ behind a name and password stands in a URL without its scheme; -1: there is none.
// A password with a / or # in it, which should have been encoded, ends there as well.
func passwordEnd(s string) int {
	host := s
	if n := strings.IndexAny(s, "/?#"); n >= 0 {
		host = s[:n]
	}
	if fragment := s[len(host):]; strings.Contains(host, ":") && strings.HasPrefix(fragment, "#") && strings.Contains(fragment, "@") {
		return lastAt(s, len(host)) // no server gets a fragment, so it is none
	}
	if at := strings.LastIndexByte(host, '@'); at >= 0 {
		return at
	}
	name, port, ok := strings.Cut(host, ":")
	isHost := strings.Contains(name, "[") || strings.Contains(name, ".") && strings.Trim(port, "0123456789") == ""
	if ok && !isHost { // HOST.example:80/@news has no password
		return lastAt(s, len(host))
	}
	return -1
}

// lastAt returns the last @ in front of the first path that follows an @ behind from; -1: there is no @.
func lastAt(s string, from int) int {
	if first := strings.IndexByte(s[from:], '@'); first >= 0 {
		if path := strings.IndexByte(s[from+first:], '/'); path >= 0 {
			s = s[:from+first+path]
		}
	}
	return strings.LastIndexByte(s, '@')
}

// isHarmless reports whether a parameter of a URL may be shown. A server may take a secret under any name, so that
// holds only for options, for the switches of cameras, for formats, and for numbers such as that of a channel.
func isHarmless(protocol, name, value string) bool {
	if redact.IsDatagramOption(protocol, name) {
		return true
	}
	if value == "" {
		return slices.Contains([]string{"enablesrtp", "tcp", "udp", "multicast", "unicast"}, strings.ToLower(name))
	}
	return redact.IsSwitchValue(value) && !containsAny(name, "pass", "pw", "key", "token", "secret", "auth", "sig", "streamid")
}

// isSecretOption reports whether an option of FFmpeg is followed by a secret.
func isSecretOption(word string) bool {
	name, ok := strings.CutPrefix(word, "-")
	return ok && (strings.HasSuffix(name, "key") || containsAny(name, "pass", "token", "secret", "auth", "cookie", "headers", "streamid", "cryption_", "activation_bytes", "post_data", "playpath", "rtmp_conn", "rtmp_app", "srtp_in_params"))
}

func containsAny(name string, words ...string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(name, w) })
}

// split cuts words as a shell does, with quotes and backslashes, and expands nothing.
func split(s string) (words []string, err error) {
	var word strings.Builder
	inWord, quote, escaped := false, rune(0), false
	for i, r := range s {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote == '"' && !(strings.HasPrefix(s[i+1:], `"`) || strings.HasPrefix(s[i+1:], `\`)):
			word.WriteRune(r)
		case r == '\\' && quote != '\'':
			escaped, inWord = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			quote, inWord = r, true
		case r == ' ' || r == '\t':
			if inWord {
				words = append(words, word.String())
				word.Reset()
			}
			inWord = false
		default:
			word.WriteRune(r)
			inWord = true
		}
	}
	if quote != 0 || escaped {
		return nil, errors.New("args: a quote or backslash has no end")
	}
	if inWord {
		words = append(words, word.String())
	}
	return words, nil
}
