package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// takeOverAfter is how long an origin keeps its jobs after its lease has expired, so that a restart loses no pieces.
const takeOverAfter = 15 * time.Second

// A Database is the store of records of a fleet.
type Database interface {
	records.Store
	ID() string
	// Sync returns when the store has all that any node wrote before.
	Sync(ctx context.Context) error
	// Err returns why the store refuses changes; nil: it takes them.
	Err() error
}

// A Fleet is what a queue shares with those of other origins.
type Fleet struct {
	Name     string // of this origin
	Database Database
	Bucket   blob.Store               // nil: the jobs of a dead origin wait for it
	Alive    func(origin string) bool // reports whether an origin has its lease
	Takes    bool                     // this origin takes over the jobs of dead ones
}

// A member is a queue's part in its fleet. The queue works from its disk as it does alone, and the member keeps a
// [listing] of each job in the database. That decides whose a name is: an origin drops a job that is listed as another's.
// The methods that the queue calls do nothing if the member is nil.
type member struct {
	Fleet
	*roster
	q      *Queue
	faults faultlog.Log
	dead   map[string]time.Time // since when origins have been without a lease; of run alone
}

// listingKind is the kind of the listings' records. The key is the title's name.
const listingKind = "job"

// A listing is a job as all nodes know it.
type listing struct {
	Origin string `json:"origin"` // that has the job; "": there is none
	Job    record `json:"job"`
	Stored bool   `json:"stored,omitempty"` // the bucket has its source

	version int64
}

// hasWork reports whether the job needs its source.
func (r *record) hasWork() bool { return !r.State.Ended() || r.Kept }

// A roster is the listings in a node's copy of the database.
type roster struct {
	feed *records.Feed

	mu  sync.Mutex // guards all
	all map[string]listing
}

func newRoster(store records.Store) *roster {
	r := &roster{all: map[string]listing{}}
	r.feed = records.NewFeed(store, listingKind, func(page []records.Record) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for _, x := range page {
			var l listing
			if json.Unmarshal(x.Value, &l) != nil || l.Job.Film != x.Key || !pieceFile.MatchString(l.Job.ID) { // the ID names a directory
				delete(r.all, x.Key)
				continue
			}
			l.version = x.Version
			r.all[x.Key] = l
		}
	})
	return r
}

func (r *roster) get(name string) listing {
	_ = r.feed.Sync(context.Background()) // the store reports a copy that cannot be read
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[name]
}

// where returns the listings that match.
func (r *roster) where(match func(*listing) bool) (found []listing) {
	_ = r.feed.Sync(context.Background()) // likewise
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.all {
		if match(&l) {
			found = append(found, l)
		}
	}
	return found
}

// Busy returns a function that lists the origins whose jobs have not ended.
func Busy(store records.Store) func() []string {
	r := newRoster(store)
	return func() (origins []string) {
		for _, l := range r.where(func(l *listing) bool { return !l.Job.State.Ended() }) {
			origins = append(origins, l.Origin)
		}
		slices.Sort(origins)
		return slices.Compact(origins)
	}
}

func (m *member) isForeign(l *listing) bool { return l.Origin != "" && l.Origin != m.Name }

// foreign returns the listing of a name if another origin has its job.
func (m *member) foreign(name string) (listing, bool) {
	if m == nil {
		return listing{}, false
	}
	l := m.get(name)
	return l, m.isForeign(&l)
}

// OriginOf returns the other origin that has the job of a title; "": none that is alive has.
func (q *Queue) OriginOf(name string) string {
	if l, ok := q.fleet.foreign(name); ok && q.fleet.Alive(l.Origin) {
		return l.Origin
	}
	return ""
}

// status describes another origin's job, without its progress.
func (m *member) status(l *listing) api.Job {
	s := (&job{record: l.Job}).status()
	s.Origin = l.Origin
	if !s.State.Ended() && !l.Stored && !m.Alive(l.Origin) && !isOfLibrary(l.Job.Key) {
		s.Notes = append(slices.Clip(s.Notes), "only origin "+l.Origin+" has the file, and it is dead: wait for it, or add the file again")
	}
	return s
}

// withOthers adds the jobs of other origins to this one's.
func (m *member) withOthers(own []api.Job) []api.Job {
	if m == nil {
		return own
	}
	all := map[string]api.Job{}
	for _, j := range own {
		all[j.Film] = j
	}
	for _, l := range m.where(m.isForeign) {
		all[l.Job.Film] = m.status(&l)
	}
	return slices.Collect(maps.Values(all))
}

// isCutOff reports whether the database refuses changes.
func (m *member) isCutOff() bool { return m != nil && m.Database.Err() != nil }

