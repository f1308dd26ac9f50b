package snapshots

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/control/settings"
	"weir/origin/catalog"
	"weir/origin/profiles"
	"weir/origin/subscribers"
)

// What can be restored. Each is also the kind of its records.
const (
	subscriberKind = "subscriber"
	packageKind    = "package"
	channelKind    = "channel"
	settingKind    = "setting"
)

const (
	maxNames  = 10_000 // in a request
	perWrite  = 2000   // records, so that other changes come in between
	maxListed = 100    // items of each action in a response

	syncWithin = 2 * time.Second
)

// A Restorer brings back parts of a Keeper's snapshots.
type Restorer struct {
	Keeper  *Keeper
	Records records.Store
	// Sync fetches what other origins have written.
	Sync        func(context.Context) error
	Subscribers *subscribers.Restores
	Sells       func(group string) bool // whether a package contains it
	Profiles    *profiles.Server        // nil: there are none
	Settings    *settings.Editor
	// FollowChannels returns when the origin goes by the records of its channels, and has resumed those that were stopped.
	FollowChannels func(ctx context.Context, started []string) error
	// LossOfDefinition says which recorded media another definition of a channel would delete.
	LossOfDefinition func(ctx context.Context, channel string, text []byte) api.Loss
	// Listing returns what the config says of a channel.
	Listing func(channel string) catalog.Listing
	InFleet bool // other origins have some of the channels
}

// A choice is what a request wants of one kind.
type choice struct {
	all   bool
	names []string // as keys, sorted
}

func (c choice) has(key string) bool {
	_, named := slices.BinarySearch(c.names, key)
	return c.all || named
}

func choicesOf(r api.SnapshotRestore) (map[string]choice, error) {
	switch {
	case r.Overwrite && r.Missing:
		return nil, api.Invalid("overwrite", "contradicts missing: choose one")
	}
	named := map[string][]string{subscriberKind: r.Subscribers, packageKind: r.Packages, channelKind: r.Channels, settingKind: r.Settings}
	all, total := map[string]choice{}, 0
	for kind, names := range named {
		var keys []string
		for _, name := range names {
			key, err := keyOf(kind, name)
			if err != nil {
				return nil, api.Invalid(kind+"s", "%.80q: %v", name, err)
			}
			keys = append(keys, key)
		}
		slices.Sort(keys)
		all[kind] = choice{names: slices.Compact(keys)}
		total += len(keys)
	}
	for _, word := range r.All {
		kind := strings.TrimSuffix(strings.ToLower(strings.TrimSpace(word)), "s")
		c, known := all[kind]
		if !known {
			return nil, api.Invalid("all", "%.40q is none of subscribers, packages, channels and settings", word)
		}
		c.all = true
		all[kind] = c
	}
	if c := all[subscriberKind]; r.Reopen && !r.Overwrite && (c.all || len(c.names) > 0) {
		return nil, api.Invalid("reopen", "needs overwrite for subscribers")
	}
	if total > maxNames || total+len(r.All) == 0 {
		return nil, api.BadRequest("name 1 to %d subscribers, packages, channels or settings, or choose all of a kind", maxNames)
	}
	return all, nil
}

func keyOf(kind, name string) (string, error) {
	key := subscriber.Fold(strings.TrimSpace(name))
	switch kind {
	case settingKind:
		return config.SettingKey(name)
	case channelKind:
		return key, config.CheckChannelName(key)
	}
	return key, nil
}

// Restore brings back what a request chooses, or with DryRun says what that would change.
func (r *Restorer) Restore(ctx context.Context, id string, req api.SnapshotRestore) (out api.Restored, _ error) {
	choices, err := choicesOf(req)
	if err != nil {
		return out, err
	}
	err = r.Keeper.read(ctx, id, func(from *opened) error {
		preview := r.newRun(from, req, choices, true)
		if err := preview.run(ctx); err != nil {
			return err
		}
		out = preview.out
		out.DryRun = req.DryRun
		if req.DryRun {
			return nil
		}
		var before api.Snapshot
		if out.Added+out.Changed > 0 {
			if before, err = r.Keeper.Make(ctx); err != nil {
				return fmt.Errorf("nothing was restored, since the present state has to be saved first: %w", err)
			}
		}
		real := r.newRun(from, req, choices, false)
		real.later = preview.later
		err := real.run(ctx)
		out = real.out
		out.Before = before.ID
		if err != nil {
			return fmt.Errorf("the restore has stopped after %d changes, and the same request finishes it: %w", out.Added+out.Changed, err)
		}
		return nil
	})
	return out, err
}

// A restoreRun goes through all that a request chooses. A restore is a dry run, which finds all that is wrong, and a real one.
type restoreRun struct {
	*Restorer
	from    *opened
	req     api.SnapshotRestore
	choices map[string]choice
	dry     bool

	sources []string   // that channels can return to
	later   *hindsight // nil: it was not read yet

	out    api.Restored
	listed map[string]int // by action
}

func (r *Restorer) newRun(from *opened, req api.SnapshotRestore, choices map[string]choice, dry bool) *restoreRun {
	return &restoreRun{Restorer: r, from: from, req: req, choices: choices, dry: dry,
		out: api.Restored{Snapshot: from.id, Items: []api.RestoredItem{}}, listed: map[string]int{}}
}

// run restores what others depend on first.
func (p *restoreRun) run(ctx context.Context) error {
	brief, cancel := context.WithTimeout(ctx, syncWithin)
	defer cancel()
	if err := p.Sync(brief); err != nil {
		p.note("this origin could not fetch the latest changes of the others: " + err.Error())
	}
	for _, step := range []func(context.Context) error{p.restoreSettings, p.restoreChannels, p.restoreCustomers} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// report counts an item, and lists it while there is room. Only then it calls differences.
func (p *restoreRun) report(item api.RestoredItem, differences func() []api.Difference) {
	counts := map[string]*int{api.RestoreAdds: &p.out.Added, api.RestoreChanges: &p.out.Changed, api.RestoreKeeps: &p.out.Kept}
	*counts[item.Action]++
	switch {
	case item.Action == api.RestoreKeeps && len(item.Notes) == 0:
	case p.listed[item.Action] >= maxListed && item.Kind != settingKind: // there are few settings, and each matters
		p.out.Unlisted++
	default:
		p.listed[item.Action]++
		item.Differences = append([]api.Difference{}, differences()...)
		p.out.Items = append(p.out.Items, item)
	}
}

func (p *restoreRun) note(text string) {
	if !slices.Contains(p.out.Notes, text) {
		p.out.Notes = append(p.out.Notes, text)
	}
}

func actionOf(changes, exists bool) string {
	switch {
	case !changes:
		return api.RestoreKeeps
	case exists:
		return api.RestoreChanges
	}
	return api.RestoreAdds
}

// lacks is the error for a name of which the snapshot has nothing.
func (p *restoreRun) lacks(kind, name, advice string) error {
	return api.About(kind+"s", api.Errorf(http.StatusNotFound, "not_in_snapshot",
		"snapshot %s has no %s %.80q, so nothing was changed: check the name, or choose another snapshot%s", p.from.id, kind, name, advice))
}

// savedKeys returns the keys of a kind that have a value in the snapshot.
func (p *restoreRun) savedKeys(kind string) (keys []string, _ error) {
	for page, err := range p.from.records.ByKey(kind) {
		if err != nil {
			return nil, err
		}
		for _, r := range page {
			keys = append(keys, r.Key)
		}
	}
	return keys, nil
}
