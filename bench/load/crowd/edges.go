package crowd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"go.yaml.in/yaml/v3"
	"golang.org/x/sys/unix"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/token"
)

// An origin has one playlist of 2 KiB, and counts the requests for it.
type origin struct {
	server http.Server
	addr   string
	asked  atomic.Int64
}

const playlistPath = "/live/crowd/index.m3u8"

func newOrigin() (*origin, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open an origin: %w", err)
	}
	o := &origin{addr: ln.Addr().String()}
	text := bench.Finished(2 << 10)
	o.server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != playlistPath {
			http.NotFound(w, r)
			return
		}
		o.asked.Add(1)
		w.Header().Set("Content-Type", "application/vnd.apple.mpegurl")
		w.Header().Set("Cache-Control", "max-age=86400")
		w.Header().Set("ETag", `"1"`)
		_, _ = io.WriteString(w, text)
	})
	go func() { _ = o.server.Serve(ln) }()
	return o, nil
}

func (o *origin) close() { _ = o.server.Close() }

// reserve binds a port that servers can bind too, so that no other process gets it. Connections do not
// go to a socket that does not listen.
func (r *runner) reserve() (netip.AddrPort, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("open a socket: %w", err)
	}
	r.cleanups = append(r.cleanups, func() { _ = unix.Close(fd) })
	host := [4]byte{127, 0, 0, 1}
	if err = errors.Join(
		unix.Bind(fd, &unix.SockaddrInet4{Addr: host}), // first, or the kernel may pick a port that others share
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
	); err == nil {
		var at unix.Sockaddr
		if at, err = unix.Getsockname(fd); err == nil {
			return netip.AddrPortFrom(netip.AddrFrom4(host), uint16(at.(*unix.SockaddrInet4).Port)), nil
		}
	}
	return netip.AddrPort{}, fmt.Errorf("take a port that edges can share: %w", err)
}

// startOrigin starts weir's origin, and returns its addresses when it takes uploads.
func (r *runner) startOrigin(ctx context.Context) (viewers, ingest string, err error) {
	view, err := r.reserve()
	if err != nil {
		return "", "", err
	}
	push, err := r.reserve()
	if err != nil {
		return "", "", err
	}
	if _, err = r.processes.start("origin", r.Weir, fmt.Sprintf(`
listen: %s
ingest: {listen: %q}
admin: {listen: 127.0.0.1:0}
log: {level: warn}
`, view, push), "origin", "--config", "/dev/stdin"); err != nil {
		return "", "", err
	}
	for end := time.Now().Add(time.Minute); ; backoff.Sleep(ctx, 20*time.Millisecond) {
		c, err := net.Dial("tcp", push.String())
		if err == nil {
			return view.String(), push.String(), c.Close()
		}
		if time.Now().After(end) || r.processes.lost() {
			return "", "", fmt.Errorf("reach the origin: %w", err)
		}
	}
}

// startCached starts edges before an origin whose playlist they can keep.
func (r *runner) startCached() (err error) {
	if r.origin, err = newOrigin(); err != nil {
		return err
	}
	r.cleanups = append(r.cleanups, r.origin.close)
	return r.startEdges(r.origin.addr, playlistPath)
}

// startEdges starts weir's edges before an origin, all on one port. Viewers will request path.
func (r *runner) startEdges(origin, path string) (err error) {
	if r.to, err = r.reserve(); err != nil {
		return err
	}
	r.path = path
	listen, err := r.listeners()
	if err != nil {
		return err
	}
	overload := bench.NoProcessorLimit(r.Weir)
	for i := range r.edges {
		r.Progress(fmt.Sprintf("starting edge %d of %d", i+1, r.edges))
		config, err := overridden(fmt.Sprintf(`
name: %s
%s
share_port: true
origins: [http://%s]
admin: {listen: 127.0.0.1:0}
cache: {memory: 64MiB}
limits: {connections: %d, idle_timeout: 1h}
log: {level: warn}
%s
`, edgeName(i), listen, origin, max(r.Count, 200_000), overload), r.Set)
		if err != nil {
			return err
		}
		p, err := r.processes.start(edgeName(i), r.Weir, config, "edge", "--config", "/dev/stdin")
		if err != nil {
			return err
		}
		r.servers = append(r.servers, p.cmd.Process.Pid)
	}
	return nil
}

