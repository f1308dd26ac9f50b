package input

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// An Option is a setting of one input, or a header of its requests. Options follow the URL as they do in IPTV lists:
// URL|User-Agent=Player&Referer=https://example.com/&verify_tls=false.
type Option struct{ Name, Value string }

// The options that are no plain headers.
const (
	UserAgent     = "user_agent"
	VerifyTLS     = "verify_tls"
	RTSPTransport = "rtsp_transport"
)

// wellKnown matches the names by which options are distinguished from a | that belongs to the URL. Any other header has a ! in
// front of its name, as in Kodi.
const wellKnown = `user[-_]?agent|referr?er|origin|cookie|authorization|accept(?:-[\w-]+)?|connection|(?:x|sec)-[\w-]+|verify_tls|verifypeer|rtsp_transport|![^=&|]*`

var (
	optionsStart = regexp.MustCompile(`(?i)\|\s*(?:` + wellKnown + `|[\w-]+=[^|]*&user-agent)=`)
	optionStart  = regexp.MustCompile(`(?i)&\s*!?[\w.-]+=|[&|]\s*(?:` + wellKnown + `)=`)
	knownName    = regexp.MustCompile(`(?i)^(?:` + wellKnown + `)$`)
	headerName   = regexp.MustCompile("^[\\w!#$%&'*+.^`|~-]+$") // RFC 9110, 5.1
	escaper      = strings.NewReplacer("%", "%25", "&", "%26", "|", "%7C", "+", "%2B", `"`, "%22", "\r", "%0D", "\n", "%0A")
)

// optionParts returns where the URL of an input ends, and where each NAME=VALUE behind it stands.
func optionParts(text string) (end int, parts []part) {
	if !strings.Contains(text, "|") { // that is much quicker, and a list has thousands of inputs
		return len(text), nil
	}
	m := optionsStart.FindStringIndex(text)
	if m == nil {
		return len(text), nil
	}
	end = m[0]
	from := end + 1
	for _, next := range optionStart.FindAllStringIndex(text[end+1:], -1) {
		parts = append(parts, part{from, end + 1 + next[0]})
		from = end + 1 + next[0] + 1
	}
	return end, append(parts, part{from, len(strings.TrimRight(text, "&|"))})
}

// Cut returns the URL of an input and its options, decoded.
func Cut(text string) (address string, options []Option) {
	end, parts := optionParts(text)
	for _, p := range parts {
		name, value, _ := strings.Cut(text[p.from:p.to], "=")
		name, value = canonical(name), strings.TrimSpace(value)
		if len(value) > 1 && value[0] == '"' && value[len(value)-1] == '"' {
			value = value[1 : len(value)-1]
		}
		if name == UserAgent && !strings.Contains(value, " ") { // in other headers a + is more often base64 than a space
			value = strings.ReplaceAll(value, "+", " ")
		}
		options = append(options, Option{name, unescape(value)})
	}
	return strings.TrimSpace(text[:end]), options
}

// Join returns the text of an input with further options.
func Join(text string, options ...Option) string {
	for _, o := range options {
		between, name := "|", canonical(o.Name)
		if optionsStart.MatchString(text) {
			between = "&"
		}
		switch {
		case name == UserAgent:
			name = "User-Agent"
		case !knownName.MatchString(name):
			name = "!" + strings.ReplaceAll(escaper.Replace(name), "=", "%3D")
		}
		text += between + name + "=" + escaper.Replace(o.Value)
	}
	return text
}

// With returns the text of an input with those of the options that it can use.
func (in *Input) With(options []Option) string {
	protocol, _, _ := strings.Cut(in.Text, ":")
	var kept []Option
	for _, o := range options {
		o.Name = canonical(o.Name)
		if o.Value != "" && new(settings).set(strings.ToLower(protocol), o) == nil {
			kept = append(slices.DeleteFunc(kept, func(k Option) bool { return strings.EqualFold(k.Name, o.Name) }), o)
		}
	}
	return Join(in.Text, kept...)
}

