// Package profiles stores viewers' profiles for edges, in a file that a pair mirrors or in a fleet's database. Beside
// them it keeps each subscriber's playbacks and refusals for two weeks, and their last playback for good. From the
// histories it learns which titles are watched together.
//
// It promises that a batch is durable when it is acknowledged, that an attempt at a PIN is stored before it is answered,
// that a subscriber's profiles are deleted with them, and that it holds no profile in memory.
package profiles

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const (
	callTimeout = 10 * time.Second
	maxCalls    = 1024 // at once
	warnFor     = time.Minute
)

// Subscribers are those who may have profiles.
type Subscribers interface {
	// Admits reports whether a credential is that of an edge.
	Admits(credential string) bool
	// Gone returns those of some subscribers who are known to be deleted.
	Gone(context.Context, []subscriber.ID) ([]subscriber.ID, error)
	// TakeRemoved returns who was deleted since the last call, and whether those are all.
	TakeRemoved() (ids []subscriber.ID, all bool)
}

// Options configures a [Server]. Subscribers is required, and File or Database.
type Options struct {
	File        *records.TableFile // with a Database, its content is moved there
	Database    records.Table
	Fleet       func() string // returns the ID of the Database, which its other origins have too; may be nil
	Subscribers Subscribers
	Peer        func() web.Handler // returns the other origin of a pair, or nil; may be nil
	Activity    ActivityOptions
	// ChangeLogin stores a subscriber's own change of their password or link; nil: none is confirmed.
	ChangeLogin func(context.Context, *subscriber.LoginChange) error

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// ActivityOptions say where playbacks and refusals are kept. Without a table there are none.
type ActivityOptions struct {
	File     *records.TableFile // required in a pair; with a Database, its content is moved there
	Database records.Table
	Keeps    func() bool // required with a table; false erases all
	Listing  Listing     // needs a table; nil: no last playbacks are kept
}

// A Server responds to the calls of edges. It is safe for concurrent use.
type Server struct {
	o        Options
	store    *store
	activity *activityStore // nil: there is no table for it
	last     *lastStore     // nil: none are kept
	logins   *profile.Logins
	learning *learning
	metrics  metrics
	calls    atomic.Int64
	moving   atomic.Bool // the file may have what the database lacks
	faults   faultlog.Log
	failure  atomic.Pointer[failure] // the last one

	activityFailure atomic.Pointer[failure] // likewise

	run  string               // random
	step atomic.Pointer[step] // nil: it has never had all changes of a peer
}

type failure struct {
	err error
	at  time.Time
}

// New returns a Server.
func New(o Options) *Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Server{o: o, store: &store{table: o.Database, log: o.Log}, logins: profile.NewLogins(), run: rand.Text()}
	s.metrics = newMetrics(o.Registerer, s.logins)
	if o.Database == nil {
		s.store.table = o.File
	}
	s.learning = newLearning(s.store, &s.metrics)
	s.last = newLastStore(&o, s.store.table)
	s.activity = newActivityStore(&o, s.last, s.metrics.notes)
	s.moving.Store(o.Database != nil && o.File != nil)
	return s
}

// Run follows the peer, moves the files into the database, learns, and deletes what is no longer kept, until ctx is done.
func (s *Server) Run(ctx context.Context) error {
	sweeper := &sweeper{store: s.store, subscribers: s.o.Subscribers, due: time.Now().Add(firstSweep)}
	var tasks sync.WaitGroup
	repeat := func(note func(context.Context, error), all ...func(context.Context) error) {
		for _, task := range all {
			tasks.Go(func() {
				for range loop.Every(ctx, time.Second) {
					note(ctx, task(ctx))
				}
			})
		}
	}
	if s.activity != nil {
		sweeper.activity = newActivitySweeper(s.activity, sweeper.due)
		repeat(s.noteOfActivity, s.pullActivity, s.activity.moveFile, sweeper.activity.sweep)
		tasks.Go(func() { s.activity.runSurveys(ctx, s.noteOfActivity) })
	}
	if s.last != nil {
		tasks.Go(func() { s.last.run(ctx, s.noteOfActivity) })
	}
	tasks.Go(func() { s.learning.run(ctx, s.note) })
	repeat(s.note, s.pull, s.moveFile, sweeper.sweep)
	if s.o.Database == nil { // else the files are about to be deleted
		repeat(s.note, s.o.File.Wipe)
		if s.activity != nil && s.activity.file != nil {
			repeat(s.noteOfActivity, s.activity.file.Wipe)
		}
	}
	tasks.Wait()
	return nil
}

// note tells operators of an error, if it is a failure.
func (s *Server) note(ctx context.Context, err error) {
	if err == nil || profile.IsRefusal(err) || ctx.Err() != nil {
		return
	}
	s.metrics.failures.Inc()
	s.faults.Any("store").Warn(s.o.Log, "viewers' profiles cannot be read or stored: edges and devices keep the changes", "error", err)
	if web.ReasonOf(err) != "database" { // that has its own warning
		s.failure.Store(&failure{err, time.Now()})
	}
}

