package channels

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/playout"
)

// scheduleKind is the kind of the records of the schedules that the API has made. Their keys are the channels' names, and
// their values have all settings, so that origins with different config files air the same.
const scheduleKind = "schedule"

// A storedSchedule is such a record.
type storedSchedule struct {
	playout.Channel
	version int64
	err     error // why this release cannot air it
}

// Schedules are those records in memory: the schedules that the API has made.
type Schedules struct {
	Feed    *records.Feed
	current atomic.Pointer[map[string]storedSchedule] // replaced, never changed
	Changed func()                                    // is called after that; nil until the origin is assembled
}

// ReadSchedules reads the schedules of a store. Running their Feed keeps them up to date.
func ReadSchedules(store records.Store) (*Schedules, error) {
	s := new(Schedules)
	s.current.Store(&map[string]storedSchedule{})
	s.Feed = records.NewFeed(store, scheduleKind, s.apply)
	return s, s.Feed.Sync(context.Background())
}

func (s *Schedules) apply(page []records.Record) {
	all := maps.Clone(s.all())
	for _, r := range page {
		delete(all, r.Key)
		if r.Value != nil {
			x := storedSchedule{Channel: playout.Channel{Saved: time.UnixMilli(r.Version)}, version: r.Version}
			x.err = cmp.Or(config.CheckChannelName(r.Key), json.Unmarshal(r.Value, &x.Channel), x.Check())
			all[r.Key] = x
		}
	}
	s.current.Store(&all)
	if s.Changed != nil {
		s.Changed()
	}
}

// all returns the records by name. A node that is no origin has none.
func (s *Schedules) all() map[string]storedSchedule {
	if s == nil {
		return nil
	}
	return *s.current.Load()
}

// inForce returns the schedule of a channel, unless it has none that can be aired or the config file defines the channel.
func (s *Schedules) inForce(cfg *config.Origin, name string) (storedSchedule, bool) {
	x, ok := s.all()[name]
	return x, ok && x.err == nil && !definesChannel(cfg, name)
}

func definesChannel(cfg *config.Origin, name string) bool {
	c := cfg.Channels.Named[name]
	return len(c.Input) > 0 || len(c.Schedule) > 0
}

// names returns the channels whose schedules are in force.
func (s *Schedules) names(cfg *config.Origin) (names []string) {
	for name := range s.all() {
		if _, ok := s.inForce(cfg, name); ok {
			names = append(names, name)
		}
	}
	return names
}

// Warnings returns why stored schedules are not aired.
func (s *Schedules) Warnings(cfg *config.Origin) (all problem.List) {
	for name, x := range s.all() {
		if x.err != nil {
			all = append(all, problem.Newf(problem.ScheduleUnusable, name, "channel %s: its schedule from the API cannot be aired: %v", name, x.err))
		} else if definesChannel(cfg, name) {
			all = append(all, problem.Newf(problem.ScheduleOverridden, name,
				"channel %s: the config file defines it, and wins over its schedule from the API: run weir schedule remove %[1]s", name))
		}
	}
	slices.SortFunc(all, problem.Compare)
	return all
}

// WithFiles returns the schedules of the config file, then those of the other origins' files, which this origin needs
// for its EPG, and then those of the API. merged is nil without a fleet.
func (s *Schedules) WithFiles(cfg *config.Origin, merged *FleetListings) map[string]playout.Channel {
	all := cfg.Scheduled()
	if merged != nil {
		for name := range merged.inFile {
			l := merged.Of(name)
			if l.Schedule != nil && l.Schedule.Check() == nil && !definesChannel(cfg, name) {
				all[name] = *l.Schedule
			}
		}
	}
	for name := range s.all() {
		if x, ok := s.inForce(cfg, name); ok && all[name].Schedule == nil {
			all[name] = x.Channel
		}
	}
	return all
}

// ErrScheduled refuses an encoder the name of a scheduled channel.
func ErrScheduled(name string) error {
	return api.Errorf(http.StatusConflict, "scheduled", "channel %s: it is made of stored programmes: take another name, or first remove its schedule (weir schedule remove %[1]s, or channels.%[1]s.schedule in the config file)", name)
}
