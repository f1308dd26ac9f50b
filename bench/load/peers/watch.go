package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// lineRate is how many bytes a second come to a viewer.
const lineRate = 1_250_000

// blockingReload is the query by which a player in low latency requests a playlist. The origin responds at once.
const blockingReload = "?_HLS_msn=0&_HLS_part=0"

// watchAsked runs the command "watch" if args say so, and reports whether they do.
func watchAsked(args []string) bool {
	if len(args) == 0 || args[0] != "watch" {
		return false
	}
	f := flag.NewFlagSet("watch", flag.ExitOnError)
	var p party
	f.IntVar(&p.viewers, "viewers", 1, "how many, each with a connection")
	f.IntVar(&p.beside, "beside", 1, "segments that each fetches at once")
	f.BoolVar(&p.steady, "steady", false, "not in low latency")
	d := f.Duration("for", 3*time.Second, "how long")
	_ = f.Parse(args[1:])
	w, err := p.watch(f.Arg(0), *d)
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(w)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return true
}

// watch is the process of the viewers.
func (p party) watch(url string, d time.Duration) (*watched, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	var (
		all          sync.WaitGroup
		mu           sync.Mutex
		lists, audio []float64 // guarded by mu
		w            watched   // guarded by mu
		failed       error     // guarded by mu
	)
	list := "/2048.m3u8"
	if !p.steady {
		list += blockingReload
	}
	begin, cpu := time.Now(), spent()
	for range p.viewers {
		client := &http.Client{Transport: overSlowLine()}
		// again asks for a path until the time is over, and notes how long each answer took.
		again := func(path string, pause time.Duration, took *[]float64) {
			all.Go(func() {
				for ctx.Err() == nil {
					start := time.Now()
					n, err := fetch(ctx, client, url+path)
					mu.Lock()
					if took == nil {
						w.Bytes += n
					} else if err == nil {
						*took = append(*took, float64(time.Since(start))/float64(time.Millisecond))
					}
					if err != nil && ctx.Err() == nil {
						failed = err
						cancel() // the others need not go on
					}
					mu.Unlock()
					select {
					case <-time.After(pause):
					case <-ctx.Done():
					}
				}
			})
		}
		for range p.beside {
			again("/2097152.ts", 0, nil)
		}
		again(list, 300*time.Millisecond, &lists)
		again("/131072.aac", time.Second, &audio)
	}
	all.Wait()
	w.Seconds, w.ClientCPU = time.Since(begin).Seconds(), (spent() - cpu).Seconds()
	w.List, w.Sound = spreadOf(lists), spreadOf(audio)
	return &w, failed
}

// fetch returns how many bytes came.
func fetch(ctx context.Context, client *http.Client, url string) (int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK || resp.ProtoMajor != 2 {
		return 0, fmt.Errorf("%s: %s %s", filepath.Base(url), resp.Proto, resp.Status)
	}
	return io.Copy(io.Discard, resp.Body)
}

// overSlowLine speaks HTTP/2 over a connection that brings lineRate. Its segments and its window are
// those of a line to somewhere else, not those of the loopback.
func overSlowLine() *http.Transport {
	const window, segment = 32 << 10, 1400
	d := net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		return errors.Join(c.Control(func(fd uintptr) {
			err = errors.Join(unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, window),
				unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, segment))
		}), err)
	}}
	t := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Protocols: new(http.Protocols), DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := d.DialContext(ctx, network, addr)
		return &slowLine{Conn: c}, err
	}}
	t.Protocols.SetHTTP2(true)
	t.MaxConnsPerHost = 1 // or each of the first requests makes a handshake of its own
	return t
}

type slowLine struct {
	net.Conn
	due time.Time // when what came would have been there
}

// Read implements [net.Conn].
func (l *slowLine) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p[:min(len(p), 8<<10)])
	if now := time.Now(); l.due.Before(now) {
		l.due = now
	}
	l.due = l.due.Add(time.Duration(n) * time.Second / lineRate)
	time.Sleep(time.Until(l.due))
	return n, err
}
