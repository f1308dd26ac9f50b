package subscribers

import (
	"testing"
	"testing/synctest"
)

// An origin is off while the other undoes a removal, and then it is the only one. The customer keeps watching.
func TestAStaleOriginKeepsASubscriberWhoWasRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := start(t)
		a.put("ann", `{}`)
		saved := a.saves("ann")
		a.removes("ann")
		stale := []running{start(t), start(t)}
		for _, b := range stale {
			mirror(t, a, b)
		}
		a.restores(saved, RestoreOptions{})
		for renewals, b := range stale {
			e, err := a.replica.find("ann")
			check(t, err)
			b.isOffered(e.change())
			if b.Accounts.IsEmpty() {
				t.Errorf("after %d renewals the edge is told to forget the subscriber", renewals)
			}
			a.put("ann", `{"expires": "2090-01-31"}`)
		}
	})
}
