package alerts

import (
	"cmp"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/base/redact"
	"weir/internal/protocol/api"
	"weir/node/operations/status"
)

const (
	// A spell has settled once it has not been seen for settleAfter, or at most twice as long.
	settleAfter           = 10 * time.Minute
	maxSettled, maxRecent = 4000, 1000 // spells
	daysKept              = 401        // as those of the viewers' history. Older ones go once room is short

	// maxAlike is how many channels or videos may get spells of their own when they begin to have one problem together.
	maxAlike       = 20
	maxSpellsNames = 200 // bytes

	day = 24 * time.Hour
)

// A spell is a time in which the service had a problem.
type spell struct {
	Key     uint64 `json:"key,string"` // the same each time that the problem comes back
	From    int64  `json:"from"`       // when it was first seen, in Unix seconds
	To      int64  `json:"to"`         // when it was last seen
	Code    string `json:"code"`
	Kind    string `json:"kind,omitempty"` // as in [api.ReportProblem]
	Subject string `json:"subject,omitempty"`
	Text    string `json:"text"`
}

// A chronicle has the spells of all problems. Origins that have merged each other's have the same, in whatever order they did.
type chronicle struct {
	spells  map[uint64][]spell // by their key, and in order
	grouped map[uint64]bool    // the problems that the last look has found, and that are in the spell of a group
	changes int                // how often a spell has begun or grown
}

func newChronicle() *chronicle { return &chronicle{spells: map[uint64][]spell{}} }

func keyOf(texts ...string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(strings.Join(texts, "\n")))
	return h.Sum64()
}

// sightingsOf returns a spell of no length for each finding: bounded, on one line, and without secrets.
func sightingsOf(now time.Time, found []status.Finding, secrets redact.Secrets) []spell {
	all := make([]spell, len(found))
	for i, f := range found {
		first, _, _ := strings.Cut(f.Cause, "\n") // a channel's cause has a line for each problem
		code, _, _ := strings.Cut(first, " ")
		s := spell{Key: keyOf(f.Key, code), From: now.Unix(), To: now.Unix(), Code: plain(code, maxName), Kind: api.OfMachine,
			Subject: plain(abridge.List(f.Names, 3), maxSpellsNames), Text: plain(secrets.Text(f.Text), maxText)}
		switch f.Kind {
		case "":
			s.Kind = ""
		case status.Channel:
			s.Kind = api.OfChannel
		case status.Video:
			s.Kind = api.OfVideo
		}
		all[i] = s
	}
	return all
}

func (s spell) isOfTitle() bool { return s.Kind == api.OfChannel || s.Kind == api.OfVideo }

// see takes the sightings of a look, and reports whether a spell has begun.
func (c *chronicle) see(now time.Time, sightings []spell) (began bool) {
	for _, s := range c.group(sightings) {
		s.From = c.startOf(s)
		began = c.add(s) || began
	}
	c.prune(now)
	return began
}

// startOf returns that of the spell which a sighting continues, or else its own. The more often a problem has come back
// in the last day, the longer it may have been absent.
func (c *chronicle) startOf(s spell) int64 {
	var last spell
	times := 0
	for _, earlier := range c.spells[s.Key] {
		if earlier.From <= s.From && s.From-earlier.To < seconds(day) {
			last = earlier
			times++
		}
	}
	if times > 0 && s.From-last.To <= seconds(entry{Repeats: times - 1}.hold()) {
		return last.From
	}
	return s.From
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }

// group replaces the titles that have begun to have a problem together, and those for which there is no room, by one
// sighting for each code. A title that fails by itself later still gets its own.
func (c *chronicle) group(sightings []spell) (all []spell) {
	isNew := func(s spell) bool { return !c.grouped[s.Key] && c.startOf(s) == s.From }
	beginning, room := map[string]int{}, maxOpen
	for _, s := range sightings {
		if isNew(s) {
			beginning[s.Code]++
		} else if !c.grouped[s.Key] {
			room--
		}
	}
	grouped, groups := map[uint64]bool{}, map[string][]spell{}
	for _, s := range sightings {
		switch {
		case s.isOfTitle() && (c.grouped[s.Key] || isNew(s) && (beginning[s.Code] > maxAlike || room <= 0)):
			grouped[s.Key], groups[s.Code] = true, append(groups[s.Code], s)
			continue
		case isNew(s):
			room--
		}
		all = append(all, s)
	}
	c.grouped = grouped
	for code, members := range groups {
		s := members[0]
		s.Text = plain(strconv.Itoa(len(members))+" "+s.Kind+"s, such as "+s.Subject+": "+s.Text, maxText)
		s.Key, s.Kind, s.Subject = keyOf("group", code), "", ""
		all = append(all, s)
	}
	return all
}

