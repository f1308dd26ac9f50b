package config

import (
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/input"
	"weir/internal/format/duration"
	"weir/internal/storage/records/postgres"
	"weir/origin/restream"
)

func errorf(format string, args ...any) error { return fmt.Errorf(format, args...) }

// A kind is what a string value must look like.
type kind struct {
	example string
	parse   func(string) (string, error) // returns it as it is to be kept
}

// asIs parses what is kept as it was written.
func asIs(check func(string) error) func(string) (string, error) {
	return func(s string) (string, error) { return s, check(s) }
}

const (
	urlExample  = "an http URL, as in http://origin1:8080"
	textExample = "a text of 1 to 1024 printable characters"
)

var kinds = map[string]kind{
	"viewers":    {"an address to listen on, as in :8080 or 127.0.0.1:8080, or none", asIs(checkViewers)},
	"listen":     {"an address to listen on, as in :8080 or 127.0.0.1:8080", asIs(checkListen)},
	"port":       {portExample, portOrAddress},
	"hostport":   {"a host and port, as in edge2.example:7946", asIs(checkHostPort)},
	"seed":       {"a host and port, as in edge2.example:7946, or a name of SRV records, as in _gossip._tcp.edges.example", asIs(checkSeed)},
	"peer":       {peerExample, asIs(checkPeerAddress)},
	"encoder":    {encoderExample, asIs(checkEncoderName)},
	"url":        {urlExample, asIs(checkURL)},
	"keyserver":  {keyServerExample, asIs(checkKeyServer)},
	"site":       {siteExample, publicSite},
	"pathprefix": {prefixExample, asIs(checkPathPrefix)},
	"public":     {publicExample, publicOrigin},
	"weborigin":  {"the origin of a page, as in https://player.example or https://*.example.com", webOrigins},
	"host":       {"a host name without a port, as in weir.example", asIs(checkHost)},
	"name":       {"a name of 1 to 64 letters, digits, dots, _ and -", asIs(checkName)},
	"rendition":  {"the name of a rendition, as in 720p", asIs(checkRendition)},
	"file":       {"the name of a file", asIs(checkFile)},
	"guide":      {"the name of a file or an http URL, as in https://epg.example/guide.xml.gz", asIs(checkGuide)},
	"dir":        {"the name of a directory", asIs(checkFile)},
	"text":       {textExample, asIs(checkText)},
	"prose":      {"a text, which may have several lines", func(s string) (string, error) { return strings.TrimSpace(s), nil }},

	"input":    {input.Forms, checkInput},
	"output":   {restream.Forms, asIs(checkOutput)},
	"ladder":   {"a height, as in 1080p, or copy, source or audio", parseRung},
	"language": {"the code of a language, as in en or eng", trackLanguage},
	"height":   {heightExample, parseHeight},
	"cap":      {capExample, parseCap},
	"fault":    {"auto, off or a duration, as in 10s", asIs(checkFault)},
	"date":     {"a date, as in 2026-12-31T20:00:00Z", asIs(checkDate)},

	"brand":  {brandExample, asIs(checkBrand)},
	"image":  {imageExample, asIs(checkImage)},
	"colour": {colourExample, colour},
	"shop":   {shopExample, shopURL},

	"edgehost":    {edgeHostExample, EdgeHost},
	"hostpattern": {hostPatternExample, hostPattern},

	"cdnhost":  {cdnHostExample, cdnHost},
	"cdnkey":   {"the key that signs a CDN's URLs: a secret, or for CloudFront a private key as PEM", pasted},
	"keyid":    {"the ID of a public key in CloudFront, as in K2JCJMDEHXQW5F", pasted},
	"pullkey":  {"a secret of 16 to 256 characters", pasted},
	"price":    {priceExample, asIs(checkPrice)},
	"currency": {currencyExample, currencyCode},

	"alert":     {alertExample, asIs(checkAlertTarget)},
	"heartbeat": {heartbeatExample, asIs(checkHeartbeat)},

	"dnsname":   {"a DNS name, as in tv.example.com", dnsName},
	"email":     {"an email address, as in ops@example.com", asIs(checkEmail)},
	"directory": {"the URL of an ACME directory, as in https://ca.example/acme/directory", asIs(checkDirectory)},

	"database":   {"the URL of a PostgreSQL database, as in postgres://weir@db.example/weir", asIs(postgres.CheckURL)},
	"publickey":  {"a public key as PEM, from -----BEGIN PUBLIC KEY----- on", asIs(checkPublicKey)},
	"originhost": {"upstream or a host, as in media.example", asIs(checkOriginHost)},
	"path":       {"a path, as in /health", asIs(checkPath)},
	"routehost":  {"a host, as in tv.example.com or \"*.example.com\"", routeHost},
	"routepath":  {"the start of a path, as in /archive/", routePath},
	"hedge":      {"auto, off or a duration, as in 200ms", asIs(checkHedge)},
}

