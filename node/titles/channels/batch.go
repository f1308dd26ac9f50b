package channels

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/operations/admin"
	"weir/origin/catalog"
)

// batchKeys are the settings that many channels can share.
var batchKeys = []string{"on_air", "on_demand", "linger", "ladder", "codec", "preset", "target_duration", "low_latency", "dvr", "archive"}

// ChangeAll implements [admin.Batcher]. A channel that refuses a part of the batch gets none of it.
func (t *Transcoder) ChangeAll(b *api.ChannelBatch, result *api.BatchResult) error {
	for key := range b.Settings {
		if !slices.Contains(batchKeys, key) {
			return api.Invalid("settings", "%.40q cannot be set for many channels: allowed are %s", key, strings.Join(batchKeys, ", "))
		}
	}
	edits, listing := map[string]catalog.Edit{}, t.lineup.Listed().Of
	for _, name := range b.Channels {
		edit, err := batchEdit(b, listing(name))
		if err != nil {
			result.Refused[name] = err.Error()
		} else if edit.Tags != nil || edit.Hidden != nil {
			edits[name] = edit
		}
	}
	if len(b.Settings) > 0 {
		if err := t.setAll(b, result); err != nil {
			return err
		}
	}
	maps.DeleteFunc(edits, func(name string, _ catalog.Edit) bool { return result.Refused[name] != "" })
	return t.lineup.Catalog.EditChannels(edits)
}

// batchEdit returns what a batch changes in a listing. Groups that stay are left out, and so still follow a partner's list.
func batchEdit(b *api.ChannelBatch, l catalog.Listing) (edit catalog.Edit, _ error) {
	has := func(tags []string, tag string) bool {
		return slices.ContainsFunc(tags, func(x string) bool { return strings.EqualFold(strings.TrimSpace(x), tag) })
	}
	tags := slices.DeleteFunc(slices.Clone(l.Tags), func(tag string) bool { return has(b.RemoveTags, tag) })
	for _, tag := range b.AddTags {
		tag = strings.TrimSpace(tag)
		if !has(tags, tag) {
			tags = append(tags, tag)
		}
	}
	if !slices.Equal(tags, l.Tags) {
		edit.Tags = &tags
	}
	edit.Hidden = b.Hidden
	return edit, (&catalog.Listing{Tags: tags}).Check()
}

// setAll lays a batch's settings over the definitions of its channels.
func (t *Transcoder) setAll(b *api.ChannelBatch, result *api.BatchResult) error {
	l := t.lineup
	names := slices.DeleteFunc(slices.Clone(b.Channels), func(name string) bool { return result.Refused[name] != "" })
	err := l.Added.UpdateAll(names, func(name string) json.RawMessage {
		text, err := t.withSettings(name, b.Settings)
		if err != nil {
			result.Refused[name] = err.Error()
		}
		return text
	})
	if err != nil {
		return err
	}
	open := map[string]int{} // by the reason
	for _, name := range names {
		c := l.Settings(name)
		if why := l.Config().WhyAlwaysOpen(&c); c.OnDemand && why != "" {
			open[why]++
		}
	}
	for _, why := range slices.Sorted(maps.Keys(open)) {
		result.Warnings = append(result.Warnings, fmt.Sprintf("on_demand does nothing for %d of the channels: %s", open[why], why))
	}
	if why := t.Forgets(); why != "" {
		result.Warnings = append(result.Warnings, why)
	}
	return t.applyChanges()
}

// withSettings returns a channel's definition with some keys replaced.
func (t *Transcoder) withSettings(name string, changes api.Settings) (json.RawMessage, error) {
	l := t.lineup
	stored := l.Added.Definition(name)
	if stored == nil || l.isConfigured(name) || l.isScheduled(name) {
		return nil, errors.New("it was neither added nor imported: change it by itself, or in the config file")
	}
	own, err := api.DecodeSettings(stored)
	if err != nil {
		return nil, err
	}
	maps.Copy(own, changes)
	maps.DeleteFunc(own, func(_ string, value any) bool { return value == nil })
	c, err := readDefinition(jsonOf(own), l.inherited(name), &l.Config().Store)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(admin.CheckLive(name, l.state(name)), t.checkCodec(name, &c)); err != nil {
		return nil, err
	}
	if _, given := own["on_air"]; given { // a stop is recognised only as a boolean
		own["on_air"] = c.OnAir
	}
	c.Normalize(own)
	l.keepOnDemand(name, own, c)
	return jsonOf(own), nil
}

// ForgetAll implements [admin.Batcher].
func (t *Transcoder) ForgetAll(names []string) (others []string, _ error) {
	l := t.lineup
	removed := map[string]json.RawMessage{}
	for _, name := range names {
		c, added := l.defined(name)
		if !added || c.DVR > 0 || c.Archive > 0 || l.isScheduled(name) {
			others = append(others, name)
			continue
		}
		removed[name] = nil
		l.based().basis.definitions.Delete(name)
	}
	return others, t.after(l.Added.DefineAll(removed))
}
