package restream

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/redact"
)

// Forms says how a target is written.
const Forms = "a URL of RTMP, RTMPS, SRT or UDP, as in rtmp://live.example/app/KEY"

const hidden = "***"

// A Target is where a channel is pushed, and which of its tracks.
type Target struct {
	scheme, address  string
	rendition, audio string // "": the best, and the default

	app, key string // of RTMP

	streamID, passphrase string // of SRT
	keyLength            int
	latency              time.Duration

	ttl int // of UDP
	via string

	shown   string
	secrets []string
}

// Parse reads a URL, which may be followed by |rendition=NAME&audio=LANGUAGE. Its errors have no part of the text.
func Parse(text string) (*Target, error) {
	text, choice, _ := strings.Cut(strings.TrimSpace(text), "|")
	base, query, _ := strings.Cut(text, "?") // SRT's stream IDs may have a #, which is no fragment
	u, err := url.Parse(strings.ReplaceAll(base, "#", "%23"))
	if err != nil || u.Hostname() == "" {
		return nil, errors.New("write " + Forms)
	}
	t := &Target{scheme: u.Scheme, address: u.Host, ttl: 16}
	if u.User != nil && u.User.String() != "" { // VLC writes udp://@GROUP
		return nil, errors.New("a target cannot have a user and a password before its host: put them into its key or query")
	}
	if port := map[string]string{"rtmp": "1935", "rtmps": "443"}[t.scheme]; u.Port() == "" {
		t.address = net.JoinHostPort(u.Hostname(), port)
	}
	t.shown = t.scheme + "://" + u.Host
	switch t.scheme {
	case "rtmp", "rtmps":
		err = t.readPath(strings.Trim(u.Path, "/"), query)
	case "srt":
		err = t.readOptions("?", query, "streamid", "passphrase", "pbkeylen", "latency", "mode", "transtype", "pkt_size", "payload_size")
	case "udp":
		err = t.readOptions("?", query, "ttl", "interface", "localaddr", "pkt_size")
	default:
		return nil, errors.New("write " + Forms)
	}
	_, port, _ := net.SplitHostPort(t.address)
	if n, _ := strconv.Atoi(port); n < 1 || n > 0xffff {
		return nil, errors.New("a target needs a port from 1 to 65535, as in udp://239.1.1.1:5000")
	}
	if err = cmp.Or(err, t.readOptions("|", choice, "rendition", "audio")); err != nil {
		return nil, err
	}
	return t, nil
}

// ivsDomain is that of Amazon IVS. Its application is always app, which Kick leaves out of the address that it shows.
const ivsDomain = ".live-video.net"

// readPath takes the last element of an RTMP path, with the query, for the stream key.
func (t *Target) readPath(path, query string) error {
	if path == "" {
		return errors.New("an RTMP target needs the application and the stream key, as in rtmp://live.example/app/KEY")
	}
	if host, _, _ := net.SplitHostPort(t.address); !strings.Contains(path, "/") && strings.HasSuffix(strings.ToLower(host), ivsDomain) {
		path = "app/" + path
	}
	t.app = path
	if strings.Contains(path, "/") {
		at := strings.LastIndexByte(path, '/')
		t.app, t.key = path[:at], path[at+1:]
		t.shown += "/" + t.app
	}
	t.shown, t.secrets = t.shown+"/"+hidden, []string{query, cmp.Or(t.key, t.app)}
	if query != "" && t.key != "" {
		t.key += "?" + query
	} else if query != "" {
		t.app += "?" + query
	}
	return nil
}

// readOptions reads NAME=VALUE&..., which followed mark.
func (t *Target) readOptions(mark, options string, allowed ...string) error {
	for option := range strings.FieldsFuncSeq(options, func(r rune) bool { return r == '&' }) {
		name, value, _ := strings.Cut(option, "=")
		name = strings.ToLower(name)
		if !slices.Contains(allowed, name) {
			return fmt.Errorf("after %s this target takes only %s", mark, strings.Join(allowed, ", "))
		}
		shown := value
		if plain, err := url.PathUnescape(value); err == nil {
			value = plain
		}
		if rule := t.set(name, value); rule != "" {
			return fmt.Errorf("%s: %s", name, rule)
		}
		if name == "streamid" || name == "passphrase" {
			t.secrets, shown = append(t.secrets, value), hidden
		}
		t.shown, mark = t.shown+mark+name+"="+shown, "&"
	}
	return nil
}

// set sets an option, or returns the rule that its value breaks.
func (t *Target) set(name, value string) (rule string) {
	n, err := strconv.Atoi(value)
	check := func(ok bool, text string) string {
		if ok {
			return ""
		}
		return text
	}
	switch name {
	case "rendition":
		t.rendition = value
	case "audio":
		t.audio = value
	case "interface", "localaddr":
		t.via = value
	case "streamid":
		t.streamID = value
		return check(len(value) <= 512, "allowed are up to 512 bytes")
	case "passphrase":
		t.passphrase = value
		return check(len(value) >= 10 && len(value) < 80, "allowed are 10 to 79 bytes")
	case "pbkeylen":
		t.keyLength = n
		return check(n == 16 || n == 24 || n == 32, "allowed are 16, 24 and 32")
	case "latency":
		t.latency = time.Duration(n) * time.Millisecond
		if n >= 20_000 { // FFmpeg and OBS count microseconds
			t.latency = time.Duration(n) * time.Microsecond
		}
		return check(err == nil && n > 0 && n <= 20_000_000, "write milliseconds, or microseconds from 20000 on, for up to 20 s")
	case "ttl":
		t.ttl = n
		return check(n >= 1 && n <= 255, "allowed are 1 to 255")
	case "mode":
		return check(value == "caller", "weir connects to the target, so only caller is allowed")
	case "transtype":
		return check(value == "live", "weir sends a live stream, so only live is allowed")
	case "pkt_size", "payload_size":
		return check(n == datagramSize, "weir always sends 1316 bytes")
	}
	return ""
}

// String returns the target without its secrets.
func (t *Target) String() string { return t.shown }

// Destination returns the target's protocol, its host with the port, and what an ingest takes for the stream key.
func (t *Target) Destination() (scheme, address, key string) {
	_, key, _ = strings.Cut(t.app+"/"+t.key, "/")
	return t.scheme, t.address, cmp.Or(key, t.streamID)
}

// Mask returns a target as it may be shown, also one that cannot be read. One without secrets stays as it is.
func Mask(text string) string {
	switch t, err := Parse(text); {
	case err != nil:
		return hidden
	case t.secrets != nil:
		return t.shown
	}
	return text
}

// harmless is Mask for the status and the log, where even the application of RTMP is shown only if it is a known word.
func harmless(text string) string {
	masked := Mask(text)
	address, _, _ := strings.Cut(masked, "|")
	if !strings.HasPrefix(address, "rtmp") {
		return masked
	}
	return redact.URL(address) + masked[len(address):]
}

// explain returns the text of an error without secrets, which a server may repeat.
func (t *Target) explain(err error) string {
	text := err.Error()
	for _, secret := range t.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, hidden)
		}
	}
	text = fmt.Sprintf("%.300s", text)
	if advice := t.Advice(); advice != "" {
		text += "; " + advice
	}
	return text
}

// Advice says what most servers would miss in the target; "": nothing.
func (t *Target) Advice() string {
	if t.app == "" || t.key != "" {
		return ""
	}
	return "the URL has only an application or only a stream key, and most services need both, as in " + t.scheme + "://HOST/app/KEY"
}