// claim prepares an operator's change to the job of a name. It takes that over if its origin is dead. That loses a
// source which is not in the bucket, so needsNoSource has to report that the change succeeds without it.
func (m *member) claim(ctx context.Context, name string, needsNoSource func(*record) bool) error {
	if m == nil {
		return nil
	}
	release, err := m.q.hold(ctx, name)
	if err != nil {
		return err
	}
	defer release()
	if err := m.Database.Sync(ctx); err != nil {
		return fmt.Errorf("video %s: %w", name, err)
	}
	if err := m.settle(ctx, name); err != nil {
		return err
	}
	switch l, ok := m.foreign(name); {
	case !ok || !l.Job.hasWork():
		return nil
	case m.Alive(l.Origin) || m.q.o.Dir == "":
		return errElsewhere(name)
	case !l.Stored && !needsNoSource(&l.Job):
		return api.Errorf(http.StatusConflict, "job_state", "only origin %s has the file of video %s, and it is dead: wait for it, or replace or cancel the job", l.Origin, name)
	default:
		return m.takeOver(ctx, l)
	}
}

func errElsewhere(name string) error {
	return api.Errorf(http.StatusConflict, "job_exists", "another origin has just started a job for video %s: try again, or choose another name", name)
}

// announce lists a new job, unless another origin has been faster. The caller holds the name.
func (m *member) announce(ctx context.Context, r record) error {
	if m == nil {
		return nil
	}
	old := m.get(r.Film)
	if m.isForeign(&old) && old.Job.hasWork() {
		return errElsewhere(r.Film)
	}
	return m.write(ctx, old, &r, false)
}

// write replaces a listing by that of a job of this origin, or removes it if r is nil.
func (m *member) write(ctx context.Context, old listing, r *record, stored bool) (err error) {
	c := records.Change{Kind: listingKind, Key: old.Job.Film, Replaces: old.version}
	if r != nil {
		l := listing{Origin: m.Name, Job: *r, Stored: stored}
		if r.State == api.JobUploading {
			l.Job.Received = 0 // no other origin has any of it
		}
		c.Key = r.Film
		if c.Value, err = json.Marshal(l); err != nil {
			return err
		}
	}
	if old.Origin == "" { // a removal has a version too
		now, err := m.Database.Get(ctx, listingKind, c.Key)
		if err != nil {
			return err
		}
		c.Replaces = now.Version
		if m.get(c.Key).Origin != "" {
			return errElsewhere(c.Key)
		}
	}
	if err = m.Database.Write(ctx, c); errors.Is(err, records.ErrChanged) {
		return errElsewhere(c.Key)
	}
	return err
}

// describes reports whether a listing is up to date with a job.
func (l *listing) describes(r *record) bool {
	return l.Job.ID == r.ID && l.Job.State == r.State && l.Job.Kept == r.Kept && l.Job.Ended.Equal(r.Ended)
}

// settle makes the listing of a name and this origin's job agree. The caller holds the name.
func (m *member) settle(ctx context.Context, name string) error {
	l := m.get(name)
	j, r := m.q.find(name)
	switch {
	case j == nil && l.Origin != m.Name:
		return nil
	case j == nil && l.Stored && l.Job.hasWork(): // this origin has lost its disk
		return m.takeOver(ctx, l)
	case j == nil:
		if l.Job.hasWork() {
			m.q.o.Log.Error("a video's job is no longer in store.dir: add the video again", "film", name)
		}
		return m.write(ctx, l, nil, false)
	case m.isForeign(&l) && l.Job.hasWork() && l.Job.ID == r.ID && l.Job.Moves == r.Moves: // this origin had another name
		if m.Alive(l.Origin) {
			return nil // until that lease has expired
		}
	case m.isForeign(&l) && (l.Job.hasWork() || !r.Added.After(l.Job.Added)): // else the job is from before the origin joined
		m.drop(j, l.Origin)
		return nil
	case l.Origin == m.Name && l.describes(&r):
		return nil
	}
	return m.write(ctx, l, &r, l.Stored && l.Job.ID == r.ID && r.hasWork())
}

// drop removes a job that another origin has taken over or replaced. The caller holds the name.
func (m *member) drop(j *job, to string) {
	m.q.halt(j)
	m.q.mu.Lock()
	r := j.record
	j.State = api.JobCancelled // which ends an upload
	m.q.mu.Unlock()
	m.q.forget(j)
	if r.hasWork() {
		m.q.o.Log.Info("another origin has the job of a video now: this one drops its work", "film", r.Film, "origin", to)
	}
}

