package output

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// A target is an origin.
type target struct {
	name    string // "", or which of several it is
	ingest  web.Handler
	dir     string // path to which the files are pushed
	report  func(error)
	backlog *Backlog

	accepts atomic.Bool // it took the last file

	mu       sync.Mutex
	reported time.Time // when a failure was reported
	more     int       // failures since
}

// reportEvery is how often failures of one origin are reported at most.
const reportEvery = 10 * time.Second

// fail reports an upload that was given up, at most once per reportEvery.
func (t *target) fail(err error) {
	t.mu.Lock()
	if now := time.Now(); now.Sub(t.reported) < reportEvery {
		t.more++
		t.mu.Unlock()
		return
	} else if t.more > 0 {
		err = fmt.Errorf("%w (and %d more files in the last %v)", err, t.more, now.Sub(t.reported).Round(time.Second))
		t.reported, t.more = now, 0
	} else {
		t.reported = now
	}
	t.mu.Unlock()
	t.report(fmt.Errorf("%s%w", t.name, err))
}
