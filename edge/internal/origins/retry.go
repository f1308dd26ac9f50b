package origins

import (
	"math"
	"time"

	"golang.org/x/time/rate"
)

// The retry budget of an origin, for requests that another origin, or a previous attempt, has not
// answered. Retries that succeed are unlimited; those that fail are limited to retryRate a second and a
// share of the origin's own requests. So a healthy origin can take over all requests of a failed one,
// and a struggling one is not overwhelmed by getting each request twice.
const (
	retryBurst = 10
	retryRate  = 2.0 // a second
	retryShare = 0.1
)

// A budget is a token bucket that also gains fractions of a token by events. It starts full.
type budget struct{ hundredths *rate.Limiter }

func newBudget(burst int, perSecond float64) budget {
	return budget{rate.NewLimiter(rate.Limit(100*perSecond), 100*burst)}
}

// take takes a token, and reports whether there was one.
func (b budget) take(now time.Time) bool { return b.hundredths.AllowN(now, 100) }

// earn adds tokens, by taking a negative number.
func (b budget) earn(tokens float64) { b.hundredths.AllowN(time.Now(), -int(math.Round(100*tokens))) }

// earnRetries adds to the retry budget of an origin that is asked as the first choice.
func (o *Stage) earnRetries(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stateOf(name).retries.earn(retryShare)
}

// takeRetry takes a retry from the budget of an origin, and reports whether there was one. If the retry
// succeeds, returnRetry gives it back.
func (o *Stage) takeRetry(name string, now time.Time) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stateOf(name).retries.take(now)
}

// returnRetry gives a successful retry back to the budget.
func (o *Stage) returnRetry(name string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stateOf(name).retries.earn(1)
}
