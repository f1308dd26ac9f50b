package sources

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// Refresh fetches a source's list, and brings its channels up to date. A bad list changes only the source's problem.
func (s *Service) Refresh(ctx context.Context, name string, r api.RefreshRequest) (api.Import, error) {
	all, err := s.readSource(ctx, name)
	if err != nil {
		return api.Import{}, err
	}
	from := all.sources[name]
	if from.URL == "" {
		return api.Import{}, api.BadRequest("source %s is a file, so send it again: weir source refresh %[1]s FILE", name)
	}
	if err := new(source).setEncoding(r.Encoding); err != nil {
		return api.Import{}, err
	}
	out, err := s.refreshFrom(ctx, name, from, r)
	if r.DryRun || ctx.Err() != nil {
		return out, err
	}
	s.checked.Store(name, time.Now().UTC().Truncate(time.Second))
	switch {
	case err != nil:
		s.refreshes.WithLabelValues("failed").Inc()
		s.noteProblem(ctx, name, err)
	case slices.ContainsFunc(out.Entries, func(x api.Imported) bool { return x.Result != api.Unchanged && x.Result != api.Skipped }):
		s.refreshes.WithLabelValues("changed").Inc()
		s.opts.Log.Info("a source's list has changed", "list", name, "channels", out.Source.Listed)
	default:
		s.refreshes.WithLabelValues("unchanged").Inc()
	}
	return out, err
}

func (s *Service) refreshFrom(ctx context.Context, name string, from *source, r api.RefreshRequest) (api.Import, error) {
	l, err := fetch(ctx, from.location, *cmp.Or(r.Encoding, &from.Encoding), from.rules())
	if err != nil {
		return api.Import{}, api.Errorf(http.StatusConflict, "bad_list", "%v, so no channel is changed", err)
	}
	return s.changeSource(ctx, name, r.DryRun, func(p *plan) error {
		if p.source.location != from.location || p.source.Encoding != from.Encoding {
			return api.Changed("source " + name)
		}
		if err := p.source.setEncoding(r.Encoding); err != nil {
			return err
		}
		p.force, p.byURL = r.Force, r.ByURL
		return p.refresh(l)
	})
}

// noteProblem stores why a refresh failed, so that every origin shows it, and logs only the first of a series.
func (s *Service) noteProblem(ctx context.Context, name string, failure error) {
	code := problem.SourceFailing
	switch web.ReasonOf(failure) {
	case "list_shrunk":
		code = problem.SourceShrunk
	case listAmbiguous:
		code = problem.SourceAmbiguous
	}
	isFirst := false
	_, err := s.changeSource(ctx, name, false, func(p *plan) error {
		isFirst = p.source.Problem == ""
		p.source.Problem, p.source.ProblemCode = failure.Error(), code
		return nil
	})
	if isFirst || err != nil && web.ReasonOf(err) != "no_such_source" {
		s.opts.Log.Warn("a source cannot be refreshed", "list", name, "error", errors.Join(failure, err))
	}
}

const (
	lookEvery  = 10 * time.Second // for sources that are due
	retryAfter = 15 * time.Minute
)

// Run refreshes sources by their schedules, and follows the records, until ctx is done.
func (s *Service) Run(ctx context.Context) error {
	var refreshing sync.WaitGroup
	defer refreshing.Wait()
	refreshing.Go(func() {
		located := map[string]string{}
		for now := range loop.Every(ctx, lookEvery) {
			s.locate(ctx, located)
			s.refreshDue(ctx, now)
		}
	})
	var revision uint64
	var err error
	for range loop.Every(ctx, time.Second) {
		failed := err != nil
		if revision, err = s.noteDeletions(ctx, revision); err != nil && !failed && ctx.Err() == nil {
			s.opts.Log.Warn("sources cannot be brought up to date, retrying", "error", err)
		}
	}
	return nil
}

// refreshDue refreshes one source at a time, since a list takes much memory. A refresh that changes nothing is not stored,
// so after a start the schedule counts from the last change.
func (s *Service) refreshDue(ctx context.Context, now time.Time) {
	all := s.store.current.Load()
	for _, name := range all.names() {
		x := all.sources[name]
		pause := x.Every.Duration()
		if x.Problem != "" {
			pause = min(pause, retryAfter)
		}
		isDue := x.URL != "" && pause > 0 && now.Sub(cmp.Or(s.lastChecked(name), x.Changed)) >= pause
		if isDue && s.opts.Leads() && s.claim(ctx, name, pause+2*fetchWithin) {
			_, _ = s.Refresh(ctx, name, api.RefreshRequest{}) // it logs and stores its error
		}
	}
}

// claim reports whether this origin is the one of its fleet that refreshes a source, and keeps the others from it for a time.
func (s *Service) claim(ctx context.Context, name string, term time.Duration) bool {
	if s.opts.Leases == nil {
		return true
	}
	holder, err := s.opts.Leases.Hold(ctx, records.Lease{Kind: kind, Key: name, Holder: s.opts.Node, For: term})
	return err == nil && holder == s.opts.Node // the origin warns of its database by itself
}

func (s *Service) lastChecked(name string) time.Time {
	stored, _ := s.checked.Load(name)
	at, _ := stored.(time.Time)
	return at
}

// noteDeletions marks the members that were deleted after a revision of the added channels, and returns the next one.
// Every plan does that too, but by then the operator may have made another channel of the same name.
func (s *Service) noteDeletions(ctx context.Context, since uint64) (uint64, error) {
	added := s.opts.Lineup.Added
	changed, revision := added.ChangedSince(since)
	all, err := s.store.read(ctx)
	if err != nil || !s.opts.Leads() {
		return since, err
	}
	for name := range all.sources {
		isNews := func(channel string) bool {
			m, isMember := all.members[name][channel]
			return isMember && !m.Deleted && added.WasRemoved(channel)
		}
		if !slices.ContainsFunc(changed, isNews) {
			continue
		}
		if _, err := s.changeSource(ctx, name, false, func(*plan) error { return nil }); err != nil {
			return since, err
		}
	}
	return revision, nil
}
