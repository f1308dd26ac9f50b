package sharing

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// This file models two weeks of a service. Its numbers are guesses at how people watch, and come from no real service.
// They are meant to be hard: most devices have one of a few names, a third of the homes get a new address each night, and
// phones get one each time.

const (
	modelDays  = 14
	modelHomes = 2000
)

// A line is somebody's connection to a provider.
type line struct {
	country  string
	ranges   [2]uint16 // of the provider
	network  uint16
	dual     bool // it has IPv6 too
	nightly  bool // it gets another network each night
	changing bool // it is behind a carrier's NAT, and has another network each time
}

// A viewing is a device that plays a title from an address.
type viewing struct {
	device, title, country string
	address                netip.Addr
	from, until            time.Duration
	screen                 int // the viewings of one screen count as one stream
}

// An account is a modelled subscriber.
type account struct {
	*rand.Rand
	limit    int
	viewings []viewing
	refusals profile.Activity
	screens  int
	began    time.Time
}

func (a *account) chance(p float64) bool { return a.Float64() < p }

func (a *account) between(least, most time.Duration) time.Duration {
	return least + time.Duration(a.Int64N(int64(most-least)))
}

// skewed returns a number below n, and low ones more often.
func (a *account) skewed(n int) int { return int(float64(n) * math.Pow(a.Float64(), 2.5)) }

func (a *account) television() string { return fmt.Sprint("TV app ", a.skewed(12)) }
func (a *account) phone() string      { return fmt.Sprint("phone app ", a.skewed(12)) }

// lineIn returns a line of one of a country's four providers, each of which has eight ranges.
func (a *account) lineIn(country string) line {
	provider := uint16(country[0])<<8 | uint16(a.skewed(4))<<3
	return line{country: country, ranges: [2]uint16{provider | uint16(a.IntN(8)), provider | uint16(a.IntN(8))}, network: uint16(a.Uint32()),
		dual: a.chance(0.4), nightly: a.chance(0.3)}
}

func (a *account) mobile() line {
	l := a.lineIn("DE")
	l.ranges, l.changing, l.dual = [2]uint16{l.ranges[0] | 0x80, l.ranges[1] | 0x80}, true, a.chance(0.6)
	return l
}

func (a *account) addressOn(l line, at time.Duration, six bool) netip.Addr {
	block, network := l.ranges[0], l.network
	if l.nightly {
		network += uint16((at - 4*time.Hour) / day)
	}
	if l.changing {
		block, network = l.ranges[a.IntN(2)], network+uint16(a.IntN(16))
	}
	if six {
		return netip.AddrFrom16([16]byte{0x20, 1, byte(block >> 8), byte(block), byte(network >> 8), byte(network), 15: 1})
	}
	return netip.AddrFrom4([4]byte{byte(block >> 8), byte(block), byte(network), 1})
}

// play adds a viewing of the latest screen.
func (a *account) play(device, title string, l line, six bool, from, until time.Duration) {
	a.viewings = append(a.viewings, viewing{device, title, l.country, a.addressOn(l, from, six), from, until, a.screens})
}

// watch has a device play for some time. It zaps, and on a line with IPv6 may use either family, or both in turn.
func (a *account) watch(device string, l line, from, length time.Duration) {
	a.screens++
	six, both := l.dual && a.chance(0.6), l.dual && a.chance(0.15)
	for end := from + length; from < end; {
		stay := a.between(10*time.Minute, 100*time.Minute)
		if a.chance(0.35) {
			stay = a.between(5*time.Second, 2*time.Minute)
		}
		title, until := fmt.Sprint("/live/", a.skewed(40)), min(from+stay, end)
		a.play(device, title, l, six, from, until)
		if both {
			a.play(device, title, l, !six, from+time.Second, until+time.Second)
		}
		from = until + a.between(-3*time.Second, 2*time.Second) + time.Second
		if until == end {
			break
		}
	}
}

// evenings has a device play on some of the evenings from one day until before another.
func (a *account) evenings(device string, l line, often float64, first, last int) {
	for d := first; d < last; d++ {
		if a.chance(often) {
			a.watch(device, l, time.Duration(d)*day+a.between(18*time.Hour, 21*time.Hour), a.between(45*time.Minute, 4*time.Hour))
		}
	}
}