// checkPublicKey keeps keys that sign out of files that many people read.
func checkPublicKey(s string) error {
	switch {
	case strings.Contains(s, "PRIVATE KEY"):
		return errorf("this is a private key, with which tokens are made: take it out of here, make a new one, and give edges its public half")
	case !strings.HasPrefix(strings.TrimSpace(s), "-----BEGIN PUBLIC KEY-----"):
		return errorf("this is not a public key as PEM, from -----BEGIN PUBLIC KEY----- on; a secret belongs in a file")
	}
	return nil
}

// otherNames are those by which people know some words.
var otherNames = map[string]string{"h265": "hevc", "h.265": "hevc", "x265": "hevc", "avc": "h264", "h.264": "h264", "x264": "h264", "false": "off"}

// text checks a string value by its tag and returns it as it is to be kept.
func (s *source) text(text string, tag reflect.StructTag) (string, error) {
	if enum := tag.Get("enum"); enum != "" {
		words := strings.Split(enum, ",")
		for _, w := range words {
			if text == w {
				return text, nil
			}
		}
		err := errorf("%q is not allowed: allowed are %s", text, strings.Join(words, ", "))
		near := nearest(text, words)
		if also := otherNames[strings.ToLower(text)]; slices.Contains(words, also) {
			near = also
		}
		if near != "" {
			err = errorf("%w; did you mean %s?", err, near)
		}
		return "", err
	}
	k, ok := kinds[tag.Get("kind")]
	if !ok {
		panic("BUG: config: a string without enum or known kind: " + string(tag))
	}
	text, err := k.parse(text)
	if err != nil {
		return "", err
	}
	switch k := tag.Get("kind"); {
	case (k == "file" || k == "dir" || k == "guide" && !isGuideURL(text)) && !filepath.IsAbs(text):
		return filepath.Join(s.dir, text), nil
	case k == "input":
		return s.input(text)
	}
	return text, nil
}

func parseDuration(s string) (time.Duration, error) { return duration.Parse(s) }

func parseInt(s string) (int, error) {
	n, err := strconv.Atoi(s)
	if err != nil {
		return 0, errorf("%q is not a whole number", s)
	}
	return n, nil
}

// parsePrefix reads a range of addresses; one address is the range of itself.
func parsePrefix(s string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" {
		a = a.Unmap()
		return netip.PrefixFrom(a, a.BitLen()), nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Prefix{}, errorf("%q is not an address range: allowed are 10.0.0.0/8, 2001:db8::/32 or a single address", s)
	}
	if p.Addr().Is4In6() { // addresses are compared as IPv4, so that it would hold none
		return netip.Prefix{}, errorf("%q is a range of IPv4 addresses written as IPv6: write it as IPv4", s)
	}
	if p != p.Masked() {
		return netip.Prefix{}, errorf("%q has bits set behind its /%d: did you mean %s?", s, p.Bits(), p.Masked())
	}
	return p, nil
}

// checkViewers is checkListen, or the word for no listener.
func checkViewers(s string) error {
	if s == NoListener {
		return nil
	}
	if checkListen(s) != nil {
		return errorf("%q is not an address to listen on: allowed are :8080 (all addresses), 127.0.0.1:8080 or [::1]:8080, and none where only tls.listen is served; port 0 takes any free one", s)
	}
	return nil
}

