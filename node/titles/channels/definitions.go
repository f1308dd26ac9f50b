package channels

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/origin/catalog"
	"weir/origin/policy"
)

// definitions reads and changes how the channels of a lineup are set up. The catalogue keeps their titles and the like,
// so that an import and its own API change the same values.
type definitions struct{ *Lineup }

// edited returns the settings of a channel that the catalogue keeps.
func (d definitions) edited(name string) api.Settings {
	all := api.Settings{}
	if d.Catalog != nil {
		l := d.Catalog.Edited(name)
		all = api.Settings{"title": l.Title, "description": l.Description, "logo": l.Image, "tags": l.Tags, "number": l.Number, "guide_id": l.GuideID, "stream_id": l.StreamID, "hidden": l.Hidden,
			"sub_number": l.SubNumber, "guide_name": l.GuideName, "guide_shift": "", "age_rating": l.AgeRating, "adult": l.Adult,
			"backdrop": l.Backdrop, "featured": l.Featured}
		if l.GuideShift != 0 {
			all["guide_shift"] = duration.Format(l.GuideShift)
		}
	}
	return all
}

// isEmpty reports whether a value of JSON is zero, or a list without items.
func isEmpty(value any) bool {
	v := reflect.ValueOf(value)
	return v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0
}

// version returns that of a channel whose records have the version stored. No secret goes into it.
func (d definitions) version(name, stored string) string {
	if !d.Config().Channels.IsInFile(name) && d.Added.Definition(name) == nil && !d.Added.IsStopped(name) && !d.exists(name) {
		return api.NewChannel
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, stored, d.edited(name), d.encryptionOf(name))))
}

// get returns how a channel is set up.
func (d definitions) get(name string) (api.Definition, error) {
	if err := config.CheckChannelName(name); err != nil {
		return api.Definition{}, api.About("channel", api.BadRequest("%w", err))
	}
	cfg := d.Config()
	// The version comes first, so that it is never newer than the settings.
	out := api.Definition{Name: name, Source: api.SourceNone, Version: d.version(name, d.Added.Version(name)), Settings: api.Settings{}, Defaults: cfg.Channels.Defaults.Settings()}
	if text := d.Added.Definition(name); text != nil && !d.isConfigured(name) {
		out.Source, out.Defaults = api.SourceAPI, d.inherited(name).Settings()
		c, warnings, err := config.ReadChannel(text, d.inherited(name), nil)
		var own api.Settings
		_ = json.Unmarshal(text, &own) // err says if it is no object
		for key, value := range c.Settings() {
			if word, ok := own[key].(string); ok && key == "ladder" { // 1080p stands for several renditions
				out.Settings[key] = word
			} else if _, given := own[key]; given {
				out.Settings[key] = value
			}
		}
		broken, _ := errors.AsType[config.Problems](err)
		for _, p := range slices.Concat(broken, warnings) {
			out.Warnings = append(out.Warnings, p.String())
		}
		if own["dvr"] != nil {
			out.Warnings = append(out.Warnings, cfg.DVRWarnings(c.DVR)...)
		} else {
			out.Defaults["dvr"] = c.Settings()["dvr"] // an event has a longer one
		}
		if why := cfg.WhyAlwaysOpen(&c); c.OnDemand && why != "" {
			out.Warnings = append(out.Warnings, "on_demand does nothing: "+why)
		}
	} else if c, _ := cfg.Channels.Entry(name); cfg.Channels.IsInFile(name) {
		out.Source, out.Settings = api.SourceFile, c.Settings()
		maps.DeleteFunc(out.Settings, func(key string, value any) bool { return key != "input" && reflect.DeepEqual(value, out.Defaults[key]) })
	}
	if d.Added.IsStopped(name) && !d.isConfigured(name) { // or an edit would start it
		out.Settings["on_air"] = false
	}
	for key, value := range d.edited(name) {
		if !isEmpty(value) && out.Version != api.NewChannel {
			out.Settings[key] = value
		}
	}
	if scheme := d.encryptionOf(name); scheme != "" && out.Settings["encryption"] == nil && out.Version != api.NewChannel {
		out.Settings["encryption"] = scheme
	}
	out.Defaults["input"] = []string{}
	return out, nil
}

