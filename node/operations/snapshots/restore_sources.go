package snapshots

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"weir/internal/storage/records"
)

// sourceKind has a partner's list under its name, and what that has said of a channel under SOURCE/CHANNEL. The latter
// notes that an operator has deleted the channel, and then the list leaves it alone.
const sourceKind = "source"

// readSources finds the sources of the snapshot that still exist.
func (p *restoreRun) readSources(ctx context.Context) error {
	keys, err := p.savedKeys(sourceKind)
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(keys, func(key string) bool { return strings.Contains(key, "/") }) {
		now, err := p.Records.Get(ctx, sourceKind, name)
		if err != nil {
			return err
		}
		if now.Value != nil {
			p.sources = append(p.sources, name)
		}
	}
	return nil
}

// planMemberships returns the changes by which a channel that returns follows its lists again.
func (p *restoreRun) planMemberships(ctx context.Context, channel string) (changes []records.Change, _ error) {
	for _, source := range p.sources {
		key := source + "/" + channel
		saved, err := p.from.records.Get(ctx, sourceKind, key)
		if err != nil {
			return nil, err
		}
		now, err := p.Records.Get(ctx, sourceKind, key)
		if err != nil {
			return nil, err
		}
		if saved.Value != nil && !bytes.Equal(now.Value, saved.Value) {
			changes = append(changes, records.Change{Kind: sourceKind, Key: key, Value: saved.Value, Replaces: now.Version})
		}
	}
	return changes, nil
}