// checkListen allows only addresses, because a name may resolve to another
// machine's, or to none at the moment the node starts.
func checkListen(s string) error {
	host, port, err := net.SplitHostPort(s)
	if err == nil {
		err = checkPort(port, 0)
	}
	if err == nil && host != "" && host != "localhost" {
		_, err = netip.ParseAddr(host)
	}
	if err != nil {
		return errorf("%q is not an address to listen on: allowed are :8080 (all addresses), 127.0.0.1:8080 or [::1]:8080; port 0 takes any free one", s)
	}
	return nil
}

// checkRendition holds to the names under which the origin shows renditions.
func checkRendition(s string) error {
	if !renditionName.MatchString(s) {
		return errorf("%q is not a name of a rendition: allowed are 1 to 64 of A-Z, a-z, 0-9, . _ - and ~, as viewers see it between /live/CHANNEL/ and /index.m3u8", s)
	}
	return nil
}

func checkHostPort(s string) error {
	host, port, err := net.SplitHostPort(s)
	if err == nil {
		err = checkPort(port, 1)
	}
	if err == nil {
		err = checkHost(host)
	}
	if err != nil {
		return errorf("%q is not a host and port: allowed are edge2.example:7946, 10.0.0.2:7946 or [2001:db8::2]:7946", s)
	}
	return nil
}

var srvName = regexp.MustCompile(`^_[A-Za-z0-9-]{1,62}\._(tcp|udp)\.([A-Za-z0-9_.-]{1,180})$`)

// checkSeed is checkHostPort, or the name of SRV records, which say the ports
// themselves (RFC 2782).
func checkSeed(s string) error {
	if srv := srvName.FindStringSubmatch(s); srv != nil {
		return checkHost(srv[2])
	}
	if srvName.MatchString(strings.Split(s, ":")[0]) {
		return errorf("%q: SRV records say the port themselves: leave it out", s)
	}
	return checkHostPort(s)
}

func checkPort(s string, least int) error {
	n, err := strconv.Atoi(s)
	if err != nil || n < least || n > 65535 || s != strconv.Itoa(n) {
		return errorf("%q is not a port: allowed is %d to 65535", s, least)
	}
	return nil
}

var hostName = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]{0,251}[A-Za-z0-9_.])?$`)

func checkHost(s string) error {
	if _, err := netip.ParseAddr(s); err == nil || hostName.MatchString(s) {
		return nil
	}
	return errorf("%q is not a host: allowed is a name or address without a port, as in weir.example%s", s, inASCII(s))
}

func checkURL(s string) error {
	u, err := url.Parse(s)
	switch {
	case err != nil:
		return errorf("not a URL: allowed is " + urlExample)
	case u.User != nil: // not echoed: it holds a password
		return errorf("a URL must not hold a user or password: put the origin's key into a file and name it in origin_key_file")
	case u.Scheme != "http" && u.Scheme != "https" || checkHost(u.Hostname()) != nil || u.Port() != "" && checkPort(u.Port(), 1) != nil:
		return errorf("%q is not a URL for requests: allowed is "+urlExample+"%s", s, inASCII(u.Hostname()))
	case u.RawQuery != "" || u.Fragment != "" || u.ForceQuery:
		return errorf("%q: a query or fragment is not allowed here", s)
	}
	return nil
}

var plainName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

func checkName(s string) error {
	if !plainName.MatchString(s) {
		return errorf("%q is not allowed: a name is 1 to 64 letters, digits, dots, _ and -, beginning with a letter or digit", s)
	}
	return nil
}

func checkFile(s string) error {
	if s == "" || strings.ContainsAny(s, "\x00\n\r") {
		return errorf("%q is not a file name; delete the line if there is none", s)
	}
	return nil
}

func checkText(s string) error {
	if s == "" || len(s) > 1024 || strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return errorf("%q is not allowed: %s", s, textExample)
	}
	return nil
}
