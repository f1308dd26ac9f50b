package partition

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/origin/subscribers"
)

const customer = `{"password": "pw", "expires": "2030-01-31", "streams": 1}`

// afterARestore has the only origin lose a renewal, a removal, a new customer and their package.
func afterARestore(s *service) {
	s.put(0, "ann", customer)
	s.put(0, "gone", customer)
	backup := s.backUp(0)
	s.put(0, "ann", `{"expires": "2037-01-31"}`)
	_, _, err := s.at(0).Packages.Set(s.Context(), "final", api.PackageRequest{Channels: []string{"sport"}})
	s.ok(err)
	s.put(0, "today", `{"password": "pw", "expires": "2031-01-31", "packages": ["final"]}`)
	_, err = s.at(0).Accounts.Remove(s.Context(), "gone", "")
	s.ok(err)
	s.settle()
	s.start(0, backup)
	s.startEdge()
}

func TestCustomersPlayOnAfterARestoreAndAreTakenBack(t *testing.T) {
	inService(t, func(s *service) {
		afterARestore(s)
		link := s.login("today", "pw").Code
		s.reach(0)
		s.admits("ann:2037,1 today:2031,0 gone:-", "ann", "today", "gone")
		s.keeps(0, 4)

		s.edgeFile += "-new"
		s.startEdge()
		s.admits("ann:2037,1 today:2031,0 gone:-", "ann", "today", "gone")

		_, err := s.at(0).Offers.TakeBack(s.Context(), nil)
		s.ok(err)
		s.keeps(0, 0)
		s.start(0, s.backUp(0))
		s.reach(0)
		s.admits("ann:2037,1 today:2031,0 gone:-", "ann", "today", "gone")
		today, err := s.at(0).Accounts.Get(s.Context(), "today")
		if _, missing := s.at(0).Packages.Get(s.Context(), "final"); err != nil || missing != nil || !strings.HasSuffix(today.Link, link) {
			s.Errorf("%+v, %v, %v", today, err, missing)
		}
	})
}

// The operator has restored on purpose. An edge that was off then does not bring the changes back.
func TestWhatIsDiscardedStaysAway(t *testing.T) {
	inService(t, func(s *service) {
		afterARestore(s)
		s.reach(0)
		s.reach(-1)
		_, err := s.at(0).Offers.Discard(s.Context(), nil)
		s.ok(err)
		s.start(0, s.backUp(0))
		s.reach(0)
		s.admits("ann:2030,1 today:- gone:2030,1", "ann", "today", "gone")
		s.keeps(0, 0)
	})
}

// The billing system reaches the restored origin before or after the edge does.
func TestAnEditAtARestoredOriginUndoesNothing(t *testing.T) {
	for _, first := range []int{-1, 0} {
		inService(t, func(s *service) {
			afterARestore(s)
			s.reach(first)
			s.put(0, "ann", `{"streams": 3}`)
			s.reach(0)
			s.admits("ann:2037,3", "ann")
		})
	}
}

// The second origin was off, and is started when the first has failed. The first returns with the notes that edges lack.
func TestAStaleOriginLosesNobodyAndItsPeerEndsTheWarning(t *testing.T) {
	inService(t, func(s *service) {
		s.put(0, "ann", customer)
		s.meet()
		s.put(1, "ann", `{"streams": 2}`)
		s.put(0, "ann", `{"expires": "2037-01-31"}`)
		s.put(0, "newer", `{"password": "pw", "expires": "2031-01-31", "note": "paid"}`)
		s.put(1, "fresh", customer)
		s.reach(1)
		s.admits("ann:2037,2 newer:2031,0 fresh:2030,1", "ann", "newer", "fresh")
		s.keeps(1, 2)

		s.meet()
		s.keeps(0, 0)
		s.keeps(1, 0)
		newer, err := s.at(1).Accounts.Get(s.Context(), "newer")
		if conflicts, _ := records.Conflicts(s.Context(), s.at(1).db); err != nil || newer.Note != "paid" || len(conflicts) > 0 {
			s.Errorf("%+v, %v, %v", newer, conflicts, err)
		}
	})
}

// The backup is from before a large import. A customer who pays now does not wait until the edge has given all of that back.
func TestANewCustomerPlaysWhileTheEdgeGivesManyBack(t *testing.T) {
	const many = 4000
	inService(t, func(s *service) {
		s.put(0, "ann", customer)
		backup := s.backUp(0)
		sheet := []byte("name,password\n")
		for i := range many {
			sheet = fmt.Appendf(sheet, "%s%d,pw\n", strings.Repeat("fan", 40), i)
		}
		_, err := s.at(0).Bulk.Import(s.Context(), sheet, subscribers.ImportOptions{})
		s.ok(err)
		s.settle()
		s.start(0, backup)
		s.slow.Store(true)
		s.reach(0)

		s.ok(s.try(0, "fresh", customer))
		time.Sleep(2 * time.Second)
		s.admits("fresh:2030,1", "fresh")
		if _, kept, err := s.at(0).Offers.Kept(s.Context(), 0); err != nil || kept == 0 || kept == many {
			s.Errorf("the edge is not halfway, with %d: %v", kept, err)
		}
		time.Sleep(time.Minute)
		s.keeps(0, many)
	})
}