// inherit gives an input with a URL those of the options that it can use and does not have, and returns them.
func (in *Input) inherit(options []Option, withSecrets bool) (taken []Option) {
	protocol, _, _ := strings.Cut(in.URL(), ":")
	before := in.settings.args(protocol)
	in.settings.headers = slices.Clone(in.settings.headers) // copies of the input share them
	for _, o := range options {
		o.Name = canonical(o.Name)
		if o.Value != "" && (withSecrets || isPublic(o.Name)) && !in.settings.has(o.Name) && new(settings).set(protocol, o) == nil {
			_ = in.settings.set(protocol, o)
			taken = append(taken, o)
		}
	}
	if in.Kind == RTSP && len(taken) > 0 { // FFmpeg sends them
		in.source = slices.Concat(in.settings.args(protocol), in.source[len(before):])
		in.masks = map[string]string{cmp.Or(in.settings.userAgent, hidden): hidden}
	}
	return taken
}

// CheckHeader returns why a header cannot be an option. The error does not repeat the value.
func CheckHeader(name, value string) error {
	name = canonical(name)
	if name == VerifyTLS || name == RTSPTransport {
		return fmt.Errorf("%s is no header", name)
	}
	return new(settings).set("http", Option{name, value})
}

// Shown returns the option's value, unless that may be a secret.
func (o Option) Shown() string {
	if isPublic(canonical(o.Name)) {
		return o.Value
	}
	return hidden
}

// canonical returns the one spelling of an option's name.
func canonical(name string) string {
	name = unescape(strings.TrimPrefix(strings.TrimSpace(name), "!"))
	switch lower := strings.ToLower(name); lower {
	case "user-agent", "useragent", UserAgent:
		return UserAgent
	case "verifypeer", VerifyTLS:
		return VerifyTLS
	case RTSPTransport:
		return lower
	case "referrer":
		return "Referer"
	}
	return name
}

// unescape decodes percent-encoding. A text with a stray % was not encoded.
func unescape(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}

// isPublic reports whether the value of an option is no secret, so that it may be shown and sent to any host.
func isPublic(name string) bool {
	name = strings.ToLower(name)
	return slices.Contains([]string{UserAgent, VerifyTLS, RTSPTransport, "referer", "origin", "accept", "accept-language", "cache-control", "pragma", "dnt"}, name) ||
		strings.HasPrefix(name, "sec-")
}

// settings are the options of an input after they were checked.
type settings struct {
	userAgent string
	headers   []Option
	verify    bool
	verifySet bool // the operator chose, either way
	transport string
}

func (s *settings) has(name string) bool {
	return name == UserAgent && s.userAgent != "" || name == RTSPTransport && s.transport != "" ||
		slices.ContainsFunc(s.headers, func(h Option) bool { return strings.EqualFold(h.Name, name) })
}

// ownHeaders decide how a body is delivered, which is up to the reader.
var ownHeaders = []string{"Connection", "Content-Length", "Transfer-Encoding", "Accept-Encoding", "Range", "Upgrade", "Icy-Metadata"}

