package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	settleTime = 75 * time.Second // from the start, until the ramps are over and gossip has spread their last step
	restTime   = 20 * time.Second
)

// cluster starts edges together, and measures how they settle.
func cluster(ctx context.Context, weir string, size int) ([]figure, error) {
	nodes, err := clusterNodes(size + 1)
	stop := sync.OnceFunc(func() {
		for _, n := range nodes {
			if n.done != nil {
				_ = n.cmd.Process.Kill() // so that no edge logs the end of another
			}
		}
		for _, n := range nodes {
			n.stop()
		}
	})
	defer stop()
	if err != nil {
		return nil, err
	}
	origin, edges := nodes[0], nodes[1:]
	if err := origin.start(ctx, weir, "origin", "ingest: {listen: $ingest}\n"); err != nil {
		return nil, err
	}
	began, errs := time.Now(), make([]error, size)
	var starting sync.WaitGroup
	for i, e := range edges {
		starting.Go(func() {
			errs[i] = e.start(ctx, weir, "edge", fmt.Sprintf("name: edge%03d\norigins: [http://%s]\n"+
				"cluster: {secret_file: %s, bind: $ingest, peers: '%s:28091', join: ['%s', '%s']}\n",
				i+1, origin.view, origin.file("admin.token"), loopback(i+1), edges[0].ingest, edges[size/2].ingest))
		})
	}
	starting.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return nil, errs[i]
	}
	var figures []figure
	disagree := func(e *node) bool { return !e.sees(ctx, size) }
	for left := edges; len(left) > 0 && time.Since(began) < settleTime; time.Sleep(time.Second) {
		for len(left) > 0 && !disagree(left[0]) { // one at a time, since asking takes processor time too
			left = left[1:]
		}
	}
	if took := time.Since(began); took < settleTime {
		figures = append(figures, figure{"until each has had all as members, at most", took.Seconds(), "s"})
	}
	time.Sleep(settleTime - time.Since(began))
	cpu := func() (sum time.Duration) {
		for _, e := range edges {
			sum += e.cpu()
		}
		return sum
	}
	settling, from := cpu(), time.Now()
	time.Sleep(restTime)
	figures = append(figures, figure{"processor time of an edge in the first 75 s", settling.Seconds() / float64(size), "s"},
		figure{"share of a core for an edge after that", 100 * (cpu() - settling).Seconds() / time.Since(from).Seconds() / float64(size), "%"})
	if slices.ContainsFunc(edges, disagree) {
		err = errors.New("the edges do not agree on the members in the end")
	}
	stop()
	var lost, others int
	for _, e := range edges {
		n := strings.Count(e.said.String(), "cluster member unreachable")
		lost, others = lost+n, others+strings.Count(e.said.String(), "\n")-n
	}
	return append(figures, figure{"lost members in all logs", float64(lost), "lines"}, figure{"other warnings in all logs", float64(others), "lines"}), err
}

// clusterNodes returns nodes with a loopback address each. Their ports are below those that the kernel
// picks, since hundreds of connections would take some before the nodes listen.
func clusterNodes(n int) (nodes []*node, err error) {
	for i := range n {
		one, err := newNode()
		if err != nil {
			return nodes, err
		}
		one.view, one.ingest, one.admin = loopback(i)+":28090", loopback(i)+":27946", loopback(i)+":29190"
		nodes = append(nodes, one)
	}
	return nodes, nil
}

func loopback(i int) string { return fmt.Sprintf("127.%d.%d.%d", 1+os.Getpid()%250, i/250, 1+i%250) }

// sees reports whether an edge has that many living members.
func (n *node) sees(ctx context.Context, members int) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.admin+"/metrics", nil)
	if err != nil {
		return false
	}
	req.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return err == nil && strings.Contains(string(text), fmt.Sprintf("weir_cluster_members{state=\"alive\"} %d\n", members))
}
