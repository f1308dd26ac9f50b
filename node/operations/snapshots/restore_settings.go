package snapshots

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/internal/operations/compare"
)

// restoreSettings makes one change of the settings, which is checked as an operator's own.
func (p *restoreRun) restoreSettings(ctx context.Context) error {
	keys, err := p.chosenSettings(ctx)
	if err != nil || len(keys) == 0 {
		return err
	}
	described, err := p.Settings.List(ctx)
	if err != nil {
		return err
	}
	change := api.SettingsRequest{Set: map[string]any{}, Confirmed: p.req.Confirmed}
	for _, key := range keys {
		var caution []string
		if i := slices.IndexFunc(described.Settings, func(s api.Setting) bool { return s.Key == key && s.Caution != "" }); i >= 0 {
			caution = []string{described.Settings[i].Caution}
		}
		if err := p.planSetting(ctx, key, caution, &change); err != nil {
			return err
		}
	}
	switch {
	case len(change.Set)+len(change.Unset) == 0:
	case p.dry:
		err = p.noteLoss(p.Settings.Try(ctx, change))
	default:
		_, err = p.Settings.Change(ctx, change)
	}
	if err != nil {
		return fmt.Errorf("the settings of snapshot %s are refused: %w", p.from.id, err)
	}
	return nil
}

// chosenSettings counts those among all that were set only after the snapshot.
func (p *restoreRun) chosenSettings(ctx context.Context) ([]string, error) {
	c := p.choices[settingKind]
	if !c.all {
		return c.names, nil
	}
	keys, err := p.savedKeys(settingKind)
	if err != nil {
		return nil, err
	}
	for r, err := range records.All(ctx, p.Records, settingKind) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, r.Key)
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

func (p *restoreRun) planSetting(ctx context.Context, key string, caution []string, change *api.SettingsRequest) error {
	saved, err := p.from.records.Get(ctx, settingKind, key)
	if err != nil {
		return err
	}
	now, err := p.Records.Get(ctx, settingKind, key)
	if err != nil {
		return err
	}
	changes := !bytes.Equal(now.Value, saved.Value) && (now.Value == nil || !p.req.Missing)
	item := api.RestoredItem{Kind: settingKind, Name: key, Action: actionOf(changes, now.Value != nil)}
	switch {
	case !changes:
	case saved.Value == nil:
		item.Notes = append([]string{"it was not set then, and gets its default back"}, caution...)
		change.Unset = append(change.Unset, key)
	default:
		var value any
		if err := json.Unmarshal(saved.Value, &value); err != nil {
			return fmt.Errorf("setting %s in snapshot %s: %w", key, p.from.id, err)
		}
		item.Notes = caution
		change.Set[key] = value
	}
	p.report(item, func() []api.Difference { return compare.Values(settingKind, now.Value, saved.Value) })
	return nil
}
