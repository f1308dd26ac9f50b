package sharing

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/protocol/profile"
)

const (
	// handover is for how long one device may seem to play on two networks: an edge takes a return within it for a pause.
	handover = 6 * time.Minute
	// zap is for how long a player may still fetch what it has left.
	zap = 5 * time.Second
	// longestStay is for how long a playback counts as being where it began. One that is left on outlasts its line's address.
	longestStay = 6 * time.Hour

	// A home counts in full if so much a day is watched there. A network with less in all was visited in passing.
	livedIn = 45 * time.Minute
	// visited is the least that a home counts, and from settled on it is more than a place that a phone has been to.
	visited, settled = 0.1, 0.5
	// Two weeks have fewer than 64 slots. Playbacks with less than sameEvening between them have one in common.
	slot, sameEvening = 6 * time.Hour, 4 * time.Hour

	day = 24 * time.Hour
)

// A household tells which of a subscriber's networks belong together. A phone that plays at home, on the train and in a
// hotel makes one home of the three. The televisions of friends stay where they are.
type household struct {
	playbacks []playback // that have a place, by their beginning
	homeOf    []*home    // by the number of a network
	cover     time.Duration
}

type playback struct {
	*profile.Event
	until   int64   // its end, or that of its longest stay
	network int     // its number
	device  int     // likewise
	watched float64 // what it adds to [home.watched]
}

type home struct {
	families uint8   // the sum of 1 for IPv4 and 2 for IPv6
	watched  float64 // in a day, as a share of livedIn
	country  string
	slots    uint64 // a bit for each slot in which it plays, or nearly does
}

func (h *home) plus(other *home) home {
	return home{h.families | other.families, h.watched + other.watched, cmp.Or(h.country, other.country), h.slots | other.slots}
}

// families are the bits of [home.families].
var families = [...]uint8{1, 2}

func (p *playback) family() uint8 { return p.Place.Family/2 - 1 }

// slots returns the bits of [home.slots], which count from some time before the playback.
func (p *playback) slots(since int64) (bits uint64) {
	first, last := (p.At-since)/slot.Milliseconds(), (p.until-since+sameEvening.Milliseconds())/slot.Milliseconds()
	for i := first; i <= last; i++ {
		bits |= 1 << (uint64(i) % 64)
	}
	return bits
}

func (h *home) weight() float64 { return min(max(h.watched, visited), 1) }

// numberOf numbers keys in the order in which they come.
func numberOf[K comparable](numbers map[K]int, key K) int {
	n, known := numbers[key]
	if !known {
		n = len(numbers)
		numbers[key] = n
	}
	return n
}

// newHousehold returns an empty one for a single network.
func newHousehold(a profile.Activity) *household {
	all := make([]playback, 0, len(a))
	networks, devices := map[[3]uint16]int{}, map[string]int{}
	for i := range a {
		if e := &a[i]; e.Kind == profile.Played && e.Place.IsKnown() && e.Until >= e.At {
			all = append(all, playback{Event: e, until: min(e.Until, e.At+longestStay.Milliseconds()), device: numberOf(devices, e.Device),
				network: numberOf(networks, [3]uint16{uint16(e.Place.Family), e.Place.Range, e.Place.Network})})
		}
	}
	if len(networks) < 2 {
		return &household{}
	}
	slices.SortFunc(all, func(x, y playback) int { return cmp.Compare(x.At, y.At) })
	h := &household{playbacks: all, homeOf: make([]*home, len(networks)), cover: coverOf(a)}
	homes, passing := make([]home, len(networks)), h.passingNetworks(len(devices))
	for i := range all {
		p := &all[i]
		p.watched = float64(p.until-p.At) / float64(livedIn.Milliseconds()) / h.days() / float64(1+len(passing[p.device]))
		homes[p.network] = homes[p.network].plus(&home{p.family(), p.watched, p.Place.Country, p.slots(all[0].At)})
		h.homeOf[p.network] = &homes[p.network]
	}
	h.followDevices()
	return h
}

func (h *household) days() float64 { return max(h.cover, shortestCover).Hours() / day.Hours() }

// passingNetworks returns for each device the networks on which it has played, and hardly anything else has. The more it
// has, the surer it is a phone, and what a phone plays says little about who lives where.
func (h *household) passingNetworks(devices int) [][]int {
	played := make([]int64, len(h.homeOf))
	for _, p := range h.playbacks {
		played[p.network] += p.until - p.At
		if p.At < h.playbacks[0].At+longestStay.Milliseconds() { // the rest of that evening may have been pushed out
			played[p.network] += livedIn.Milliseconds()
		}
	}
	passing := make([][]int, devices)
	for _, p := range h.playbacks {
		if played[p.network] < livedIn.Milliseconds() {
			passing[p.device] = with(passing[p.device], p.network)
		}
	}
	return passing
}

