// Package backoff computes the pauses between the tries of something that fails, and waits for them.
//
// It keeps no state: the caller holds the last pause or the number of failures, and resets it to 0.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"
)

// Next returns the pause that follows last: twice as long, but from first to limit. If last is 0, that is first.
func Next(last, first, limit time.Duration) time.Duration {
	if last > limit/2 {
		return limit
	}
	return min(max(2*last, first), limit)
}

// Doubled returns first, doubled n times, but at most limit.
func Doubled(n int, first, limit time.Duration) time.Duration {
	n = max(n, 0)
	if first > limit>>n {
		return limit
	}
	return first << n
}

// Jitter returns d less up to a fifth, so that clients that failed together do not retry together.
func Jitter(d time.Duration) time.Duration { return d - rand.N(max(d, 0)/5+1) }

// Sleep waits for d, or until ctx is done. It reports whether ctx still lasts.
func Sleep(ctx context.Context, d time.Duration) bool { return SleepOrWake(ctx, d, nil) }

// SleepOrWake is [Sleep], but also returns when it receives from wake.
func SleepOrWake(ctx context.Context, d time.Duration, wake <-chan struct{}) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-wake:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
