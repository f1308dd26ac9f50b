package s3

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/blob"
)

const (
	// tries is how often each request is sent that fails in a way that may pass.
	tries = 3
	// retryWithin bounds the pause between them. After most such errors minio-go has paused for up to 200 ms too.
	retryWithin = 50 * time.Millisecond

	// patience is for how long a patient request is retried while the server is overloaded. Amazon answers 503 until
	// it has scaled up, and R2 and Google answer 429 to a second write to a key within a second. Callers outlast
	// longer outages.
	patience   = time.Minute
	firstPause = time.Second
	maxPause   = 8 * time.Second
)

// call sends a request until it succeeds or fails for good, and notes the outcome.
func (b *Bucket) call(ctx context.Context, op op, send func() error) (err error) {
	began := time.Now()
	defer func() { b.metrics.requested(op, outcomeOf(ctx, err), time.Since(began)) }()
	err = send()
	for try := 1; try < tries && isRetryable(err) && backoff.Sleep(ctx, rand.N(retryWithin)); try++ {
		err = send()
	}
	if !blob.IsPatient(ctx) || !isOverload(err) {
		return b.note(ctx, op, err)
	}
	for n := 0; isRetryable(err) && ctx.Err() == nil && time.Since(began) < patience; n++ {
		cause := b.note(ctx, op, err) // the operator is warned meanwhile
		if !backoff.Sleep(ctx, backoff.Jitter(backoff.Doubled(n, firstPause, maxPause))) {
			return fmt.Errorf("%w: %w", ctx.Err(), cause)
		}
		err = send()
	}
	return b.note(ctx, op, err)
}
