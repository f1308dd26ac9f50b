package subscribers

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/rights"
	"weir/internal/protocol/subscriber"
)

const (
	newsPath  = "/live/news/index.m3u8"
	finalPath = "/live/final/index.m3u8"
)

func passFor(name string, life time.Duration) string {
	return subscriber.Pass{Package: name, Ends: time.Now().Add(life).Unix()}.Item()
}

func originWithPasses(changes ...subscriber.Change) *origin {
	o := newOrigin(pack(subscriber.Package{Name: "basic", Channels: []string{"news"}}),
		pack(subscriber.Package{Name: "final", Channels: []string{"final"}}),
		pack(subscriber.Package{Name: "german", All: true, Countries: rights.Countries{"DE"}}))
	o.add(changes...)
	return o
}

// The match is over, and no origin has been heard of since before the edge's restart.
func TestAPassEndsByTheEdgesClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := originWithPasses(set("ann", "pw", "basic", passFor("final", time.Hour)), set("bob", "pw", "basic"), set("eve", "pw", passFor("final", time.Hour)))
		options := Options{File: filepath.Join(t.TempDir(), "subscribers")}
		_, stop := start(t, options, o)
		stop()
		o.down.Store(true)
		c, _ := start(t, options, o)
		child := c.LinkOf(logsIn(t, c, "ann", "pw", nil), &subscriber.Child{AgeLimit: 6})[len(subscriber.LinkPrefix):]
		f := func(want string) {
			t.Helper()
			ann, bob, eve := logsIn(t, c, "ann", "pw", nil), logsIn(t, c, "bob", "pw", nil), logsIn(t, c, "eve", "pw", nil)
			kid := c.Holder(child, time.Now())
			got := fmt.Sprintf("final %t %t %t, news %t %t, as bob %t, ended %t %t %t, %d held", ann.Opens(finalPath), kid.Opens(finalPath), eve.Opens(finalPath),
				ann.Opens(newsPath), eve.Opens(newsPath), ann.Reach() == bob.Reach(),
				errors.Is(ann.Lapse(finalPath), ErrPassEnded), errors.Is(kid.Lapse(finalPath), ErrPassEnded), eve.Lapse(newsPath) != nil,
				len(ann.HeldPackages(time.Now())))
			if got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		time.Sleep(time.Hour - time.Second)
		f("final true true true, news true false, as bob false, ended false false false, 2 held")
		time.Sleep(time.Second)
		f("final false false false, news true false, as bob true, ended true true false, 1 held")
	})
}

// The subscription expires during the match. Its packages close, and the match plays to the end of the pass.
func TestAPassOutlastsTheExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := set("ann", "pw", "basic", "final", passFor("final", time.Hour))
		ann.Subscriber.Expires = time.Now().Add(time.Minute).Unix()
		suspended := set("bob", "pw", passFor("final", time.Hour))
		suspended.Subscriber.Suspended = true
		c, _ := start(t, Options{}, originWithPasses(ann, suspended))
		logsIn(t, c, "bob", "pw", ErrSuspended)
		f := func(want string) {
			t.Helper()
			a := logsIn(t, c, "ann", "pw", nil)
			held := a.HeldPackages(time.Now())
			if err := a.Lapse(newsPath); errors.Is(err, ErrExpired) == a.Opens(newsPath) || a.Lapse("/live/other/index.m3u8") != nil {
				t.Errorf("the lapse of their own package is %v, or another title has one", err)
			}
			got := fmt.Sprintf("final %t, news %t, %d held, the last for %v", a.Opens(finalPath), a.Opens(newsPath),
				len(held), time.Until(held[len(held)-1].Ends))
			if got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		f("final true, news true, 2 held, the last for 1h0m0s")
		time.Sleep(time.Minute)
		f("final true, news false, 2 held, the last for 59m0s")
		time.Sleep(59 * time.Minute)
		logsIn(t, c, "ann", "pw", ErrExpired)
	})
}

// A signed URL of a CDN lasts as long as the viewer may watch its title.
func TestATitleEndsWithTheLastThatOpensIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := originWithPasses()
		c, _ := start(t, Options{}, o)
		f := func(expires time.Duration, country string, want time.Duration, packages ...string) {
			t.Helper()
			ann := set("ann", "pw", packages...)
			if expires != 0 {
				ann.Subscriber.Expires = time.Now().Add(expires).Unix()
			}
			o.add(ann)
			if got := max(0, time.Until(logsIn(t, c, "ann", "pw", nil).EndOf(finalPath, country))); got != want {
				t.Errorf("%v in %q: the title ends in %v, want %v", packages, country, got, want)
			}
		}
		final := passFor("final", time.Hour)
		f(0, "", time.Hour, "basic", final)
		f(time.Minute, "", time.Hour, final)
		f(time.Minute, "", time.Hour, "final", final)
		f(-time.Minute, "", time.Hour, "final", final)
		f(2*time.Hour, "", 2*time.Hour, "final", final)
		f(2*time.Hour, "", time.Hour, final)
		f(0, "", 0, "final", final)
		f(0, "", 0, "final", passFor("basic", time.Hour))
		f(0, "DE", 0, "german", final)
		f(0, "FR", time.Hour, "german", final)
		f(0, "DE", 3*time.Hour, final, passFor("german", 3*time.Hour))
	})
}

// Each buyer of a pass for 24 hours has another end.
func TestTheTableKeepsNoNameForEachEnd(t *testing.T) {
	table := newTable(0, []*subscriber.Keys{keys})
	for i := range 100 {
		ann := set("ann", "pw", "basic", passFor("final", time.Duration(i)*time.Second), "odd@01")
		var got subscriber.Subscriber
		table.unpack(table.pack(nil, &ann.Subscriber, subscriber.Stamp{}), &got)
		if fmt.Sprint(got) != fmt.Sprint(ann.Subscriber) {
			t.Fatalf("got %v, want %v", got, ann.Subscriber)
		}
	}
	if len(table.packages) != 3 {
		t.Errorf("the table has the names %v", table.packages)
	}
}