// A haunt is a device's name in a provider's range, or with a zero family anywhere.
type haunt struct {
	device       int32
	family, hash uint16
}

func (p *playback) haunt() haunt {
	return haunt{int32(p.device), uint16(p.Place.Family), p.Place.Range}
}

func (p *playback) anywhere() haunt { return haunt{device: int32(p.device)} }

// provider is the haunt of all devices in a range.
func (p *playback) provider() haunt {
	return haunt{family: uint16(p.Place.Family), hash: p.Place.Range}
}

// followDevices joins the networks of a line that gets a new address each night, then the two families of a line, and
// then the places that a device visits.
func (h *household) followDevices() {
	several := h.commonNames()
	h.follow((*playback).haunt, func(p *playback, a, b *home) {
		if !several[p.haunt()] {
			h.join(a, b, a.plus(b))
		}
	})
	h.joinTurns((*playback).provider)
	h.pairFamilies()
	h.joinTurns((*playback).anywhere)
	h.follow((*playback).anywhere, func(p *playback, a, b *home) {
		if a.watched < b.watched {
			a, b = b, a
		}
		// Two people with the same app explain two settled homes of one country better than a device that moves.
		if !several[p.anywhere()] && (b.watched < settled || a.country != b.country) {
			h.join(a, b, *a)
		}
	})
}

// pairFamilies gives a home with only IPv4 one with only IPv6. Those whose devices have played the longest on both come
// first, or a phone's visit would take the place of a line's other half.
func (h *household) pairFamilies() {
	type pair struct {
		four, six *home
		shared    float64
	}
	var pairs []pair
	for i := range h.playbacks {
		p := &h.playbacks[i]
		if p.Place.Family != 6 {
			continue
		}
		for j := range h.playbacks {
			q := &h.playbacks[j]
			if p.device != q.device || q.Place.Family != 4 {
				continue
			}
			six, four := h.homeOf[p.network], h.homeOf[q.network]
			at := slices.IndexFunc(pairs, func(x pair) bool { return x.four == four && x.six == six })
			if at < 0 {
				at, pairs = len(pairs), append(pairs, pair{four: four, six: six})
			}
			pairs[at].shared += p.watched * q.watched
		}
	}
	slices.SortStableFunc(pairs, func(x, y pair) int { return cmp.Compare(y.shared, x.shared) })
	for _, x := range pairs {
		if x.four.families&x.six.families == 0 && min(x.four.watched, x.six.watched)*h.days() >= 1 {
			h.join(x.four, x.six, x.four.plus(x.six))
			x.six.families = x.four.families // so neither is paired again
		}
	}
}

// joinTurns joins homes that have a haunt in common, and never play on the same evening. Such are the networks of a line
// whose televisions take turns, and a traveller's hotels.
func (h *household) joinTurns(hauntOf func(*playback) haunt) {
	seen := map[haunt][]int{} // networks
	for i := range h.playbacks {
		p := &h.playbacks[i]
		at := hauntOf(p)
		if slices.Contains(seen[at], p.network) {
			continue
		}
		for _, network := range seen[at] {
			if a, b := h.homeOf[p.network], h.homeOf[network]; a.slots&b.slots == 0 {
				h.join(a, b, a.plus(b))
			}
		}
		seen[at] = append(seen[at], p.network)
	}
}

// follow calls moved for each playback that is in another home than the first one of its haunt.
func (h *household) follow(hauntOf func(*playback) haunt, moved func(p *playback, from, to *home)) {
	first := map[haunt]int{}
	for i := range h.playbacks {
		p := &h.playbacks[i]
		network, known := first[hauntOf(p)]
		if !known {
			first[hauntOf(p)] = p.network
		} else if from, to := h.homeOf[network], h.homeOf[p.network]; from != to {
			moved(p, from, to)
		}
	}
}

// commonNames returns where a name has played in two places at once, and so is that of several devices.
func (h *household) commonNames() map[haunt]bool {
	several := map[haunt]bool{}
	for i := range h.playbacks {
		p := &h.playbacks[i]
		for j := i + 1; j < len(h.playbacks) && h.playbacks[j].At < p.until; j++ {
			if later := &h.playbacks[j]; later.device == p.device && areTwoDevices(p, later) {
				several[p.anywhere()] = true
				several[p.haunt()] = several[p.haunt()] || p.haunt() == later.haunt()
			}
		}
	}
	return several
}

