package neighbours

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"weir/internal/protocol/viewerapi"
)

// These bound the memory and the time of a Learner.
const (
	maxViewings = 6_000_000
	maxNames    = 300_000 // of titles, which devices can make up
)

// These were tuned on the second-to-last titles of MovieLens 100K.
const (
	window   = 30  // two titles are watched together if so few places lie between them in a history
	halfway  = 5   // at this distance they count half
	backward = 0.6 // what was watched before a title counts less than what followed it
	contrast = 1.5 // the power by which a weight falls with the score
	fewVotes = 20  // added to a title's households, so that a rare one does not win by chance
	modest   = 20  // a household with more titles than these has a lighter vote for each
)

// A Learner makes a [Table] of the households that it is given. The zero value is ready for use.
type Learner struct {
	numbers    map[name]int32
	titles     []title
	viewings   []viewing // history after history, each with the latest title first
	histories  []history
	households []household
}

type name struct{ kind, name string }

type title struct {
	name
	household, history int32 // the last ones that had it, counted from 1
}

type viewing struct{ title, history int32 }

type history struct{ start, end, household int32 } // the first two are positions among the viewings

type household struct{ titles int32 }

// IsFull reports whether further households would exceed the Learner's bounds.
func (l *Learner) IsFull() bool { return len(l.viewings) >= maxViewings }

// Households returns how many of those that were added have watched something.
func (l *Learner) Households() int { return len(l.households) }

// Add takes the histories of the profiles of one household. Each has the latest item first.
func (l *Learner) Add(histories ...[]viewerapi.MemoryItem) {
	var h household
	for _, items := range histories {
		start := len(l.viewings)
		for i := range items {
			l.addViewing(&items[i], &h)
		}
		if len(l.viewings) > start {
			l.histories = append(l.histories, history{int32(start), int32(len(l.viewings)), int32(len(l.households))})
		}
	}
	if h.titles > 0 {
		l.households = append(l.households, h)
	}
}

func (l *Learner) addViewing(item *viewerapi.MemoryItem, h *household) {
	kind, text, ok := workOf(item)
	if !ok {
		return
	}
	number, ok := l.numberOf(name{kind, text})
	if !ok {
		return
	}
	t, history, household := &l.titles[number], int32(len(l.histories)), int32(len(l.households))
	if t.history == history+1 { // an earlier episode
		return
	}
	t.history = history + 1
	l.viewings = append(l.viewings, viewing{number, history})
	if t.household != household+1 {
		t.household = household + 1
		h.titles++
	}
}

// numberOf reports false for a new title if there is no room for it.
func (l *Learner) numberOf(n name) (int32, bool) {
	number, isKnown := l.numbers[n]
	if isKnown || len(l.titles) == maxNames {
		return number, isKnown
	}
	if l.numbers == nil {
		l.numbers = map[name]int32{}
	}
	l.numbers[n] = int32(len(l.titles))
	l.titles = append(l.titles, title{name: n})
	return l.numbers[n], true
}

// Table returns what the households have in common. It calls pause between small steps of the work, and returns its error.
func (l *Learner) Table(pause func() error) (*Table, error) {
	c := l.newCounter()
	t, sum := &Table{}, sha256.New()
	for _, number := range c.chosen {
		if err := pause(); err != nil {
			return nil, err
		}
		id, list := l.titles[number].kind+"/"+l.titles[number].name.name, c.neighboursOf(number)
		t.Titles, t.Lists = append(t.Titles, id), append(t.Lists, list)
		fmt.Fprintf(sum, "%q%x", id, list)
	}
	t.Version = fmt.Sprintf("%.12x", sum.Sum(nil))
	return t, nil
}

// A counter counts the votes for the neighbours of one title after the other, so it needs no matrix of all pairs.
type counter struct {
	*Learner
	chosen    []int32   // the titles of the table
	audiences []int32   // how many households with a vote have each title
	positions []int32   // of each title in the table; -1: it is not there
	seen      [][]int32 // where each title is among the viewings
	weights   []float32 // of each household's votes
	tallies   []tally   // by position in the table
	voted     []int32   // the positions whose tallies are in use
}

