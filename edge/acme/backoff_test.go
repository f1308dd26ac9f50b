package acme

import (
	"errors"
	"testing"
	"time"
)

// Let's Encrypt pauses a name after 1,152 failed validations in a row.
func TestANameThatKeepsFailingIsTriedDailyAfterThreeDays(t *testing.T) {
	var failed tally
	for passed := time.Duration(0); passed < 2*365*24*time.Hour; {
		count, wait := failed.after(&refusal{err: errors.New("no such host"), challenge: true})
		if passed < 48*time.Hour && wait > time.Hour || wait > 24*time.Hour {
			t.Fatalf("after %v the edge waits %v", passed, wait)
		}
		failed, passed = failed.plus(count), passed+wait
	}
	if failed.Refused >= 1152 {
		t.Errorf("%d refusals in two years", failed.Refused)
	}
}
