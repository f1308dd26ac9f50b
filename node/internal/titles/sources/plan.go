package sources

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/titles/channels"
	"weir/node/titles/iptv"
	"weir/origin/catalog"
)

// A plan is one change of a source and its channels. Nothing changes before commit.
type plan struct {
	service   *Service
	lineup    *channels.Lineup
	all       *state
	channels  *channels.Import
	streamIDs map[int]string // the channel of each ID that is taken
	now       time.Time

	force     bool  // a list may have lost most of its channels, or be ambiguous
	byURL     bool  // it may be ambiguous, and its URLs decide
	isPreview bool  // nothing is stored, so an ambiguous list shows its doubts
	onDemand  *bool // for all channels of the list; nil: they stay as they are
	refreshes bool  // an existing source follows its whole list, with the groups that it has

	// The source as it will be.
	name    string
	source  source
	members map[string]member
	removes bool
	orphans []records.Change // of a removal

	details map[string]catalog.Imported // that change
	radios  []string                    // the new channels that are radio stations
	dropped map[string]*api.Dropped
	out     api.Import

	matches iptv.Matches
	doubts  map[string]string // by channel

	steadyURLs bool // most channels that the source takes over still have the URLs of their entries
}

func (s *Service) newPlan(ctx context.Context) (p *plan, err error) {
	syncing, cancel := context.WithTimeout(ctx, syncWithin)
	defer cancel()
	_ = s.opts.Sync(syncing) // changes go on in a split, of which the origin warns by itself
	p = &plan{service: s, lineup: s.opts.Lineup, streamIDs: s.opts.Lineup.Catalog.StreamIDs(), now: time.Now().UTC().Truncate(time.Second),
		members: map[string]member{}, details: map[string]catalog.Imported{}, dropped: map[string]*api.Dropped{}}
	p.out.Entries = []api.Imported{}
	if p.all, err = s.store.read(ctx); err != nil {
		return nil, err
	}
	p.channels, err = s.opts.Begin() // after the sources, so that the channels are not older than those
	return p, err
}

// open says which source the plan is for, and notes which of its channels an operator has deleted.
func (p *plan) open(name string) {
	p.name = name
	p.source = *cmp.Or(p.all.sources[name], &source{})
	for channel, m := range p.all.members[name] {
		if !m.Deleted && p.lineup.Added.WasRemoved(channel) {
			if p.source.BackupOf != "" {
				continue
			}
			m.Deleted = true
			// A layer stays that says nothing. Without any, a restore would take edits that equal the list's for the list's.
			p.details[channel] = catalog.Imported{Edit: catalog.Edit{Order: new(0)}}
		}
		p.members[channel] = m
	}
}

func (p *plan) isNew() bool { return p.all.sources[p.name] == nil }

// isVoid reports whether the plan is a first import that has found no channel, and so leaves no source behind.
func (p *plan) isVoid() bool { return p.isNew() && len(p.members) == 0 }

// commit stores what differs. The definitions and the members are one write, since only a member tells the list's input
// from the operator's. The catalogue keeps its own layers, so the next refresh corrects it if that write fails.
func (p *plan) commit(ctx context.Context) error {
	if _, err := p.lineup.Catalog.Import(p.details); err != nil {
		return err
	}
	if err := p.lineup.Catalog.MarkRadios(p.radios); err != nil {
		return err
	}
	if err := p.channels.Commit(p.changes()); err != nil {
		return err
	}
	_, err := p.service.store.read(ctx)
	return err
}

// changes returns the records that differ. That of the source is among them if any is, so that two origins cannot both
// change one source.
func (p *plan) changes() (all []records.Change) {
	put := func(key string, value []byte) {
		all = append(all, records.Change{Kind: kind, Key: key, Value: value, Replaces: p.all.versions[key]})
	}
	before := p.all.members[p.name]
	for _, name := range slices.Sorted(maps.Keys(p.members)) {
		m := p.members[name]
		was, isStored := before[name]
		if isStored && reflect.DeepEqual(m, was) {
			continue
		}
		if text := jsonOf(m); !isStored || !bytes.Equal(text, jsonOf(was)) {
			put(p.name+"/"+name, text)
		}
	}
	for name := range before {
		if _, stays := p.members[name]; !stays {
			put(p.name+"/"+name, nil)
		}
	}
	switch {
	case p.removes:
		put(p.name, nil)
		all = append(all, p.orphans...)
	case len(all) > 0:
		p.source.Changed = p.now
		put(p.name, jsonOf(p.source))
	case !p.isVoid() && !same(p.source, p.all.sources[p.name]):
		put(p.name, jsonOf(p.source))
	}
	return all
}

func jsonOf(value any) []byte {
	text, _ := json.Marshal(value) // records have only plain values
	return text
}

// same reports whether two values would be stored alike.
func same(a, b any) bool { return bytes.Equal(jsonOf(a), jsonOf(b)) }

// maxDropped is how many kinds of dropped details are told apart.
const maxDropped = 64

// drop notes something that the list says of an entry, and that weir does not keep.
func (p *plan) drop(what, title string) {
	if p.dropped[what] == nil && len(p.dropped) >= maxDropped {
		what = "other details"
	}
	if p.dropped[what] == nil {
		p.dropped[what] = &api.Dropped{What: what, Example: title}
	}
	p.dropped[what].Entries++
}

func (p *plan) allDropped() (all []api.Dropped) {
	for d := range maps.Values(p.dropped) {
		all = append(all, *d)
	}
	slices.SortFunc(all, func(a, b api.Dropped) int { return cmp.Or(b.Entries-a.Entries, strings.Compare(a.What, b.What)) })
	return all
}

func (p *plan) report(x api.Imported) {
	x.Doubt = p.doubts[x.Channel]
	p.out.Entries = append(p.out.Entries, x)
}

func (p *plan) result() api.Import {
	p.out.Dropped = p.allDropped()
	if !p.isVoid() {
		p.out.Source = new(p.service.describe(p.name, &p.source, p.service.tally(&p.source, p.members)))
	}
	return p.out
}
