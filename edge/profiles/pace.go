package profiles

import "time"

// A pace is a token bucket for calls. A quiet edge finds a token, and calls at once. A busy one waits for the next, and
// gathers a batch meanwhile. Unlike a limit it refuses nothing: a call without a token only leaves the bucket empty.
type pace struct {
	burst int
	full  time.Time // when the bucket has all its tokens again
}

// wait returns the time until the bucket has so many tokens, if it gains one at each interval.
func (p *pace) wait(interval time.Duration, tokens int) time.Duration {
	return max(p.owed()-time.Duration(p.burst-tokens)*interval, 0)
}

// count takes the token for a call.
func (p *pace) count(interval time.Duration) {
	p.full = time.Now().Add(min(p.owed()+interval, time.Duration(p.burst)*interval))
}

func (p *pace) owed() time.Duration { return max(time.Until(p.full), 0) }

// pauseAfter returns the pause after a batch of writes, for which nobody waits. It grows with the subscribers in the batch.
func pauseAfter(subscribers int, each, longest time.Duration) time.Duration {
	return min(time.Duration(max(subscribers, 1))*each, longest)
}
