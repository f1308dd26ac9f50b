package sources

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
	"weir/origin/catalog"
)

// refresh takes a list with the groups that its source has. One of them may be empty today.
func (p *plan) refresh(l list) error {
	p.refreshes = !p.isNew()
	entries, skipped, err := iptv.Choose(l.entries, p.source.Groups)
	if err != nil {
		p.out.Warnings = append(p.out.Warnings, err.Error())
	}
	return p.take(l, entries, skipped)
}

// An item is an entry of a list with its channel.
type item struct {
	api.Entry
	channel string // "": it has none
	skip    string // why it gets none
}

// take plans all that a list changes. entries and skipped are as [iptv.Choose] returns them.
func (p *plan) take(l list, entries []api.Entry, skipped []api.Imported) error {
	items := p.match(entries, l.complete)
	if l.complete {
		if err := p.checkSize(items); err != nil {
			return err
		}
		p.source.Problem, p.source.ProblemCode, p.source.Entries = "", "", len(items)
	}
	p.noteGuess(l, items)
	if err := p.checkDoubts(items); err != nil {
		return err
	}
	if err := p.checkRoom(items); err != nil {
		return err
	}
	p.noteHosts(items, l.complete)
	if l.outside {
		p.putOutside(iptv.Host(l.from.URL))
	}
	if l.complete || l.from != (location{}) {
		p.noteAccount(l)
	}
	if !l.complete {
		p.fillIn(items)
	}
	p.keepSoldGroups(items)
	listed := p.putAll(items, l.complete)
	p.out.Entries = append(p.out.Entries, skipped...)
	if l.complete {
		p.leaveAllBut(listed)
		p.parkUsurped(entries)
		p.noteRenumbering()
		p.source.Dropped, p.source.Skipped = p.allDropped(), append(iptv.CountSkipped(skipped), l.skipped...)
	}
	if movesWaiting(p.members) > 0 {
		p.out.Warnings = append(p.out.Warnings, movesWarning(p.name))
	}
	return nil
}

// fillIn gives the entries of an excerpt the details that they leave out. A script may send only titles and new URLs.
func (p *plan) fillIn(items []item) {
	for i := range items {
		e, before := &items[i].Entry, p.members[items[i].channel]
		e.Logo, e.GuideID = cmp.Or(e.Logo, before.Logo), cmp.Or(e.GuideID, before.GuideID)
		e.GuideName, e.GuideShift = cmp.Or(e.GuideName, before.GuideName), cmp.Or(e.GuideShift, before.GuideShift)
		e.Adult = e.Adult || before.Adult
		if e.Number == 0 {
			e.Number, e.SubNumber = before.Number, before.SubNumber
		}
		if len(e.Tags) == 0 {
			e.Tags = before.Tags
		}
	}
}

// putAll plans the channel of each item, and returns those that are in the list.
func (p *plan) putAll(items []item, complete bool) map[string]bool {
	listed, last := make(map[string]bool, len(items)), 0
	p.out.Entries = slices.Grow(p.out.Entries, len(items))
	if !complete { // its new channels come after the others
		for _, m := range p.members {
			last = max(last, m.Position)
		}
	}
	for _, x := range items {
		before, isMember := p.members[x.channel]
		if x.Omit && !isMember {
			continue
		}
		listed[x.channel] = true
		position := before.Position
		if complete || !isMember {
			last++
			position = last
		}
		switch {
		case x.skip != "":
			p.report(api.Imported{Title: x.Title, Result: api.Skipped, Why: x.skip})
		case x.Omit && !p.refreshes:
			before.Position = position
			p.members[x.channel] = before
			p.setDetails(x.channel, before, false)
		default:
			p.put(x.channel, p.holdMove(x.channel, member{Entry: x.Entry, Position: position, Deleted: before.Deleted, Retitled: p.retitled(x.channel)}, complete))
		}
	}
	return listed
}

