package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestOnlyAMemberOfTheZoneThatIsAlwaysSlowIsFar(t *testing.T) {
	c := newCluster(t, Options{})
	f := func(name, zone, want string, roundTrips ...time.Duration) {
		t.Helper()
		c.members[name] = &member{name: name, meta: meta{zone: zone}}
		for _, took := range roundTrips {
			delegate{c}.NotifyPingComplete(&memberlist.Node{Name: name}, took*time.Millisecond, nil)
		}
		if got, _ := c.Farthest(); got != want {
			t.Errorf("after the probes of %s the farthest is %q, want %q", name, got, want)
		}
	}
	f("busy", "", "", 300, 200, 1, 300, 250, 300)
	f("new", "", "", 200, 200)
	f("abroad", "sgp", "", 200, 200, 200, 200, 200)
	f("far", "", "far", 90, 91, 300, 90, 92)
	f("farther", "", "farther", 200, 200, 200, 200, 200)
}
