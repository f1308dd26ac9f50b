package peers

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"weir/edge/internal/request"
)

func TestAFanoutIsBoundedAndKeepsHotKeys(t *testing.T) {
	var f fanout
	now := time.Now()
	f.add("hot", receiver{"first", depthOwner, now}, 1)
	for i := range 5 * maxFanoutKeys {
		f.add(strconv.Itoa(i), receiver{"e1", depthOwner, now}, 1)
		if i%1000 == 0 && f.add("hot", receiver{"second", depthOwner, now}, 1) == nil {
			t.Fatalf("the hot key is forgotten after %d others", i)
		}
	}
	if n := len(f.now.receivers) + len(f.old.receivers); n > 2*maxFanoutKeys {
		t.Errorf("%d keys", n)
	}
}

func FuzzTreeField(f *testing.F) {
	for _, seed := range []string{"", "0 ", "1 e1", "2 a b c d e", "-1 a", "17 a", "2  a", "2 a/b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		depth, names := parseTreeField(value)
		if depth < 0 || depth > maxDepth || len(names) > referredRelays || slices.ContainsFunc(names, func(s string) bool { return !request.IsNodeName(s) }) {
			t.Fatalf("%d %q", depth, names)
		}
		if d, n := parseTreeField(treeField(depth, names...)); len(names) > 0 && (d != depth || !slices.Equal(n, names)) {
			t.Fatalf("%d %q became %d %q", depth, names, d, n)
		}
	})
}

// BenchmarkReferral measures what an owner does for each of 400 edges that request one object.
func BenchmarkReferral(b *testing.B) {
	var f fanout
	var edges []receiver
	for i := range 400 {
		edges = append(edges, receiver{"edge" + strconv.Itoa(i), depthOwner, time.Now()})
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		f.add("/live/news/720p/seg1000.m4s", edges[i%len(edges)], maxFanout-1)
	}
}