// noteOfActivity is note for playbacks and refusals.
func (s *Server) noteOfActivity(ctx context.Context, err error) {
	if err == nil || errors.Is(err, errQueue) || ctx.Err() != nil {
		return
	}
	s.metrics.failures.Inc()
	s.faults.Any("activity").Warn(s.o.Log, "subscribers' playbacks and refusals cannot be stored: edges keep them, and retry", "error", err)
	if web.ReasonOf(err) != "database" {
		s.activityFailure.Store(&failure{err, time.Now()})
	}
}

// Warnings returns why profiles or activity have failed within the last minute.
func (s *Server) Warnings() (all problem.List) {
	if f := s.failure.Load(); f != nil && time.Since(f.at) < warnFor {
		all = append(all, problem.New(problem.ProfilesFailing, "", "viewers' profiles cannot be read or stored: "+f.err.Error()))
	}
	if f := s.activityFailure.Load(); f != nil && time.Since(f.at) < warnFor {
		all = append(all, problem.New(problem.ActivityUnsaved, "",
			"subscribers' playbacks and refusals cannot be stored (activity.keep): "+f.err.Error()))
	}
	return all
}

// Before returns a handler that serves the calls of edges, and passes all other requests on to next. So it does with the
// requests that an edge forwards for its viewers, which have CDN-Loop.
func (s *Server) Before(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path != profile.Path || req.Method != http.MethodPost || req.Header.Has("CDN-Loop") ||
			!s.o.Subscribers.Admits(req.Header.Get(subscriber.CredentialField)) {
			return next.Serve(ctx, req)
		}
		return profile.Handler(s.respond).Serve(ctx, req)
	})
}

var errBusy = errors.New("too many calls wait for the disk or the database")

func (s *Server) respond(ctx context.Context, c *profile.Call) (profile.Reply, error) {
	if c.Op == profile.Poll {
		return s.logins.Respond(ctx, c)
	}
	if c.Neighbours != nil {
		return profile.Reply{Neighbours: s.learning.after(ctx, *c.Neighbours)}, nil
	}
	reply, err := s.useStore(ctx, c)
	if err != nil {
		return reply, err // the edge repeats a meeting in a call of its own
	}
	if c.Meeting != nil {
		reply.Met = s.logins.Meet(c.Meeting)
	}
	reply.Store = s.storeName()
	return reply, nil
}

// useStore serves the calls that need the file or the database.
func (s *Server) useStore(ctx context.Context, c *profile.Call) (reply profile.Reply, err error) {
	waiting := s.calls.Add(1)
	defer s.calls.Add(-1)
	limited, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	switch {
	case waiting > maxCalls:
		err = errBusy
	case c.Op == profile.Store && c.Login != nil && s.o.ChangeLogin != nil:
		err = s.o.ChangeLogin(limited, c.Login)
		return profile.Reply{LoginStored: err == nil}, err // the edge logs a failure
	case c.Op == profile.Store && len(c.Changes) == 0:
		reply, err = s.activity.takeBatch(limited, c.Notes)
		s.noteOfActivity(ctx, err)
		return reply, err
	case c.Op == profile.Store:
		err = s.take(limited, c.Changes)
	case c.Op == profile.Read && len(c.Owners) > 0:
		reply.Stored, err = s.readAll(limited, c.Owners)
	default:
		reply.Household, err = s.household(limited, c)
	}
	s.note(ctx, err)
	return reply, err
}

// take stores changes, but for those of subscribers who were deleted while they were on the way.
func (s *Server) take(ctx context.Context, changes []profile.Change) error {
	owners := make([]subscriber.ID, len(changes))
	for i, c := range changes {
		owners[i] = c.Owner
	}
	gone, err := s.o.Subscribers.Gone(ctx, owners)
	if err != nil {
		return err
	}
	changes = slices.DeleteFunc(changes, func(c profile.Change) bool { return slices.Contains(gone, c.Owner) })
	if err := s.store.merge(ctx, changes); err != nil {
		return err
	}
	s.metrics.changes.Add(float64(len(changes)))
	return nil
}

// household serves a call about one household, and returns what the edge needs of that.
func (s *Server) household(ctx context.Context, c *profile.Call) (h profile.Household, err error) {
	if err := s.moveFirst(ctx, c.Owner); err != nil {
		return h, err
	}
	var refusal error
	switch c.Op {
	case profile.Add, profile.Replace, profile.Remove, profile.SetPIN, profile.TryPIN:
		err = s.store.edit(ctx, []subscriber.ID{c.Owner}, func(_ subscriber.ID, stored *profile.Household) {
			refusal = apply(stored, c, time.Now().UnixMilli())
			h = *stored
		})
	default:
		err = profile.ErrUnknownOp
	}
	h.Lock.Hash = ""
	for id, p := range h.Profiles {
		if id != c.Profile {
			h.Profiles[id] = profile.Profile{Details: p.Details}
		}
	}
	return h, cmp.Or(err, refusal)
}
