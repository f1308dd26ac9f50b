package channels

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"weir/cmd/weir/config"
	"weir/cmd/weir/iptv"
	"weir/cmd/weir/node/admin"
	"weir/internal/api"
	"weir/internal/web"
	"weir/origin"
	"weir/origin/catalog"
)

// An Importer makes channels of IPTV lists.
type Importer struct {
	Transcoder *Transcoder
	Listings   func() *FleetListings // returns nil if the origin is in no fleet, or has not read them yet
}

// An importPlan is what the entries of one list change.
type importPlan struct {
	*Lineup
	list   *api.ImportRequest
	merged *FleetListings       // nil: the origin is in none
	known  map[string]api.Entry // the channels that were added earlier

	streamIDs   map[int]string             // the channel of each ID that is taken
	definitions map[string]json.RawMessage // that change
	edits       map[string]catalog.Edit    // likewise
	radios      []string                   // the new channels that are radio stations
}

// Limits of a list that the origin fetches. The command takes larger ones.
const (
	maxFetched  = 64 << 20
	fetchWithin = 2 * time.Minute
)

// Import imports the entries, the M3U text or the URL of a request.
func (im Importer) Import(ctx context.Context, list *api.ImportRequest) (out api.Import, err error) {
	var all []iptv.Entry
	switch {
	case list.Entries != nil && (list.List != "" || list.URL != "" || list.Groups != nil), list.List != "" && list.URL != "":
		return out, api.BadRequest("give one of entries, list and url; groups is for the last two")
	case list.List != "":
		text, err := base64.StdEncoding.DecodeString(list.List)
		if err != nil {
			return out, api.Invalid("list", "must be in base64: %v", err)
		}
		if all, err = iptv.Parse(text); err != nil {
			return out, api.Invalid("list", "%v", err)
		}
	case list.URL != "":
		ctx, cancel := context.WithTimeout(ctx, fetchWithin)
		defer cancel()
		if all, err = iptv.Fetch(ctx, list.URL, maxFetched); err != nil {
			return out, api.Invalid("url", "%v", err)
		}
	default:
		return im.importEntries(list)
	}
	var skipped []api.Imported
	if list.Entries, skipped, err = iptv.Choose(all, list.Groups); err != nil {
		return out, api.Invalid("groups", "%v", err)
	}
	if out, err = im.importEntries(list); list.DryRun && web.ReasonOf(err) == "too_many" { // the operator needs the groups to choose from
		out, err = api.Import{Entries: []api.Imported{}, Refusal: err.Error()}, nil
	}
	out.Entries, out.Groups = append(out.Entries, skipped...), iptv.Groups(all)
	if list.DryRun {
		out.Guides = iptv.Guides(all, im.Transcoder.lineup.Config().Catalog.Guide)
	}
	return out, err
}

// importEntries adds and updates the channels of a list. It writes once however long the list is, and nothing if there
// would be too many channels.
func (im Importer) importEntries(list *api.ImportRequest) (api.Import, error) {
	if err := config.CheckChannelName(list.Prefix); list.Prefix != "" && (err != nil || len(list.Prefix) > iptv.MaxPrefix) {
		return api.Import{}, api.Invalid("prefix", "allowed are up to %d of a-z, 0-9, _ and -, with a letter or digit first", iptv.MaxPrefix)
	}
	m := &importPlan{Lineup: im.Transcoder.lineup, list: list, merged: im.Listings(),
		known: map[string]api.Entry{}, definitions: map[string]json.RawMessage{}, edits: map[string]catalog.Edit{}}
	m.streamIDs = m.Catalog.StreamIDs()
	if m.Fleet != nil && m.merged == nil {
		return api.Import{}, api.Errorf(http.StatusServiceUnavailable, "starting", "this origin has not read the channels of its fleet yet: nothing is imported")
	}
	names, err := m.names()
	if err != nil {
		return api.Import{}, err
	}
	out := api.Import{Entries: []api.Imported{}}
	for i, e := range list.Entries {
		if !e.Omit {
			x := api.Imported{Title: e.Title, Channel: names[i]}
			if x.Result, err = m.plan(names[i], e); err != nil {
				x.Result, x.Why = api.Skipped, err.Error()
			}
			out.Entries = append(out.Entries, x)
		}
	}
	if m.Config().ForgetsChannels(false) != "" {
		out.Warnings = append(out.Warnings, "a restart forgets these channels: set store.dir or encoder.channels_file")
	}
	if m.Config().Store.Dir == "" && m.Fleet == nil {
		out.Warnings = append(out.Warnings, "a restart forgets their titles, logos and groups: set store.dir")
	}
	if list.DryRun {
		return out, nil
	}
	// The titles come first: by them a second attempt knows its channels.
	if err := m.Catalog.EditChannels(m.edits); err != nil || len(m.definitions) == 0 {
		return out, err
	}
	if err := m.Catalog.MarkRadios(m.radios); err != nil {
		return out, err
	}
	return out, im.Transcoder.after(m.Added.DefineAll(m.definitions))
}