// match finds the channel of each entry.
func (p *plan) match(entries []api.Entry, complete bool) []item {
	if p.source.BackupOf != "" {
		return p.matchBackups(entries)
	}
	reserved, owned := map[string]bool{}, map[string]bool{}
	elsewhere := map[string]string{} // the source of each input
	for name, other := range p.all.sources {
		if name == p.name || other.BackupOf != "" {
			continue
		}
		for channel, m := range p.all.members[name] {
			reserved[channel] = true
			owned[channel] = owned[channel] || !m.Deleted
			if m.Left.IsZero() && other.Prefix == p.source.Prefix {
				elsewhere[m.Input] = name
			}
		}
	}
	known := p.known()
	mendTitles(entries, known.Own)
	known.Loose, known.Excerpt = p.loose(entries, owned), !complete
	known.Taken = func(name string) bool { return reserved[name] || p.channels.IsTaken(name) }
	p.matches = iptv.Match(entries, p.source.Prefix, known)
	items := make([]item, len(entries))
	for i, name := range p.matches.Names {
		items[i] = item{Entry: entries[i], channel: name}
		if _, isMember := p.members[name]; !isMember && elsewhere[entries[i].Input] != "" {
			items[i].skip = "source " + elsewhere[entries[i].Input] + " has this stream"
		}
	}
	p.steadyURLs = mostKeepTheirURLs(items, known.Loose)
	return items
}

// mostKeepTheirURLs reports whether at least half of the loose channels that have an item have its URL.
func mostKeepTheirURLs(items []item, loose map[string]api.Entry) bool {
	found, kept := 0, 0
	for _, x := range items {
		c, isLoose := loose[x.channel]
		if !isLoose {
			continue
		}
		found++
		if iptv.Address(c.Input) == iptv.Address(x.Input) {
			kept++
		}
	}
	return 2*kept >= found
}

// loose returns the added channels of no source. An earlier release may have made them of this list.
func (p *plan) loose(entries []api.Entry, owned map[string]bool) map[string]api.Entry {
	hosts := sync.OnceValue(func() map[string]bool {
		all := map[string]bool{}
		for _, e := range entries {
			all[iptv.Host(e.Input)] = true
		}
		return all
	})
	all := map[string]api.Entry{}
	for _, name := range p.lineup.Added.Names() {
		if _, isMember := p.members[name]; isMember || owned[name] {
			continue
		}
		if inputs, err := p.channels.Inputs(name); err == nil && len(inputs) > 0 {
			at := max(0, slices.IndexFunc(inputs, func(in string) bool { return hosts()[iptv.Host(in)] }))
			l := p.lineup.Catalog.Edited(name)
			all[name] = api.Entry{Input: inputs[at], Title: l.Title, Logo: l.Image, Tags: l.Tags, GuideID: l.GuideID}
		}
	}
	return all
}

// matchBackups finds the other source's channel that each entry is a backup of.
func (p *plan) matchBackups(entries []api.Entry) (items []item) {
	first := map[string]api.Entry{}
	for name, m := range p.all.members[p.source.BackupOf] {
		if !m.Deleted && p.lineup.Added.Definition(name) != nil {
			first[name] = m.Entry
		}
	}
	chosen := slices.DeleteFunc(slices.Clone(entries), func(e api.Entry) bool { return e.Omit })
	for i, name := range iptv.MatchBackups(chosen, first, entriesOf(p.members)) {
		items = append(items, item{Entry: chosen[i], channel: name})
		if name == "" {
			items[i].skip = "it fits no channel of source " + p.source.BackupOf + ", or several"
		}
	}
	return items
}

func entriesOf(members map[string]member) map[string]api.Entry {
	all := make(map[string]api.Entry, len(members))
	for name, m := range members {
		all[name] = m.Entry
	}
	return all
}

// checkSize refuses a list that has lost most of its entries, or most of those that are channels here. Providers send
// such lists while they rebuild them, and when an account has expired.
func (p *plan) checkSize(items []item) error {
	before, after := 0, 0
	for _, m := range p.members {
		if m.Left.IsZero() {
			before++
		}
	}
	for _, x := range items {
		if x.channel != "" {
			after++
		}
	}
	if !hasShrunk(before, after) {
		before, after = p.source.Entries, len(items)
	}
	if p.force || !hasShrunk(before, after) {
		return nil
	}
	doubts := ""
	if n := len(p.matches.Doubts); n > 0 { // --force would decide on them too
		doubts = fmt.Sprintf(", after --force --dry-run has shown you how it takes the %d in doubt", n)
	}
	return api.Errorf(http.StatusConflict, "list_shrunk", "the list has shrunk from %d channels to %d, so none is changed: if that is right, take it with --force%s", before, after, doubts)
}

func hasShrunk(before, after int) bool { return 2*after < before && (after == 0 || before-after > 2) }

