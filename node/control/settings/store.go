package settings

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
)

// kind is that of the records. Each setting has its own, so the origins of a pair can change different ones while apart.
const kind = "setting"

// A Store passes the settings in a node's records on to its keeper.
//
// A setting that the keeper has, and of which there is no record, stays: a store that was damaged or replaced must not
// shorten the DVR, or end encryption.
type Store struct {
	keeper  *Keeper
	records records.Store
	parts   api.Parts
	feed    *records.Feed
	last    atomic.Pointer[stored]
}

// stored is what the records said at one time. It never changes.
type stored struct {
	values   config.Values
	versions map[string]int64 // of removed records too
}

func (s *stored) version() string {
	var sum int64
	for _, v := range s.versions {
		sum += v
	}
	return strconv.FormatInt(sum, 10)
}

// OpenStore returns a Store that has passed on the settings of some parts.
func OpenStore(k *Keeper, from records.Store, parts api.Parts) *Store {
	s := &Store{keeper: k, records: from, parts: parts}
	s.last.Store(&stored{k.current.Load().Settings.For(parts), map[string]int64{}})
	s.feed = records.NewFeed(from, kind, s.read)
	k.report(receiving, s.feed.Sync(context.Background()))
	return s
}

// Run follows the records until ctx is done.
func (s *Store) Run(ctx context.Context) error {
	s.feed.Run(ctx, func(err error) { s.keeper.report(receiving, err) })
	return nil
}

func (s *Store) read(page []records.Record) {
	was, version := s.last.Load(), s.keeper.current.Load().Version
	next := &stored{maps.Clone(was.values), maps.Clone(was.versions)}
	for _, r := range page {
		next.versions[r.Key], version = r.Version, max(version, r.Version)
		var value any
		if r.Value == nil {
			delete(next.values, r.Key)
		} else if err := json.Unmarshal(r.Value, &value); err != nil {
			s.keeper.o.Log.Error("the record of a setting cannot be read: set it again", "keys", r.Key, "error", err)
		} else {
			next.values[r.Key] = value
		}
	}
	s.last.Store(next)
	s.keeper.take(&document{version, config.Service{Settings: next.values.For(s.parts)}})
}

func (s *Store) now(ctx context.Context) (*stored, error) {
	if err := s.feed.Sync(ctx); err != nil {
		return nil, fmt.Errorf("read the settings: %w", err)
	}
	return s.last.Load(), nil
}

// Warnings names the settings that the records have lost.
func (s *Store) Warnings() problem.List {
	now := s.last.Load()
	lost := slices.DeleteFunc(slices.Sorted(maps.Keys(now.values)), func(key string) bool { return now.versions[key] > 0 })
	if len(lost) == 0 {
		return nil
	}
	return problem.List{problem.New(problem.SettingsLost, "",
		"the store has lost these settings, and only this node's copy has them: "+strings.Join(lost, ", ")+
			"; set or unset them with weir settings")}
}
