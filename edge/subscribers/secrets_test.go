package subscribers

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
)

// opens returns the code that the account of a link has; "": the link is refused.
func opens(c *Copy, link string) string {
	a, err := c.Link(link, home, time.Now())
	if err != nil {
		return ""
	}
	return a.Code
}

func loginLeadsTo(c *Copy, name, password string) string {
	a, err := c.Login(name, password, home, "", time.Now())
	if err != nil {
		return ""
	}
	return a.Code
}

func TestALinkIsReplacedAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := set("Ann", "tulips")
		o := newOrigin(ann)
		c, _ := start(t, Options{}, o)
		old := keys.Code(ann.Subscriber.Hash).Text()
		if opens(c, old) == "" {
			t.Fatal("the first link is refused")
		}
		ann.Subscriber.Hash = ann.Subscriber.Hash.WithNewLink()
		o.add(ann)
		time.Sleep(time.Second)
		next := keys.Code(ann.Subscriber.Hash).Text()
		if opens(c, old) != "" || opens(c, next) != next || loginLeadsTo(c, "ann", "tulips") != next || loginLeadsTo(c, "ann", "roses") != "" {
			t.Error("the former link works, or the new one or the password does not")
		}
	})
}

func TestFormerLinksCountForAsLongAsTheirSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann, successor := set("Ann", "tulips"), keys.Successor()
		o := newOrigin(ann)
		c, _ := start(t, Options{}, o)
		old, next := keys.Code(ann.Subscriber.Hash).Text(), subscriber.NewKeys(successor).Code(ann.Subscriber.Hash).Text()
		playing, _ := c.Link(old, home, time.Now())
		if err := c.SetSecrets([]string{successor, secret}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Now(playing); err != nil || opens(c, old) != old || opens(c, next) != next || loginLeadsTo(c, "ann", "tulips") != next {
			t.Errorf("a link is refused, or the former one gives the new one away: %v", err)
		}
		ann.Subscriber.Suspended = true
		o.add(ann)
		time.Sleep(time.Second)
		for _, link := range []string{old, next} {
			if a, err := c.Link(link, home, time.Now()); err != nil || !a.Suspended {
				t.Errorf("a suspension does not hold for %s: %v", link, err)
			}
		}
		if err := c.SetSecrets([]string{successor}); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Now(playing); err == nil || opens(c, old) != "" || opens(c, next) != next || loginLeadsTo(c, "ann", "tulips") != next {
			t.Error("the former link works after its time, or the new one or the password does not")
		}
	})
}
