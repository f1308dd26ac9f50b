package input

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// URL returns the address of a stream, without the options that are weir's own; "": the input is none.
func (in *Input) URL() string {
	switch in.Kind {
	case HTTP, HLS, RTMP, SRT, RTSP, UDP, RTP:
		return in.source[len(in.source)-1]
	}
	return ""
}

// Address returns the URL of a source that is read by HTTP; nil: it is none.
func (in *Input) Address() *url.URL {
	if in.Kind != HLS && in.Kind != HTTP {
		return nil
	}
	u, _ := url.Parse(in.URL())
	return u
}

// Host returns the name or address of the server that weir connects to; "": there is none.
func (in *Input) Host() string {
	address, _, _ := strings.Cut(in.URL(), "?")
	u, err := url.Parse(address)
	if err != nil || in.Kind == UDP || in.Kind == RTP || in.Listens() {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// Connects reports whether reading the input may open a connection. FFmpeg's own options may do anything.
func (in *Input) Connects() bool {
	switch in.Kind {
	case File, Loop, Device, Test, Publish, Slate, UDP, RTP:
		return false
	case Args:
		return true
	}
	return in.served == nil && !in.Listens()
}

// Multiplex returns what the inputs have in common that are programmes of one transport stream, which weir receives
// once; "": the input has a connection of its own. It may contain secrets.
func (in *Input) Multiplex() string {
	if in.Kind != UDP && in.Kind != RTP && in.Kind != SRT {
		return ""
	}
	return strings.Join(in.source, " ")
}

var localAddress = regexp.MustCompile(`[?&]localaddr=([^&]+)`)

// WithInterfaceAddress returns an input by RTP with the IPv4 address of its interface, whose name FFmpeg does not take.
func (in Input) WithInterfaceAddress() Input {
	m := localAddress.FindStringSubmatchIndex(in.URL())
	if m == nil {
		return in
	}
	var all []net.Addr
	if via, err := net.InterfaceByName(in.URL()[m[2]:m[3]]); err == nil {
		all, _ = via.Addrs()
	}
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil {
			in.source = append(slices.Clone(in.source[:len(in.source)-1]), in.URL()[:m[2]]+n.IP.String()+in.URL()[m[3]:])
			break
		}
	}
	return in
}
