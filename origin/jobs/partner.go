package jobs

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

const (
	partnerTimeout = 5 * time.Second
	// partnerLag is how much longer one origin of a pair lets a file settle, so that the other is usually first.
	partnerLag = 15 * time.Second
)

// A Partner is the other origin of a pair, which may read the same folders. Each origin requests the other's jobs before
// it takes a file, so that only one of them encodes it. It is a collection of the pair (origin.Shared).
type Partner struct {
	id    string
	queue atomic.Pointer[Queue]
	other atomic.Pointer[web.Handler]
}

// NewPartner returns a Partner for [Options].
func NewPartner() *Partner { return &Partner{id: rand.Text()} }

// Name returns the name of the collection.
func (*Partner) Name() string { return "jobs" }

// Digest never changes: there is nothing to copy.
func (p *Partner) Digest() string { return p.id }

// Pull notes where the other origin is.
func (p *Partner) Pull(_ context.Context, other web.Handler) error {
	p.other.Store(&other)
	return nil
}

// partnerJobs are the jobs that an origin has for the files in its folders.
type partnerJobs struct {
	ID   string            `json:"id"`
	Jobs map[string]record `json:"jobs"` // by their title

	lag time.Duration // of this origin
}

// Serve responds to the other origin with this one's jobs.
func (p *Partner) Serve(context.Context, *web.Request) (*web.Response, error) {
	own := partnerJobs{ID: p.id, Jobs: map[string]record{}}
	if q := p.queue.Load(); q != nil {
		for _, r := range q.folderJobs() {
			r.Notes = nil
			own.Jobs[r.Film] = r
		}
	}
	text, err := json.Marshal(own)
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), err
}

// jobs requests those of the other origin. p may be nil.
func (p *Partner) jobs(ctx context.Context) (theirs partnerJobs, _ error) {
	if p == nil || p.other.Load() == nil {
		return theirs, nil
	}
	ctx, cancel := context.WithTimeout(ctx, partnerTimeout)
	defer cancel()
	text, status, err := web.Fetch(ctx, *p.other.Load(), &web.Request{Method: http.MethodGet, Path: "/"}, 32<<20)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("status %d", status)
	}
	if err == nil {
		err = json.Unmarshal(text, &theirs)
	}
	if err == nil && theirs.ID < p.id {
		theirs.lag = partnerLag
	}
	return theirs, err
}

// folderJobs returns the jobs of files in this origin's folders.
func (q *Queue) folderJobs() (all []record) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, j := range q.jobs {
		if j.Key != "" {
			all = append(all, j.record)
		}
	}
	return all
}
