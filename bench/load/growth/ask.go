package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"
)

// clients is how many connections ask at once.
const clients = 16

// each asks for path(i) for all i below n, over a few connections, and returns what of the node's
// processor time one request took, in microseconds.
func (n *node) each(ctx context.Context, addr string, count int, path func(i int) string) (float64, error) {
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: clients, DisableCompression: true}}
	defer client.CloseIdleConnections()
	var crew sync.WaitGroup
	failed := make(chan error, clients)
	before := n.cpu()
	for c := range clients {
		crew.Go(func() {
			for i := c; i < count; i += clients {
				if _, err := get(ctx, client, "http://"+addr+path(i)); err != nil {
					failed <- err
					return
				}
			}
		})
	}
	crew.Wait()
	took := n.cpu() - before
	select {
	case err := <-failed:
		return 0, err
	default:
		return float64(took.Microseconds()) / float64(count), nil
	}
}

// get reads an answer, and returns when its first byte came. Anything but 200 is an error.
func get(ctx context.Context, client *http.Client, url string) (first time.Duration, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	first = time.Since(began)
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 300))
		return 0, fmt.Errorf("%s: %s", resp.Status, text)
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return first, err
}

// spread returns the median and the 99th percentile of some times, in milliseconds.
func spread(all []time.Duration) (p50, p99 float64) {
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	return ms(all[len(all)/2]), ms(all[len(all)*99/100])
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
