package subscribers

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// withCustomers returns a copy with so many, whose password is "pw". It runs in a bubble.
func withCustomers(t *testing.T, n int) *Copy {
	var all []subscriber.Change
	for i := range n {
		all = append(all, set(customer(i), "pw"))
	}
	c, _ := start(t, Options{}, newOrigin(all...))
	return c
}

// tries returns the reason for which a customer at the shared address is refused, or "".
func tries(c *Copy, i int, password string) string {
	_, err := c.Login(customer(i), password, home, "tv", time.Now())
	return web.ReasonOf(err)
}

// Customers behind a carrier's address log in on new devices, while a script there tries five unknown names a second.
func TestUnknownNamesRefuseNoNeighbour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 100)
		for i := range 5000 {
			time.Sleep(200 * time.Millisecond)
			tries(c, 100+i, "123456")
			if i%50 != 49 {
				continue
			}
			if got := tries(c, i/50, "pw"); got != "" {
				t.Fatalf("after %d unknown names: %s", i, got)
			}
		}
	})
}

// A script tries one password at each account. Its neighbours log in until it has used up the reserve too, and from then on
// it learns nothing. The responses never tell which names exist.
func TestWrongPasswordsRefuseNeighboursOnlyAfterTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 1000)
		f := func(i int, password, want string) {
			t.Helper()
			if got := tries(c, i, password); got != want {
				t.Fatalf("customer %d with %s: %q, want %q", i, password, got, want)
			}
		}
		for i := range 75 {
			f(i, "123456", ErrUnknown.Reason)
		}
		for i := 75; i < 556; i++ {
			f(i, "123456", ReasonGuessing)
			f(1000+i, "123456", ReasonGuessing)
		}
		f(900, "pw", "")
		f(556, "123456", ReasonGuessing)
		f(901, "pw", ReasonGuessing)
		f(900, "pw", "")
		time.Sleep(9 * time.Second)
		f(901, "pw", ReasonGuessing)
		time.Sleep(time.Second)
		f(901, "pw", "")
	})
}

// A script with the address and the player of a customer's television would tell the right password from the refusals.
func TestPosingAsAKnownDeviceRulesOutOnlySoManyPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 2)
		tries(c, 0, "pw")
		tries(c, 1, "pw")
		guesses := 0
		for ; guesses < 5000 && tries(c, 0, "pw") == ""; guesses++ {
			tries(c, 0, fmt.Sprint(guesses))
		}
		if guesses != 1010 {
			t.Errorf("%d passwords were ruled out", guesses)
		}
		if got := tries(c, 1, "pw"); got != "" {
			t.Errorf("another customer gets %s", got)
		}
		time.Sleep(time.Second)
		if got := tries(c, 0, "pw"); got != "" {
			t.Errorf("after the attack the television gets %s", got)
		}
	})
}

func TestTheReserveGivesNoMoreGuessesAtOneName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 1)
		for i := range 100 {
			tries(c, 1+i, "123456")
		}
		for i := range 10 {
			tries(c, 0, fmt.Sprint(i))
		}
		if got := tries(c, 0, "pw"); got != ReasonGuessing {
			t.Errorf("the eleventh guess gets %q", got)
		}
	})
}

// A thousand customers arrive within ten seconds. One in eight takes seven seconds to correct a typo, so the address has
// more typos open than it has guesses.
func TestLoginsThatOverlapAtKickOffAllPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 1000)
		var refused atomic.Int32
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() {
				if i%8 == 0 {
					tries(c, i, "typo")
					time.Sleep(7 * time.Second)
				}
				if tries(c, i, "pw") != "" {
					refused.Add(1)
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		all.Wait()
		if refused.Load() > 0 {
			t.Errorf("%d right passwords are refused", refused.Load())
		}
	})
}
