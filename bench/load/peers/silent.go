package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// silence is how long nobody asks a server before it is weighed: weir collects its garbage in a lull.
const silence = 25 * time.Second

// A weight is what silent connections cost one server.
type weight struct {
	protocol    string
	server      *server
	base, grown int64 // PSS before the first connection, and how much more after the silence
	alive       int   // connections that answered again afterwards
	err         error
}

// silent is the table of the memory that a connection over TLS takes once it has asked for a playlist.
// Each protocol has servers of its own, so that none of them has memory left from earlier work.
func (o *options) silent(from *origin) (map[string]string, error) {
	var all []*weight
	for _, protocol := range slices.DeleteFunc([]string{"HTTP/2", "HTTP/1.1"}, func(p string) bool { return !o.wants(p) }) {
		// All run from the first weighing to the last: PSS counts a shared page by how many share it.
		servers, stop, err := o.start(from, encrypts)
		if err != nil {
			return nil, err
		}
		defer stop()
		for _, s := range servers {
			all = append(all, &weight{protocol: protocol, server: s})
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	var opening sync.Mutex // one opens connections at a time, while the others are silent
	var weighing sync.WaitGroup
	for _, w := range all {
		weighing.Go(func() { w.err = o.weigh(w, &opening) })
	}
	weighing.Wait()
	fmt.Fprintln(os.Stderr)
	var b strings.Builder
	var lost error
	fmt.Fprintf(&b, "%d connections over TLS 1.3 that each requested a playlist of 2 KiB, after %v of silence.\n\n", o.conns, silence)
	b.WriteString("| protocol | server | bytes of user space each (PSS) | before the first, MiB | answered again afterwards |\n|---|---|--:|--:|--:|\n")
	for _, w := range all {
		if w.err != nil {
			return nil, fmt.Errorf("%s, %s: %w\n%s", w.server.name, w.protocol, w.err, tail(w.server.said.String()))
		}
		if w.alive < o.conns {
			lost = errors.Join(lost, fmt.Errorf("%s, %s: %d connections were lost", w.server.name, w.protocol, o.conns-w.alive))
		}
		fmt.Fprintf(&b, "| %s | %s | %d | %d | %d |\n", w.protocol, w.server.name, w.grown/int64(o.conns), w.base>>20, w.alive)
	}
	return map[string]string{"tls-idle.md": b.String() + "\n"}, lost
}

// weigh has a process of its own hold connections to a server, and fills in w.
func (o *options) weigh(w *weight, opening *sync.Mutex) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	s := w.server
	cmd := exec.Command("taskset", "-c", o.clientCPUs, self, "hold", "-conns", strconv.Itoa(o.conns),
		"-h2="+strconv.FormatBool(w.protocol == "HTTP/2"), "https://"+s.secure+s.prefix+"/2048.m3u8")
	cmd.Stderr = os.Stderr
	goOn, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	says, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	var held int
	opening.Lock()
	_, w.base = s.usage()
	if err = cmd.Start(); err == nil {
		defer func() { _ = goOn.Close(); _ = cmd.Wait() }()
		_, err = fmt.Fscanln(says, &held)
	}
	opening.Unlock()
	if err != nil {
		return fmt.Errorf("open %d connections: %w", o.conns, err)
	}
	fmt.Fprint(os.Stderr, ".")
	time.Sleep(silence)
	_, after := s.usage()
	w.grown = after - w.base
	_ = goOn.Close()
	_, err = fmt.Fscanln(says, &w.alive)
	return err
}

// hold is the process of the silent viewers. It opens connections, asks once on each and prints their
// number; when its input ends it asks again, and prints how many answered.
func hold(args []string, in io.Reader, out io.Writer) error {
	f := flag.NewFlagSet("hold", flag.ExitOnError)
	n := f.Int("conns", 1, "connections")
	h2 := f.Bool("h2", false, "speak HTTP/2, not HTTP/1.1")
	if err := f.Parse(args); err != nil {
		return err
	}
	to, err := url.Parse(f.Arg(0))
	if err != nil {
		return err
	}
	t := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Protocols: new(http.Protocols), DisableCompression: true}
	t.Protocols.SetHTTP1(!*h2)
	t.Protocols.SetHTTP2(*h2)
	conns := make([]*http.ClientConn, *n) // unlike a Transport, these never dial again
	ask := func(ctx context.Context, i int) (err error) {
		if conns[i] == nil {
			if conns[i], err = t.NewClientConn(ctx, to.Scheme, to.Host); err != nil {
				return err
			}
		}
		resp, err := conns[i].RoundTrip((&http.Request{Method: http.MethodGet, URL: to, Header: http.Header{}}).WithContext(ctx))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK || (resp.ProtoMajor == 2) != *h2 {
			return fmt.Errorf("the answer is %s %s", resp.Proto, resp.Status)
		}
		_, err = io.Copy(io.Discard, resp.Body)
		return err
	}
	answered, err := askAll(*n, ask)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, answered)
	_, _ = bufio.NewReader(in).ReadString('\n')
	answered, _ = askAll(*n, ask) // the number says what failed
	fmt.Fprintln(out, answered)
	return nil
}

// askAll calls ask for 0 to n-1, sixteen at a time and within two minutes. It returns how many calls
// succeeded, and an error of the others.
func askAll(n int, ask func(context.Context, int) error) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	var next, good atomic.Int64
	var failed atomic.Pointer[error]
	var all sync.WaitGroup
	for range 16 {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if err := ask(ctx, i); err != nil {
					failed.CompareAndSwap(nil, &err)
				} else {
					good.Add(1)
				}
			}
		})
	}
	all.Wait()
	if err := failed.Load(); err != nil {
		return int(good.Load()), *err
	}
	return n, nil
}
