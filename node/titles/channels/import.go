package channels

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/operations/admin"
	"weir/origin"
)

// An Import adds and changes the channels of an IPTV list in one write. It changes nothing before [Import.Commit].
type Import struct {
	transcoder *Transcoder
	lineup     *Lineup
	existing   map[string]bool // of any kind
	inFile     map[string]bool
	limit      int

	versions    map[string]string          // of the channels, when they were first read
	definitions map[string]json.RawMessage // that change

	based  basedConfig
	parsed map[string]*definition // under that config, for the lineup to keep
}

// NewImport returns an empty Import. merged is nil if the origin is in no fleet, or has not read its listings yet.
func (t *Transcoder) NewImport(merged *FleetListings) (*Import, error) {
	l := t.lineup
	if l.Fleet != nil && merged == nil {
		return nil, api.Errorf(http.StatusServiceUnavailable, "starting", "this origin has not read the channels of its fleet yet: nothing is imported")
	}
	l.Added.Sync()
	m := &Import{transcoder: t, lineup: l, existing: map[string]bool{}, inFile: map[string]bool{}, limit: l.Config().Ingest.MaxChannels,
		versions: map[string]string{}, definitions: map[string]json.RawMessage{}, based: l.based(), parsed: map[string]*definition{}}
	names := l.allNames()
	for name := range l.Config().Channels.NamesInFile() {
		m.inFile[name] = true
	}
	if merged != nil {
		names = append(merged.Names(), l.APINames()...)
		m.inFile, m.limit = merged.inFile, merged.room
	}
	for _, name := range names {
		m.existing[name] = true
	}
	return m, nil
}

// IsTaken reports whether a new channel needs another name. One of the config file is refused instead: it is probably the
// same channel.
func (m *Import) IsTaken(name string) bool {
	return !m.inFile[name] && (m.existing[name] || m.lineup.state(name) == origin.StateEnded)
}

// Room returns how many channels may be added.
func (m *Import) Room() int { return max(0, m.limit-len(m.existing)) }

// TooMany returns the error for more new channels than there is room for.
func (m *Import) TooMany(added int, outcome string) error {
	whose, key := "origin", "ingest.max_channels"
	if m.lineup.Fleet != nil {
		whose, key = "fleet", "the sum of its origins' ingest.max_channels"
	}
	return api.Errorf(http.StatusConflict, "too_many", "the list has %d new channels and the %s %d others, but %s is %d: %s",
		added, whose, len(m.existing), key, m.limit, outcome)
}

var errInFile = errors.New("the config file has a channel of that name, and wins")

// Inputs returns those of a channel, which a new one lacks, or why a list cannot define it. Call it before Define.
func (m *Import) Inputs(name string) ([]string, error) {
	l := m.lineup
	m.versions[name] = cmp.Or(m.versions[name], l.Added.Version(name))
	isNew := l.Added.Definition(name) == nil
	switch {
	case l.isConfigured(name), isNew && m.inFile[name]:
		return nil, errInFile
	case l.isScheduled(name):
		return nil, ErrScheduled(name)
	case isNew:
		return nil, admin.CheckLive(name, l.state(name))
	}
	c, err := l.definition(name)
	return slices.Clone(c.Input), err
}

// Define gives a channel inputs, and with onDemand that setting. All else stays as the operator set it.
func (m *Import) Define(name string, inputs []string, onDemand *bool) (changed bool, _ error) {
	l := m.lineup
	sameInputs := slices.Equal(inputs, l.written(name).Input)
	if sameInputs && onDemand == nil {
		return false, nil
	}
	own := api.Settings{}
	_ = json.Unmarshal(l.Added.Definition(name), &own) // a new channel has none
	if sameInputs && own["on_demand"] == any(*onDemand) {
		return false, nil
	}
	if !sameInputs {
		own["input"] = inputs
	}
	if onDemand != nil {
		own["on_demand"] = *onDemand
	}
	d := l.parse(m.based, name, jsonOf(own))
	if d.err != nil {
		return false, d.err
	}
	l.keepOnDemand(name, own, d.channel)
	m.parsed[name] = d
	m.definitions[name] = jsonOf(own)
	return true, nil
}

// Commit stores the definitions together with other records. The error is [records.ErrChanged] if an operator has
// changed one of these channels since it was read.
func (m *Import) Commit(others []records.Change) error {
	if len(m.definitions) == 0 && len(others) == 0 {
		return nil
	}
	for name, d := range m.parsed { // the lineup uses one only while the channel has its text
		m.based.basis.definitions.Store(name, d)
	}
	err := m.lineup.Added.DefineWith(m.definitions, m.versions, others)
	if err != nil {
		for name, d := range m.parsed {
			m.based.basis.definitions.CompareAndDelete(name, d)
		}
	}
	return m.transcoder.after(err)
}

// Warnings returns what a restart would forget.
func (m *Import) Warnings() (all []string) {
	cfg := m.lineup.Config()
	if cfg.ForgetsChannels(false) != "" {
		all = append(all, "a restart forgets these channels: set store.dir or encoder.channels_file")
	}
	if cfg.Store.Dir == "" && m.lineup.Fleet == nil {
		all = append(all, "a restart forgets their titles, logos and groups: set store.dir")
	}
	return all
}
