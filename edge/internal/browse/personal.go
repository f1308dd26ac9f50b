package browse

import (
	"context"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/viewerapi"
)

const (
	maxSeeds = 10   // the latest works of a history, which choose those for the viewer
	fading   = 0.75 // each counts so much of the one after it

	maxBecause    = 2
	becauseLength = 12

	// traitsWeight is the score of a work that has all traits of another. The closest neighbour has 1.
	traitsWeight = 0.3
	perTrait     = 60 // of the newest works are scored, which bounds the work for a genre with thousands

	// One place of "For you" is for a title that is too new to have neighbours.
	newcomerPlace = 4
	newFor        = 30 * 24 * time.Hour
	newcomers     = 30 // of the newest titles are considered

	maxUsual = 6
	// The time on a channel counts half after halfLife. ui/src/player/memory has the same value.
	halfLife  = 14 * 24 * time.Hour
	leastStay = 60   // seconds that a channel has for being in the history at all
	leastPart = 0.05 // of the first channel's time, below which a viewer has only zapped through
)

// personalHome makes the rows for the history in a request. They are sent once, so they are neither kept nor compressed,
// which would double the work.
func (s *Server) personalHome(ctx context.Context, v *view, q query) (*document, error) {
	visits, err := parseVisits(q.Get("channels"))
	if err != nil {
		return nil, err
	}
	if !s.opts.Service().History {
		q, visits = query{}, nil
	}
	table, k, err := s.kinshipOf(ctx, v.index)
	if err != nil {
		return nil, err
	}
	return inTurn(ctx, s.turns, func() (*document, error) {
		r := &recommender{view: v, kinship: k, table: table, without: newScores(len(v.slots))}
		defer r.without.release()
		chosen := r.rowsFor(q)
		chosen.channels = r.usualChannels(visits)
		return &document{plain: r.encode(chosen)}, nil
	})
}

// A recommender chooses titles for one viewer.
type recommender struct {
	*view
	*kinship
	table   *neighbours.Table
	without *scores // what they have watched, begun or dismissed
}

func (r *recommender) rowsFor(q query) (chosen rows) {
	var seeds []int32
	for slot := range r.slotsIn(q.Get("watched")) {
		// An adult seed would show in the rows that it chooses.
		if len(seeds) < maxSeeds && r.takes(slot) && !isChannel(r.slots[slot]) {
			seeds = append(seeds, slot)
		}
		r.without.add(slot, 1)
	}
	for slot := range r.slotsIn(q.Get("without")) {
		r.without.add(slot, 1)
	}
	all, one := newScores(len(r.slots)), newScores(len(r.slots))
	defer all.release()
	defer one.release()
	weight := float32(1)
	for _, seed := range seeds {
		one.clear()
		r.scoreNeighbours(seed, one)
		if len(one.used) < becauseLength {
			r.scoreTraits(seed, one)
		}
		if len(chosen.because) < maxBecause && len(one.used) > 0 && !r.isAdult[seed] {
			chosen.because = append(chosen.because, becauseRow{seed, one.best(becauseLength)})
		}
		all.addAll(one, weight)
		weight *= fading
	}
	chosen.forYou = r.withNewcomer(all.best(viewerapi.RowLength), seeds)
	return chosen
}

// slotsIn yields the slots of the titles in a list of IDs, and for an episode that of its series. An episode that the
// viewer may not watch is like one that does not exist.
func (r *recommender) slotsIn(ids string) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for text := range strings.SplitSeq(ids, ",") {
			slot, exists := r.slotOf[parseID(text)]
			if exists && r.listed[slot] && !yield(r.workOf[slot]) {
				return
			}
		}
	}
}

// takes reports whether a work may be in the viewer's rows.
func (r *recommender) takes(slot int32) bool {
	return r.listed[slot] && r.isAdult[slot] == r.onlyAdult && r.without.bySlot[slot] == 0
}

func (r *recommender) scoreNeighbours(seed int32, to *scores) {
	if r.learnedAt[seed] == 0 {
		return
	}
	for position, weight := range r.table.Of(int(r.learnedAt[seed] - 1)) {
		if slot := r.learned[position]; slot != noSlot && r.takes(slot) {
			to.add(slot, weight)
		}
	}
}

func (r *recommender) scoreTraits(seed int32, to *scores) {
	var total float64
	families := make([]*family, 0, 16)
	for _, t := range r.slots[seed].traits {
		f := r.familyOf(t.traitID)
		families, total = append(families, f), total+f.rarity
	}
	for _, f := range families {
		weight, room := float32(traitsWeight*f.rarity/total), perTrait
		for i := 0; i < len(f.slots) && room > 0; i++ {
			if r.takes(f.slots[i]) {
				to.add(f.slots[i], weight)
				room--
			}
		}
	}
}

// withNewcomer gives one place of a full row to the new work that is most like the latest seeds. It could never gain
// neighbours if only those were recommended.
func (r *recommender) withNewcomer(row, seeds []int32) []int32 {
	if len(row) < viewerapi.RowLength {
		return row
	}
	best := top[int32]{limit: 1}
	for _, w := range first(r.worksByDate, newcomers) {
		if w.entry.Added < r.now-int64(newFor.Seconds()) {
			break
		}
		if r.learnedAt[w.slot] > 0 || !r.takes(int32(w.slot)) {
			continue
		}
		if score := r.likeness(w, first(seeds, 3)); score > 0 {
			best.add(int32(w.slot), score)
		}
	}
	if len(best.values) == 0 || slices.Contains(row, best.values[0]) {
		return row
	}
	return slices.Insert(row[:len(row)-1], newcomerPlace, best.values[0])
}

// likeness returns the weight of the traits that a work shares with seeds.
func (r *recommender) likeness(work *item, seeds []int32) (sum float64) {
	for _, seed := range seeds {
		for _, t := range r.slots[seed].traits {
			if work.has(t.traitID) {
				sum += r.familyOf(t.traitID).rarity
			}
		}
	}
	return sum
}

// A visit is a channel in a history.
type visit struct {
	name        string
	seconds, at float64 // the latter in Unix milliseconds
}

func parseVisits(list string) (all []visit, _ error) {
	for text := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		name, numbers, _ := strings.Cut(text, ":")
		duration, changed, _ := strings.Cut(numbers, ":")
		seconds, errSeconds := strconv.ParseFloat(duration, 64)
		at, errAt := strconv.ParseUint(changed, 10, 63)
		if errSeconds != nil || errAt != nil || !(seconds >= 0 && seconds < math.MaxFloat32) {
			return nil, badRequest("channels: %.40q is not a name, seconds and Unix milliseconds, with colons between them", text)
		}
		all = append(all, visit{name, seconds, float64(at)})
	}
	return all, nil
}

// usualChannels returns those on which a viewer has lately spent the most time.
func (r *recommender) usualChannels(visits []visit) []int32 {
	usual := top[int32]{limit: maxUsual}
	for _, v := range visits {
		age := max(0, float64(r.now)-v.at/1000)
		seconds := (v.seconds + leastStay) * math.Exp2(-age/halfLife.Seconds())
		if !usual.takes(seconds) {
			continue
		}
		slot, exists := r.slotOf[id{viewerapi.Live, v.name}]
		if exists && r.listed[slot] && r.isOnAir(r.slots[slot]) && r.suitsHome(r.slots[slot]) && !slices.Contains(usual.values, slot) {
			usual.add(slot, seconds)
		}
	}
	if rare := slices.IndexFunc(usual.scores, func(seconds float64) bool { return seconds < leastPart*usual.scores[0] }); rare > 0 {
		return usual.values[:rare]
	}
	return usual.values
}
