package originnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/operations/snapshots"
	"weir/origin"
	"weir/origin/catalog"
)

// keepSnapshots has the origin make snapshots, and lets operators restore from them.
func (p *Part) keepSnapshots(cfg *config.Origin) (*snapshots.Keeper, error) {
	o := snapshots.Options{Config: p.env.config, State: p.Membership.StateDir, Records: p.records.embedded, Log: p.Log, Registerer: p.env.registry,
		MachineID: machineID(), Alerts: func() []string { return p.AlertsConfig().To }}
	if p.records.database != nil {
		o.Records = p.records.database
	}
	if p.profiles != nil {
		o.Profiles = p.profiles.Table()
	}
	if cfg.Backups.S3.On() {
		bucket, err := cfg.Backups.S3.NewBucket(nil, nil)
		if err != nil {
			return nil, fmt.Errorf("backups.s3: %w", err)
		}
		o.Bucket = bucket
		p.Life.OnStop("connections to the bucket of backups", func(context.Context) error {
			bucket.Close()
			return nil
		})
	}
	keeper := snapshots.New(o)
	restorer := &snapshots.Restorer{Keeper: keeper, Records: p.records.store, Sync: p.records.sync,
		Subscribers: p.subscribers.Restores, Sells: p.subscribers.Packages.Sells,
		Profiles: p.profiles, Settings: p.editor, FollowChannels: p.followChannelRecords, InFleet: p.others.InFleet}
	restorer.LossOfDefinition = p.channels.transcoder.LossOfDefinition
	restorer.Listing = func(name string) catalog.Listing { return new(p.lineup.Settings(name)).Entry() }
	p.env.route(admin.SnapshotRoutes(keeper, restorer)...)
	p.env.route(admin.StoreRoutes(p.records.store, func(ctx context.Context) (bool, error) {
		merged, err := p.videos.library.Adopt(ctx)
		if err != nil {
			return false, err
		}
		accepted, err := keeper.Adopt()
		return merged || accepted, err
	})...)
	p.FormerAlerts = keeper.FormerAlerts
	p.env.warnOf(keeper.Warnings)
	p.env.onReload(func(*config.Origin) { keeper.Wake() })
	p.Life.AfterViewers("snapshots", keeper.Run)
	return keeper, nil
}

// machineID returns the random ID that a system with systemd keeps outside weir's state; "": there is none.
func machineID() string {
	const digits = 32
	text, _ := os.ReadFile("/etc/machine-id") // most containers have none
	if id := strings.TrimSpace(string(text)); len(id) == digits {
		return id
	}
	return ""
}

// followChannelRecords puts in force what was written past the editors of channels and schedules.
func (p *Part) followChannelRecords(ctx context.Context, started []string) (err error) {
	p.records.added.CatchUp()
	for _, s := range p.channels.origin.Streams() {
		if s.State == origin.StateRemoved && p.records.added.Definition(s.Channel) != nil {
			err = errors.Join(err, p.channels.origin.FreeName(ctx, s.Channel), p.channels.transcoder.Refresh(s.Channel))
		}
	}
	for _, name := range started {
		if s, unknown := p.channels.origin.Stream(name); unknown == nil && s.State == origin.StateEnded {
			err = errors.Join(err, p.channels.origin.Resume(name))
			err = errors.Join(err, p.channels.transcoder.Refresh(name)) // it may have seen the record while the channel was ended
		}
	}
	return errors.Join(err, p.schedules.stored.Feed.Sync(ctx), p.channels.transcoder.Apply())
}
