package origins

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/abridge"
	"weir/internal/base/cowmap"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
)

// mismatchAfter is how long an origin may lack a channel of another: its encoder may start later, or it catches up
// with the other origin of its pair.
const mismatchAfter = time.Minute

// A mismatch is the channels that some origins of a list have and others lack.
type mismatch struct {
	listings []listing // as they were last compared
	since    map[lack]time.Time
	logged   bool
}

type lack struct{ origin, channel string }

// A listing is the channels of an origin that responds.
type listing struct {
	role
	channels cowmap.Map[directory.Placement]
}

// A role says with whom the channels of an origin are compared.
type role struct {
	origin, fleet string
	standby       bool // it is not the first, and has no channel at all
}

// compare finds what the origins lack now. While their roles stay, it looks only at the channels that have changed.
func (m *mismatch) compare(all []request.Origin, reports map[string]*report, now time.Time) {
	was, since := m.listings, m.since
	m.listings = nil
	for i, one := range all {
		if r := reports[one.Name]; r != nil && r.current() {
			m.listings = append(m.listings, listing{role{one.Name, r.Fleet, i > 0 && r.Channels.Len() == 0}, r.Channels})
		}
	}
	if !slices.EqualFunc(m.listings, was, func(a, b listing) bool { return a.role == b.role }) {
		was, m.since = make([]listing, len(m.listings)), map[lack]time.Time{}
	}
	for i, changed := range m.listings {
		for _, channel := range changed.channels.Differences(was[i].channels) {
			for _, l := range m.listings {
				if key := (lack{l.origin, channel}); m.lacks(&l, channel) {
					m.since[key] = cmp.Or(since[key], now)
				} else {
					delete(m.since, key)
				}
			}
		}
	}
}

// lacks reports whether an origin lacks a channel of another. Those of one fleet have the channels of each other.
func (m *mismatch) lacks(l *listing, channel string) bool {
	return !l.standby && !l.channels.Has(channel) && slices.ContainsFunc(m.listings, func(other listing) bool {
		return (l.fleet == "" || l.fleet != other.fleet) && other.channels.Has(channel)
	})
}

// describe says which origins have lacked which channels for long; nil: none has.
func (m *mismatch) describe(now time.Time) error {
	lacks := map[string][]string{}
	for l, since := range m.since {
		if now.Sub(since) >= mismatchAfter {
			lacks[l.origin] = append(lacks[l.origin], l.channel)
		}
	}
	var parts []string
	for origin, channels := range lacks {
		slices.Sort(channels)
		named := channels[:min(3, len(channels))]
		part := origin + " lacks " + strings.Trim(fmt.Sprintf("%.64q", named), "[]")
		parts = append(parts, abridge.AndMore(part, len(channels)-len(named)))
	}
	slices.Sort(parts)
	if len(parts) == 0 {
		return nil
	}
	return fmt.Errorf("the origins serve different channels, so viewers may receive 404 (%s): "+
		"give each origin its own paths under routes, or make them one fleet with database", strings.Join(parts, "; "))
}

// news is describe, but only once for as long as there is a mismatch.
func (m *mismatch) news(now time.Time) error {
	lasting := false
	for _, since := range m.since {
		lasting = now.Sub(since) >= mismatchAfter
		if lasting {
			break
		}
	}
	if lasting == m.logged {
		return nil
	}
	m.logged = lasting
	return m.describe(now)
}

// Warnings returns what is wrong with the list of origins, and with their rights.
func (o *Stage) Warnings() problem.List {
	d := &o.directories
	all := append(o.refusals(), d.rights.warnings(d.noneHasOne())...)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.mismatch.describe(time.Now()); err != nil {
		all = append(all, problem.New(problem.OriginsDiffer, "", err.Error()))
	}
	return all
}
