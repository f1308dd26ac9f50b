package cluster

import (
	"math"
	"sort"

	"github.com/cespare/xxhash/v2"
)

// A point is the hash of a node's name or of a key.
type point uint64

func pointOf(s string) point { return point(xxhash.Sum64String(s)) }

// Candidates are the members that may own keys, with their weights. They are stored side by side,
// since all are looked at for each key.
type candidates struct {
	members []*member
	points  []uint64  // of the members, after spread
	weights []float64 // above 0
	alike   bool      // all weights are equal
}

// scores returns the scores of all candidates for key, by name; all are above 0.
func (c *candidates) scores(key point) map[string]float64 {
	scores := make(map[string]float64, len(c.members))
	for i, m := range c.members {
		scores[m.name] = score(unit(mix(key, c.points[i])), c.weights[i])
	}
	return scores
}

// add adds a member.
func (c *candidates) add(m *member, weight float64) {
	c.members = append(c.members, m)
	c.points = append(c.points, m.point.spread())
	c.weights = append(c.weights, weight)
}

// sort puts the heaviest first, so that rank can skip most of the others.
func (c *candidates) sort() {
	sort.Stable(byWeight{c})
	n := len(c.weights)
	c.alike = n > 0 && c.weights[0] == c.weights[n-1]
}

type byWeight struct{ *candidates }

func (c byWeight) Len() int { return len(c.members) }

func (c byWeight) Less(i, j int) bool { return c.weights[i] > c.weights[j] }

func (c byWeight) Swap(i, j int) {
	c.members[i], c.members[j] = c.members[j], c.members[i]
	c.points[i], c.points[j] = c.points[j], c.points[i]
	c.weights[i], c.weights[j] = c.weights[j], c.weights[i]
}

// score returns the score of a node with the given weight, of which u is the result of unit for
// node and key. The node with the highest score owns the key (weighted rendezvous hashing, Thaler
// and Ravishankar 1998, with the logarithmic method for weights). Scores are independent of each
// other: a node that comes or goes moves no key between two others, and a node's share of the keys
// is its share of the weights.
func score(u, weight float64) float64 { return -weight / math.Log(u) }

// unit is uniform in (0, 1), never 0 or 1: 53 bits of the mix, and a half.
func unit(mixed uint64) float64 { return (float64(int64(mixed>>11)) + 0.5) / (1 << 53) }

// spread returns the node's part of mix, which is the same for all keys.
func (p point) spread() uint64 { return uint64(p) * 0x9e3779b97f4a7c15 }

// mix is the finalizer of MurmurHash3 over a key and the result of spread for a node.
func mix(key point, node uint64) uint64 {
	x := uint64(key) ^ node
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// first is rank for one owner if all weights are equal: then the highest mix has the highest score.
func first(key point, who *candidates, skip func(*member) bool) (top *member) {
	most := uint64(0)
	for i, at := range who.points {
		if x := mix(key, at)>>11 + 1; x > most && !skip(who.members[i]) {
			most, top = x, who.members[i]
		}
	}
	return top
}

// rank puts the members with the highest scores for key into top, the highest first, and returns
// how many there are. It omits members for which skip is true. It does not allocate.
//
// Since -ln u is at least 1-u, a score is at most weight/(1-u): members that cannot reach the last
// one in top even with that are omitted without a logarithm. Of fifty that are all but a handful.
func rank(top []*member, key point, who *candidates, skip func(*member) bool) int {
	var scores [maxOwners]float64
	top = top[:min(len(top), maxOwners)]
	if len(top) == 0 {
		return 0
	}
	if len(top) == 1 && who.alike {
		top[0] = first(key, who, skip)
		if top[0] == nil {
			return 0
		}
		return 1
	}
	n, least := 0, 0.0 // least: the score to beat; 0 until top is full
	weights := who.weights[:len(who.points)]
	for i, at := range who.points {
		u := unit(mix(key, at))
		if weights[i] <= least*(1-u) {
			continue
		}
		s := score(u, weights[i])
		if s <= least || skip(who.members[i]) {
			continue
		}
		j := min(n, len(top)-1)
		for ; j > 0 && scores[j-1] < s; j-- {
			scores[j], top[j] = scores[j-1], top[j-1]
		}
		scores[j], top[j] = s, who.members[i]
		n = min(n+1, len(top))
		if n == len(top) {
			least = scores[n-1]
		}
	}
	return n
}
