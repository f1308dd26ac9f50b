package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

type snapshotsCmd struct {
	List    snapshotListCmd    `cmd:"" help:"List an origin's snapshots, and say where they are copied."`
	Make    snapshotMakeCmd    `cmd:"" help:"Make a snapshot now."`
	Restore snapshotRestoreCmd `cmd:"" help:"Bring back subscribers, packages, channels or settings from a snapshot."`
	Key     recoveryKeyCmd     `cmd:"" help:"Show, confirm or replace the recovery key that copies are encrypted to."`
}

type snapshotListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *snapshotListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Snapshots, error) { return client.Snapshots(ctx) }, func(all api.Snapshots) error {
		printWarnings(e, all.Warnings)
		now := time.Now()
		if len(all.Snapshots) > 0 {
			t := newTable("SNAPSHOT", "MADE", "SIZE", "COPIES")
			for _, s := range all.Snapshots {
				t.line(s.ID, ago(s.Made, now), units.Size(s.Bytes), dash(strings.Join(s.Copies, ", ")))
			}
			if err := t.print(e.out); err != nil {
				return err
			}
		}
		_, err := fmt.Fprintln(e.out, strings.Join(aboutSnapshots(all, now), "\n"))
		return err
	})
}

func aboutSnapshots(all api.Snapshots, now time.Time) []string {
	next := "None is made automatically (backups.every)."
	if !all.Next.IsZero() {
		next = "The next one is due in " + span(max(0, all.Next.Sub(now))) + "."
	}
	lines := []string{"The snapshots are in " + all.Dir + ". " + next}
	if len(all.Snapshots) == 0 {
		lines = []string{"There is no snapshot yet. " + next}
	}
	kinds := map[string]string{api.OnSameDisk: ", which is on the same disk", api.OnOtherDisk: ", which is on another file system"}
	for _, p := range all.Places {
		has := "It has none yet."
		if !p.Newest.IsZero() {
			has = "Its newest was made " + ago(p.Newest, now) + "."
		}
		lines = append(lines, fmt.Sprintf("Copies go to %s%s. %s", p.Where, kinds[p.Kind], has))
		if len(p.RecoveryKeys) > 1 {
			lines = append(lines, "Its copies need the recovery keys "+strings.Join(p.RecoveryKeys, ", ")+".")
		}
	}
	if len(all.Places) > 0 {
		lines = append(lines, aboutRecovery(all.Recovery))
	}
	if all.Away.IsZero() {
		lines = append(lines, "No snapshot has left this machine: that takes backups.s3, or a backups.dir that another machine has.")
	}
	return lines
}

type snapshotMakeCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *snapshotMakeCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Snapshot, error) { return client.MakeSnapshot(ctx) }, func(s api.Snapshot) error {
		_, err := fmt.Fprintf(e.out, "Snapshot %s is made, and has %s.\n", s.ID, units.Size(s.Bytes))
		return err
	})
}

type snapshotRestoreCmd struct {
	Snapshot      string   `arg:"" help:"The snapshot's ID, as weir snapshots list shows it."`
	Subscriber    []string `sep:"none" placeholder:"NAME" help:"A subscriber, with their link, their profiles and their missing packages. May be repeated."`
	Package       []string `aliases:"packages" placeholder:"NAME" help:"Packages."`
	Channel       []string `aliases:"channels" placeholder:"NAME" help:"Channels, with their schedules, titles and rights."`
	Setting       []string `aliases:"settings" placeholder:"KEY" help:"Settings. One that was not set then gets its default back."`
	All           []string `placeholder:"KIND" help:"All that the snapshot has of subscribers, packages, channels or settings."`
	Missing       bool     `help:"Only bring back what is missing now. For subscribers, and for --all packages, that is the default."`
	Overwrite     bool     `help:"Give subscribers and packages their former values, which undoes renewals."`
	Reopen        bool     `help:"Also lift later limits of channels and packages, and with --overwrite later suspensions and earlier expiries."`
	ReplacedLinks bool     `help:"Also bring back passwords and links that were replaced after the snapshot."`
	Yes           bool     `short:"y" help:"Make the changes. Without it the command only shows them."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (snapshotRestoreCmd) Help() string {
	return `weir keeps running, and the other origins and the edges follow. The snapshot is verified first, and the present
state is saved as another snapshot. No subscriber, package or channel is removed. To restore a whole machine,
use weir restore.

Examples:
  weir snapshots restore 2027-01-04-150000 --subscriber ann
  weir snapshots restore 2027-01-04-150000 --all subscribers --yes
  weir snapshots restore 2027-01-04-150000 --channel news --setting brand.name --yes`
}

// Run implements the command.
func (c *snapshotRestoreCmd) Run(ctx context.Context, e env) error {
	r := api.SnapshotRestore{Subscribers: c.Subscriber, Packages: c.Package, Channels: c.Channel, Settings: c.Setting, All: c.All,
		Missing: c.Missing, Overwrite: c.Overwrite, Reopen: c.Reopen, ReplacedLinks: c.ReplacedLinks, DryRun: !c.Yes}
	if len(r.Subscribers)+len(r.Packages)+len(r.Channels)+len(r.Settings)+len(r.All) == 0 {
		return usageError{errors.New("choose what to restore by --subscriber, --package, --channel, --setting or --all")}
	}
	restore := func(client *api.Client) (api.Restored, error) {
		return client.Confirming(c.Yes).RestoreSnapshot(ctx, c.Snapshot, r)
	}
	return callAPI(&c.operatorFlags, e, restore, func(done api.Restored) error { return printRestored(e, done) })
}

func printRestored(e env, done api.Restored) error {
	notes := done.Notes
	t := newTable("ACTION", "WHAT", "FIELD", "NOW", "RESTORED")
	if !done.DryRun {
		t = newTable("ACTION", "WHAT", "FIELD", "BEFORE", "RESTORED")
	}
	for _, item := range done.Items {
		action, what := item.Action, item.Kind+" "+item.Name
		for _, note := range item.Notes {
			notes = append(notes, what+": "+note)
		}
		if len(item.Differences) == 0 {
			t.line(action, what, "-", "-", "-")
		}
		for _, d := range item.Differences {
			t.line(action, what, cmp.Or(d.Field, "value"), cellOf(d.Now), cellOf(d.Other))
			action = ""
			what = ""
		}
	}
	if len(done.Items) > 0 {
		if err := t.print(e.out); err != nil {
			return err
		}
	}
	if done.Unlisted > 0 {
		notes = append(notes, fmt.Sprintf("%d more are not listed", done.Unlisted))
	}
	printWarnings(e, notes)
	_, err := fmt.Fprintln(e.out, sumOfRestored(done))
	return err
}

// cellOf puts a value on one line, and keeps it from controlling the terminal.
func cellOf(value string) string {
	return dash(strings.Join(strings.FieldsFunc(value, unicode.IsControl), " "))
}

func sumOfRestored(done api.Restored) string {
	switch {
	case done.Added+done.Changed == 0:
		return fmt.Sprintf("There is nothing to restore from snapshot %s: the %d chosen stay as they are.", done.Snapshot, done.Kept)
	case done.DryRun:
		return fmt.Sprintf("This would add %d, change %d and keep %d. Nothing has changed yet: repeat it with --yes.", done.Added, done.Changed, done.Kept)
	}
	sum := fmt.Sprintf("Restored from snapshot %s: %d added, %d changed, %d kept.", done.Snapshot, done.Added, done.Changed, done.Kept)
	if done.Before != "" {
		sum += " Snapshot " + done.Before + " has the state before."
	}
	return sum
}