// checkRoom refuses an import with too many new channels. A refresh leaves some out instead, since the others need their
// new URLs.
func (p *plan) checkRoom(items []item) error {
	added := p.newChannels(items)
	if room := p.channels.Room(); len(added) > room {
		if !p.refreshes {
			return p.channels.TooMany(len(added), "nothing is imported")
		}
		p.leaveOut(added[room:], "ingest.max_channels leaves no room for it", p.channels.TooMany(len(added), "the last ones are left out"))
		added = added[:room]
	}
	outcome := "nothing is imported"
	if p.refreshes {
		outcome = "no channel is added"
	}
	err := p.service.opts.CheckMemory(int64(len(added))*channelMemory, fmt.Sprintf("%s: the list's %d new channels need", outcome, len(added)),
		"choose fewer groups, or give it more memory")
	if err != nil && p.refreshes {
		p.leaveOut(added, "the origin has no memory left for it", err)
		return nil
	}
	return err
}

// channelMemory is how many bytes of the heap and the stacks a channel takes while nobody watches it.
const channelMemory = 22 << 10

// newChannels returns the items that would add a channel, and skips those that cannot.
func (p *plan) newChannels(items []item) (added []*item) {
	for i, x := range items {
		if _, isMember := p.members[x.channel]; isMember || x.Omit || x.skip != "" || p.lineup.Added.Definition(x.channel) != nil {
			continue
		}
		if _, err := p.channels.Inputs(x.channel); err != nil {
			items[i].skip = err.Error()
			continue
		}
		added = append(added, &items[i])
	}
	return added
}

// leaveOut skips items for which there is no room, and makes that the source's problem.
func (p *plan) leaveOut(items []*item, why string, cause error) {
	for _, x := range items {
		x.skip = why
	}
	p.source.Problem, p.source.ProblemCode = cause.Error(), problem.SourceTooLong
}

const (
	maxHosts = 1000
	// maxGuides is how many EPGs a list may bring. Public lists name one for each country, with gigabytes in all.
	maxGuides = 4
)

func (p *plan) noteHosts(items []item, complete bool) {
	var hosts []string
	if !complete {
		hosts = slices.Clone(p.source.Hosts)
	}
	for _, x := range items {
		if x.channel != "" {
			hosts = append(hosts, fmt.Sprintf("%.253s", iptv.Host(x.Input)))
		}
	}
	hosts = distinct(hosts)
	home := p.source.host()
	p.source.Home = ""
	if p.source.URL == "" && len(hosts) > 1 && slices.Contains(hosts, home) {
		p.source.Home = home
	}
	p.source.Hosts = hosts[:min(len(hosts), maxHosts)]
}

// noteAccount takes the EPG and the limit of connections that come with a list.
func (p *plan) noteAccount(l list) {
	s := &p.source
	guides := slices.DeleteFunc(slices.Clone(l.guides), func(url string) bool {
		_, isURL, err := catalog.ParseGuide(url)
		return !isURL || err != nil // the API must not name a local file
	})
	_, hasLogin := s.login()
	switch {
	case l.account != nil:
		s.Allowed, s.Guides = l.account.Connections, []string{l.account.Guide}
	case !hasLogin:
		s.Allowed, s.Guides = 0, nil
	}
	if len(guides) > maxGuides {
		p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("the list names more than %d EPGs, so none is used: add those that you need to catalog.guide", maxGuides))
	} else if len(guides) > 0 {
		s.Guides = guides
	}
}

// keepSoldGroups leaves channels in a group that a package sells and that has vanished from the list. The provider has
// probably renamed it, which must not take the channels from subscribers.
func (p *plan) keepSoldGroups(items []item) {
	keeps := map[string]bool{}
	for _, x := range items {
		for _, group := range x.Tags {
			keeps[strings.ToLower(group)] = false
		}
	}
	for i, x := range items {
		for _, group := range p.members[x.channel].Tags {
			key := strings.ToLower(group)
			if _, decided := keeps[key]; !decided {
				keeps[key] = p.source.BackupOf == "" && p.service.opts.Sells(group)
				if keeps[key] {
					p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("the list no longer has the group %q: its channels stay in it, because a package contains it", group))
				}
			}
			if keeps[key] {
				items[i].Tags = append(slices.Clip(items[i].Tags), group)
			}
		}
	}
}
