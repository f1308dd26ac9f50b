// Package sharing finds the accounts that look shared, by their subscribers' playbacks and refusals.
//
// It promises that a list costs the same among any number of subscribers, that the evidence in it is read from the store
// for that list, and that it changes no subscriber.
package sharing

import (
	"cmp"
	"math"
	"slices"
	"time"

	"weir/internal/protocol/profile"
)

const (
	// tooManyStreams is the reason of the refusals that count.
	tooManyStreams = "subscriber_streams"
	// sameOccasion joins refusals. Their number says more about an app's retries than about its viewers.
	sameOccasion = 15 * time.Minute
	// contest is how near to a refusal playbacks count as its cause.
	contest = time.Minute

	// dayAndNight is longer than anybody watches, and shorter than a day, for those who restart each night.
	dayAndNight = 20 * time.Hour
	// reconnect is the longest gap in a title that plays day and night.
	reconnect = 5 * time.Minute

	// A family may be on so many networks, and in so many countries, at once.
	usualNetworks, usualCountries = 4, 2
	// mostResidents bounds how many other homes raise the weight of an hour.
	mostResidents = 4
	// From fewestResidents other homes on, over severalDays, the square of those beyond one has residentPoints.
	fewestResidents, residentPoints = 1.5, 50
	severalDays                     = 2 * day
	// shortestCover keeps one evening from being taken for every evening.
	shortestCover = 3 * day
	// usualStreams is the highest limit that does not lower the score.
	usualStreams = 3
	// likely is the score from which an account is called likely to be shared.
	likely = 100
)

// Evidence is what a subscriber's activity says about sharing. It does not depend on their limit of streams.
type Evidence struct {
	Networks  Peak     // that played at the same time
	Homes     Peak     // the same, but networks between which a device has moved count as one
	Countries Peak     // likewise
	Where     []string // the countries of that peak

	Residents int // the homes that play day after day, if they are at least three

	Occasions int   // on which streams were refused as too many
	Contested int   // those of them on which several homes played
	Refusals  int64 // the requests of all occasions

	Titles Peak // that played at the same time, day and night

	apart  weight // the hours and the occasions on which other homes played beside one
	weight weight
}

// A Peak says how many there were of something at the same time, if that was more than one.
type Peak struct {
	Most int
	For  time.Duration // there were several
}

// add reports whether n is the new peak.
func (p *Peak) add(n int, length time.Duration) bool {
	if n < 2 {
		return false
	}
	p.For += length
	isHigher := n > p.Most
	p.Most = max(p.Most, n)
	return isHigher
}

// A weight is evidence as points.
type weight struct{ playing, refused float64 }

// score is 0 only without any evidence. Who has paid for many streams is expected to play more at once.
func (w weight) score(limit int) int {
	return int(math.Ceil(w.playing*usualStreams/float64(max(limit, usualStreams)) + w.refused))
}

// Examine returns the evidence in some activity.
func Examine(a profile.Activity) Evidence {
	var e Evidence
	h := newHousehold(a)
	e.addPlaces(h)
	e.addRefusals(a, h)
	// A second home is often a member of the family who is away, and a fourth hardly ever.
	residents := h.otherResidents()
	others := min(max(residents, 1), mostResidents)
	each, lost := others*others*others/8, lostFactor(a)
	e.weight = weight{playing: (e.weight.playing + each*e.apart.playing) * lost, refused: e.weight.refused + each*e.apart.refused*lost}
	e.addResidents(residents, h.cover)
	e.addDayAndNight(a)
	return e
}

// addResidents weighs the homes that come back day after day, at the same time or not. The hours at the same time do not
// tell friends from a family with a traveller, who has as many.
func (e *Evidence) addResidents(others float64, cover time.Duration) {
	if cover < severalDays || others < fewestResidents {
		return
	}
	e.Residents = 1 + int(math.Round(others))
	e.weight.playing += residentPoints * math.Pow(min(others, mostResidents)-1, 2)
}

// lostFactor returns how many times longer two weeks are than the time that the playbacks cover, if their bound has cut them
// short. The more people share an account, the sooner they push out the evidence.
func lostFactor(a profile.Activity) float64 {
	playbacks := 0
	for i := range a {
		if a[i].Kind == profile.Played {
			playbacks++
		}
	}
	if playbacks < profile.Played.Limit() {
		return 1
	}
	return max(profile.ActivityLife.Hours()/max(coverOf(a), shortestCover).Hours(), 1)
}

