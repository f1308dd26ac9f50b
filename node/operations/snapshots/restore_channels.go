package snapshots

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/internal/operations/compare"
)

const (
	scheduleKind = "schedule"
	catalogKind  = "catalog"
	rightsKind   = "rights"
	onAirSuffix  = "/on_air"
)

// A channelPart is one of the records of a channel.
type channelPart struct {
	kind, key string // the key has %s for the channel's name
	label     string // begins the names of its fields in a preview
	defines   bool   // a channel exists by it
	outlives  bool   // the channel's removal leaves it
	byField   bool   // as its editor writes it, so that a change of another field at another origin holds too
}

// channelParts leaves out the channel's encryption: a removal does not touch that, and its records guard recordings.
func channelParts() []channelPart {
	return []channelPart{
		{kind: channelKind, key: "%s", defines: true, byField: true},
		{kind: channelKind, key: "%s" + onAirSuffix, label: "on_air"},
		{kind: scheduleKind, key: "%s", label: "schedule", defines: true},
		{kind: catalogKind, key: "channel/%s", label: "catalogue", outlives: true, byField: true},
		{kind: rightsKind, key: "/live/%s", label: "rights", outlives: true},
	}
}

// A partVersions is a part as it is now, and as the snapshot has it.
type partVersions struct {
	channelPart
	now, saved records.Record
}

func (p *restoreRun) restoreChannels(ctx context.Context) error {
	names, err := p.chosenChannels()
	if err != nil || len(names) == 0 {
		return err
	}
	if err := p.readSources(ctx); err != nil {
		return err
	}
	for some := range slices.Chunk(names, perWrite/len(channelParts())) {
		var changes []records.Change
		var started []string
		for _, name := range some {
			own, err := p.planChannel(ctx, name)
			if err != nil {
				return err
			}
			changes = append(changes, own...)
			if slices.ContainsFunc(own, isStart) {
				started = append(started, name)
			}
		}
		if p.InFleet && len(started) > 0 {
			p.note("a channel that was ended at another origin of the fleet also needs weir channel resume")
		}
		if p.dry || len(changes) == 0 {
			continue
		}
		if err := p.Records.Write(ctx, changes...); err != nil {
			return err
		}
		if err := p.FollowChannels(ctx, started); err != nil {
			return err
		}
	}
	return nil
}

// isStart reports whether a change puts a channel on air. Without the record it is on air too.
func isStart(c records.Change) bool {
	return c.Kind == channelKind && strings.HasSuffix(c.Key, onAirSuffix) && string(c.Value) != "false"
}

func (p *restoreRun) chosenChannels() ([]string, error) {
	c := p.choices[channelKind]
	if !c.all {
		return c.names, nil
	}
	names := slices.Clone(c.names)
	for _, kind := range []string{channelKind, scheduleKind} {
		keys, err := p.savedKeys(kind)
		if err != nil {
			return nil, err
		}
		for _, key := range keys {
			name, _, _ := strings.Cut(key, "/")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (p *restoreRun) readChannel(ctx context.Context, name string) (parts []partVersions, err error) {
	for _, part := range channelParts() {
		v := partVersions{channelPart: part}
		key := fmt.Sprintf(part.key, name)
		if v.saved, err = p.from.records.Get(ctx, part.kind, key); err != nil {
			return nil, err
		}
		if v.now, err = p.Records.Get(ctx, part.kind, key); err != nil {
			return nil, err
		}
		parts = append(parts, v)
	}
	return parts, nil
}

// planChannel reports a channel, and returns the changes that make it as in the snapshot.
func (p *restoreRun) planChannel(ctx context.Context, name string) (changes []records.Change, _ error) {
	parts, err := p.readChannel(ctx, name)
	if err != nil {
		return nil, err
	}
	var known, was, is bool
	for _, v := range parts {
		known = known || v.saved.Value != nil
		was = was || v.defines && v.saved.Value != nil
		is = is || v.defines && v.now.Value != nil
	}
	if !known || is && !was && !p.choices[channelKind].all {
		return nil, p.lacks(channelKind, name, ". A snapshot does not have the channels of the config file")
	}
	returns := was && !is
	if returns {
		if changes, err = p.planMemberships(ctx, name); err != nil {
			return nil, err
		}
	}
	imported := len(changes) > 0 // then its removal has erased what the list had said in the catalogue
	parts = slices.DeleteFunc(parts, func(v partVersions) bool {
		outlives := v.outlives && !(imported && v.kind == catalogKind)
		return is && !was || p.req.Missing && (!returns || outlives && v.now.Value != nil) // a restore removes no channel
	})
	notes, err := p.keepLimits(name, parts)
	if err != nil {
		return nil, err
	}
	parts = slices.DeleteFunc(parts, func(v partVersions) bool { return bytes.Equal(v.now.Value, v.saved.Value) })
	if err := p.checkLoss(ctx, name, parts); err != nil {
		return nil, err
	}
	for _, v := range parts {
		changes = append(changes, records.Change{Kind: v.kind, Key: fmt.Sprintf(v.key, name), Value: v.saved.Value, Replaces: v.now.Version,
			ByField: v.byField})
	}
	if returns {
		p.note("a channel returns without its catch-up, and in a pair or a fleet one that was removed just now goes on air when its last segments have expired")
		p.note(api.LinksStayRevoked)
	}
	item := api.RestoredItem{Kind: channelKind, Name: name, Action: actionOf(len(changes) > 0, !returns), Notes: notes}
	p.report(item, func() []api.Difference { return differencesOf(parts) })
	return changes, nil
}

func differencesOf(parts []partVersions) (all []api.Difference) {
	for _, v := range parts {
		for _, d := range compare.Values(v.kind, v.now.Value, v.saved.Value) {
			d.Field = strings.Trim(v.label+"."+d.Field, ".")
			all = append(all, d)
		}
	}
	return all
}
