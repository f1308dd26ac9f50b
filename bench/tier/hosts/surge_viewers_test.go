package hosts

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"weir/bench"
)

// A session is what one modelled viewer has seen. They follow redirects, know no other edge, and give up at any error.
type session struct {
	startup time.Duration // 0: they have not started
	stalled bool
	detail  string // of the first stall
	err     error
}

func watchHLS(ctx context.Context, from net.Addr, address string) session {
	u, err := url.Parse(address)
	if err != nil {
		return session{err: err}
	}
	client, stats := &bench.Client{Edge: u, From: from}, new(bench.Stats)
	defer client.Close()
	v, err := bench.NewViewer(bench.ViewerOptions{Clients: []*bench.Client{client}, Path: u.Path, Stats: stats, Tries: 1, Adaptive: true, Audio: true})
	if err == nil {
		err = v.Play(ctx)
	}
	r := stats.Report()
	return session{startup: r.Startup[2], stalled: r.Stalls+r.Silences > 0, err: err}
}

// watchTS starts with a second of video, as VLC does by default, and stalls if a frame arrives after it was due.
func watchTS(ctx context.Context, from net.Addr, address string) (s session) {
	began := time.Now()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return session{err: err}
	}
	dialer := &net.Dialer{LocalAddr: from}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialer.DialContext}}).Do(req)
	if err != nil {
		return session{err: err}
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return session{err: errors.New(resp.Status)}
	}
	var packet [188]byte
	var video time.Duration
	body := bufio.NewReaderSize(resp.Body, 64<<10)
	for {
		_, err := io.ReadFull(body, packet[:])
		if over := time.Since(began) - s.startup - video; !s.stalled && s.startup > 0 && over > 0 {
			s.stalled = true
			s.detail = fmt.Sprintf("at %s, and stalls after %v for %v, until %s", resp.Request.URL.Host, video, over, time.Now().Format(time.StampMilli))
		}
		if ctx.Err() != nil {
			return s
		}
		if err != nil {
			s.err = err
			return s
		}
		if startsFrame(packet[:]) {
			video += time.Second / frameRate
		}
		if s.startup == 0 && video > time.Second {
			s.startup = time.Since(began)
		}
	}
}

// startsFrame reports whether a packet of MPEG-TS begins a PES packet of video.
func startsFrame(p []byte) bool {
	at := 4
	if p[3]&0x20 != 0 {
		at += 1 + int(p[4])
	}
	return p[1]&0x40 != 0 && at+4 <= len(p) && string(p[at:at+4]) == "\x00\x00\x01\xe0"
}