type tally struct {
	score      float32
	households int32
	last       int32 // the household that has voted last
}

func (l *Learner) newCounter() *counter {
	c := &counter{Learner: l, positions: make([]int32, len(l.titles)), seen: make([][]int32, len(l.titles))}
	for _, h := range l.households {
		c.weights = append(c.weights, h.weight(len(l.titles)))
	}
	c.countAudiences()
	for number, audience := range c.audiences {
		c.positions[number] = -1
		if audience >= MinHouseholds {
			c.chosen = append(c.chosen, int32(number))
		}
	}
	slices.SortFunc(c.chosen, func(a, b int32) int {
		x, y := &l.titles[a], &l.titles[b]
		return cmp.Or(cmp.Compare(c.audiences[b], c.audiences[a]), strings.Compare(x.name.name, y.name.name), strings.Compare(x.kind, y.kind))
	})
	c.chosen = c.chosen[:min(len(c.chosen), maxTitles)]
	for position, number := range c.chosen {
		c.positions[number] = int32(position)
		c.seen[number] = make([]int32, 0, c.audiences[number])
	}
	for at, v := range l.viewings {
		if c.positions[v.title] >= 0 {
			c.seen[v.title] = append(c.seen[v.title], int32(at))
		}
	}
	c.tallies = make([]tally, len(c.chosen))
	return c
}

func (c *counter) countAudiences() {
	c.audiences = make([]int32, len(c.titles))
	last := make([]int32, len(c.titles)) // the household that had each, counted from 1
	for _, v := range c.viewings {
		if h := c.histories[v.history].household; c.weights[h] > 0 && last[v.title] != h+1 {
			last[v.title] = h + 1
			c.audiences[v.title]++
		}
	}
}

// weight returns that of a household's votes. One that watches nearly all titles has no taste, and no vote.
func (h household) weight(allTitles int) float32 {
	if h.titles > modest && int(h.titles) > allTitles*9/10 {
		return 0
	}
	return float32(math.Sqrt(modest / float64(max(h.titles, modest))))
}

// neighboursOf returns the list of a title.
func (c *counter) neighboursOf(number int32) (list []byte) {
	for _, at := range c.seen[number] {
		h := c.histories[c.viewings[at].history]
		weight := c.weights[h.household]
		for distance := int32(1); distance <= window && weight > 0; distance++ {
			vote := weight * halfway / float32(halfway+distance)
			if at-distance >= h.start {
				c.vote(at-distance, h.household, vote)
			}
			if at+distance < h.end {
				c.vote(at+distance, h.household, vote*backward)
			}
		}
	}
	best := c.closest()
	for _, n := range best {
		list = binary.BigEndian.AppendUint16(list, uint16(n.position))
		list = append(list, byte(math.Ceil(maxWeight*math.Pow(n.score/best[0].score, contrast))))
	}
	return list
}

// vote counts a viewing, unless another profile of its household has voted for that title. A household's viewings follow
// each other.
func (c *counter) vote(at, household int32, weight float32) {
	position := c.positions[c.viewings[at].title]
	if position < 0 {
		return
	}
	t := &c.tallies[position]
	switch {
	case t.households == 0:
		c.voted = append(c.voted, position)
	case t.last == household:
		return
	}
	*t = tally{t.score + weight, t.households + 1, household}
}

type neighbour struct {
	position int32
	score    float64
}

// closest returns the winners of the votes, and clears those. What everybody watches needs more of them.
func (c *counter) closest() (all []neighbour) {
	for _, position := range c.voted {
		if t := c.tallies[position]; t.households >= MinHouseholds {
			audience := c.audiences[c.chosen[position]]
			all = append(all, neighbour{position, float64(t.score) / math.Sqrt(float64(audience+fewVotes))})
		}
		c.tallies[position] = tally{}
	}
	c.voted = c.voted[:0]
	slices.SortFunc(all, func(a, b neighbour) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.position, b.position))
	})
	return all[:min(len(all), maxNeighbours)]
}