// add joins a spell with those of its problem that it touches, and reports whether there was none. The earliest text stays.
func (c *chronicle) add(s spell) (isNew bool) {
	all := c.spells[s.Key]
	first := 0
	for first < len(all) && all[first].To+seconds(firstHold) < s.From {
		first++
	}
	end := first
	for ; end < len(all) && all[end].From-seconds(firstHold) <= s.To; end++ {
		to := max(s.To, all[end].To)
		if all[end].From <= s.From {
			s = all[end]
		}
		s.To = to
	}
	if end != first+1 || all[first] != s {
		c.spells[s.Key] = slices.Replace(all, first, end, s)
		c.changes++
	}
	return end == first
}

// merge takes the spells of another origin or of a file, and reports whether one was new.
func (c *chronicle) merge(now time.Time, others []spell) (began bool) {
	for _, s := range others {
		if s.From >= 0 && s.From <= s.To {
			began = c.add(s) || began
		}
	}
	c.prune(now)
	return began
}

// those returns the spells that are wanted, in no order.
func (c *chronicle) those(wanted func(spell) bool) (all []spell) {
	for _, spells := range c.spells {
		for _, s := range spells {
			if wanted(s) {
				all = append(all, s)
			}
		}
	}
	return all
}

// settledBefore returns the time before which spells have settled. Origins agree on it nearly always.
func settledBefore(now time.Time) int64 { return now.Truncate(settleAfter).Add(-settleAfter).Unix() }

// sum returns a checksum of the spells that ended before a time.
func (c *chronicle) sum(before int64) (sum uint64) {
	for _, spells := range c.spells {
		for _, s := range spells {
			if s.To < before {
				sum += (s.Key ^ uint64(s.From)) * uint64(2*s.To+1)
			}
		}
	}
	return sum
}

// prune keeps the limits. Recent spells have their own, since they may still grow.
func (c *chronicle) prune(now time.Time) {
	before := settledBefore(now)
	var settled, recent int
	for _, spells := range c.spells {
		for _, s := range spells {
			if s.To < before {
				settled++
			} else {
				recent++
			}
		}
	}
	if settled > maxSettled {
		c.keep(maxSettled, c.those(func(s spell) bool { return s.To < before }))
	}
	if recent > maxRecent {
		c.keep(maxRecent, c.those(func(s spell) bool { return s.To >= before }))
	}
}

// keep drops all but so many of some spells. The days with the most lose theirs first, so a flood erases no other day.
// Within a day those of titles go first, from the shortest on.
func (c *chronicle) keep(most int, some []spell) {
	ofTitle := map[bool]int{true: 1}
	slices.SortFunc(some, func(a, b spell) int {
		return cmp.Or(ofTitle[a.isOfTitle()]-ofTitle[b.isOfTitle()], cmp.Compare(b.To-b.From, a.To-a.From), compareSpells(a, b))
	})
	byDay := map[int64][]spell{}
	for _, s := range some {
		date := s.From / seconds(day)
		byDay[date] = append(byDay[date], s)
	}
	type ranked struct {
		spell
		rank int
	}
	var all []ranked
	for i, date := range slices.Sorted(maps.Keys(byDay)) {
		for rank, s := range byDay[date] {
			if i < len(byDay)-daysKept {
				rank += len(some)
			}
			all = append(all, ranked{s, rank})
		}
	}
	slices.SortFunc(all, func(a, b ranked) int { return cmp.Or(a.rank-b.rank, compareSpells(b.spell, a.spell)) })
	for _, gone := range all[most:] {
		c.spells[gone.Key] = slices.DeleteFunc(c.spells[gone.Key], func(s spell) bool { return s.From == gone.From })
		if len(c.spells[gone.Key]) == 0 {
			delete(c.spells, gone.Key)
		}
	}
}

func compareSpells(a, b spell) int {
	return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Key, b.Key))
}
