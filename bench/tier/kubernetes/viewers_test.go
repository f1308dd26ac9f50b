package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
)

// A balancer gives each connection to the next endpoint of a Service, and never tries a second one.
type balancer struct {
	service   *core.Service
	roots     *x509.CertPool
	endpoints atomic.Pointer[[]*pod]
	next      atomic.Int64
}

func (b *balancer) set(pods ...*pod) { b.endpoints.Store(&pods) }

func (b *balancer) dial(ctx context.Context, _, to string) (net.Conn, error) {
	pods := *b.endpoints.Load()
	for _, port := range b.service.Spec.Ports {
		if to == fmt.Sprintf("%s:%d", publicName, port.Port) {
			return dial(ctx, viewerAddr, pods[int(b.next.Add(1))%len(pods)].at(port.TargetPort.StrVal))
		}
	}
	return nil, fmt.Errorf("the Service %s does not serve %s", b.service.Name, to)
}

func (b *balancer) client(keepAlive bool) *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{
		DialContext: b.dial, DisableKeepAlives: !keepAlive, TLSClientConfig: &tls.Config{RootCAs: b.roots}, ForceAttemptHTTP2: keepAlive,
	}}
}

// play follows the last URI of each playlist down to a segment, and returns that segment's URL.
func play(client *http.Client, address string) (segment string, err error) {
	at, err := url.Parse(address)
	for err == nil {
		var body, last string
		if body, err = get(client, at.String()); err != nil {
			break
		}
		if !strings.HasPrefix(body, "#EXTM3U") {
			if len(body) < 1000 {
				return "", fmt.Errorf("%s has only %d bytes", at, len(body))
			}
			return at.String(), nil
		}
		gap := false
		for line := range strings.Lines(body) {
			line = strings.TrimSpace(line)
			switch {
			case line == "#EXT-X-GAP": // players do not ask for the next URI
				gap = true
			case line == "" || line[0] == '#':
			case gap:
				gap = false
			default:
				last = line
			}
		}
		if last == "" {
			return "", fmt.Errorf("%s lists nothing", at)
		}
		at, err = at.Parse(last)
	}
	return "", err
}

// An audience plays by HTTP and HTTPS, with and without keep-alive. Any failed request fails the test.
type audience struct {
	stop   func()
	rounds [6]atomic.Int64 // of each viewer
	latest atomic.Value    // the name of the segment that the first viewer got last
}

func watch(t *testing.T, b *balancer, path string) *audience {
	ctx, cancel := context.WithCancel(t.Context())
	var viewers sync.WaitGroup
	a := &audience{stop: func() { cancel(); viewers.Wait() }}
	a.latest.Store("")
	for i := range a.rounds {
		client, scheme := b.client(i < 4), []string{"http", "https"}[i%2]
		viewers.Go(func() {
			defer client.CloseIdleConnections()
			for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				segment, err := play(client, scheme+"://"+publicName+path)
				if err != nil {
					t.Errorf("viewer %d at %s: %v", i, time.Now().Format("15:04:05.000"), err)
				} else if i == 0 {
					a.latest.Store(segment)
				}
				a.rounds[i].Add(1)
			}
		})
	}
	t.Cleanup(a.stop)
	return a
}

// goesOn waits until each viewer has played again, and the stream has moved on.
func (a *audience) goesOn(t *testing.T) {
	t.Helper()
	latest := a.latest.Load()
	var before []int64
	for i := range a.rounds {
		before = append(before, a.rounds[i].Load())
	}
	eventually(t, "viewers get a new segment", func() error {
		for i, n := range before {
			if a.rounds[i].Load() < n+3 {
				return fmt.Errorf("viewer %d waits", i)
			}
		}
		if a.latest.Load() == latest {
			return errors.New("the stream stalls")
		}
		return nil
	})
}
