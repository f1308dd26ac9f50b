package profiles

import (
	"testing"
	"testing/synctest"

	"weir/edge/subscribers"
)

// The televisions of one carrier share an address, and all show their codes before kick-off.
func TestAThousandTelevisionsAtOneAddressGetCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, given := alone(&Settings{}), 0
		for given < 2000 && s.post(t, "login/code", "") != subscribers.ReasonGuessing {
			given++
		}
		if given < 1000 || given == 2000 {
			t.Errorf("%d codes were given, want a limit of about 1,000", given)
		}
	})
}
