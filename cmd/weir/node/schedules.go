package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"weir/cmd/weir/config"
	"weir/internal/api"
	"weir/internal/records"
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

// storedSchedules are those records in memory.
type storedSchedules struct {
	feed    *records.Feed
	current atomic.Pointer[map[string]storedSchedule] // replaced, never changed
	changed func()                                    // is called after that; nil until the origin is assembled
}

func readSchedules(store records.Store) (*storedSchedules, error) {
	s := new(storedSchedules)
	s.current.Store(&map[string]storedSchedule{})
	s.feed = records.NewFeed(store, scheduleKind, s.apply)
	return s, s.feed.Sync(context.Background())
}

func (s *storedSchedules) apply(page []records.Record) {
	all := maps.Clone(s.all())
	for _, r := range page {
		if delete(all, r.Key); r.Value != nil {
			x := storedSchedule{Channel: playout.Channel{Saved: time.UnixMilli(r.Version)}, version: r.Version}
			x.err = cmp.Or(config.CheckChannelName(r.Key), json.Unmarshal(r.Value, &x.Channel), x.Check())
			all[r.Key] = x
		}
	}
	if s.current.Store(&all); s.changed != nil {
		s.changed()
	}
}

// all returns the records by name. A node that is no origin has none.
func (s *storedSchedules) all() map[string]storedSchedule {
	if s == nil {
		return nil
	}
	return *s.current.Load()
}

// inForce returns the schedule of a channel, unless it has none that can be aired or the config file defines the channel.
func (s *storedSchedules) inForce(cfg *config.Origin, name string) (storedSchedule, bool) {
	x, ok := s.all()[name]
	return x, ok && x.err == nil && !definesChannel(cfg, name)
}

func definesChannel(cfg *config.Origin, name string) bool {
	c := cfg.Channels.Named[name]
	return len(c.Input) > 0 || len(c.Schedule) > 0
}

// names returns the channels whose schedules are in force.
func (s *storedSchedules) names(cfg *config.Origin) (names []string) {
	for name := range s.all() {
		if _, ok := s.inForce(cfg, name); ok {
			names = append(names, name)
		}
	}
	return names
}

func (s *storedSchedules) warnings(cfg *config.Origin) (all []string) {
	for name, x := range s.all() {
		if x.err != nil {
			all = append(all, fmt.Sprintf("channel %s: its schedule from the API cannot be aired: %v", name, x.err))
		} else if definesChannel(cfg, name) {
			all = append(all, fmt.Sprintf("channel %s: the config file defines it, and wins over its schedule from the API: run weir schedule remove %[1]s", name))
		}
	}
	slices.Sort(all)
	return all
}

// scheduler implements [admin.Schedules].
type scheduler struct{ *originNode }

// inFile returns the schedule that the config file of this origin has for a channel, or that of another in its fleet.
func (b scheduler) inFile(name string) (playout.Channel, bool) {
	if c, ok := b.live.get().ScheduleOf(name); ok {
		return c, true
	}
	if m := b.fleetListings(); m != nil && m.of(name).Schedule != nil {
		return *m.of(name).Schedule, true
	}
	return playout.Channel{}, false
}

// Get implements [admin.Schedules].
func (b scheduler) Get(name string) (api.ScheduledChannel, bool) {
	out := api.ScheduledChannel{Name: name, Source: api.SourceFile}
	c, found := b.inFile(name)
	if x, ok := b.playout.stored.inForce(b.live.get(), name); ok && !found {
		c, found, out.Source, out.Version = x.Channel, true, api.SourceAPI, strconv.FormatInt(x.version, 10)
	}
	for _, e := range c.Schedule {
		out.Schedule = append(out.Schedule, e.String())
	}
	out.Entries, out.TimeZone, out.SegmentDuration = len(c.Schedule), cmp.Or(c.Zone, "UTC"), api.Seconds(c.Segment)
	out.Window, out.Retention, out.DVR = api.Seconds(c.Window), api.Seconds(c.Retention), api.Seconds(c.DVR)
	return out, found
}

// Set implements [admin.Schedules].
func (b scheduler) Set(ctx context.Context, name string, r *api.ScheduleRequest) (created bool, _ error) {
	cfg := b.live.get()
	if err := config.CheckChannelName(name); err != nil {
		return false, api.About("channel", api.Errorf(http.StatusBadRequest, "bad_name", "%w", err))
	}
	if cfg.Store.Dir == "" {
		return false, api.Errorf(http.StatusConflict, "no_store", "channel %s: a schedule needs a disk, to remember what it has aired: name a directory in store.dir (--data DIR)", name)
	}
	if err := b.mayHaveSchedule(cfg, name); err != nil {
		return false, api.About("channel", err)
	}
	c, err := cfg.ReadSchedule(name, r)
	if err != nil {
		return false, err
	}
	value, _ := json.Marshal(c) // it has only plain fields
	return b.write(ctx, name, r.Version, value)
}

// mayHaveSchedule returns an error if a config file or a live channel has the name, or there is no room for it.
func (b scheduler) mayHaveSchedule(cfg *config.Origin, name string) error {
	_, inFile := b.inFile(name)
	entry, named := cfg.Channels.InFile()[name]
	switch all := b.playout.stored.all(); {
	case inFile || definesChannel(cfg, name) || named && !entry.OnAir:
		return errConfigured(name)
	case all[name].version != 0:
	case b.encoded(name) || b.added.Definition(name) != nil || b.added.IsStopped(name) || b.fleet != nil && cmp.Or(b.fleet.Placement(name), &api.Placement{}).Cost > 0:
		return api.Errorf(http.StatusConflict, "exists", "channel %s: a live channel has that name: take another name, or remove that channel first", name)
	case len(all) >= cfg.Ingest.MaxChannels:
		return api.Errorf(http.StatusConflict, "too_many", "channel %s: there are %d scheduled channels already (ingest.max_channels)", name, len(all))
	}
	return nil
}

func errConfigured(name string) error {
	return api.Errorf(http.StatusConflict, "configured", "channel %s: the config file has it, and wins: change channels.%[1]s there, and reload", name)
}

// Remove implements [admin.Schedules].
func (b scheduler) Remove(ctx context.Context, name, version string) error {
	if _, stored := b.playout.stored.all()[name]; stored {
		_, err := b.write(ctx, name, version, nil)
		return err
	}
	if _, ok := b.inFile(name); ok {
		return errConfigured(name)
	}
	return api.NoSchedule(name)
}

// write replaces a version of a channel's record, or with "" any, and returns when the change is in force here.
func (b scheduler) write(ctx context.Context, name, version string, value json.RawMessage) (created bool, _ error) {
	for {
		old, err := b.records.Get(ctx, scheduleKind, name)
		if err != nil {
			return false, err
		}
		is := "0"
		if old.Value != nil {
			is = strconv.FormatInt(old.Version, 10)
		}
		if version == "0" && is != "0" {
			return false, api.About("channel", api.Errorf(http.StatusConflict, "changed", "channel %s: a scheduled channel has that name already", name))
		} else if version != "" && version != is {
			return false, api.Changed("the schedule of channel " + name)
		}
		err = b.records.Write(ctx, records.Change{Kind: scheduleKind, Key: name, Value: value, Replaces: old.Version})
		if err == nil {
			return old.Value == nil, b.playout.stored.feed.Sync(ctx)
		} else if !errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
			return false, err
		}
	}
}