// overridden returns a config with each KEY=VALUE of sets applied, as in tls.streams=16. An empty value
// removes its key.
func overridden(config string, sets []string) (string, error) {
	var root map[string]any
	if err := yaml.Unmarshal([]byte(config), &root); err != nil {
		return "", err
	}
	for _, set := range sets {
		key, text, ok := strings.Cut(set, "=")
		var value any
		if !ok || yaml.Unmarshal([]byte(text), &value) != nil {
			return "", fmt.Errorf("--set: %q is not KEY=VALUE with a value in YAML", set)
		}
		at, names := root, strings.Split(key, ".")
		for ; len(names) > 1; names = names[1:] {
			if _, ok := at[names[0]].(map[string]any); !ok {
				at[names[0]] = map[string]any{}
			}
			at = at[names[0]].(map[string]any)
		}
		at[names[0]] = value
		if value == nil {
			delete(at, names[0])
		}
	}
	text, err := yaml.Marshal(root)
	return string(text), err
}

// listeners returns the lines of an edge's config that say where and whom it serves.
func (r *runner) listeners() (string, error) {
	if r.Protocol == Plain {
		return "listen: " + r.to.String(), nil
	}
	unused, err := r.reserve()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return "", err
	}
	r.cleanups = append(r.cleanups, func() { _ = os.RemoveAll(dir) })
	r.key, err = writeIdentity(dir)
	tickets := ""
	if r.edges > 1 && r.resuming {
		tickets = fmt.Sprintf(", ticket_key_file: %q", dir+"/tickets.key")
	}
	return fmt.Sprintf(`listen: %s
tls: {listen: %q, cert_file: %q, key_file: %q%s}
tokens: {keys: [{id: %s, alg: ES256, file: %q}]}`, unused, r.to, dir+"/cert.pem", dir+"/key.pem", tickets, keyID, dir+"/token.pem"), err
}

// signedPath returns the viewers' path, behind a token if the edges demand one.
func (r *runner) signedPath() (string, error) {
	if r.key == nil {
		return r.path, nil
	}
	key, err := token.ParseKey(keyID, token.ES256, r.key)
	if err != nil {
		return "", err
	}
	return signed(key, r.path)
}

func edgeName(i int) string { return fmt.Sprintf("edge%d", i+1) }

// warm asks until each server has answered from its cache, or with a live playlist that hints at a part.
func (r *runner) warm(ctx context.Context) error {
	client := http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true, ForceAttemptHTTP2: r.Protocol == HTTP2,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}} // the server is on this machine
	path, err := r.signedPath()
	if err != nil {
		return err
	}
	ours, live := r.URL == "", r.URL == "" && r.origin == nil
	ready := map[string]bool{}
	var last error
	for end := time.Now().Add(time.Minute); time.Now().Before(end) && ctx.Err() == nil; {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.Protocol.scheme()+"://"+r.to.String()+path, nil)
		if err != nil {
			return err
		}
		resp, err := client.Do(req)
		last = err
		if err != nil && (!ours || r.processes.lost()) {
			return err
		} else if err != nil {
			time.Sleep(20 * time.Millisecond)
			continue
		}
		body, _ := io.ReadAll(io.LimitReader(resp.Body, maxBody))
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			last = fmt.Errorf("%s answers %s", req.URL, resp.Status)
		} else if live {
			_, last = parseVersion(body)
		}
		if last != nil && !live {
			return last
		} else if last != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		name, how, _ := strings.Cut(resp.Header.Get("Cache-Status"), ";")
		if !ours || live || strings.HasPrefix(strings.TrimSpace(how), "hit") {
			ready[name] = true
		}
		if len(ready) >= max(r.edges, 1) {
			return nil
		}
	}
	return fmt.Errorf("%d of %d servers are ready after a minute: %v", len(ready), max(r.edges, 1), cmp.Or(context.Cause(ctx), last))
}