// takeOver makes a listed job this origin's. Without a source in the bucket it waits for an upload. The caller holds
// the name, which has no job here.
func (m *member) takeOver(ctx context.Context, l listing) error {
	r := l.Job
	r.Watched, r.Once, r.Taken, r.Moves = "", false, l.Stored, r.Moves+1
	if !l.Stored {
		r.State, r.Received, r.Folder = api.JobUploading, 0, false
		r.Error, r.Kept, r.Overtaken, r.Ended = "", false, false, time.Time{}
	}
	err := errors.Join(m.q.o.Room.FS.MkdirAll(m.q.dir(r.ID)), m.q.save(r))
	if err == nil {
		err = m.write(ctx, l, &r, l.Stored)
	}
	if err != nil {
		m.q.erase(r.ID)
		return fmt.Errorf("%s: take over its job: %w", r.File, err)
	}
	m.q.metrics.taken.Inc()
	m.q.o.Log.Info("this origin takes over the job of a video", "film", r.Film, "origin", l.Origin)
	m.q.mu.Lock()
	defer m.q.mu.Unlock()
	m.q.jobs[r.Film] = &job{record: r, touched: time.Now()}
	m.q.wake()
	return nil
}

// run keeps the listings up to date, and takes over the jobs of dead origins, until ctx is done.
func (m *member) run(ctx context.Context) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		m.q.mu.Lock()
		changed := m.q.changed
		m.q.mu.Unlock()
		if m.isCutOff() { // the store reports that, and the other origins may be alive
			m.dead = nil
		} else if err := errors.Join(m.settleAll(ctx), m.relieve(ctx)); err != nil && ctx.Err() == nil {
			m.faults.Any("list").Warn(m.q.o.Log, "the jobs of videos cannot be shared with the fleet, retrying", "error", err)
		}
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
		}
	}
}

// settleAll settles the names whose listings differ from this origin's jobs.
func (m *member) settleAll(ctx context.Context) (err error) {
	own, names := map[string]listing{}, []string{}
	for _, l := range m.where(func(l *listing) bool { return l.Origin == m.Name }) {
		own[l.Job.Film] = l
	}
	m.q.mu.Lock()
	for name, j := range m.q.jobs {
		if l := own[name]; !l.describes(&j.record) {
			names = append(names, name)
		}
		delete(own, name)
	}
	m.q.mu.Unlock()
	for _, name := range slices.AppendSeq(names, maps.Keys(own)) {
		err = errors.Join(err, m.ifFree(ctx, name, func() error { return m.settle(ctx, name) }))
	}
	return err
}

// ifFree calls f while it holds a name, unless a request has that. It is no error if another origin was faster.
func (m *member) ifFree(ctx context.Context, name string, f func() error) error {
	now, cancel := context.WithCancel(ctx)
	cancel()
	release, err := m.q.hold(now, name)
	if err != nil {
		return nil // the next round tries again
	}
	defer release()
	if err := f(); web.ReasonOf(err) != "job_exists" {
		return err
	}
	return nil
}

// relieve takes over the oldest job of the dead origins. It takes one at a time, so that the other origins get some.
// It also removes the listings of their old jobs.
func (m *member) relieve(ctx context.Context) (err error) {
	orphans := m.where(func(l *listing) bool { return m.isForeign(l) && !m.Alive(l.Origin) })
	slices.SortFunc(orphans, func(a, b listing) int { return a.Job.Added.Compare(b.Job.Added) })
	dead, takes := map[string]time.Time{}, m.Takes && m.Bucket != nil
	for _, l := range orphans {
		dead[l.Origin] = m.dead[l.Origin]
		if dead[l.Origin].IsZero() {
			dead[l.Origin] = time.Now()
		}
		switch age := time.Since(dead[l.Origin]); {
		case l.Job.State.Ended() && age > keepWork:
			err = errors.Join(err, m.ifFree(ctx, l.Job.Film, func() error { return m.write(ctx, l, nil, false) }))
		case takes && l.Stored && !l.Job.State.Ended() && age >= takeOverAfter && m.q.count(api.JobQueued) == 0 && m.q.o.Room.check(l.Job.Size) == nil:
			takes = false
			err = errors.Join(err, m.ifFree(ctx, l.Job.Film, func() error {
				if j, _ := m.q.find(l.Job.Film); j != nil {
					return nil // it is dropped first
				}
				return m.takeOver(ctx, l)
			}))
		}
	}
	m.dead = dead
	return err
}

// asOwner calls publish once the database confirms that a job is this origin's, and again if the database fails
// meanwhile. For a job that is another origin's it waits until that is dropped.
func (m *member) asOwner(ctx context.Context, r *record, publish func() error) error {
	if m == nil {
		return publish()
	}
	for {
		if m.Database.Sync(ctx) == nil {
			if l := m.get(r.Film); l.Origin == m.Name && l.Job.ID == r.ID {
				if err := publish(); err == nil || web.ReasonOf(err) != "database" && m.Database.Sync(ctx) == nil {
					return err
				}
			}
		}
		if !backoff.Sleep(ctx, time.Second) {
			return context.Cause(ctx)
		}
	}
}
