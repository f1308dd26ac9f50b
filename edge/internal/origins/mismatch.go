package origins

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/abridge"
	"weir/internal/base/problem"
)

// mismatchAfter is how long an origin may lack a channel of another: its encoder may start later, or it catches up
// with the other origin of its pair.
const mismatchAfter = time.Minute

// A mismatch is the channels that some origins of a list have and others lack.
type mismatch struct {
	since  map[lack]time.Time
	logged bool
}

type lack struct{ origin, channel string }

// compare finds what the origins lack now. Those of one fleet have the channels of each other. An origin that is not
// the first and has no channel at all is a standby.
func (m *mismatch) compare(all []request.Origin, reports map[string]*report, now time.Time) {
	since := map[lack]time.Time{}
	for i, one := range all {
		r := reports[one.Name]
		if r == nil || !r.current() || i > 0 && len(r.Channels) == 0 {
			continue
		}
		for _, other := range reports {
			if other == r || !other.current() || r.Fleet != "" && r.Fleet == other.Fleet {
				continue
			}
			for channel := range other.Channels {
				if _, has := r.Channels[channel]; !has {
					since[lack{one.Name, channel}] = cmp.Or(m.since[lack{one.Name, channel}], now)
				}
			}
		}
	}
	m.since = since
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
	all := append(o.refusals(), d.rights.warnings()...)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.mismatch.describe(time.Now()); err != nil {
		all = append(all, problem.New(problem.OriginsDiffer, "", err.Error()))
	}
	return all
}
