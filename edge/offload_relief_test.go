package edge

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
	"weir/internal/protocol/subscriber"
)

// admits reports whether a device that is new to the full edge is served.
func (c *crowdAtRig) admits(file string) bool {
	c.t.Helper()
	if refused := fmt.Sprint(c.Overload().Refused); !strings.Contains(refused, "joining") {
		c.t.Fatalf("the edge is not full: %+v", c.Overload())
	}
	return ask(c.t, c, newRequest(http.MethodHead, c.ann+"/live/news/"+file)).Status == http.StatusOK
}

// After the loss of a zone all edges are full for some seconds. A box with endless MPEG-TS plays again at its first try.
func TestAFullEdgeAdmitsAStreamThatFitsWhileTheOverflowMakesRoom(t *testing.T) {
	f := func(streams int, full time.Duration, admitted bool, all ...cdn.Provider) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t, all...)
			c.endless = streams
			c.run(full, nil)
			want(t, fmt.Sprintf("after %v with %d streams and %d CDNs", full, streams, len(all)), c.admits("index.ts"), admitted)
		})
	}
	a := provider("a", cdn.Overflow)
	f(19, 5*time.Second, true, a)
	f(20, 5*time.Second, false, a)
	f(19, time.Minute, false, a) // all who can move have moved
	f(19, 5*time.Second, false)
}

// Sending fills the processor too, so viewers whom a CDN takes are refused only if that is used up.
func TestABusyProcessorRefusesNobodyWhileTheOverflowMakesRoom(t *testing.T) {
	f := func(percent int64, busy time.Duration, admitted bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t, provider("a", cdn.Overflow))
			c.processor.Store(percent)
			c.run(busy, nil)
			want(t, fmt.Sprintf("after %v at %d %%", busy, percent), c.admits("index.m3u8"), admitted)
		})
	}
	f(95, 11*time.Second, true)
	f(100, 11*time.Second, false)
	f(95, time.Minute, false) // moving viewers has not helped
}

// Refused players keep retrying, and their handshakes would use the processor up again, whoever sends their segments.
func TestTheOverflowDoesNotEndThePacingAfterAStorm(t *testing.T) {
	f := func(streams int, admitted bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t, provider("a", cdn.Overflow))
			c.processor.Store(100)
			c.run(5*time.Second, nil)
			c.endless = streams
			c.run(5*time.Second, nil)
			c.processor.Store(80)
			c.run(time.Second, nil)
			want(t, fmt.Sprintf("with %d streams", streams), c.admits("index.m3u8"), admitted)
		})
	}
	f(0, false)
	f(18, true) // sending has used it up
}

// A player that comes from a lost edge asks for its media playlist. Without parts, its segments can go to the CDN.
func TestAFullEdgeTakesOverAPlayerWithoutParts(t *testing.T) {
	f := func(rendition string, admitted bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCrowdAtRig(t, provider("a", cdn.Overflow))
			bob := c.register.put(subscriber.Subscriber{Name: "bob", Packages: []string{"basic"}})[0]
			wait(time.Second)
			says(t, c, bob+"/live/news/"+rendition, http.StatusOK, "")
			c.endless = 21
			c.run(5*time.Second, nil)
			want(t, rendition, c.admits(rendition), admitted)
		})
	}
	f("unparted/index.m3u8", true)
	f("hd/index.m3u8", false)
}
