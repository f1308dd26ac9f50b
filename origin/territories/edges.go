package territories

import (
	"context"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/internal/transport/web"
)

// Announcing returns the source of a directory that also has the rights, once the origin has the records of the others.
// It does not wait for the bucket, since edges serve no title until they have the rights.
func (r *Registry) Announcing(source func() *directory.Directory, hasHeard func() bool) func() *directory.Directory {
	var last, from *directory.Directory
	return func() *directory.Directory {
		d := source()
		if d == nil {
			return nil
		}
		var rules *rights.Rules
		var versions rights.Versions
		if state, err := r.Now(context.Background()); err == nil && hasHeard() { // /-/ready reports an error
			rules, versions = state.All()
		}
		if d != from || rules != last.Rights {
			last, from = new(*d), d
			last.Rights, last.RightsVersions = rules, versions
			last.Unsure = d.Unsure || rules == nil // or edges would conclude that no title is limited
		}
		return last
	}
}

// KeepRecent keeps the rights ready for [Registry.Marking], until ctx is done.
func (r *Registry) KeepRecent(ctx context.Context) error {
	for {
		if state, err := r.Now(ctx); err == nil { // /-/ready reports an error
			r.recent.Store(state)
		}
		if !backoff.Sleep(ctx, loop.ToBeat(time.Second)) {
			return nil
		}
	}
}

// Marking returns a handler that marks the responses of next for titles that are limited to countries.
func (r *Registry) Marking(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := next.Serve(ctx, req)
		if err == nil && r.recent.Load().Limits(req.Path) {
			resp.Header.Set(rights.LimitedField, "1")
		}
		return resp, err
	})
}

// Warnings says if the rights cannot be read.
func (r *Registry) Warnings() (all problem.List) {
	if _, err := r.Now(context.Background()); err != nil {
		all = append(all, problem.New(problem.RightsUnreadable, "", "edges learn of no change of rights: "+err.Error()))
	}
	return all
}