// names returns the channel of each entry; "": it would be one of the config file.
func (m *importPlan) names() ([]string, error) {
	cfg := m.Config()
	all, inFile, whose, room := map[string]bool{}, map[string]bool{}, "origin", cfg.Ingest.MaxChannels
	existing := m.allNames()
	for name := range cfg.Channels.InFile() {
		inFile[name] = true
	}
	if m.merged != nil {
		existing = append(m.merged.Names(), m.APINames()...)
		inFile, whose, room = m.merged.inFile, "fleet", m.merged.room
	}
	for _, name := range existing {
		all[name] = true
	}
	for _, name := range m.Added.Names() {
		all[name] = true
		if c, err := m.definition(name); err == nil && !m.isConfigured(name) && len(c.Input) > 0 {
			l := m.Catalog.Edited(name)
			m.known[name] = api.Entry{Input: c.Input[0], Title: l.Title, Logo: l.Image, Tags: l.Tags, GuideID: l.GuideID}
		}
	}
	names := iptv.Match(m.list.Entries, m.list.Prefix, m.known, func(name string) bool {
		return !inFile[name] && (all[name] || m.state(name) == origin.StateEnded)
	})
	before := len(all)
	for i, name := range names {
		if _, known := m.known[name]; inFile[name] && !known {
			names[i] = ""
		} else if !m.list.Entries[i].Omit {
			all[name] = true
		}
	}
	if len(all) > max(before, room) {
		limit := map[string]string{"origin": "ingest.max_channels", "fleet": "the sum of its origins' ingest.max_channels"}[whose]
		return nil, api.Errorf(http.StatusConflict, "too_many", "the list has %d new channels and the %s %d others, but %s is %d: nothing is imported",
			len(all)-before, whose, before, limit, room)
	}
	return names, nil
}

// plan notes what an entry changes in its channel, and returns the result.
func (m *importPlan) plan(name string, e api.Entry) (string, error) {
	if name == "" {
		return "", errors.New("the config file has a channel of that name, and wins")
	}
	in, err := iptv.Check(e.Input)
	if err != nil {
		return "", err
	}
	_, known := m.known[name]
	if err := admin.CheckLive(name, m.state(name)); err != nil && !known {
		return "", err
	}
	// Backup inputs, the ladder and a stop stay as the operator set them.
	var before map[string]any
	_ = json.Unmarshal(m.Added.Definition(name), &before) // a new channel has none
	after := map[string]any{"on_demand": true}
	if known {
		after = maps.Clone(before)
	}
	if m.list.OnDemand != nil {
		after["on_demand"] = *m.list.OnDemand
	}
	inputs, _ := before["input"].([]any)
	if m.known[name].Input != in.Text {
		after["input"] = append([]any{in.Text}, inputs[min(1, len(inputs)):]...)
	}
	result := api.Unchanged
	if !reflect.DeepEqual(before, after) {
		c, err := readDefinition(jsonOf(after), m.inherited(name), nil)
		if err != nil || m.isScheduled(name) {
			return "", cmp.Or(err, ErrScheduled(name))
		}
		m.keepOnDemand(name, after, c)
		m.definitions[name], result = jsonOf(after), api.Updated
	}
	if edit := m.edit(name, e); edit != (catalog.Edit{}) {
		m.edits[name], result = edit, api.Updated
	}
	if e.Radio && !known {
		m.radios = append(m.radios, name)
	}
	if !known {
		result = api.Added
	}
	return result, nil
}

// edit returns the fields of an entry that are news to the catalogue. It leaves out those that the config file sets for
// the channel, and those that the catalogue refuses: a broken logo costs no channel.
func (m *importPlan) edit(name string, e api.Entry) (edit catalog.Edit) {
	old, own := m.Catalog.Edited(name), m.Config().Channels.Named[name].Listing
	valid := func(l catalog.Listing) bool { return l.Check() == nil }
	if e.Title != "" && e.Title != old.Title && own.Title == "" && valid(catalog.Listing{Title: e.Title}) {
		edit.Title = &e.Title
	}
	if e.Logo != "" && e.Logo != old.Image && own.Logo == "" && e.Logo[0] != '/' && valid(catalog.Listing{Image: e.Logo}) {
		edit.Image = &e.Logo
	}
	if len(e.Tags) > 0 && !slices.Equal(e.Tags, old.Tags) && len(own.Tags) == 0 && valid(catalog.Listing{Tags: e.Tags}) {
		edit.Tags = &e.Tags
	}
	if e.Number != 0 && e.Number != old.Number && own.Number == 0 && valid(catalog.Listing{Number: e.Number}) {
		edit.Number = &e.Number
	}
	if e.GuideID != "" && e.GuideID != old.GuideID && own.GuideID == "" && valid(catalog.Listing{GuideID: e.GuideID}) {
		edit.GuideID = &e.GuideID
	}
	// Viewers' favourites rest on an ID, so it stays when the list's changes.
	if e.StreamID != 0 && old.StreamID == 0 && own.Entry().StreamID == 0 && m.streamIDs[e.StreamID] == "" && valid(catalog.Listing{StreamID: e.StreamID}) {
		edit.StreamID, m.streamIDs[e.StreamID] = &e.StreamID, name
	}
	return edit
}
