package input

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"weir/encoder/ffmpeg"
	"weir/internal/transport/outside"
)

// An Opening is what weir does for one FFmpeg that reads an input. It keeps the input's secrets out of FFmpeg's
// arguments, and makes the connections whose certificate or address has to be checked.
type Opening struct {
	process *ffmpeg.Options
	closers []func()

	mu      sync.Mutex
	failure error
}

// Open changes the options of a process, whose arguments are those of [Input.Read] or [Input.Relay], so that it can be
// started. Close the result when the process has ended.
func (in *Input) Open(ctx context.Context, process *ffmpeg.Options) (*Opening, error) {
	if err := outside.Check(); err != nil && in.Connects() {
		return nil, err
	}
	o := &Opening{process: process}
	process.Access = in.access()
	var args []string
	rest := process.Args
	for i := slices.Index(rest, "-i"); i >= 0 && i+1 < len(rest); i = slices.Index(rest, "-i") {
		opened, err := o.open(ctx, in, slices.Clone(rest[:i]), rest[i+1])
		if err != nil {
			o.Close()
			return nil, err
		}
		args = append(args, opened...)
		rest = rest[i+2:]
	}
	process.Args = append(args, rest...)
	return o, nil
}

// Close ends the connections.
func (o *Opening) Close() {
	for _, end := range o.closers {
		end()
	}
}

// Failure returns why weir could not connect, which FFmpeg does not know; nil: it could.
func (o *Opening) Failure() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.failure
}

// note takes the result of a connection. A refusal stays, since FFmpeg skips the segments that it cannot load.
func (o *Opening) note(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !IsRefusal(o.failure) {
		o.failure = err
	}
}

// open returns the arguments for one source of FFmpeg, up to what follows -i.
func (o *Opening) open(ctx context.Context, in *Input, options []string, source string) ([]string, error) {
	switch {
	case in.Kind == Args:
		return o.openOwn(ctx, in, options, source)
	case source == "pipe:0":
	case in.served != nil:
		return o.openServed(ctx, in, options, source)
	case in.Kind == HTTP, in.Kind == HLS:
		return o.openGateway(ctx, in, options)
	case in.Kind == RTSP, in.Kind == RTMP:
		return o.openStream(ctx, in, options)
	case in.Kind == SRT:
		source = o.listenOnBothFamilies(in, source)
		if len(in.Secrets()) > 0 {
			return o.rawScript(options, source), nil
		}
	}
	return append(options, "-i", source), nil
}

// openStream opens RTSP or RTMP.
func (o *Opening) openStream(ctx context.Context, in *Input, options []string) ([]string, error) {
	protocol, _, _ := strings.Cut(in.URL(), ":")
	switch {
	case in.rules.Fenced, usesTLS(protocol) && in.verifies():
		return o.openTunnel(ctx, in, options)
	case usesTLS(protocol): // the default differs between versions
		options = append(options, "-tls_verify", "0")
	}
	o.connectDirectly()
	return o.script(options, in.URL(), streamProtocols), nil
}

// streamProtocols are those that RTSP and RTMP use.
const streamProtocols = "rtmp,rtmps,tcp,tls,udp,rtp,srtp,crypto,http,https,httpproxy"

// connectDirectly leaves the network to FFmpeg, with the operator's proxy.
func (o *Opening) connectDirectly() {
	o.process.Access.AnyPort = true
	for _, name := range []string{"http_proxy", "no_proxy"} {
		o.process.Env = append(o.process.Env, name+"="+os.Getenv(name))
	}
}

// ffmpegsOwn are the options with which an operator decides how FFmpeg connects.
var ffmpegsOwn = strings.Fields(`-ca_file -cafile -cert_file -key_file -verifyhost -http_proxy -listen -rtmp_listen -post_data -method -cookies -protocol_whitelist`)

// openOwn opens a source of an args: input. Its only URL is opened like any other input, if its options allow that.
func (o *Opening) openOwn(ctx context.Context, in *Input, options []string, source string) ([]string, error) {
	protocol, _, isURL := strings.Cut(strings.ToLower(source), "://")
	isOwn := func(option string) bool { return slices.Contains(ffmpegsOwn, option) }
	if (kindOf[protocol] == HTTP || usesTLS(protocol)) && in.urls() == 1 && !slices.ContainsFunc(options, isOwn) {
		settings, others := settingsOf(options)
		if plain, err := Parse(Join(source, settings...)); err == nil {
			if plain.Address() != nil {
				others = append(others, plain.reach()...)
			}
			return o.open(ctx, &plain, others, plain.URL())
		}
	}
	if isURL {
		o.connectDirectly()
	}
	if (usesTLS(protocol) || protocol == "tls") && !slices.Contains(options, "-tls_verify") {
		options = append(options, "-tls_verify", "1")
	}
	if len(secretsOf(append(slices.Clone(options), source))) == 0 || valueOf(options, "-f") == "lavfi" {
		return append(options, "-i", source), nil
	}
	return o.script(options, source, streamProtocols+",file,data,srt,rist,"+protocol), nil
}

// urls returns how many of FFmpeg's sources are URLs.
func (in *Input) urls() (n int) {
	for i, word := range in.source {
		if i > 0 && in.source[i-1] == "-i" && strings.Contains(word, "://") {
			n++
		}
	}
	return n
}

// settingsOf separates those options of FFmpeg that are also options of an input.
func settingsOf(options []string) (settings []Option, others []string) {
	names := map[string]string{"-tls_verify": VerifyTLS, "-user_agent": UserAgent, "-referer": "Referer"}
	for _, option := range pairs(options) {
		switch name, value := option[0], option[len(option)-1]; {
		case names[name] != "":
			settings = append(settings, Option{names[name], value})
		case name == "-headers":
			for line := range strings.Lines(strings.ReplaceAll(value, `\r\n`, "\n")) {
				header, text, _ := strings.Cut(line, ":")
				settings = append(settings, Option{header, strings.TrimSpace(text)})
			}
		default:
			others = append(others, option...)
		}
	}
	return settings, others
}

// pairs returns each of FFmpeg's options with its value, if it has one.
func pairs(options []string) (all [][]string) {
	for len(options) > 0 {
		n := 2
		if len(options) == 1 || optionName.MatchString(options[1]) && !isSecretOption(options[0]) {
			n = 1
		}
		all = append(all, options[:n])
		options = options[n:]
	}
	return all
}

// valueOf returns that of an option of FFmpeg, or "".
func valueOf(options []string, name string) string {
	if i := slices.Index(options, name); i >= 0 && i+1 < len(options) {
		return options[i+1]
	}
	return ""
}

// hostOf returns the host of a URL, with its port if it has one, and what stands before and behind it.
func hostOf(address string) (before, host, behind string) {
	from := strings.Index(address, "://") + len("://")
	end := from + strings.IndexAny(address[from:]+"/", "/?#")
	from += strings.LastIndexByte(address[from:end], '@') + 1
	return address[:from], address[from:end], address[end:]
}

// usualPorts are those of URLs without a port.
var usualPorts = map[string]string{"http": "80", "https": "443", "rtsp": "554", "rtsps": "322", "rtmp": "1935", "rtmps": "443"}

// serverOf returns the host and the port of a URL.
func serverOf(u *url.URL) string {
	return fmt.Sprint(strings.ToLower(strings.TrimSuffix(u.Host, ":"+u.Port())), ":", cmp.Or(u.Port(), usualPorts[u.Scheme]))
}