// A veto returns why a channel must not get settings that are valid in themselves.
type veto func(name string, next *config.Channel) error

// define adds a channel, or replaces its settings. The text has keys of the config file, and perhaps a version.
func (l *Lineup) define(name string, text []byte, check veto) error {
	if err := config.CheckChannelName(name); err != nil { // it becomes part of paths, and of what FFmpeg draws
		return api.About("channel", api.BadRequest("%w", err))
	}
	if l.isConfigured(name) {
		return api.About("channel", api.Errorf(http.StatusConflict, "configured", "channel %s: its inputs are in the config file, which wins: change channels.%s there, and reload", name, name))
	}
	if l.isScheduled(name) {
		return api.About("channel", ErrScheduled(name))
	}
	own, err := api.DecodeSettings(text)
	if err != nil {
		return fmt.Errorf("channel %s: %w", name, err)
	}
	version, versioned := own["version"]
	delete(own, "version")
	d := definitions{l}
	return l.Added.Update(name, func(stored string) (json.RawMessage, error) {
		switch {
		case !versioned || version == d.version(name, stored):
			return d.accept(name, own, versioned, check)
		case version == api.NewChannel:
			return nil, api.About("channel", api.Errorf(http.StatusConflict, "exists", "there is a channel %s already: choose another name", name))
		}
		return nil, api.Changed("channel " + name)
	})
}

// accept checks a channel's settings, gives the catalogue its part of them, and returns the text of the others. whole:
// the sender has read the catalogue's part, so that a key which is missing is to be cleared.
func (d definitions) accept(name string, own api.Settings, whole bool, check veto) (json.RawMessage, error) {
	var store *config.Store
	if d.Origin != nil {
		store = &d.Config().Store
	}
	before := d.written(name)
	if err := cmp.Or(unmask(own, "input", before.Input, before), unmask(own, "outputs", before.Outputs, before)); err != nil {
		return nil, api.BadRequest("channel %s: %w", name, err)
	}
	c, err := readDefinition(jsonOf(own), d.inherited(name), store)
	endBefore, _ := config.Date(before.End) // a replay's other settings may still change
	if end, _ := config.Date(c.End); err == nil && !end.IsZero() && !end.After(time.Now()) && !end.Equal(endBefore) {
		err = api.FieldError{Field: "end", Text: c.End + " is over"}
	}
	if err != nil {
		return nil, api.BadRequest("channel %s: %w", name, err)
	}
	if err := check(name, &c); err != nil {
		return nil, err
	}
	if _, given := own["on_air"]; given { // a stop is recognised only as a boolean
		own["on_air"] = c.OnAir
	}
	if err := d.takeEncryption(name, own, &c, whole); err != nil {
		return nil, err
	}
	c.Normalize(own)
	d.keepOnDemand(name, own, c)
	if d.Catalog != nil && !(slices.Equal(c.Input, before.Input) && reflect.DeepEqual(c.Ladder, before.Ladder)) {
		if err := d.Catalog.ForgetQuality(name); err != nil {
			return nil, err
		}
	}
	changes, now := api.Settings{}, c.Settings()
	for key, was := range d.edited(name) {
		// A form sends back what it has read. That is no edit, and goes on following the channel's list.
		isEcho := whole && !isEmpty(was) && bytes.Equal(jsonOf(api.Settings{key: was}), jsonOf(api.Settings{key: now[key]}))
		if _, given := own[key]; !isEcho && (given || whole && !isEmpty(was)) {
			changes[strings.Replace(key, "logo", "image", 1)] = now[key]
		}
		delete(own, key)
	}
	if changes["guide_shift"] != nil {
		changes["guide_shift"] = api.Seconds(c.GuideShift)
	}
	if len(changes) > 0 {
		var edit catalog.Edit
		if err = json.Unmarshal(jsonOf(changes), &edit); err == nil {
			err = d.Catalog.EditChannels(map[string]catalog.Edit{name: edit})
		}
	}
	return jsonOf(own), err
}

// written returns what can be read of a channel's definition, also of an unusable one. It is zero if there is none.
func (l *Lineup) written(name string) (c config.Channel) {
	if l.Added.Definition(name) != nil && !l.isConfigured(name) {
		c, _ = l.definition(name) // the error is among unusable
	}
	return c
}

