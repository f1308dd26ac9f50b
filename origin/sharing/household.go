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

	// A home counts in full if so much a day is watched there.
	livedIn = 90 * time.Minute
	// visited is the least that a home counts, and from settled on it is more than a place that a phone has been to.
	visited, settled = 0.1, 0.5

	day = 24 * time.Hour
)

// A household tells which of a subscriber's networks belong together. A phone that plays at home, on the train and in a
// hotel makes one home of the three. The televisions of friends stay where they are.
type household struct {
	playbacks []playback // that have a place, by their beginning
	homeOf    []*home    // by the number of a network
}

type playback struct {
	*profile.Event
	until   int64 // its end, or that of its longest stay
	network int   // its number
	device  int   // likewise
}

type home struct {
	families uint8   // the sum of 1 for IPv4 and 2 for IPv6
	watched  float64 // in a day, as a share of livedIn
	beside   bool    // it has played beside another
}

// families are the bits of [home.families].
var families = [...]uint8{1, 2}

func (p *playback) family() uint8 { return p.Place.Family/2 - 1 }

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
	h := &household{playbacks: all, homeOf: make([]*home, len(networks))}
	homes, days := make([]home, len(networks)), max(coverOf(a), day).Hours()/day.Hours()
	for _, p := range all {
		home := &homes[p.network]
		home.families |= p.family()
		home.watched += float64(p.until-p.At) / float64(livedIn.Milliseconds()) / days
		h.homeOf[p.network] = home
	}
	h.followDevices()
	return h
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

// followDevices joins the networks of each device: first within a range, as of a line that gets a new address each night,
// and then anywhere.
func (h *household) followDevices() {
	several := h.commonNames()
	first := map[haunt]*playback{}
	follow := func(p *playback, where haunt) (earlier *playback) {
		earlier = first[where]
		if earlier == nil && !several[where] {
			first[where] = p
		}
		return earlier
	}
	for i := range h.playbacks {
		p := &h.playbacks[i]
		if earlier := follow(p, p.haunt()); earlier != nil {
			h.join(earlier, p)
		}
	}
	for i := range h.playbacks {
		p := &h.playbacks[i]
		if earlier := follow(p, p.anywhere()); earlier != nil && !h.areNeighbours(earlier, p) {
			h.join(earlier, p)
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

// areNeighbours reports whether two playbacks are in settled homes of one country. Two people with the same app explain
// those better than a device that moves.
func (h *household) areNeighbours(p, q *playback) bool {
	a, b := h.homeOf[p.network], h.homeOf[q.network]
	return min(a.watched, b.watched) >= settled && a.families&b.families != 0 && p.Place.Country == q.Place.Country
}

func (h *household) join(p, q *playback) {
	to, from := h.homeOf[p.network], h.homeOf[q.network]
	if from == to {
		return
	}
	to.families |= from.families
	to.watched += from.watched
	for network, home := range h.homeOf {
		if home == from {
			h.homeOf[network] = to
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

// spreadOf counts IPv4 and IPv6 apart, and takes the larger count, since one line may have a network of each. It notes
// which homes have played beside another.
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
			home.beside = home.beside || len(homes) > 1
		}
		s.networks, s.homes, s.others = max(s.networks, len(networks), len(homes)), max(s.homes, len(homes)), max(s.others, sum-first)
	}
	return s
}

// otherResidents returns how many homes but the first have played beside another. Those in which little is watched count
// next to nothing, since phones leave many.
func (h *household) otherResidents() (most float64) {
	var homes []*home
	for _, home := range h.homeOf {
		if home.beside {
			homes = with(homes, home)
		}
	}
	for _, family := range families {
		var sum, first float64
		for _, home := range homes {
			if square := home.weight() * home.weight(); home.families&family != 0 {
				sum, first = sum+square, max(first, square)
			}
		}
		most = max(most, sum-first)
	}
	return most
}

// with adds an item to a small set.
func with[T comparable](set []T, item T) []T {
	if slices.Contains(set, item) {
		return set
	}
	return append(set, item)
}
