// Package input says what the inputs of a channel are, and how FFmpeg reads them.
//
// It promises that whatever an operator writes is either understood or refused with what is allowed,
// and that the secrets in it are known, so that nothing shows them.
package input

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Kind is what an input is.
type Kind string

// The kinds of input.
const (
	File    Kind = "file"    // played once
	Loop    Kind = "loop"    // a file, over and over
	HTTP    Kind = "http"    // a stream, or a file that a web server has
	HLS     Kind = "hls"     // live or not
	RTMP    Kind = "rtmp"    // from a server
	SRT     Kind = "srt"     // to a listener, or from a caller
	RTSP    Kind = "rtsp"    // cameras
	UDP     Kind = "udp"     // MPEG-TS by unicast or multicast
	RTP     Kind = "rtp"     // MPEG-TS in RTP
	Device  Kind = "device"  // capture devices of this machine
	Test    Kind = "test"    // video and audio that FFmpeg makes
	Args    Kind = "args"    // any other options of FFmpeg
	Publish Kind = "publish" // a publisher that pushes to the channel by RTMP or SRT
	Slate   Kind = "slate"   // a still image for when nothing else is there
)

// An Input is one source of a channel.
type Input struct {
	Text    string // as the operator wrote it
	Kind    Kind
	Program int // of a transport stream with several; 0: the first

	look    Look // of a slate
	looped  bool
	fromURL []string          // Text and the source that Parse has made of it; nil: it is no URL
	filter  string            // fits a slate into the channel's frame
	source  []string          // options of FFmpeg, from the format to -i and what is behind it
	secrets []string          // if it has no URL
	shown   string            // what String returns for a file; "": it is Text
	masks   map[string]string // what is shown in the place of those words of source that are not known to be harmless

	settings settings
	rules    Rules
	served   http.Handler // has the file; nil: FFmpeg opens the source
}

// Forms says what may be written, for errors.
const Forms = "a URL (srt, rtmp, rtsp, udp, rtp, http), a file, loop:FILE, v4l2:DEVICE, test, publish, slate, or args: with FFmpeg's own options"