// set takes an option for a URL of that protocol. A later option replaces an earlier one of its name.
func (s *settings) set(protocol string, o Option) error {
	kind := kindOf[protocol]
	if strings.ContainsFunc(o.Value, isControl) {
		return errors.New("the value of an option has a line break or another control character")
	}
	switch o.Name {
	case UserAgent:
		s.userAgent = o.Value
		if kind != HTTP && kind != RTSP {
			return fmt.Errorf("user_agent is for http and rtsp inputs: %s has no user agent", protocol)
		}
	case VerifyTLS:
		value := strings.ToLower(o.Value)
		s.verify, s.verifySet = slices.Contains([]string{"true", "yes", "on", "1"}, value), true
		if !s.verify && !slices.Contains([]string{"false", "no", "off", "0"}, value) {
			return errors.New("verify_tls is true or false")
		}
		if kind != HTTP && !usesTLS(protocol) { // http may be redirected to https
			return fmt.Errorf("verify_tls is for https, rtsps and rtmps inputs: %s has no certificates", protocol)
		}
	case RTSPTransport:
		s.transport = strings.TrimPrefix(strings.ToLower(o.Value), "udp_")
		switch {
		case kind != RTSP:
			return fmt.Errorf("rtsp_transport is for rtsp inputs, not for %s", protocol)
		case !slices.Contains([]string{"tcp", "udp", "multicast", "http"}, s.transport):
			return errors.New("rtsp_transport is tcp, udp, multicast or http; without it weir tries TCP and then UDP")
		case protocol == "rtsps" && s.transport != "tcp":
			return errors.New("rtsp_transport can only be tcp with rtsps, whose media stay within the TLS connection")
		}
	default:
		switch {
		case !headerName.MatchString(o.Name): // it may be a whole header line, so it is not in the error
			return errors.New("the name of a header has letters, digits and hyphens, and no space or colon")
		case kind != HTTP:
			return fmt.Errorf("headers are for http inputs: %s cannot send %s", protocol, o.Name)
		case slices.Contains(ownHeaders, http.CanonicalHeaderKey(o.Name)):
			return fmt.Errorf("weir sets the header %s itself: leave it out", o.Name)
		}
		s.headers = append(slices.DeleteFunc(s.headers, func(h Option) bool { return strings.EqualFold(h.Name, o.Name) }), o)
	}
	return nil
}

func isControl(r rune) bool { return r < ' ' || r == 0x7f }

func usesTLS(protocol string) bool {
	return protocol == "https" || protocol == "rtsps" || protocol == "rtmps"
}

// args returns the settings of RTSP as options of FFmpeg. Those of HTTP and TLS are for weir's own connections.
func (s *settings) args(protocol string) (args []string) {
	switch transport := cmp.Or(s.transport, protocol); transport {
	case "rtsp":
		args = []string{"-rtsp_flags", "prefer_tcp"}
	case "rtsps":
		args = []string{"-rtsp_transport", "tcp"}
	case "multicast":
		args = []string{"-rtsp_transport", "udp_multicast"}
	case s.transport:
		args = []string{"-rtsp_transport", transport}
	}
	if s.userAgent != "" && kindOf[protocol] == RTSP {
		args = append(args, "-user_agent", s.userAgent)
	}
	return args
}

// VerifiesByDefault reports whether the input uses TLS, and has no verify_tls.
func (in *Input) VerifiesByDefault() bool {
	protocol, _, _ := strings.Cut(in.URL(), ":")
	return usesTLS(protocol) && !in.settings.verifySet
}

// Advice returns what the operator should know about an input that is valid.
func (in *Input) Advice() (advice []string) {
	text, _ := Cut(in.Text)
	protocol, rest, _ := strings.Cut(text, "://")
	protocol = strings.ToLower(protocol)
	if kindOf[protocol] != HTTP {
		return advice
	}
	if passwordEnd(rest) >= 0 && mayBePath(rest) && hostAfterAt.MatchString(rest) && !strings.Contains(rest, "/@") {
		advice = append(advice, "the URL is read as HOST:PORT with an @ in its path: if it starts with a user and password, write / as %2F and ? as %3F in the password")
	}
	if !strings.Contains(rest, "=") { // that is much quicker
		return advice
	}
	if m := misplacedOption.FindStringSubmatch(rest); m != nil {
		advice = append(advice, m[1]+"= behind the ? goes to the server as a part of the URL: to set an option, write the input as {url: URL, user_agent: NAME, headers: {NAME: VALUE}, verify_tls: false}")
	}
	return advice
}

var misplacedOption = regexp.MustCompile(`[?&](user[-_]agent|headers|tls_verify|verify_tls)=`)