// An edge was off while a customer was removed, and while the origin restarted.
func TestARemovalReachesAnEdgeThatWasAway(t *testing.T) {
	inService(t, func(s *service) {
		s.put(0, "ann", customer)
		s.put(0, "bob", customer)
		s.reach(-1)
		_, err := s.at(0).Accounts.Remove(s.Context(), "ann", "")
		s.ok(err)
		s.put(0, "bob", `{"streams": 2}`)
		s.start(0, s.backUp(0))
		s.reach(0)
		s.admits("ann:- bob:2030,2", "ann", "bob")
		s.keeps(0, 0)
	})
}

// A change is one that an origin has acknowledged. Each value is used once. Without a field it is a removal.
type change struct {
	name, field string
	value       int
}

// The origins take edits apart and together, the edge goes from one to the other, and one origin is restored from an old
// backup. Only what no other machine had can be lost by that, so the edge reads it first.
func TestNoAcknowledgedChangeVanishesUnreported(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inService(t, func(s *service) { s.playAtRandom(seed) }) })
	}
}

func (s *service) playAtRandom(seed uint64) {
	names := []string{"ann", "bob", "cid"}
	random := rand.New(rand.NewPCG(seed, 93))
	for _, name := range names {
		s.put(0, name, `{"password": "pw"}`)
	}
	s.meet()
	victim := random.IntN(2)
	backup, restoreAt := s.backUp(victim), 10+random.IntN(20)
	var history []change
	var story []string
	for step := 1; step <= 30; step++ {
		i, c := random.IntN(2), change{names[random.IntN(3)], fields()[random.IntN(3)], step}
		if c.field == "max_bitrate" {
			c.value *= 100_000
		}
		time.Sleep(time.Second) // the edge makes its offers
		found, missing := s.at(i).Accounts.Get(s.Context(), c.name)
		switch op := random.IntN(20); {
		case step == restoreAt:
			s.reach(victim)
			s.start(victim, backup)
			story = append(story, fmt.Sprint("restore ", victim))
		case op < 2:
			s.meet()
			story = append(story, "meet")
		case op < 6:
			s.reach(i)
			story = append(story, fmt.Sprint("reach ", i))
		case op == 6:
			s.startEdge()
			story = append(story, "edge")
		case missing != nil:
		case op == 7:
			s.settle()
			_, err := s.at(i).Accounts.Remove(s.Context(), c.name, "")
			s.ok(err)
			history = append(history, change{name: c.name})
			story = append(story, fmt.Sprint("remove ", i, c.name))
		default:
			stored, err := s.at(i).db.Get(s.Context(), "subscriber", c.name)
			s.ok(err)
			s.ok(s.try(i, c.name, fmt.Sprintf(`{%q: %d}`, c.field, c.value)))
			history = append(append(history, takenBack(stored.Value, found)...), c)
			story = append(story, fmt.Sprint(i, c))
		}
	}
	s.meet()
	s.reach(random.IntN(2))
	s.meet()
	s.settle()
	s.holds(history)
	if s.Failed() {
		s.Log(strings.Join(story, "; "))
	}
}

// takenBack returns what an edit stores beside its own field, if only the edge had the subscriber like that.
func takenBack(stored []byte, shown api.Subscriber) (all []change) {
	text, _ := json.Marshal(shown)
	for _, field := range fields() {
		if fieldOf(text, field) != fieldOf(stored, field) {
			all = append(all, change{shown.Name, field, fieldOf(text, field)})
		}
	}
	return all
}

func fields() []string { return []string{"streams", "max_height", "max_bitrate"} }

// holds checks that all three machines have the last change of each field, unless a conflict keeps it.
func (s *service) holds(history []change) {
	conflicts, err := records.Conflicts(s.Context(), s.at(0).db)
	s.ok(err)
	for i, c := range history {
		replaces := func(later change) bool { return later.name == c.name && later.field == c.field }
		removes := func(other change) bool { return other == change{name: c.name} }
		reports := func(lost records.Conflict) bool {
			return lost.Lost.Key == c.name && (c.field == "" && lost.Lost.Value == nil || fieldOf(lost.Lost.Value, c.field) == c.value && c.field != "")
		}
		if slices.ContainsFunc(history[i+1:], replaces) || c.field != "" && slices.ContainsFunc(history, removes) || slices.ContainsFunc(conflicts, reports) {
			continue
		}
		for machine, got := range s.valuesOf(c) {
			if c.field == "" && got != -1 || c.field != "" && got != c.value {
				s.Errorf("%v is %d on machine %d", c, got, machine)
			}
		}
	}
}

// valuesOf returns a field on both origins and on the edge; -1: the subscriber is gone.
func (s *service) valuesOf(c change) [3]int {
	all := [...]int{-1, -1, -1}
	for i := range 2 {
		if found, err := s.at(i).Accounts.Get(s.Context(), c.name); err == nil {
			text, _ := json.Marshal(found)
			all[i] = fieldOf(text, c.field)
		}
	}
	if a := s.login(c.name, "pw"); a != nil {
		all[2] = map[string]int{"streams": a.Streams, "max_height": a.MaxHeight, "max_bitrate": int(a.MaxBitrate)}[c.field]
	}
	return all
}

func fieldOf(value []byte, field string) int {
	var fields map[string]any
	_ = json.Unmarshal(value, &fields) // a removal has none
	number, _ := fields[field].(float64)
	return int(number)
}