// join makes one home of two.
func (h *household) join(a, b *home, both home) {
	*a = both
	for network, home := range h.homeOf {
		if home == b {
			h.homeOf[network] = a
		}
	}
}

// areTwoDevices reports whether two playbacks overlap for longer than one device explains.
func areTwoDevices(p, later *playback) bool {
	if p.network == later.network || p.Place.Family != later.Place.Family || mayBeOneScreen(p, later) {
		return false
	}
	overlap := min(p.until, later.until) - later.At
	longer := max(p.until-p.At, later.until-later.At)
	return overlap > handover.Milliseconds() || overlap > zap.Milliseconds() && 2*overlap > longer && p.Place.Country != later.Place.Country
}

// mayBeOneScreen reports whether two playbacks may be one, whose requests leave a carrier's NAT by several addresses.
// Those are in one range, or else the playbacks begin and end together.
func mayBeOneScreen(p, q *playback) bool {
	if p.device != q.device || p.Place.Family != q.Place.Family || p.Title != q.Title || p.Place.Country != q.Place.Country {
		return false
	}
	return p.Place.Range == q.Place.Range || max(p.At-q.At, q.At-p.At, p.Until-q.Until, q.Until-p.Until) <= handover.Milliseconds()
}

// repeats reports whether a playback may be the screen of one of some others. A screen has at most two ranges.
func (p *playback) repeats(others []*playback) bool {
	ranges := make([]uint16, 0, 8)
	for _, q := range others {
		if mayBeOneScreen(p, q) {
			ranges = with(ranges, q.Place.Range)
		}
	}
	return len(ranges) == 1 || slices.Contains(ranges, p.Place.Range)
}

// times returns all beginnings and ends, in order.
func (h *household) times() []int64 {
	all := make([]int64, 0, 2*len(h.playbacks))
	for _, p := range h.playbacks {
		all = append(all, p.At, p.until)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (h *household) during(from, until int64) (some []*playback) {
	for i := range h.playbacks {
		if p := &h.playbacks[i]; p.At <= until && p.until >= from {
			some = append(some, p)
		}
	}
	return some
}

// A spread says in how many places some playbacks are at least.
type spread struct {
	networks, homes int
	others          float64 // the weights of the homes but the first
}

// spreadOf counts IPv4 and IPv6 apart, and takes the larger count, since one line may have a network of each.
func (h *household) spreadOf(running []*playback) (s spread) {
	screens := make([]*playback, 0, 16)
	for i, p := range running {
		if !p.repeats(running[:i]) {
			screens = append(screens, p)
		}
	}
	for _, family := range families {
		networks, homes := make([]int, 0, 16), make([]*home, 0, 16)
		for _, p := range screens {
			if p.family() == family {
				networks = with(networks, p.network)
			}
			if home := h.homeOf[p.network]; home.families&family != 0 {
				homes = with(homes, home)
			}
		}
		var sum, first float64
		for _, home := range homes {
			sum, first = sum+home.weight(), max(first, home.weight())
		}
		s.networks, s.homes, s.others = max(s.networks, len(networks), len(homes)), max(s.homes, len(homes)), max(s.others, sum-first)
	}
	return s
}

// otherResidents returns how many homes there are beside the first. Those in which little is watched count next to
// nothing, since phones leave many. One that has only IPv4 and one that has only IPv6 count as one and a half.
func (h *household) otherResidents() float64 {
	type stay struct {
		*home
		from, until int64
	}
	var stays []stay
	for _, p := range h.playbacks {
		home := h.homeOf[p.network]
		if i := slices.IndexFunc(stays, func(s stay) bool { return s.home == home }); i >= 0 {
			stays[i].until = max(stays[i].until, p.until)
		} else {
			stays = append(stays, stay{home, p.At, p.until})
		}
	}
	var first float64
	var byFamilies [4]float64
	for _, s := range stays {
		lasting := min(2*float64(s.until-s.from)/float64(h.cover.Milliseconds()+1), 1) // a traveller's hotels follow each other
		counts := s.weight() * s.weight() * lasting
		byFamilies[s.families] += counts
		first = max(first, counts)
	}
	return byFamilies[3] + max(byFamilies[1], byFamilies[2]) + min(byFamilies[1], byFamilies[2])/2 - first
}

// with adds an item to a small set.
func with[T comparable](set []T, item T) []T {
	if slices.Contains(set, item) {
		return set
	}
	return append(set, item)
}
