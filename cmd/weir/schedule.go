package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
)

type scheduleCmd struct {
	List   scheduleListCmd   `cmd:"" help:"List the scheduled channels, with what is on air."`
	Show   scheduleShowCmd   `cmd:"" help:"Show the entries and settings of one."`
	Set    scheduleSetCmd    `cmd:"" help:"Make a channel of videos and assets, or replace its entries."`
	Remove scheduleRemoveCmd `cmd:"" help:"Take one off the air, and delete its schedule."`
}

type scheduleListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *scheduleListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.ScheduledChannels, error) { return a.Schedules(ctx) }, func(e env, all api.ScheduledChannels) error {
		t := newTable()
		t.line("CHANNEL", "SOURCE", "ENTRIES", "ON AIR")
		for _, s := range all.Schedules {
			t.line(s.Name, s.Source, s.Entries, cmp.Or(s.Status.Now, &api.Airing{Programme: "-"}).Programme)
		}
		return t.print(e.out)
	})
}

type scheduleShowCmd struct {
	Channel       string `arg:"" channel:"" help:"The channel."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *scheduleShowCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.ScheduledChannel, error) { return a.Schedule(ctx, c.Channel) }, printScheduledChannel)
}

func printScheduledChannel(e env, s api.ScheduledChannel) error {
	t := newTable()
	t.line("channel", s.Name)
	t.line("source", s.Source)
	t.line("time zone", printable(s.TimeZone))
	t.line("segment duration", duration.Format(s.SegmentDuration.Duration()))
	t.line("dvr", duration.Format(s.DVR.Duration()))
	for _, entry := range s.Schedule {
		t.line("entry", printable(entry))
	}
	for _, warning := range s.Status.Warnings {
		t.line("warning", printable(warning))
	}
	return t.print(e.out)
}

type scheduleSetCmd struct {
	Channel         string         `arg:"" channel:"" help:"The channel."`
	Entries         []string       `arg:"" help:"Names of videos or assets, which repeat in their order. '20:15 NAME' starts daily, and '2027-12-31 23:00 NAME' once."`
	TimeZone        *string        `placeholder:"ZONE" help:"The time zone of the entries, as Europe/Berlin."`
	DVR             *time.Duration `name:"dvr" placeholder:"DURATION" help:"How far back viewers can go."`
	SegmentDuration *time.Duration `placeholder:"DURATION" help:"The longest segments that a programme may have. After a change viewers have to reload."`
	Yes             bool           `short:"y" help:"Confirm: required if the change deletes catch-up."`
	operatorFlags   `embed:""`
}

// Run implements the command. Settings without a flag stay as they are.
func (c *scheduleSetCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.ScheduledChannel, error) {
		r := api.ScheduleRequest{Schedule: c.Entries, TimeZone: c.TimeZone, DVR: (*api.Seconds)(c.DVR), SegmentDuration: (*api.Seconds)(c.SegmentDuration), Version: "0"}
		old, err := a.Schedule(ctx, c.Channel)
		if failure, ok := errors.AsType[*api.Error](err); err == nil {
			r.TimeZone, r.DVR, r.SegmentDuration = cmp.Or(r.TimeZone, &old.TimeZone), cmp.Or(r.DVR, &old.DVR), cmp.Or(r.SegmentDuration, &old.SegmentDuration)
			r.Window, r.Retention, r.Version = &old.Window, &old.Retention, old.Version
		} else if !ok || failure.Reason != "no_such_schedule" {
			return old, err
		}
		return confirming(e, a, c.Yes, func(a *api.Client) (api.ScheduledChannel, error) { return a.SetSchedule(ctx, c.Channel, r) })
	}, printScheduledChannel)
}

type scheduleRemoveCmd struct {
	Channel       string `arg:"" channel:"" help:"The channel."`
	Yes           bool   `short:"y" help:"Confirm: required on a terminal."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *scheduleRemoveCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this removes channel "+c.Channel+" with its schedule and its catch-up"); err != nil {
		return err
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.RemovedSchedule, error) {
		return api.RemovedSchedule{Removed: c.Channel}, a.RemoveSchedule(ctx, c.Channel)
	}, func(e env, _ api.RemovedSchedule) error {
		_, err := fmt.Fprintf(e.out, "%s is removed\n", c.Channel)
		return err
	})
}
