package admin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
)

// warnOfEndedFor is how long the status lists what an ended token has issued. Alerts send it in that time.
const warnOfEndedFor = time.Hour

// A TokenWatch notices when an admin token is deleted, replaced or made read-only, also while the node was stopped.
type TokenWatch struct {
	checking sync.Mutex                        // is held through a check; guards file and known
	file     disk.StateFile[map[string]string] // without a name, tokens that end during a stop go unnoticed
	known    map[string]string                 // the digests of the tokens that may change things, by name; nil: the file is not read yet

	mu    sync.Mutex // guards ended
	ended map[string]endedToken
}

type endedToken struct {
	text  string
	until time.Time
}

// NewTokenWatch returns a watch that keeps the tokens' digests in a file.
func NewTokenWatch(file string) *TokenWatch {
	return &TokenWatch{file: disk.StateFile[map[string]string]{Name: file, DirMode: 0o700}, ended: map[string]endedToken{}}
}

// Warnings returns what is left of the tokens that have ended lately.
func (w *TokenWatch) Warnings() (all problem.List) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(w.ended)) {
		if e := w.ended[name]; time.Now().Before(e.until) {
			all = append(all, problem.New(problem.AdminTokenEnded, name, "the token "+name+" has ended. "+e.text))
		}
	}
	return all
}

// WatchTokens checks the tokens of [Options.Watch] until ctx is done.
func (a *Server) WatchTokens(ctx context.Context) error {
	a.checkTokens(ctx)
	for range loop.OnBeat(ctx, time.Second) {
		a.checkTokens(ctx)
	}
	return nil
}

func (a *Server) checkTokens(ctx context.Context) {
	a.o.Watch.checking.Lock()
	defer a.o.Watch.checking.Unlock()
	a.listEndedTokens(ctx)
}

// listEndedTokens reports and returns what the tokens have issued that have ended since its last call. The caller holds
// the watch's lock for checks.
func (a *Server) listEndedTokens(ctx context.Context) (all []api.Issued) {
	w := a.o.Watch
	if w.known == nil {
		w.known = map[string]string{}
		if _, err := w.file.Load(&w.known); err != nil {
			a.log.Warn("cannot tell whether an admin token has ended while the node was stopped", "error", err)
		}
	}
	now := map[string]string{}
	for _, t := range a.guard.access().tokens() {
		if !t.ReadOnly {
			now[t.Name] = fmt.Sprintf("%x", sha256.Sum256([]byte(t.Secret)))
		}
	}
	if maps.Equal(now, w.known) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(w.known)) {
		if now[name] == w.known[name] {
			continue
		}
		if left := a.issuedBy(ctx, name); left.Text != "" {
			all = append(all, left)
			a.log.Warn("an admin token has ended", "operator", name, "reason", left.Text)
			w.mu.Lock()
			w.ended[name] = endedToken{left.Text, time.Now().Add(warnOfEndedFor)}
			w.mu.Unlock()
		}
	}
	if ctx.Err() != nil { // the next check, or the next start, lists them
		return all
	}
	w.known = now
	if err := w.file.Save(now); err != nil {
		a.log.Warn("cannot note which admin tokens there are", "error", err)
	}
	return all
}
