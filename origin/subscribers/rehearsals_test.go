package subscribers

import (
	"fmt"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/protocol/subscriber"
)

// The machine of a rehearsal is lost, and nobody has to clean up after it. Customers who look much alike stay.
func TestOnlyExpiredTestSubscribersAreRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		add := func(name, note string, lasts time.Duration) {
			r.put(name, fmt.Sprintf(`{"note": %q, "expires": %q}`, note, time.Now().Add(lasts).Format(time.RFC3339)))
		}
		stay := func(want string) {
			t.Helper()
			page, err := r.Accounts.List(t.Context(), Query{Limit: 10})
			var names []string
			for _, s := range page.Subscribers {
				names = append(names, s.Name)
			}
			if got := fmt.Sprint(names); err != nil || got != want {
				t.Errorf("%s stay, want %s: %v", got, want, err)
			}
		}
		add("ann", subscriber.RehearsalNote, time.Second)
		add("weir-rehearsal-1", "a customer", time.Second)
		add("weir-rehearsal-2", subscriber.RehearsalNote+" (run a)", time.Second)
		add("weir-rehearsal-3", subscriber.RehearsalNote+" (run b)", 10*time.Minute)
		add("zoe", subscriber.RehearsalNote, time.Second)
		time.Sleep(2 * leftoversEvery)
		stay("[ann weir-rehearsal-1 weir-rehearsal-3 zoe]")
		time.Sleep(10 * time.Minute)
		stay("[ann weir-rehearsal-1 zoe]")
	})
}
