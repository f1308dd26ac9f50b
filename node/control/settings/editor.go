package settings

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
)

// An Editor shows and changes the settings for the operators of an origin.
type Editor struct {
	Store *Store
	// Check returns why the service cannot change to a config that is right in itself.
	Check func(ctx context.Context, next any) error
	// Loss says which recorded media that change would delete.
	Loss     func(ctx context.Context, next any) api.Loss
	Volatile bool // the records are in memory

	changing sync.Mutex
}

// maxKeys bounds the keys of a request, each of which may get an error.
const maxKeys = 200

// configs returns a node's config, and after it one that stands for the edges which the node does not have.
func configs(own any, values config.Values) []any {
	edge, _, err := config.Fit(config.AnyEdge(), config.Service{Settings: values})
	if err != nil {
		panic("BUG: the defaults of an edge are wrong: " + err.Error())
	}
	return []any{own, edge}
}

// List returns all settings as this node has them.
func (e *Editor) List(ctx context.Context) (api.ServiceSettings, error) {
	now, err := e.Store.now(ctx)
	if err != nil {
		return api.ServiceSettings{}, err
	}
	out := api.ServiceSettings{Settings: e.list(now), Version: now.version(), Warnings: append(e.Store.keeper.Warnings(), e.Store.Warnings()...).Texts()}
	if e.Volatile && len(now.values) > 0 {
		out.Warnings = append(out.Warnings, "this origin has no directory, so a restart forgets the settings: set store.dir")
	}
	return out, nil
}

func (e *Editor) node() Node { return e.Store.keeper.o.Node }

func (e *Editor) list(now *stored) []api.Setting {
	base, loaded := e.node().Configs()
	all, defaults := config.ListSettings(configs(loaded, now.values)...), config.ListSettings(configs(base, nil)...)
	for i := range all {
		x := &all[i]
		x.Default, x.Problem = defaults[i].Value, e.node().Unfit()[x.Key]
		_, x.Stored = now.values[x.Key]
		if x.Key == config.CDNsKey && x.Stored && x.Problem != "" { // a client that changes one entry sends the others back
			x.Value = config.MaskedCDNs(now.values[x.Key])
		}
	}
	return all
}

// inEffect returns the settings that are not defaults, with their secrets.
func (e *Editor) inEffect(now *stored) config.Values {
	_, loaded := e.node().Configs()
	all, own := maps.Clone(now.values), config.ValuesOf(loaded)
	for _, x := range config.ListSettings(loaded) {
		if x.ReadOnly || x.Source == api.ByInheritance {
			all[x.Key] = own[x.Key]
		}
	}
	return all
}

// Export returns the settings that are not defaults as a kind of config file; "": as that of weir serve.
func (e *Editor) Export(ctx context.Context, kind string) (api.SettingsExport, error) {
	kind = cmp.Or(kind, config.KindServe)
	if !slices.Contains([]string{config.KindServe, config.KindOrigin, config.KindEdge}, kind) {
		return api.SettingsExport{}, api.Invalid("for", "allowed are serve, origin and edge")
	}
	now, err := e.Store.now(ctx)
	if err != nil {
		return api.SettingsExport{}, err
	}
	text, err := e.inEffect(now).YAML(kind)
	return api.SettingsExport{YAML: string(text)}, err
}

// Change makes all changes of a request or none, and returns when this node goes by them.
func (e *Editor) Change(ctx context.Context, r api.SettingsRequest) (api.ServiceSettings, error) {
	e.changing.Lock()
	defer e.changing.Unlock()
	now, err := e.Store.now(ctx)
	if err != nil {
		return api.ServiceSettings{}, err
	}
	if r.Version != "" && r.Version != now.version() {
		return api.ServiceSettings{}, api.Errorf(http.StatusConflict, "changed", "the settings were changed meanwhile: load them again")
	}
	changes, err := e.parse(now, r)
	if err == nil {
		err = e.check(ctx, now, changes, r.Confirmed)
	}
	if err == nil {
		err = e.write(ctx, now, changes)
	}
	if err != nil {
		return api.ServiceSettings{}, err
	}
	return e.List(ctx)
}

// parse returns the changes of a request, in which nil unsets a key.
func (e *Editor) parse(now *stored, r api.SettingsRequest) (config.Values, error) {
	if n := len(r.Set) + len(r.Unset); n == 0 || n > maxKeys {
		return nil, api.BadRequest("name 1 to %d settings in set and unset", maxKeys)
	}
	changes, former := config.Values{}, e.inEffect(now)
	var wrong []api.FieldError
	for _, typed := range append(slices.Sorted(maps.Keys(r.Set)), r.Unset...) {
		key, err := config.SettingKey(typed)
		if _, twice := changes[key]; twice {
			err = errors.New("is given twice")
		}
		if err == nil {
			changes[key], err = config.ParseSetting(key, r.Set[typed], former[key])
		}
		if err != nil {
			wrong = append(wrong, api.FieldError{Field: fmt.Sprintf("%.80s", key), Text: err.Error()})
		}
	}
	if len(wrong) > 0 {
		return nil, invalid(wrong)
	}
	return changes, e.checkWritable(now, changes, former)
}

// checkWritable refuses the changes that would do nothing here. A key of the file may be set to the value that it has, so
// that operators can move it without a moment under its default.
func (e *Editor) checkWritable(now *stored, changes, former config.Values) error {
	all := e.list(now)
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		i := slices.IndexFunc(all, func(x api.Setting) bool { return x.Key == key })
		switch {
		case changes[key] == nil && (i < 0 || all[i].Stored):
		case i < 0:
			return api.Invalid(key, "is a setting of weir serve: a separate edge has tls and tokens in its config file")
		case all[i].ReadOnly && !bytes.Equal(encode(changes[key]), encode(former[key])):
			remedy := map[string]string{api.ByFile: "change or delete it there, and reload", api.ByFlag: "start weir without that flag"}[all[i].Source]
			return api.Errorf(http.StatusConflict, "configured", "%w", api.FieldError{Field: key, Text: all[i].Where + " sets it, and wins: " + remedy})
		}
	}
	return nil
}

// check loads the node's config and an edge's with the changes.
func (e *Editor) check(ctx context.Context, now *stored, changes config.Values, confirmed bool) error {
	values, unfit := maps.Clone(now.values), e.node().Unfit()
	maps.DeleteFunc(values, func(key string, _ any) bool { return unfit[key] != "" }) // they must not block other changes
	maps.Copy(values, changes)
	maps.DeleteFunc(values, func(_ string, value any) bool { return value == nil })
	next, err := e.node().Try(config.Service{Settings: values})
	if err == nil {
		_, err = config.With(config.AnyEdge(), config.Service{Settings: values})
	}
	if err == nil {
		err = e.Check(ctx, next)
	}
	if err == nil && !confirmed {
		err = e.Loss(ctx, next).Refusal()
	}
	if problems, ok := errors.AsType[config.Problems](err); ok {
		return invalid(problems.AtSettings(slices.Sorted(maps.Keys(changes))))
	}
	return err
}

func invalid(fields []api.FieldError) error {
	var texts []string
	for _, f := range fields {
		texts = append(texts, f.Error())
	}
	return api.WithFields(api.BadRequest("%s", strings.Join(texts, "; ")), fields...)
}

func (e *Editor) write(ctx context.Context, now *stored, changes config.Values) error {
	var all []records.Change
	for key, value := range changes {
		c := records.Change{Kind: kind, Key: key, Replaces: now.versions[key]}
		if value != nil {
			c.Value = encode(value)
		}
		all = append(all, c)
	}
	return e.Store.records.Write(ctx, all...)
}