// keepOnDemand turns off a DVR and an archive that an on-demand channel would get from the defaults, since they would keep
// it open. own are the settings that c was read from. A channel that has either already keeps it: its recording would be erased.
func (l *Lineup) keepOnDemand(name string, own map[string]any, c config.Channel) {
	if c.DVR <= 0 && c.Archive <= 0 { // as for each channel of a list that is refreshed
		return
	}
	before := l.written(name)
	if _, named := l.Config().Channels.Named[name]; l.Added.Definition(name) == nil && (named || l.exists(name)) {
		before = l.inherited(name)
	}
	depths := map[string]time.Duration{"dvr": c.DVR, "archive": c.Archive}
	c.DVR, c.Archive = before.DVR, before.Archive
	if own["on_demand"] == nil || own["dvr"] != nil && depths["dvr"] > 0 || own["archive"] != nil && depths["archive"] > 0 || lingerOf(l.Config(), &c) == 0 {
		return
	}
	for key, depth := range depths {
		if depth > 0 {
			own[key] = "0s"
		}
	}
}

// jsonOf returns the text of plain values.
func jsonOf(s api.Settings) []byte {
	text, _ := json.Marshal(s) // they came from JSON or from a config
	return text
}

// unmask gives the inputs or outputs with *** the secrets that they had before. Only one that is otherwise unchanged gets its
// secret back, so that none goes to another server.
func unmask(own api.Settings, key string, secret []string, before config.Channel) error {
	list, isList := own[key].([]any)
	if !isList {
		list = []any{own[key]}
	}
	shown, sent := before.Settings()[key].([]any), slices.Clone(list)
	all := slices.Clone(shown)
	for i, in := range list {
		if !strings.Contains(fmt.Sprint(in), "***") {
			continue
		}
		text, _ := in.(string)
		at := slices.Index(shown, any(text))
		if at < 0 || count(sent, text) != count(all, text) { // of two that look the same, either may have been deleted
			return api.FieldError{Field: fmt.Sprintf("%s[%d]", key, i), Text: "*** keeps a secret only in a URL that is otherwise unchanged, and looks like no deleted one: type the password or key in its place"}
		}
		list[i], shown[at] = secret[at], nil // those that differ only in their secrets keep their order
		own[key] = list
	}
	return nil
}

// count returns how often a list has a text.
func count(list []any, text string) (n int) {
	for _, x := range list {
		if x == any(text) {
			n++
		}
	}
	return n
}

// readDefinition is [config.ReadChannel] with an error of the API.
func readDefinition(text []byte, defaults config.Channel, store *config.Store) (config.Channel, error) {
	c, _, err := config.ReadChannel(text, defaults, store)
	problems, bad := errors.AsType[config.Problems](err)
	if !bad {
		return c, nil
	}
	var fields []api.FieldError
	for _, p := range problems {
		fields = append(fields, api.FieldError{Field: p.Key, Text: p.Text})
	}
	return c, api.WithFields(errors.New(strings.ReplaceAll(err.Error(), "\n", "; ")), fields...)
}

// encryptionOf returns what the API has set for a channel, or "".
func (d definitions) encryptionOf(name string) string {
	if d.Policy != nil {
		if own, _, _ := d.Policy.Own(context.Background(), policy.Channel+name); own != nil { // after an error, setting it fails too
			return policy.SchemeName(*own)
		}
	}
	return ""
}

// takeEncryption moves the key encryption from a channel's checked settings to the policy. whole is as for accept.
func (d definitions) takeEncryption(name string, own api.Settings, c *config.Channel, whole bool) error {
	_, given := own["encryption"]
	delete(own, "encryption")
	scheme, _ := policy.ParseScheme(c.Encryption) // it has been checked
	switch {
	case d.Policy == nil && given && scheme != media.Clear:
		return api.Invalid("encryption", "origins encrypt, and this is an encoder: set it by the API of an origin")
	case d.Policy != nil && given:
		return d.Policy.Change(context.Background(), policy.Channel+name, "", &scheme)
	case whole && d.encryptionOf(name) != "" && d.version(name, "") != api.NewChannel: // a new channel may have the past of an earlier one
		return d.Policy.Change(context.Background(), policy.Channel+name, "", nil)
	}
	return nil
}