// coverOf returns the time between the ends of the oldest and the latest playback. There must be one.
func coverOf(a profile.Activity) time.Duration {
	oldest, latest := int64(math.MaxInt64), int64(0)
	for i := range a {
		if p := &a[i]; p.Kind == profile.Played {
			oldest, latest = min(oldest, p.Until), max(latest, p.Until)
		}
	}
	return time.Duration(latest-oldest) * time.Millisecond
}

// addPlaces goes through the times between any two beginnings or ends of playbacks.
func (e *Evidence) addPlaces(h *household) {
	var running []*playback
	waiting, times := h.playbacks, h.times()
	for i, at := range times {
		for len(waiting) > 0 && waiting[0].At <= at {
			running, waiting = append(running, &waiting[0]), waiting[1:]
		}
		running = slices.DeleteFunc(running, func(p *playback) bool { return p.until <= at })
		if len(running) > 1 {
			length := time.Duration(times[i+1]-at) * time.Millisecond
			e.addSpread(h.spreadOf(running), length)
			e.addCountries(running, length)
		}
	}
}

func (e *Evidence) addSpread(s spread, length time.Duration) {
	e.Networks.add(s.networks, length)
	e.Homes.add(s.homes, length)
	e.apart.playing += length.Hours() * s.others
	e.weight.playing += length.Hours() * squareAbove(s.networks, usualNetworks)
}

func (e *Evidence) addCountries(running []*playback, length time.Duration) {
	countries := make([]string, 0, 8)
	for _, p := range running {
		if p.Place.Country != "" {
			countries = with(countries, p.Place.Country)
		}
	}
	if e.Countries.add(len(countries), length) {
		e.Where = slices.Clone(countries)
		slices.Sort(e.Where)
	}
	e.weight.playing += length.Hours() * squareAbove(len(countries), usualCountries)
}

func squareAbove(n, usual int) float64 {
	excess := float64(max(n-usual, 0))
	return excess * excess
}

// addRefusals weighs little what a family causes at home with one television too many.
func (e *Evidence) addRefusals(a profile.Activity, h *household) {
	var times []int64
	for i := range a {
		if r := &a[i]; r.Kind == profile.Refused && r.Reason == tooManyStreams {
			times = append(times, r.At)
			e.Refusals += r.Count
		}
	}
	slices.Sort(times)
	var began int64
	for _, at := range times {
		if e.Occasions > 0 && at-began < sameOccasion.Milliseconds() {
			continue
		}
		began = at
		e.Occasions++
		s := h.spreadOf(h.during(at-contest.Milliseconds(), at+contest.Milliseconds()))
		if s.homes > 1 {
			e.Contested++
		}
		e.apart.refused += s.others
		e.weight.refused += 0.1
	}
}

// A span is a time in which a title played, in Unix milliseconds.
type span struct {
	title     string
	at, until int64
}

// addDayAndNight finds the times in which two or more titles played without a break. One is a television that was left on.
func (e *Evidence) addDayAndNight(a profile.Activity) {
	type step struct {
		at     int64
		change int
	}
	var steps []step
	for _, s := range spansOf(a) {
		steps = append(steps, step{s.at, 1}, step{s.until, -1})
	}
	slices.SortFunc(steps, func(x, y step) int { return cmp.Or(cmp.Compare(x.at, y.at), cmp.Compare(y.change, x.change)) })
	var since []int64 // when a first title began to play, a second beside it, and so on
	for _, s := range steps {
		if s.change > 0 {
			since = append(since, s.at)
			continue
		}
		titles := len(since)
		length := time.Duration(s.at-since[titles-1]) * time.Millisecond
		since = since[:titles-1]
		if titles < 2 || length < dayAndNight {
			continue
		}
		e.Titles.Most = max(e.Titles.Most, titles)
		if titles == 2 { // which may be two televisions in a bar
			e.Titles.For += length
			e.weight.playing += length.Hours() / 10
		} else {
			e.weight.playing += length.Hours()
		}
	}
}

// spansOf joins the playbacks of each title, and lengthens them by a reconnect.
func spansOf(a profile.Activity) []span {
	all := make([]span, 0, len(a))
	for i := range a {
		if p := &a[i]; p.Kind == profile.Played && p.Until >= p.At {
			all = append(all, span{p.Title, p.At, p.Until + reconnect.Milliseconds()})
		}
	}
	slices.SortFunc(all, func(x, y span) int { return cmp.Or(cmp.Compare(x.title, y.title), cmp.Compare(x.at, y.at)) })
	joined := all[:0]
	for _, s := range all {
		if last := len(joined) - 1; last >= 0 && joined[last].title == s.title && s.at <= joined[last].until {
			joined[last].until = max(joined[last].until, s.until)
		} else {
			joined = append(joined, s)
		}
	}
	return joined
}
