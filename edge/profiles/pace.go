package profiles

import "time"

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
	burst int
	full  time.Time // when the bucket has all its tokens again

	last time.Time     // of the last request or result
	gap  time.Duration // the longest time from that to a request; each call halves it
}

// wait returns the time until the bucket has so many tokens, if it gains one at each interval.
func (p *pace) wait(interval time.Duration, tokens int) time.Duration {
	return max(p.owed()-time.Duration(p.burst-tokens)*interval, 0)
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
	p.full = time.Now().Add(min(p.owed()+interval, time.Duration(p.burst)*interval))
	p.gap /= 2
}

// noteResult notes that a call has ended.
func (p *pace) noteResult() { p.last = time.Now() }

// refill gives the bucket all its tokens.
func (p *pace) refill() { p.full = time.Time{} }

func (p *pace) owed() time.Duration { return max(time.Until(p.full), 0) }

// pauseAfter returns the pause after a batch for which nobody waits. It grows with the subscribers in the batch.
func pauseAfter(subscribers int, each, longest time.Duration) time.Duration {
	return min(time.Duration(max(subscribers, 1))*each, longest)
}
