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
func (b *Part) keepSnapshots(cfg *config.Origin) (*snapshots.Keeper, error) {
	o := snapshots.Options{Config: b.env.config, State: b.Membership.StateDir, Records: b.records.embedded, Log: b.Log, Registerer: b.env.registry,
		MachineID: machineID(), Alerts: func() []string { return b.AlertsInForce().To }}
	if b.records.database != nil {
		o.Records = b.records.database
	}
	if b.profiles != nil {
		o.Profiles = b.profiles.Table()
	}
	if cfg.Backups.S3.On() {
		bucket, err := config.NewBucket(&cfg.Backups.S3, nil, nil)
		if err != nil {
			return nil, fmt.Errorf("backups.s3: %w", err)
		}
		o.Bucket = bucket
		b.Life.OnStop("connections to the bucket of backups", func(context.Context) error {
			bucket.Close()
			return nil
		})
	}
	keeper := snapshots.New(o)
	restorer := &snapshots.Restorer{Keeper: keeper, Records: b.records.store, Sync: b.records.sync,
		Subscribers: b.subscribers.Restores, Sells: b.subscribers.Packages.Sells,
		Profiles: b.profiles, Settings: b.editor, FollowChannels: b.followChannelRecords, InFleet: b.others.InFleet}
	restorer.LossOfDefinition = b.channels.transcoder.LossOfDefinition
	restorer.Listing = func(name string) catalog.Listing { return new(b.lineup.Settings(name)).Entry() }
	b.env.route(admin.SnapshotRoutes(keeper, restorer)...)
	b.env.route(admin.StoreRoutes(b.records.store, func(ctx context.Context) (bool, error) {
		merged, err := b.videos.library.Adopt(ctx)
		if err != nil {
			return false, err
		}
		accepted, err := keeper.Adopt()
		return merged || accepted, err
	})...)
	b.FormerAlerts = keeper.FormerAlerts
	b.env.warnOf(keeper.Warnings)
	b.env.onReload(func(*config.Origin) { keeper.Wake() })
	b.Life.AfterViewers("snapshots", keeper.Run)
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
func (b *Part) followChannelRecords(ctx context.Context, started []string) (err error) {
	b.records.added.CatchUp()
	for _, s := range b.channels.origin.Streams() {
		if s.State == origin.StateRemoved && b.records.added.Definition(s.Channel) != nil {
			err = errors.Join(err, b.channels.origin.FreeName(ctx, s.Channel), b.channels.transcoder.Refresh(s.Channel))
		}
	}
	for _, name := range started {
		if s, unknown := b.channels.origin.Stream(name); unknown == nil && s.State == origin.StateEnded {
			err = errors.Join(err, b.channels.origin.Resume(name))
			err = errors.Join(err, b.channels.transcoder.Refresh(name)) // it may have seen the record while the channel was ended
		}
	}
	return errors.Join(err, b.schedules.stored.Feed.Sync(ctx), b.channels.transcoder.Apply())
}
