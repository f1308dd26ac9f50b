package images

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	"weir/encoder/input"
)

const (
	maxRefusals = 20_000
	// reviseEvery bounds how often refusals have the catalogue made anew. An app may cause thousands at once.
	reviseEvery = 10 * time.Second
)

// An unfitError is about a file that weir does not take, though an app may be able to show it.
type unfitError struct{ error }

func (e unfitError) Unwrap() error { return e.error }

// Refusals knows the images that a [Store] will not serve, so that apps can get their own URLs. The zero value is ready,
// and safe for concurrent use.
type Refusals struct {
	mu      sync.Mutex
	learned map[Source]bool
	changed bool // since revised
	revised time.Time
}

// Has reports whether an image's URL, or else its last fetch, shows that it will not be served.
func (r *Refusals) Has(from Source) bool {
	u, err := url.Parse(from.URL)
	if err != nil || strings.EqualFold(path.Ext(u.Path), ".svg") || from.Foreign && input.IsFencedOff(u.Hostname(), from.Host) {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.learned[from]
}

// Revised returns a time that changes soon after a result of Has does.
func (r *Refusals) Revised() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.changed && time.Since(r.revised) >= reviseEvery {
		r.changed, r.revised = false, time.Now()
	}
	return r.revised
}

// learn takes the result of a fetch. A host's failure is no refusal: apps would meet it too, and it may pass.
func (r *Refusals) learn(from Source, err error) {
	refused := errors.Is(err, input.ErrPrivate) || errors.As(err, &unfitError{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.learned[from] == refused || refused && len(r.learned) >= maxRefusals {
		return
	}
	if r.learned == nil {
		r.learned = map[Source]bool{}
	}
	r.learned[from], r.changed = refused, true
}
