package profiles

import (
	"time"

	"golang.org/x/time/rate"
)

const (
	// A lull is lullGaps times as long as the longest recent gap between requests, which counts for at most longestGap.
	lullGaps     = 4
	longestGap   = 500 * time.Millisecond
	shortestLull = 50 * time.Millisecond
)

// A pace is a token bucket for calls. A quiet edge finds a token, and calls at once. A busy one waits for the next, and
// gathers a batch meanwhile. Unlike a limit it refuses nothing: a call without a token only leaves the bucket empty.
//
// Waiting gains nothing once a batch has stopped growing, as when each client sends its next request only after a response.
// So a lull ends the wait too. Viewers who arrive independently of each other hardly ever leave one.
type pace struct {
	burst  int
	bucket *rate.Limiter // of parts of tokens; nil: it is full

	last time.Time     // of the last request or result
	gap  time.Duration // the longest time from that to a request; each call halves it
}

// tokenParts make a token. A call may take what there is of one.
const tokenParts = 1_000_000

// wait returns the time until the bucket has so many tokens, if it gains one at each interval.
func (p *pace) wait(interval time.Duration, tokens int) time.Duration {
	lacking := float64(tokens) - p.bucketAt(interval).Tokens()/tokenParts
	return max(time.Duration(lacking*float64(interval)).Round(time.Microsecond), 0)
}

// untilLull returns the time until there has been a lull, unless a further request comes.
func (p *pace) untilLull() time.Duration {
	return max(max(lullGaps*p.gap, shortestLull)-time.Since(p.last), 0)
}

// noteRequest notes that the next call has gained a request.
func (p *pace) noteRequest() {
	p.gap = max(p.gap, min(time.Since(p.last), longestGap))
	p.last = time.Now()
}

// noteCall takes the token for a call.
func (p *pace) noteCall(interval time.Duration) {
	bucket := p.bucketAt(interval)
	bucket.AllowN(time.Now(), min(int(bucket.Tokens()), tokenParts))
	p.gap /= 2
}

// noteResult notes that a call has ended.
func (p *pace) noteResult() { p.last = time.Now() }

// refill gives the bucket all its tokens.
func (p *pace) refill() { p.bucket = nil }

// bucketAt returns the bucket, which from now on gains a token at each interval.
func (p *pace) bucketAt(interval time.Duration) *rate.Limiter {
	limit := tokenParts * rate.Every(interval)
	if p.bucket == nil {
		p.bucket = rate.NewLimiter(limit, p.burst*tokenParts)
	}
	p.bucket.SetLimit(limit)
	return p.bucket
}

// pauseAfter returns the pause after a batch for which nobody waits. It grows with the subscribers in the batch.
func pauseAfter(subscribers int, each, longest time.Duration) time.Duration {
	return min(time.Duration(max(subscribers, 1))*each, longest)
}
