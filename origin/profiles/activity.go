package profiles

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/sharing"
)

const (
	// activityPrefix begins the key of a subscriber's row.
	activityPrefix = "a"
	// maxAhead is how far an edge's clock may be ahead. A later event would outlast its two weeks, and displace true ones.
	maxAhead = 24 * time.Hour
	// maxTurn is how long a batch waits for those before it. It leaves the write the rest of callTimeout.
	maxTurn = callTimeout / 2
)

// errQueue is no failure of the store: at a kick-off all edges have batches at once, and they keep them.
var errQueue = errors.New("it is still storing the playbacks and refusals of other edges")

// An activityStore keeps subscribers' playbacks and refusals in a table of their own, which is in no backup.
type activityStore struct {
	file        *records.TableFile
	table       records.Table // the file, or else a database
	last        *lastStore
	subscribers Subscribers
	keeps       func() bool
	merged      prometheus.Counter
	log         *slog.Logger

	turn   chan struct{} // has a value during a merge, so that profiles always find a connection to the database
	moving atomic.Bool   // the file may have what the database lacks
	pacer  pacer
	faults faultlog.Log

	ranking sharing.Ranking // once somebody has asked for it, it learns of each row that is merged or surveyed
	survey  survey
}

// newActivityStore returns nil if the options have no table for one.
func newActivityStore(o *Options, last *lastStore, merged prometheus.Counter) *activityStore {
	if o.Activity.File == nil && o.Activity.Database == nil {
		return nil
	}
	s := &activityStore{file: o.Activity.File, table: o.Activity.Database, subscribers: o.Subscribers, keeps: o.Activity.Keeps,
		last: last, merged: merged, log: o.Log, turn: make(chan struct{}, 1), survey: survey{wanted: make(chan struct{}, 1)}}
	s.moving.Store(s.table != nil && s.file != nil)
	if s.table == nil {
		s.table = s.file
	}
	registerActivityPause(o.Registerer, s.pacer.backlog)
	return s
}

// isOn is false for nil.
func (s *activityStore) isOn() bool { return s != nil && s.keeps() }

func activityKeys(owners ...subscriber.ID) (keys []string) {
	for _, owner := range owners {
		keys = append(keys, activityPrefix+string(owner))
	}
	return keys
}

func notesOf(rows []records.Row) (all []profile.Note) {
	for _, row := range rows {
		all = append(all, profile.Note{Owner: ownerOf(row), Activity: row.Value})
	}
	return all
}

// Activity returns the recent playbacks and refusals of a subscriber, and whether any are kept.
func (s *Server) Activity(ctx context.Context, owner subscriber.ID) (_ profile.Activity, kept bool, _ error) {
	if !s.activity.isOn() {
		return nil, false, nil
	}
	all, err := s.Activities(ctx, []subscriber.ID{owner})
	if err != nil {
		return nil, true, err
	}
	return all[0], true, nil
}

// take stores notes, but for those of subscribers who were deleted while they were on the way. The store may be nil.
func (s *activityStore) take(ctx context.Context, notes []profile.Note) (profile.Receipt, error) {
	if !s.isOn() {
		return profile.NotKept, nil
	}
	if len(notes) == 0 {
		return profile.Kept, nil
	}
	latest := time.Now().Add(maxAhead).UnixMilli()
	pending := map[subscriber.ID]profile.Activity{}
	for _, n := range notes {
		events := slices.DeleteFunc(s.unpack(n.Activity), func(e profile.Event) bool { return max(e.At, e.Until) > latest })
		pending[n.Owner] = append(pending[n.Owner], events...)
	}
	gone, err := s.subscribers.Gone(ctx, slices.Collect(maps.Keys(pending)))
	if err != nil {
		return "", err
	}
	for _, owner := range gone {
		delete(pending, owner)
	}
	if err := s.merge(ctx, pending); err != nil {
		return "", err
	}
	lastPlaybacks := profile.LastPlaybacks{}
	for owner, events := range pending {
		lastPlaybacks.Raise(owner, events.LastPlayback())
	}
	s.last.note(lastPlaybacks)
	s.merged.Add(float64(len(pending)))
	return profile.Kept, nil
}

// unpack takes what cannot be read for empty, or it would block all batches.
func (s *activityStore) unpack(value []byte) profile.Activity {
	a, err := profile.Unpack(value)
	if err != nil {
		s.faults.Any("unpack").Warn(s.log, "the playbacks and refusals of a subscriber are damaged, and are left out", "error", err)
	}
	return a
}

// merge adds events to rows in one transaction, and erases from those what is no longer kept.
func (s *activityStore) merge(ctx context.Context, pending map[subscriber.ID]profile.Activity) error {
	if len(pending) == 0 {
		return nil
	}
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-time.After(maxTurn):
		return errQueue
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	owners := slices.Sorted(maps.Keys(pending))
	merged := make([]profile.Activity, len(owners))
	err := s.table.Update(ctx, activityKeys(owners...), func(values [][]byte) {
		if !s.keeps() {
			clear(values)
			return
		}
		now := time.Now()
		for i, owner := range owners {
			merged[i] = s.unpack(values[i]).Merge(pending[owner]).Recent(now)
			values[i] = merged[i].Pack()
		}
	})
	if err != nil || !s.survey.asked.Load() {
		return err
	}
	for i, owner := range owners {
		s.ranking.Note(owner, merged[i])
	}
	return nil
}

// expire erases what is no longer kept from the rows of some subscribers. It first notes their last playbacks, which are
// missing after a crash, and where release 1.1 has stored the row.
func (s *activityStore) expire(ctx context.Context, owners []subscriber.ID) error {
	values, err := s.table.Get(ctx, activityKeys(owners...))
	if err != nil {
		return err
	}
	lastPlaybacks, outdated := profile.LastPlaybacks{}, map[subscriber.ID]profile.Activity{}
	now, keeps := time.Now(), s.keeps()
	for i, value := range values {
		all := s.unpack(value)
		lastPlaybacks.Raise(owners[i], all.LastPlayback())
		if value != nil && (!keeps || len(all) == 0 || len(all.Recent(now)) < len(all)) {
			outdated[owners[i]] = nil
		}
	}
	s.last.noteMissed(lastPlaybacks)
	for err = errQueue; errors.Is(err, errQueue); { // a failed sweep would begin anew
		err = s.merge(ctx, outdated)
	}
	return err
}

// moveFile merges the file into the database, as after weir store move, and deletes it.
func (s *activityStore) moveFile(ctx context.Context) error {
	if !s.moving.Load() {
		return nil
	}
	for rows, err := range records.Pages(ctx, s.file, false) {
		if err == nil {
			_, err = s.take(ctx, notesOf(rows))
		}
		if err != nil {
			return err
		}
	}
	s.moving.Store(false)
	return s.file.Remove()
}

// pullActivity is [Server.pull] for activity.
func (s *Server) pullActivity(ctx context.Context) error { return s.pullAll(ctx, s.pullActivityPage) }

func (s *Server) pullActivityPage(ctx context.Context, peer web.Handler) (more bool, err error) {
	if !s.activity.isOn() {
		return false, nil
	}
	return s.pullInto(ctx, s.activity.file, peer, profile.PullNotes, func(ctx context.Context, page profile.Reply) error {
		_, err := s.activity.take(ctx, page.Notes)
		return err
	})
}
