// Package redact makes paths and URLs fit for logs, errors and the status of the API.
//
// It promises to show only what is known to be harmless: a scheme and a host, the name of a title in one of weir's own
// paths, and what consists of the words in this file. Everything else becomes ***. It does not look for secrets, since
// servers and apps put those anywhere and in any form (docs/internals/decisions/deployment.md).
package redact

import (
	"regexp"
	"slices"
	"strings"
)

// Hidden stands in the place of what is not shown.
const Hidden = "***"

// A set has words in lower case.
type set map[string]bool

func setOf(words string) set {
	s := set{}
	for word := range strings.FieldsSeq(words) {
		s[word] = true
	}
	return s
}

func (s set) has(word string) bool { return s[strings.ToLower(word)] }

// pathWords make up the names in paths. None is a likely password, such as "test", "admin" or "demo".
var pathWords = setOf(`
	live vod play embed files catalog ingest movie series timeshift tags guide epg xml playlist lineup status discover login
	player panel device post api get xmltv weir steering time whole index master manifest chunklist steady simple iframes init archive mono
	poster thumbnails chapters sheet logo main controls shaka decrypt licences ready healthy metrics favicon robots
	stream streams streaming channel channels ch cam realmonitor axis media app seg segment chunk part sub track
	hd sd uhd hi lo high low mid v a p text subtitles en de es fr it nl pt`)

// formats name a format or a protocol. They may stand in a path too, and as the value of a switch.
var formats = setOf(`
	tcp udp rtp rtsp rtmp http https tls unicast multicast hls m3u8 dash ts mpegts mp4 flv h264 h265 hevc mjpeg aac mp3
	video audio`)

var extensions = setOf(`
	m3u8 m3u mpd ts m4s mp4 m4a m4v cmfv cmfa mkv flv aac ac3 ec3 mp3 vtt jpg jpeg png webp svg ico json xml gz php html js
	css txt key clearkey amp sdp`)

// users are the names before a password that everybody knows.
var users = setOf(`admin root user viewer`)

// datagramOptions are the parameters of UDP, RTP and SRT that weir or FFmpeg consume. No server receives them.
var datagramOptions = setOf(`
	program interface localaddr localport sources block reuse ttl timeout buffer_size fifo_size overrun_nonfatal pkt_size
	mode latency rcvlatency peerlatency pbkeylen transtype connect_timeout listen_timeout maxbw rcvbuf sndbuf payload_size`)

// switches are the parameters by which cameras and providers choose a stream. They are shown with a format or a small
// number, or without a value.
var switches = setOf(`channel subtype stream profile transport videocodec type output format enablesrtp tcp udp multicast unicast`)

// credentials are the parameters whose name is shown, so that an operator sees that the URL has them.
var credentials = setOf(`user username password pwd token key passphrase streamid`)

var (
	// quality matches the usual sizes and bit rates, such as 720p50, 1280x720 and 2500k.
	quality = regexp.MustCompile(`^((144|180|240|270|288|360|432|480|540|576|720|1080|1440|2160)[pi](\d\d)?|\d{2,3}[02468]x\d{1,3}[02468]|(\d{1,4}0|64|96|128|192|256)k)$`)
	// span matches a time in a channel's past.
	span = regexp.MustCompile(`^@(\d{8}T\d{6}(\.\d+)?Z|\d{10})(-(\d{8}T\d{6}(\.\d+)?Z|\d{10}))?$`)
)

const (
	digits    = "0123456789"
	maxDigits = 2 // of a number that is no PIN
	maxWords  = 4 // of a name, or small numbers would add up to one
)

func isNumber(s string) bool { return s != "" && strings.Trim(s, digits) == "" }

// isHarmless reports whether a name in a path consists of known words, each perhaps with a small number.
func isHarmless(name string) bool {
	words := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune("-_.~", r) })
	isUnknown := func(word string) bool { return !isKnown(word) }
	return len(name) <= maxName && (len(words) <= maxWords && !slices.ContainsFunc(words, isUnknown) || span.MatchString(name))
}

func isKnown(word string) bool {
	letters := strings.TrimRight(word, digits)
	if len(word)-len(letters) <= maxDigits && (letters == "" || pathWords.has(letters) || formats.has(letters)) {
		return true
	}
	return formats.has(word) || quality.MatchString(word)
}

// cutExtension returns the name of a file without a known extension, and that with its dot; or "".
func cutExtension(name string) (stem, extension string) {
	if i := strings.LastIndexByte(name, '.'); i >= 0 && extensions.has(name[i+1:]) {
		return name[:i], name[i:]
	}
	return name, ""
}

// IsDatagramOption reports whether a parameter of a URL is an option of its protocol, which no server receives.
func IsDatagramOption(scheme, name string) bool {
	return slices.Contains([]string{"udp", "rtp", "srt"}, strings.ToLower(scheme)) && datagramOptions.has(name)
}

// IsSwitchValue reports whether the value of a parameter is a format or a small number.
func IsSwitchValue(value string) bool {
	return isNumber(value) && len(value) <= maxDigits || formats.has(value)
}
