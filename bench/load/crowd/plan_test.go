package crowd

import (
	"fmt"
	"strings"
	"testing"
)

// No process gets more connections than it may open files, and no address more than it has ports.
func TestPlansKeepToTheLimits(t *testing.T) {
	f := func(count, edges, files, ports, wantEdges, wantClients int) {
		t.Helper()
		l := limits{files: files, ports: ports}
		p, err := l.plan(count, edges)
		if err != nil {
			t.Fatal(err)
		}
		if p.edges != wantEdges || p.clients != wantClients {
			t.Errorf("%d edges and %d clients, want %d and %d", p.edges, p.clients, wantEdges, wantClients)
		}
		if p.clients*p.perClient < count || p.perClient > files-ownFiles || p.perClient > p.addresses*ports/2 || count/p.edges > files-ownFiles {
			t.Errorf("%d connections by %+v", count, p)
		}
	}
	f(1, 0, 20_000, 28_232, 1, 1)
	f(10_000, 3, 20_000, 28_232, 3, 1)
	f(18_912, 0, 20_000, 28_232, 1, 1)
	f(19_744, 0, 20_000, 28_232, 2, 1) // one edge would refuse the last 800
	f(19_745, 0, 20_000, 28_232, 2, 2)
	f(500_000, 0, 20_000, 28_232, 28, 26)
	f(500_000, 0, 1_048_576, 28_232, 1, 1)

	if _, err := (&limits{files: 20_000, ports: 28_232}).plan(50_000, 2); err == nil || !strings.Contains(err.Error(), "2 edges hold 36") {
		t.Error(err)
	}
	if _, err := (&limits{files: 256, ports: 28_232}).plan(1, 0); err == nil || !strings.Contains(err.Error(), "ulimit") {
		t.Error(err)
	}
}

// A machine must not run out of memory for a measurement: what does not fit is refused, and what is
// said to fit does.
func TestWhatDoesNotFitIsRefused(t *testing.T) {
	for _, mb := range []int64{400, 1000, 4000, 10_000} {
		l := limits{files: 20_000, ports: 28_232, available: mb * 1e6}
		p, err := l.plan(500_000, 0)
		if err != nil {
			t.Fatal(err)
		}
		err = l.fit(p, 500_000, 0)
		if err == nil {
			t.Fatalf("500000 connections in %d MB", mb)
		}
		_, text, _ := strings.Cut(err.Error(), "are available: ")
		var n int
		if _, err := fmt.Sscanf(text, "%d would fit", &n); err != nil || n < 5000 {
			t.Fatalf("%d MB: %q", mb, text)
		}
		if p, err = l.plan(n, 0); err != nil {
			t.Fatal(err)
		}
		if err := l.fit(p, n, 0); err != nil {
			t.Errorf("%d MB: %v", mb, err)
		}
	}
	l := limits{files: 20_000, ports: 28_232, available: 200e6}
	if p, _ := l.plan(10, 0); l.fit(p, 10, 0) == nil {
		t.Error("three processes in 200 MB")
	}
}