var (
	pattern = regexp.MustCompile(`^(\d{2,4})[xX](\d{2,4})(?:@(\d{1,3}))?$`)
	scheme  = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+]{1,11}:`)
)

// maxLength bounds what may be written.
const maxLength = 4096

// Parse reads an input as operators write it. Its errors contain nothing that may be a secret.
func Parse(text string) (Input, error) {
	text = strings.TrimSpace(text)
	in := Input{Text: text}
	switch {
	case text == "":
		return in, fmt.Errorf("it is empty: allowed is %s", Forms)
	case len(text) > maxLength || strings.ContainsFunc(text, isControl):
		return in, fmt.Errorf("it is too long or has characters that cannot be printed: allowed is %s", Forms)
	}
	switch kind := Kind(strings.ToLower(text)); kind {
	case Test:
		in.Kind, in.source = Test, testSource(1280, 720, 25)
		return in, nil
	case Publish, Slate:
		in.Kind = kind
		return in, nil
	}
	prefix := scheme.FindString(text)
	if prefix == "" {
		// srt//HOST has no colon: as the name of a file it would be shown with its password
		if name, _, ok := strings.Cut(text, "//"); ok && (kindOf[strings.ToLower(name)] != "" || strings.Contains(text, "://")) {
			return in, fmt.Errorf("this begins with no protocol that is read: allowed is %s", Forms)
		}
		return in.file(File, text)
	}
	rest := strings.TrimSpace(text[len(prefix):])
	switch name := strings.ToLower(strings.TrimSuffix(prefix, ":")); name {
	case "args":
		return in.args(rest)
	case "loop":
		return in.file(Loop, rest)
	case "file":
		return in.file(File, rest)
	case "slate":
		in.Kind = Slate
		return in.slateFile(rest)
	case "test":
		return in.test(rest)
	case "v4l2", "avfoundation", "dshow", "decklink", "x11grab", "kmsgrab":
		if rest == "" {
			return in, fmt.Errorf("%s: names no device, as in v4l2:/dev/video0", name)
		}
		in.Kind, in.source = Device, []string{"-f", name, "-i", rest}
		return in, nil
	default:
		return in.url(name)
	}
}

func (in Input) file(kind Kind, name string) (Input, error) {
	if path, ok := strings.CutPrefix(name, "file:"); ok {
		name = path
	}
	if path, ok := strings.CutPrefix(name, "//"); ok { // file:///srv/a%20film.mp4
		name = path
		if plain, err := url.PathUnescape(path); err == nil {
			name = plain
		}
	}
	switch {
	case name == "":
		return in, errors.New("it names no file, as in /srv/film.mp4 and loop:/srv/film.mp4")
	case strings.Contains(name, "://"):
		return in, errors.New("loop: and file: are followed by the name of a file of this machine, and by no URL")
	}
	in.Kind = kind
	in.source = []string{"-i", "file:" + name}
	in.maskFile(name)
	if kind == Loop {
		in.source = append([]string{"-stream_loop", "-1"}, in.source...)
	}
	return in, nil
}

// slateFile is a slate of the operator's own: an image or a clip.
func (in Input) slateFile(name string) (Input, error) {
	if name == "" {
		return in, nil
	}
	in.source = []string{"-i", "file:" + name}
	in.maskFile(name)
	switch strings.ToLower(path.Ext(name)) {
	case ".png", ".jpg", ".jpeg", ".webp", ".bmp":
		in.source = append([]string{"-loop", "1", "-framerate", "25"}, in.source...)
	default:
		in.source = append([]string{"-stream_loop", "-1"}, in.source...)
	}
	return in, nil
}

// FileName returns the name of the file that is read; "": none is.
func (in *Input) FileName() string {
	if len(in.source) == 0 {
		return ""
	}
	name, ok := strings.CutPrefix(in.source[len(in.source)-1], "file:")
	if !ok {
		return ""
	}
	return name
}

// args takes options that the operator wrote for FFmpeg.
func (in Input) args(text string) (Input, error) {
	words, err := split(text)
	if err != nil {
		return in, err
	}
	if i := slices.Index(words, "-i"); i < 0 || words[len(words)-1] == "-i" {
		return in, errors.New("args: FFmpeg's options have no -i with an input, as in args: -f v4l2 -framerate 30 -i /dev/video0")
	}
	in.Kind, in.source = Args, words
	in.secrets, in.masks = secretsOf(words), masksOf(words)
	return in, nil
}

func (in Input) test(size string) (Input, error) {
	m := pattern.FindStringSubmatch(size)
	if m == nil {
		return in, fmt.Errorf("%q is no test pattern: allowed are test and test:1920x1080@50", in.Text)
	}
	w, _ := strconv.Atoi(m[1])
	h, _ := strconv.Atoi(m[2])
	rate, _ := strconv.Atoi(m[3])
	if rate == 0 {
		rate = 25
	}
	if w < 16 || h < 16 || w%2 != 0 || h%2 != 0 || rate > 120 {
		return in, fmt.Errorf("%q is no test pattern: width and height are even and at least 16, and there are 120 frames a second at most", in.Text)
	}
	in.Kind, in.source = Test, testSource(w, h, rate)
	return in, nil
}

// testSource returns the options that generate a test pattern and a tone.
func testSource(w, h, rate int) []string {
	return []string{"-f", "lavfi", "-i", fmt.Sprintf("testsrc2=size=%dx%d:rate=%d", w, h, rate),
		"-f", "lavfi", "-i", "sine=frequency=330:beep_factor=4:sample_rate=48000"}
}

var kindOf = map[string]Kind{"http": HTTP, "https": HTTP, "rtmp": RTMP, "rtmps": RTMP, "srt": SRT, "rtsp": RTSP, "rtsps": RTSP, "udp": UDP, "rtp": RTP}

// url takes the URL of a stream. What FFmpeg wants to know of UDP, RTP and SRT stands in the query, and so do these
// options of weir: program=N selects one of a transport stream, interface=NAME is where a group is joined.
func (in Input) url(name string) (Input, error) {
	kind, ok := kindOf[name]
	if !ok {
		return in, fmt.Errorf("%s: is no protocol that is read: allowed is %s; a file of that name is written file:%[1]s:…", name, Forms)
	}
	text, given := Cut(in.Text)
	for _, o := range given {
		if err := in.settings.set(name, o); err != nil {
			return in, fmt.Errorf("%s: %w", show(text), err)
		}
	}
	switch _, rest, _ := strings.Cut(text, "://"); {
	case kind == RTMP && strings.Contains(rest[:max(0, passwordEnd(rest))], "#"):
		return in, fmt.Errorf("%s: FFmpeg cannot send a password with a # by RTMP: choose another one", in.String())
	case kind == HTTP, kind == RTSP:
		text = escapePassword(kind, text)
	}
	address, query, _ := strings.Cut(text, "?") // of which nothing is decoded: it may start with a #
	if kind == HTTP {
		address = escapeURL(address) // the client encodes the query
	}
	u, err := url.Parse(address)
	if err != nil { // it is not in the error, for it may have a password
		return in, fmt.Errorf("%s: is followed by no URL: allowed is %s; in a password, @ is written %%40, : %%3A, / %%2F, # %%23, ? %%3F and %% %%25", name, Forms)
	}
	in.Kind = kind
	port, notPort := strconv.ParseUint(u.Port(), 10, 16)
	datagrams := kind == SRT || kind == UDP || kind == RTP
	switch {
	case u.Hostname() == "" && !datagrams:
		return in, fmt.Errorf("%s names no host", in.String())
	case u.Port() == "" && datagrams:
		return in, fmt.Errorf("%s names no port", in.String())
	case u.Port() != "" && (notPort != nil || port == 0):
		return in, fmt.Errorf("%s: a port is a number from 1 to 65535", in.String())
	}
	u.Scheme = name
	switch {
	case datagrams:
		err = in.datagrams(u, query)
	case kind == RTMP: // its servers get the key as it is written
		in.source = append(append(options(kind), in.settings.args(name)...), "-i", name+text[len(name):])
	default:
		if kind == HTTP && strings.HasSuffix(strings.ToLower(u.Path), ".m3u8") {
			in.Kind = HLS
		}
		source := u.String()
		if query != "" {
			source += "?" + query
		}
		in.source = append(append(in.settings.args(name), options(in.Kind)...), "-i", source)
	}
	in.fromURL = append([]string{in.Text}, in.source...)
	if agent := in.settings.userAgent; agent != "" {
		in.masks = map[string]string{agent: hidden}
	}
	return in, err
}

// hostAfterAt matches the end of a password in front of a host.
var hostAfterAt = regexp.MustCompile(`@[\w-]+(\.[\w-]+)+(:\d+)?(/|$)`)

// escapePassword encodes a user and password that were typed as they are, as in admin:1234#abcd@HOST.
func escapePassword(kind Kind, text string) string {
	protocol, rest, _ := strings.Cut(text, "://")
	end := passwordEnd(rest)
	if end < 0 || mayBePath(rest) && (kind != RTSP || !hostAfterAt.MatchString(rest) || strings.Contains(rest[:end], "://")) {
		return text
	}
	if _, err := url.Parse(protocol + "://" + rest[:end] + "@host"); err == nil && !strings.ContainsAny(rest[:end], "/?#") {
		return text
	}
	user, password, _ := strings.Cut(rest[:end], ":")
	return protocol + "://" + url.UserPassword(unescape(user), unescape(password)).String() + rest[end:]
}

// mayBePath matches a URL without its scheme that starts like HOST:PORT/PATH, whatever follows.
var mayBePath = regexp.MustCompile(`^[^/?#@:]*:\d*[/?]`).MatchString

// datagrams takes the URL of what comes by UDP, RTP or SRT.
func (in *Input) datagrams(u *url.URL, query string) error {
	var kept []string
	var own []string // options of FFmpeg that cannot be in a URL
	set := func(name string) bool {
		return slices.ContainsFunc(kept, func(p string) bool { return strings.HasPrefix(p, name+"=") })
	}
	for p := range strings.SplitSeq(query, "&") {
		name, value, _ := strings.Cut(p, "=")
		plain, err := url.PathUnescape(value)
		if err != nil {
			plain = value
		}
		switch {
		case p == "":
		case name == "program":
			if in.Program, err = strconv.Atoi(value); err != nil || in.Program < 1 || in.Program > 0xffff {
				return fmt.Errorf("%s: program= is the number of a programme, from 1 to 65535", in.String())
			}
		case name == "passphrase" && in.Kind == SRT:
			if len(plain) < 10 || len(plain) > 79 {
				return fmt.Errorf("%s: a passphrase of SRT has 10 to 79 characters", in.String())
			}
			own = append(own, "-passphrase", plain) // FFmpeg does not decode it in a URL
		case name == "streamid" && in.Kind == SRT:
			own = append(own, "-srt_streamid", plain)
		case in.Kind == SRT && strings.HasSuffix(name, "latency"):
			// FFmpeg expects microseconds, other tools milliseconds. A value below 10 ms is implausible, so it is taken
			// as milliseconds.
			if n, err := strconv.Atoi(value); err == nil && n > 0 && n < 10_000 {
				value += "000"
			}
			kept = append(kept, name+"="+value)
		case name == "interface" && in.Kind != SRT:
			kept = append(kept, "localaddr="+value) // its address is found when it is opened
		default:
			kept = append(kept, p)
		}
	}
	switch in.Kind {
	case SRT:
		if u.Hostname() == "" && !set("mode") { // srt://:9000
			kept = append(kept, "mode=listener")
		}
	default:
		if from := u.User.Username(); from != "" && !set("sources") { // udp://10.0.0.1@232.1.1.1:5000, as VLC has it
			if _, err := netip.ParseAddr(from); err != nil {
				return fmt.Errorf("%s: in front of the @ stands the address of the sender, or nothing", in.String())
			}
			kept = append(kept, "sources="+from)
		}
		u.User = nil
		if in.Kind == UDP && !set("fifo_size") {
			kept = append(kept, "fifo_size=100000", "overrun_nonfatal=1")
		}
	}
	source := u.String()
	if len(kept) > 0 {
		source += "?" + strings.Join(kept, "&")
	}
	in.source = append(append(options(in.Kind), own...), "-i", source)
	return nil
}

// options are those that reading a kind of stream needs.
func options(kind Kind) []string {
	switch kind {
	case UDP, SRT: // without it FFmpeg waits 5 s for programmes that do not come
		return []string{"-f", "mpegts", "-scan_all_pmts", "0", "-fpsprobesize", "0"}
	case RTSP:
		return []string{"-fpsprobesize", "0", "-analyzeduration", "2000000"}
	case RTMP:
		return []string{"-rtmp_live", "live", "-fpsprobesize", "0", "-analyzeduration", "1500000"}
	case RTP:
		return []string{"-protocol_whitelist", "rtp,udp", "-analyzeduration", "2000000"}
	case HTTP:
		return []string{"-analyzeduration", "2000000"}
	}
	return nil
}

// Paced reports whether the input comes as fast as it is read, or in bursts, so that weir has to keep the time.
func (in *Input) Paced() bool {
	switch in.Kind {
	case File, Loop, HLS, Test, Slate:
		return true
	case HTTP:
		name, _, _ := strings.Cut(in.source[len(in.source)-1], "?")
		return slices.Contains([]string{".mp4", ".mkv", ".mov", ".webm", ".m4v", ".mpg", ".avi"}, strings.ToLower(path.Ext(name)))
	}
	return false
}

// Listens reports whether weir waits for the source to connect.
func (in *Input) Listens() bool {
	return in.Kind == Publish || slices.ContainsFunc(in.source, func(s string) bool {
		return strings.Contains(s, "mode=listener") || strings.Contains(s, "listen=1") || s == "-listen"
	}) && in.Address() == nil
}

// Ends reports whether the input is over when it has been read to its end: it is a file, and not a stream that broke off.
func (in *Input) Ends() bool { return in.Kind == File || in.Kind == HTTP && in.Paced() }

// Waits reports whether the input is a file, which is paused while it is off air.
func (in *Input) Waits() bool { return in.Ends() || in.Kind == Loop }

// Raw reports whether the video is not compressed, so that reading it takes an encoder.
func (in *Input) Raw() bool { return in.Kind == Test || in.Kind == Device || in.Kind == Slate }

// Remote reports whether API clients may use the input: it opens no local file or device, and passes no options to
// FFmpeg.
func (in *Input) Remote() bool {
	switch in.Kind {
	case File, Loop, Device, Args:
		return false
	case Slate:
		return len(in.source) == 0
	}
	return true
}
