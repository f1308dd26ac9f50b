package input

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// maxTunnelled is how many connections a tunnel has at a time. FFmpeg needs one, and a second to log in by RTMP.
const maxTunnelled = 4

// openTunnel opens RTSP or RTMP through a local port. FFmpeg before 8.0 cannot verify the certificate of RTSPS, some
// builds do not compare the name in that of RTMPS, and none checks an address.
func (o *Opening) openTunnel(ctx context.Context, in *Input, options []string) ([]string, error) {
	l, err := o.listen()
	if err != nil {
		return nil, err
	}
	before, host, behind := hostOf(in.URL())
	protocol, user, _ := strings.Cut(before, "://")
	server := serverOf(&url.URL{Scheme: protocol, Host: host})
	ctx, cancel := context.WithCancel(ctx)
	var serving sync.WaitGroup
	for range maxTunnelled {
		serving.Go(func() {
			for near, err := l.Accept(); err == nil; near, err = l.Accept() {
				o.tunnel(ctx, in, near, server, usesTLS(protocol))
			}
		})
	}
	o.closers = append(o.closers, func() {
		cancel()
		_ = l.Close()
		serving.Wait()
	})
	local := string(in.Kind) + "://" + user + l.Addr().String() + behind
	if in.Kind == RTSP { // the media stay in the tunnel
		return o.script(append(options, "-rtsp_transport", "tcp"), local, "tcp,rtp"), nil
	}
	if !slices.Contains(options, "-rtmp_tcurl") { // servers choose their virtual host by it
		options = append(options, "-rtmp_tcurl", protocol+"://"+server+"/"+applicationOf(behind))
	}
	return o.script(options, local, "rtmp,tcp"), nil
}

// applicationOf returns what FFmpeg takes for the application in the path of an RTMP URL.
func applicationOf(path string) string {
	elements := strings.SplitN(strings.TrimPrefix(path, "/"), "/", 3)
	if len(elements) == 3 && elements[0] != "ondemand" && !strings.Contains(elements[1], ":") {
		return elements[0] + "/" + elements[1]
	}
	return elements[0]
}

// tunnel connects FFmpeg to the server, until either closes its connection or ctx is done.
func (o *Opening) tunnel(ctx context.Context, in *Input, near net.Conn, server string, isSecure bool) {
	defer near.Close()
	far, err := in.connect(ctx, server, isSecure)
	if ctx.Err() == nil {
		o.note(in.Explain(err))
	}
	if err != nil {
		return
	}
	end := func() {
		_ = near.Close()
		_ = far.Close()
	}
	defer context.AfterFunc(ctx, end)()
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(far, near) // FFmpeg reports a connection that breaks
		end()
	})
	var from io.Reader = far
	if in.Kind == RTSP {
		from = &withoutRedirects{r: far}
	}
	if _, err := io.Copy(near, from); errors.Is(err, errRedirects) {
		o.note(err)
	}
	end()
	sending.Wait()
}

// connect makes a connection to the input's server.
func (in *Input) connect(ctx context.Context, server string, isSecure bool) (net.Conn, error) {
	c, err := in.dial(ctx, "tcp", server)
	if err != nil || !isSecure {
		return c, err
	}
	config := in.tlsConfig()
	config.ServerName = withoutPort(server)
	secured := tls.Client(c, config)
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("TLS: %w", err)
	}
	return secured, nil
}

var errRedirects = errors.New("the RTSP server redirects, and weir cannot check where to: use the URL that it redirects to, " +
	"or allow it with verify_tls=false for an input and --allow-private for a list")

// withoutRedirects fails before the name of a Location header is complete, since FFmpeg would leave the tunnel to follow
// it. It searches all bytes: FFmpeg accepts media between the lines of a response, and ignores each CR within them.
// A name such as Content-Location, which FFmpeg does not read, only loses its colon.
type withoutRedirects struct {
	r        io.Reader
	matched  int
	previous byte // before the match
}

func (w *withoutRedirects) Read(p []byte) (int, error) {
	const name = "location:"
	n, err := w.r.Read(p)
	for i, b := range p[:n] {
		switch lower := b | 0x20; {
		case b == '\r':
		case lower == name[w.matched]:
			w.matched++
		case lower == name[0]:
			w.matched, w.previous = 1, 0
		default:
			w.matched, w.previous = 0, b
		}
		if w.matched < len(name) {
			continue
		}
		if w.previous != '-' {
			return 0, errRedirects
		}
		p[i], w.matched, w.previous = '_', 0, 0
	}
	return n, err
}
