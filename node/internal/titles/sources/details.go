package sources

import (
	"strings"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// placesPerSource keeps the channels of one source together in apps' lists.
const placesPerSource = 1_000_000

// setDetails plans what the list says of a channel in the catalogue, and reports whether more than its place changes.
func (p *plan) setDetails(name string, m member, isFirst bool) bool {
	if m.Deleted || p.source.BackupOf != "" {
		return false
	}
	before, _ := p.lineup.Catalog.Imported(name)
	inFile := new(p.lineup.Config().Channels.Named[name].Listing).Entry()
	next := catalog.Imported{Edit: p.detailsOf(m.Entry, inFile), Host: p.source.own()}
	next.Order = new(p.source.Rank*placesPerSource + m.Position)
	if !m.Left.IsZero() {
		next.Hidden = new(true)
	}
	next.StreamID = before.StreamID // viewers' favourites rest on an ID, so it stays when the list's changes
	if m.StreamID != 0 && inFile.StreamID == 0 && p.lineup.Catalog.Edited(name).StreamID == 0 {
		if isFirst {
			next.StreamID = p.claimID(name, m.Entry)
		}
		if next.StreamID == nil {
			p.drop("a stream ID that was not free when the channel was added", m.Title)
		}
	}
	if !p.lineup.Catalog.WouldImport(name, next) {
		delete(p.details, name) // it may have been deleted, and is restored now
		return false
	}
	p.details[name] = next
	before.Order = next.Order
	return !same(next.Edit, before.Edit)
}

// claimID returns the ID that an entry has on its Xtream server, or nil if it is not free here.
func (p *plan) claimID(name string, e api.Entry) *int {
	if p.streamIDs[e.StreamID] != "" || (&catalog.Listing{StreamID: e.StreamID}).Check() != nil {
		return nil
	}
	p.streamIDs[e.StreamID] = name
	return &e.StreamID
}

// detailsOf returns the fields of an entry, without those that the config file sets for its channel and those that the
// catalogue refuses: a broken logo costs no channel.
func (p *plan) detailsOf(e api.Entry, inFile catalog.Listing) (edit catalog.Edit) {
	valid := func(what string, l catalog.Listing) bool {
		if l.Check() != nil || strings.HasPrefix(l.Image, "/") { // that would be a path of this origin
			p.drop(what, e.Title)
			return false
		}
		return true
	}
	if e.Title != "" && inFile.Title == "" && valid("a title that is too long", catalog.Listing{Title: e.Title}) {
		edit.Title = &e.Title
	}
	if e.Logo != "" && inFile.Image == "" && valid("a logo that is no plain http or https URL", catalog.Listing{Image: e.Logo}) {
		edit.Image = &e.Logo
	}
	if len(e.Tags) > 0 && len(inFile.Tags) == 0 && valid("groups that are too long or too many", catalog.Listing{Tags: e.Tags}) {
		edit.Tags = &e.Tags
	}
	if e.Number != 0 && inFile.Number == 0 && valid("a channel number that is too large", catalog.Listing{Number: e.Number, SubNumber: e.SubNumber}) {
		edit.Number, edit.SubNumber = &e.Number, &e.SubNumber
	}
	if e.GuideID != "" && inFile.GuideID == "" && valid("a tvg-id that is too long, or has a quote, a comma or =", catalog.Listing{GuideID: e.GuideID}) {
		edit.GuideID = &e.GuideID
	}
	if e.GuideName != "" && inFile.GuideName == "" && valid("a tvg-name that is too long", catalog.Listing{GuideName: e.GuideName}) {
		edit.GuideName = &e.GuideName
	}
	if e.GuideShift != 0 && inFile.GuideShift == 0 && valid("a time shift beyond 24 hours", catalog.Listing{GuideShift: e.GuideShift.Duration()}) {
		edit.GuideShift = &e.GuideShift
	}
	if e.Adult {
		edit.Adult = &e.Adult
	}
	return edit
}