// home adds one to three televisions, and returns their line.
func (a *account) home(country string) line {
	l := a.lineIn(country)
	a.evenings(a.television(), l, 0.5+a.Float64()/2, 0, modelDays)
	for range a.skewed(3) {
		a.evenings(a.television(), l, 0.4, 0, modelDays)
	}
	return l
}

// phones adds up to four, which play at home, on mobile networks, and at a place of work or with a friend, also in the evening.
func (a *account) phones(home line) {
	for range 1 + a.IntN(4) {
		device, mobile, other := a.phone(), a.mobile(), a.lineIn("DE")
		a.evenings(device, home, 0.2, 0, modelDays)
		for d := range time.Duration(modelDays) {
			if a.chance(0.3) {
				a.watch(device, mobile, d*day+a.between(7*time.Hour, 8*time.Hour), a.between(10*time.Minute, 45*time.Minute))
			}
			if a.chance(0.15) {
				a.watch(device, other, d*day+a.between(12*time.Hour, 13*time.Hour), a.between(10*time.Minute, 45*time.Minute))
			}
			if a.chance(0.25) {
				a.watch(device, []line{mobile, mobile, other}[a.IntN(3)], d*day+a.between(17*time.Hour, 21*time.Hour), a.between(10*time.Minute, 2*time.Hour))
			}
		}
	}
}

// handovers adds a phone that leaves the Wi-Fi while it plays. It may return within minutes, which an edge takes for a pause.
func (a *account) handovers(home line) {
	device, mobile := a.phone(), a.mobile()
	for d := range time.Duration(modelDays) {
		a.screens++
		from := d*day + a.between(17*time.Hour, 21*time.Hour)
		leaves, until := from+a.between(time.Minute, 30*time.Minute), from+time.Hour
		if a.chance(0.5) {
			a.play(device, "/live/1", home, false, from, leaves+a.between(0, 30*time.Second))
			a.play(device, "/live/1", mobile, false, leaves, until)
		} else {
			a.play(device, "/live/1", home, false, from, until)
			a.play(device, "/live/1", mobile, false, leaves, leaves+a.between(20*time.Second, 5*time.Minute))
		}
	}
}

// carrierNAT adds a television whose connections leave by two to four addresses in turn, so their playbacks overlap.
func (a *account) carrierNAT() {
	device, l := a.television(), a.mobile()
	if a.chance(0.7) {
		l.ranges[1] = l.ranges[0]
	}
	for d := range time.Duration(modelDays) {
		a.screens++
		from, title := d*day+a.between(18*time.Hour, 21*time.Hour), fmt.Sprint("/live/", a.skewed(40))
		until := from + a.between(time.Hour, 4*time.Hour)
		for range 2 + a.IntN(3) {
			a.play(device, title, l, false, from+a.between(0, 4*time.Minute), until-a.between(0, 4*time.Minute))
		}
	}
}

var abroad = []string{"ES", "FR", "IT", "GB", "PL", "TR", "US", "NL"}

// travel adds a phone that is abroad for up to the whole time, and moves on after so many days.
func (a *account) travel(home line, stay int) {
	device, days := a.phone(), 4+a.IntN(modelDays-3)
	leaves := a.IntN(modelDays - days + 1)
	a.evenings(device, home, 0.3, 0, leaves)
	for d := leaves; d < leaves+days; d += stay {
		a.evenings(device, a.lineIn(abroad[a.IntN(len(abroad))]), 0.7, d, min(d+stay, leaves+days))
	}
	a.evenings(device, home, 0.3, leaves+days, modelDays)
}

// leftOn adds a device that plays a channel until the end, and starts anew now and then.
func (a *account) leftOn(device, title string, l line, from time.Duration) {
	a.screens++
	for from < modelDays*day {
		until := min(from+a.between(2*time.Hour, 3*day), modelDays*day)
		a.play(device, title, l, false, from, until)
		from = until + a.between(time.Second, time.Minute)
	}
}

// households are the honest kinds, each with its number among 100.
var households = []struct {
	kind  string
	share int
	live  func(*account)
}{
	{"home", 35, func(a *account) { a.home("DE") }},
	{"phones", 30, func(a *account) { a.phones(a.home("DE")) }},
	{"handovers", 8, func(a *account) { a.handovers(a.home("DE")) }},
	{"carrier's NAT", 8, func(a *account) { a.carrierNAT() }},
	{"traveller", 6, func(a *account) { a.travel(a.home("DE"), modelDays) }},
	{"country hopper", 3, func(a *account) { a.travel(a.home("DE"), 2) }},
	{"traveller and phones", 4, func(a *account) {
		home := a.home("DE")
		a.phones(home)
		a.travel(home, modelDays)
	}},
	{"TV left on", 6, func(a *account) {
		home := a.home("DE")
		a.leftOn(a.television(), "/live/0", home, a.between(0, 10*day))
		a.phones(home)
	}},
}

