package profiles

import (
	"errors"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
)

const (
	troubleFor = time.Minute // how long a warning outlasts the last failure
	// manyFailures is how many failed reads are worth a warning although later ones work.
	manyFailures = 20
)

var errBacklog = errors.New("the origins respond too slowly: check their load, and that of their disk or database")

// A trouble counts reads of profiles, and tells operators when they fail. It is safe for concurrent use.
type trouble struct {
	reads, failures prometheus.Counter

	mu    sync.Mutex
	count int       // of the failures since the last minute without any
	last  time.Time // of the last failure
	cause error     // likewise
	works bool      // a read has worked since
}

// note counts the result of a read, and returns the error for the viewer.
func (t *trouble) note(err error) error {
	t.reads.Inc()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.works = err == nil
	if err == nil {
		return nil
	}
	t.failures.Inc()
	if time.Since(t.last) >= troubleFor {
		t.count = 0
	}
	t.count++
	t.last, t.cause = time.Now(), err
	return ErrUnavailable
}

func (t *trouble) warnings() problem.List {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.last) >= troubleFor || t.works && t.count < manyFailures {
		return nil
	}
	return problem.List{problem.Newf(problem.ProfilesUnreadable, "",
		"viewers' profiles cannot be read, so their devices use their own copies: %v", t.cause)}
}
