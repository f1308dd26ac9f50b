// Package takeover says what a restored service does outside its machine once it runs as production.
//
// It promises that each config key which names an address or a directory is either in its list or known to be harmless, and
// that the list has only names and keys, never an address that may hold a secret. A trial copy does not depend on it.
package takeover

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/encoder/input"
	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/backup"
)

// The kinds of records that name something outside.
const (
	channelKind    = "channel"
	settingKind    = "setting"
	sourceKind     = "source"
	membershipKind = "membership"
)

// An effect is something that a service does outside its machine.
type effect struct {
	text string
	keys []string // that bring it about. In the place of a channel's name they have *, and the kinds of records stand for themselves
}

func effects() []effect {
	return []effect{
		{"pushes to the outputs of channels", []string{"channels.*.outputs"}},
		{"connects to the inputs of channels, and so uses their providers' connections", []string{"channels.*.input"}},
		{"fetches partners' lists", []string{sourceKind}},
		{"fetches EPGs", []string{"catalog.guide"}},
		{"sends alerts", []string{"alerts.to", "alerts.heartbeat"}},
		{"writes and deletes copies of snapshots", []string{"backups.dir", "backups.s3.bucket"}},
		{"writes and deletes videos and the archive in the bucket", []string{"store.s3.bucket"}},
		{"takes channels in the fleet, and writes to its database", []string{"database", "database_file"}},
		{"exchanges all changes with the other origin of its pair", []string{"peer.origins"}},
		{"takes its place in the cluster of edges", []string{"cluster.join", "cluster.secret_file"}},
		{"takes its place among the joined machines", []string{membershipKind}},
		{"calls your hooks", []string{"hooks.authorize", "hooks.events"}},
		{"orders certificates", []string{"tls.acme.names"}},
		{"checks CDNs, and sends viewers there", []string{"cdn.providers"}},
		{"fetches keys from the DRM vendor", []string{"drm.key_server.url"}},
		{"makes videos of the files in folders", []string{"vod.watch", "vod.library"}},
	}
}

// mostNames is how many channels, lists or machines a line names.
const mostNames = 5

// List returns a line for each effect of a service. effective is its config, as [config.Serve.Effective] writes it. After an
// error the lines are those that it could find.
func List(ctx context.Context, effective []byte, stored backup.Contents) (lines []string, _ error) {
	found := findings{}
	err := errors.Join(found.addConfig(effective), found.addMembership(ctx, stored), found.addRecords(ctx, stored))
	for _, e := range effects() {
		var names []string
		for _, key := range e.keys {
			names = slices.AppendSeq(names, maps.Keys(found[key]))
		}
		slices.Sort(names)
		if len(names) > 0 {
			lines = append(lines, e.text+": "+abridge.List(names, mostNames))
		}
	}
	return lines, err
}

// findings has, for each key that is set, the names by which operators know its uses.
type findings map[string]map[string]bool

func (f findings) add(key, name string) {
	if f[key] == nil {
		f[key] = map[string]bool{}
	}
	f[key][name] = true
}

func (f findings) addConfig(effective []byte) error {
	var all map[string]any
	if err := yaml.Unmarshal(effective, &all); err != nil {
		return fmt.Errorf("the config: %w", err)
	}
	for key, value := range all {
		f.addValue(key, value)
	}
	return nil
}

// addMembership adds the keys that a joined machine has from its service.
func (f findings) addMembership(ctx context.Context, stored backup.Contents) error {
	text, err := stored.StateFile(ctx, path.Join(config.KeysDir, config.MembershipFile))
	var m config.Membership
	if err == nil && text != nil {
		err = json.Unmarshal(text, &m)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", config.MembershipFile, err)
	}
	for key, value := range m.Layer {
		f.addValue(key, value)
	}
	return nil
}

func (f findings) addRecords(ctx context.Context, stored backup.Contents) error {
	all, failed := stored.Records(ctx, channelKind, settingKind, sourceKind, membershipKind)
	for _, r := range all {
		if r.Value != nil {
			failed = errors.Join(failed, f.addRecord(r))
		}
	}
	if failed != nil {
		return fmt.Errorf("the records: %w", failed)
	}
	return nil
}

func (f findings) addRecord(r records.Record) error {
	var value any
	if err := json.Unmarshal(r.Value, &value); err != nil {
		return fmt.Errorf("%s %s: %w", r.Kind, r.Key, err)
	}
	fields, _ := value.(map[string]any)
	switch {
	case r.Kind == channelKind:
		f.addValue("channels."+r.Key, value)
	case r.Kind == settingKind:
		f.addValue(r.Key, value)
	case r.Kind == sourceKind && !strings.Contains(r.Key, "/") && fields["url"] != nil:
		f.add(sourceKind, r.Key)
	case r.Kind == membershipKind && fields["state"] == api.MachineJoined:
		f.add(membershipKind, fmt.Sprint(fields["name"]))
	}
	return nil
}

// addValue adds a key of either part of a config, or those below it.
func (f findings) addValue(key string, value any) {
	key = strings.TrimPrefix(strings.TrimPrefix(key, "origin."), "edge.")
	if section, ok := value.(map[string]any); ok {
		for name, value := range section {
			f.addValue(key+"."+name, value)
		}
		return
	}
	items, isList := value.([]any)
	if !isList {
		items = []any{value}
	}
	name := key
	if rest, ok := strings.CutPrefix(key, "channels."); ok {
		name, key, _ = strings.CutLast(rest, ".")
		key = "channels.*." + key
	}
	if slices.ContainsFunc(items, func(item any) bool { return item != nil && item != "" && !isLocalInput(key, item) }) {
		f.add(key, name)
	}
}

func isLocalInput(key string, item any) bool {
	if key != "channels.*.input" {
		return false
	}
	in, err := input.Parse(fmt.Sprint(item))
	return err == nil && !in.Connects()
}
