package origins

import "time"

// The retry budget of an origin, for requests that another origin, or a previous attempt, has not
// answered. Retries that succeed are unlimited; those that fail are limited to retryRate a second and a
// share of the origin's own requests. So a healthy origin can take over all requests of a failed one,
// and a struggling one is not overwhelmed by getting each request twice.
const (
	retryBurst = 10
	retryRate  = 2.0 // a second
	retryShare = 0.1
)

// A tokenBucket limits a rate. It starts full. It also earns by events, for which a rate.Limiter has no documented call.
type tokenBucket struct {
	max, rate float64
	spent     float64 // tokens taken and not earned back
	at        time.Time
}

// take takes a token, and reports whether there was one.
func (b *tokenBucket) take(now time.Time) bool {
	if !b.at.IsZero() {
		b.earn(b.rate * now.Sub(b.at).Seconds())
	}
	b.at = now
	if b.spent > b.max-1 {
		return false
	}
	b.spent++
	return true
}

func (b *tokenBucket) earn(n float64) { b.spent = max(0, b.spent-n) }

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
