package acme

import (
	"errors"
	"time"

	"weir/internal/base/backoff"
)

// dailyAfter is the number of refusals, about three days' worth, after which a name is tried only daily.
// Let's Encrypt pauses a name after 1,152 failed validations in a row, and then fixing the cause is not enough.
const dailyAfter = 72

// A failureState is what an edge keeps of its failed orders for a name, since the last certificate or reload.
type failureState struct {
	tally
	retryAt     time.Time // before which no edge orders, because of the last failure
	limitedBy   string    // the CA whose rate limit that was; "": none
	undelivered bool      // the last failure was of a challenge that some edge did not receive
	rejected    uint64    // the account that the CA no longer accepts; 0: none
}

// A tally counts failed orders.
type tally struct {
	Failures int `json:"failures,omitempty"` // all
	Refused  int `json:"refused,omitempty"`  // by the CA
	Lost     int `json:"lost,omitempty"`     // after the CA may have issued the certificate
}

func (t tally) plus(u tally) tally {
	return tally{t.Failures + u.Failures, t.Refused + u.Refused, t.Lost + u.Lost}
}

// after returns how an order that fails with err counts and how long all edges wait, if t failed before it.
func (t tally) after(err error) (tally, time.Duration) {
	step := func(n int, waits ...time.Duration) time.Duration { return waits[min(n, len(waits)-1)] }
	r, refused := errors.AsType[*refusal](err)
	switch {
	case errors.Is(err, errLost): // Let's Encrypt issues five certificates a week for a name
		return tally{Failures: 1, Lost: 1}, step(t.Lost, 2*time.Minute, 30*time.Minute, 4*time.Hour, 24*time.Hour)
	case !refused:
		return tally{Failures: 1}, backoff.Doubled(t.Failures, 2*time.Second, 10*time.Minute)
	case r.limited: // certmagic does not pass on the CA's Retry-After
		return tally{Failures: 1, Refused: 1}, time.Hour
	case t.Refused >= dailyAfter:
		return tally{Failures: 1, Refused: 1}, 24 * time.Hour
	}
	// Let's Encrypt allows five failed validations an hour. The first attempt makes two, and each later one makes one.
	return tally{Failures: 1, Refused: 1}, step(t.Refused, 2*time.Minute, 8*time.Minute, 32*time.Minute, time.Hour)
}
