package node

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/node/admin"
	"weir/node/channels"
	"weir/node/config"
	"weir/origin/policy"
	"weir/origin/territories"
)

// rightsPart keeps where titles may be watched, and which are free.
type rightsPart struct {
	*territories.Registry
	packages           func() []api.LimitedPackage
	edgeKnowsCountries func() bool // nil: the node has no edge
}

// serveRights keeps where titles may be watched and which are free, and adds that to the API.
func (b *originNode) serveRights(cfg *config.Origin) error {
	var configured atomic.Pointer[map[string]territories.Setting]
	configured.Store(new(cfg.RightsByTitle()))
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { configured.Store(new(next.RightsByTitle())) }, nil)
		return nil
	})
	b.rights.Registry = territories.New(territories.Options{Records: b.records, Volatile: b.database == nil && RecordsFile(cfg) == "",
		Configured: configured.Load, Parts: b.partsOf, Composed: b.composedTitles, Recorded: b.recordedAt})
	a := admin.Rights{Registry: b.rights.Registry, Catalog: b.catalog.served, CheckName: config.CheckChannelName,
		Packages: b.rights.packages, CountryWarnings: b.countryWarnings}
	b.routes = append(b.routes, a.Routes()...)
	b.warners = append(b.warners, b.rightsWarnings)
	b.life.background("inputs of channels", b.noteInputs)
	return nil
}

// recordedAt returns when the media of an asset begin. That is not known of a removed one.
func (b *originNode) recordedAt(title string) (start time.Time, isAsset bool) {
	name, isVideo := strings.CutPrefix(title, policy.Video)
	if !isVideo {
		return start, false
	}
	a, _ := b.films.assets.Asset(name)
	return a.Start, true
}

// noteInputs keeps a record of which channels have titles of this service as inputs, until ctx is done.
func (b *originNode) noteInputs(ctx context.Context) error {
	var faults faultlog.Log
	for range loop.Every(ctx, 2*time.Second) {
		if !b.hasMetOthers() || b.records.MayWrite() != nil { // /-/ready reports that
			continue
		}
		if err := b.rights.NoteInputs(ctx, b.relays()); err != nil && ctx.Err() == nil {
			faults.Any("inputs").Warn(b.log, "cannot store which titles limit a channel's recordings to countries, retrying", "error", err)
		}
	}
	return nil
}

// relays returns the channels that have titles of this service as inputs.
func (b *originNode) relays() (all []territories.Relay) {
	for _, name := range slices.AppendSeq(slices.Clone(b.added.Names()), maps.Keys(b.live.get().Channels.InFile())) {
		title := policy.Channel + name
		if inputs := b.partsOf(title); len(inputs) > 0 && !b.playout.Has(name) {
			all = append(all, territories.Relay{Title: title, Inputs: inputs, Depth: channels.ListingOf(new(b.lineup.Settings(name))).Depth})
		}
	}
	return all
}

// countryWarnings says if the edge of this node refuses whatever is limited to countries.
func (b *originNode) countryWarnings() []string {
	if knows := b.rights.edgeKnowsCountries; knows == nil || knows() {
		return nil
	}
	return []string{"the edge cannot tell where a viewer is, and refuses what is limited to countries to all of them: set edge.tokens.countries_file"}
}

func (b *originNode) packageCountryWarnings() []string {
	return append(b.countryWarnings(), b.olderOriginWarnings()...)
}

// olderOriginWarnings says if another origin would hand out packages without their countries.
func (b *originNode) olderOriginWarnings() []string {
	var who string
	switch m := b.catalog.merged.Load(); {
	case m != nil && m.NoRights != "":
		who = "origin " + m.NoRights
	case b.origin.PeerStatus().NoRights:
		who = "the other origin"
	default:
		return nil
	}
	return []string{who + " is of a release without territories: edges that follow it open packages everywhere, and a change of a package there " +
		"erases its countries, so upgrade it"}
}

func (b *originNode) rightsWarnings() (all []string) {
	if older := b.olderOriginWarnings(); older != nil && len(b.rights.packages()) > 0 {
		all = older
	}
	if _, err := b.rights.Now(context.Background()); err != nil {
		all = append(all, "edges learn of no change of rights: "+err.Error())
	}
	return all
}

// withRights returns the source of a directory that also has the rights, once the origin has the records of the others.
func (b *originNode) withRights(source func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	return func() *directory.Directory {
		d := source()
		if d == nil {
			return nil
		}
		var rules *rights.Rules
		if state, err := b.rights.Now(context.Background()); err == nil && !d.Unsure { // /-/ready reports an error
			rules = state.Rules
		}
		if d != from || rules != last.Rights {
			last, from = new(*d), d
			last.Rights = rules
		}
		return last
	}
}
