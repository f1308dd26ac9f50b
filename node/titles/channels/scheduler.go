package channels

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/playout"
)

// A Scheduler changes the schedules of an origin for the API. It implements [admin.Schedules].
type Scheduler struct {
	Lineup   *Lineup
	Records  records.Store
	Listings func() *FleetListings // returns nil if the origin is in no fleet, or has not read them yet
}

// inFile returns the schedule that the config file of this origin has for a channel, or that of another in its fleet.
func (s Scheduler) inFile(name string) (playout.Channel, bool) {
	if c, ok := s.Lineup.Config().ScheduleOf(name); ok {
		return c, true
	}
	if m := s.Listings(); m != nil && m.Of(name).Schedule != nil {
		return *m.Of(name).Schedule, true
	}
	return playout.Channel{}, false
}

// Get implements [admin.Schedules].
func (s Scheduler) Get(name string) (api.ScheduledChannel, bool) {
	out := api.ScheduledChannel{Name: name, Source: api.SourceFile}
	c, found := s.inFile(name)
	if x, ok := s.Lineup.Stored.inForce(s.Lineup.Config(), name); ok && !found {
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
func (s Scheduler) Set(ctx context.Context, name string, r *api.ScheduleRequest) (created bool, _ error) {
	cfg := s.Lineup.Config()
	if err := config.CheckChannelName(name); err != nil {
		return false, api.About("channel", api.Errorf(http.StatusBadRequest, "bad_name", "%w", err))
	}
	if cfg.Store.Dir == "" {
		return false, api.Errorf(http.StatusConflict, "no_store", "channel %s: a schedule needs a disk, to remember what it has aired: name a directory in store.dir (--data DIR)", name)
	}
	if err := s.mayHaveSchedule(cfg, name); err != nil {
		return false, api.About("channel", err)
	}
	c, err := cfg.ReadSchedule(name, r)
	if err != nil {
		return false, err
	}
	c.Made = time.Now().UTC()
	if was, exists := s.Lineup.Stored.all()[name]; exists {
		c.Made = was.Made
		if err := lossOfSchedule(name, &was.Channel, &c).Refusal(); err != nil && !r.Confirmed {
			return false, err
		}
	}
	value, _ := json.Marshal(c) // it has only plain fields
	return s.write(ctx, name, r.Version, value)
}

// mayHaveSchedule returns an error if a config file or a live channel has the name, or there is no room for it.
func (s Scheduler) mayHaveSchedule(cfg *config.Origin, name string) error {
	_, inFile := s.inFile(name)
	switch all := s.Lineup.Stored.all(); {
	case inFile || definesChannel(cfg, name) || cfg.Channels.IsInFile(name) && !inheritedFrom(cfg, name).OnAir:
		return errConfigured(name)
	case all[name].version != 0:
	case s.Lineup.isLiveChannel(name):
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
func (s Scheduler) Remove(ctx context.Context, name, version string) error {
	if _, stored := s.Lineup.Stored.all()[name]; stored {
		_, err := s.write(ctx, name, version, nil)
		return err
	}
	if _, ok := s.inFile(name); ok {
		return errConfigured(name)
	}
	return api.NoSchedule(name)
}

// write replaces a version of a channel's record, or with "" any, and returns when the change is in force here.
func (s Scheduler) write(ctx context.Context, name, version string, value json.RawMessage) (created bool, _ error) {
	for {
		old, err := s.Records.Get(ctx, scheduleKind, name)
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
		err = s.Records.Write(ctx, records.Change{Kind: scheduleKind, Key: name, Value: value, Replaces: old.Version})
		if err == nil {
			return old.Value == nil, s.Lineup.Stored.Feed.Sync(ctx)
		} else if !errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
			return false, err
		}
	}
}
