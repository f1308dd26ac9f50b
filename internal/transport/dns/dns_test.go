package dns

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
)

// The name server loses the first queries, and refuses later ones at once. A real clock: package net has state that
// no bubble may share.
func TestALostQueryDoesNotHoldUpLaterLookups(t *testing.T) {
	tier.Long(t)
	var answers atomic.Bool
	var lost atomic.Int32
	over := make(chan struct{})
	system = resolvers{dial: func(context.Context, string, string) (net.Conn, error) {
		if !answers.Load() {
			lost.Add(1)
			<-over
		}
		return nil, errors.New("an answer")
	}}
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer close(over)
	for range 100 {
		waiting.Go(func() { _, _ = Lookup(t.Context(), "origin.example.") })
	}
	for lost.Load() == 0 {
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(shareFor)
	answers.Store(true)
	if n := lost.Load(); n > 10 {
		t.Errorf("100 lookups at once made %d queries", n)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_, lookup := Lookup(ctx, "origin.example.")
	_, dial := Dial(time.Minute)(ctx, "tcp", "origin.example.:80")
	for _, err := range []error{lookup, dial} {
		if err == nil || !strings.Contains(err.Error(), "an answer") {
			t.Errorf("the name server was not asked anew: %v", err)
		}
	}
}