// pirates are the shared accounts, each with its limit of streams.
var pirates = []struct {
	kind  string
	limit int
	live  func(*account)
}{
	{"friends in four homes", 4, func(a *account) {
		for range 4 {
			a.home("DE")
		}
	}},
	{"sold in several countries", 0, func(a *account) {
		for range 8 {
			a.evenings(a.television(), a.lineIn(abroad[a.IntN(len(abroad))]), 0.7, 0, modelDays)
		}
	}},
	{"sold in one country", 0, func(a *account) {
		for range 12 {
			a.evenings(a.television(), a.lineIn("DE"), 0.6, 0, modelDays)
		}
	}},
	{"five homes at the limit", 2, func(a *account) {
		for range 5 {
			a.home("DE")
		}
	}},
	{"restreamer", 4, func(a *account) {
		server, from := a.lineIn("NL"), a.between(0, 11*day)
		server.nightly = false
		for i := range 4 {
			a.leftOn("TV app 0", fmt.Sprint("/live/", i), server, from)
		}
	}},
}

// enforceLimit ends the oldest screen ten seconds after one too many has begun. Its app retries for a while, and its viewer
// is back at their next change of channel.
func (a *account) enforceLimit() {
	slices.SortStableFunc(a.viewings, func(x, y viewing) int { return int(x.from - y.from) })
	const grace = 10 * time.Second
	var running []*viewing
	for i := range a.viewings {
		v := &a.viewings[i]
		running = append(slices.DeleteFunc(running, func(r *viewing) bool { return r.until <= v.from+grace }), v)
		screens := map[int]bool{}
		for _, r := range running {
			screens[r.screen] = true
		}
		if a.limit == 0 || len(screens) <= a.limit || v.until <= v.from+grace {
			continue
		}
		oldest, ends := running[0], v.from+grace
		for _, r := range running {
			if r.screen == oldest.screen {
				r.until = ends
			}
		}
		a.refusals = append(a.refusals, profile.Event{Topic: profile.Topic{Kind: profile.Refused, Title: oldest.title, Device: oldest.device, Reason: "subscriber_streams"},
			At: a.milli(ends), Until: a.milli(ends + a.between(0, 2*time.Minute)), Count: 1 + a.Int64N(150)})
	}
}

func (a *account) milli(d time.Duration) int64 { return a.began.Add(d).UnixMilli() }

// stored returns what an origin has after it has merged the account's events week by week.
func (a *account) stored(owner subscriber.ID, hasCountries bool) profile.Activity {
	a.enforceLimit()
	places := map[netip.Addr]profile.Place{}
	var weeks [2]profile.Activity
	for _, v := range a.viewings {
		if !hasCountries {
			v.country = ""
		}
		if !places[v.address].IsKnown() {
			places[v.address] = profile.PlaceOf(testKeys, owner, v.address, v.country)
		}
		if v.from < modelDays*day {
			weeks[v.from/(7*day)] = append(weeks[v.from/(7*day)], profile.Event{Topic: profile.Topic{Title: v.title, Device: v.device},
				Place: places[v.address], At: a.milli(v.from), Until: a.milli(min(v.until, modelDays*day)), Ended: true})
		}
	}
	return must(profile.Unpack(a.refusals.Merge(weeks[0]).Merge(weeks[1]).Pack()))
}

// modelService returns the households and the shared accounts. Each name begins with its kind.
func modelService(seed uint64, hasCountries bool) *service {
	s, random, began := newService(), rand.New(rand.NewPCG(seed, 0)), time.Now().Add(-modelDays*day)
	add := func(name string, limit int, live func(*account)) {
		a := &account{Rand: random, limit: limit, began: began}
		live(a)
		s.add(name, limit, a.stored(idOf(name), hasCountries))
	}
	for _, h := range households {
		for i := range h.share * modelHomes / 100 {
			add(fmt.Sprint(h.kind, " #", i), []int{0, 0, 1, 2, 2, 3, 4, 5}[random.IntN(8)], h.live)
		}
	}
	for _, p := range pirates {
		add("shared: "+p.kind, p.limit, p.live)
	}
	return s
}
