package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/config"
)

type settingsCmd struct {
	List   settingsListCmd   `cmd:"" default:"withargs" help:"List the service's settings, and where each value comes from."`
	Set    settingsSetCmd    `cmd:"" help:"Change settings on all nodes."`
	Unset  settingsUnsetCmd  `cmd:"" help:"Give settings their defaults back."`
	Export settingsExportCmd `cmd:"" help:"Print the settings that are not defaults as a config file, with their passwords and keys."`
}

type settingsListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *settingsListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.ServiceSettings, error) { return a.ServiceSettings(ctx) }, printServiceSettings)
}

func printServiceSettings(e env, all api.ServiceSettings) error {
	printWarnings(e, all.Warnings)
	t := newTable("KEY", "FROM", "VALUE")
	for _, x := range all.Settings {
		from := x.Source
		if x.ReadOnly {
			from = x.Where + " (read-only)"
		}
		t.line(printable(x.Key), printable(from), printable(cmp.Or(settingText(x.Value), "-")))
	}
	return t.print(e.out)
}

// settingText returns a value as weir settings set takes it.
func settingText(value any) string {
	switch x := value.(type) {
	case string:
		return x
	case []any:
		var items []string
		for _, item := range x {
			items = append(items, settingText(item))
		}
		return strings.Join(items, ",")
	}
	text, _ := json.Marshal(value) // it has come as JSON
	return string(text)
}

// changeSettings makes a request, and prints the settings with these keys.
func changeSettings(ctx context.Context, e env, f *operatorFlags, r api.SettingsRequest, keys []string) error {
	named := map[string]bool{}
	for _, typed := range keys {
		key, _ := config.SettingKey(typed) // the node decides, whose release may have more
		named[key] = true
	}
	return askOrigin(f, e, func(a *api.Client) (api.ServiceSettings, error) {
		return confirming(e, a, r.Confirmed, func(a *api.Client) (api.ServiceSettings, error) { return a.ChangeSettings(ctx, r) })
	},
		func(e env, all api.ServiceSettings) error {
			all.Settings = slices.DeleteFunc(all.Settings, func(x api.Setting) bool { return !named[x.Key] })
			return printServiceSettings(e, all)
		})
}

type settingsSetCmd struct {
	Settings      []string `arg:"" sep:"none" name:"setting" help:"KEY=VALUE, with a key that weir settings lists."`
	Yes           bool     `short:"y" help:"Confirm: required if the change deletes catch-up."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (settingsSetCmd) Help() string {
	return `All of them are changed, or none. Nodes follow within seconds, except for the keys in their own config files.
A list replaces the former one. A lower dvr, archive or store.max needs --yes if it deletes catch-up. With domain
you agree to the terms of the certificate authority, by default Let's Encrypt.

Examples:
  weir settings set public_url=https://tv.example.com
  weir settings set channels.defaults.dvr=7d store.max=500GiB
  weir settings set catalog.guide=https://epg.example/a.xml,https://epg.example/b.xml
  weir settings set 'encoder.source_hosts={host: iptv.example, connections: 2}'`
}

// Run implements the command.
func (c *settingsSetCmd) Run(ctx context.Context, e env) error {
	r := api.SettingsRequest{Set: map[string]any{}, Confirmed: c.Yes}
	var keys []string
	for i, text := range c.Settings {
		key, value, ok := strings.Cut(text, "=")
		switch {
		case !ok:
			return usageError{fmt.Errorf("argument %d has no =: write KEY=VALUE, as in player.latency=steady, and quote a value with blanks", i+1)}
		case strings.TrimSpace(value) == "": // as from an unset variable, which must not shorten the DVR
			return usageError{fmt.Errorf("%s has no value: for its default, run weir settings unset %[1]s", key)}
		case slices.Contains(keys, key):
			return usageError{fmt.Errorf("%s is given twice: separate the items of a list with commas", key)}
		}
		r.Set[key], keys = value, append(keys, key)
	}
	return changeSettings(ctx, e, &c.operatorFlags, r, keys)
}

type settingsUnsetCmd struct {
	Keys          []string `arg:"" name:"key" help:"A key that weir settings lists."`
	Yes           bool     `short:"y" help:"Confirm: required if the change deletes catch-up."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *settingsUnsetCmd) Run(ctx context.Context, e env) error {
	return changeSettings(ctx, e, &c.operatorFlags, api.SettingsRequest{Unset: c.Keys, Confirmed: c.Yes}, c.Keys)
}

type settingsExportCmd struct {
	For           string `placeholder:"KIND" complete:"serve,origin,edge" help:"Whose config file to print: serve, origin or edge (default serve)."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *settingsExportCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.SettingsExport, error) { return a.ExportSettings(ctx, c.For) },
		func(e env, x api.SettingsExport) error {
			_, err := io.WriteString(exact(e.out), x.YAML)
			return err
		})
}
