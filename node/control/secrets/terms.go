package secrets

import (
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/drm"
)

// A term is the time of one secret.
type term struct {
	id, text    string    // without text once it has ended
	from, until time.Time // zero: it is the first; it is the last
}

// A succession is the secrets that have replaced each other.
type succession struct {
	terms        []term // the oldest first; at least one
	offers       []term
	replacements []replacement // of both
}

// related returns the replacements that lead to a secret or from it, in their order, and the secrets that they name by their
// IDs. Each adds one secret, so none leads back to an earlier one.
func related(all []replacement, id, text string) (_ []replacement, texts map[string]string) {
	texts = map[string]string{id: text}
	taken := make([]bool, len(all))
	first := len(all)
	addLater := func() {
		for i, r := range all {
			if _, known := texts[r.New]; known {
				continue
			}
			if later := r.open(r.Forward, texts[r.Old], r.New); later != "" {
				texts[r.New] = later
				taken[i], first = true, min(first, i)
			}
		}
	}
	addLater()
	for i, r := range slices.Backward(all[:first]) {
		if _, known := texts[r.Old]; !known && r.New == id {
			texts[r.Old] = r.open(r.Backward, texts[id], r.Old)
			taken[i], id = true, r.Old
		}
	}
	addLater() // an earlier secret may have been replaced twice
	var found []replacement
	for i, r := range all {
		if taken[i] {
			found = append(found, r)
		}
	}
	return found, texts
}

// succession returns the one that a secret belongs to, be it an earlier or a later one than is in use.
func (l *Ledger) succession(kind, text string, now time.Time) (s succession) {
	id := idOf(kind, text)
	all := slices.DeleteFunc(slices.Clone(l.list()), func(r replacement) bool { return r.Kind != kind || !r.decided() && r.over(now) })
	all, texts := related(all, id, text)
	s.replacements = all
	for _, r := range all {
		if !r.decided() {
			s.offers = append(s.offers, term{id: r.New, text: texts[r.New]})
			continue
		}
		if len(s.terms) == 0 {
			s.terms = []term{{id: r.Old, text: texts[r.Old]}}
		}
		// Two operators may have replaced one secret at once. The later replacement then follows the earlier.
		s.terms[len(s.terms)-1].until = r.Until
		s.terms = append(s.terms, term{id: r.New, text: texts[r.New], from: r.From})
	}
	if len(s.terms) == 0 {
		s.terms = []term{{id: id, text: text}}
	}
	for i := len(s.terms) - 3; i >= 0; i-- { // no secret outlasts its successor
		if next := s.terms[i+1].until; next.Before(s.terms[i].until) {
			s.terms[i].until = next
		}
	}
	return s
}

// counting returns the secrets that count at a time, the one in use first. There is at least one.
func (s succession) counting(now time.Time) []term {
	all := slices.DeleteFunc(slices.Clone(s.terms), func(t term) bool { return t.text == "" || !t.until.IsZero() && !now.Before(t.until) })
	slices.Reverse(all)
	inUse := slices.IndexFunc(all, func(t term) bool { return !now.Before(t.from) })
	if inUse > 0 {
		all[0], all[inUse] = all[inUse], all[0]
	}
	return append(all, s.offers...)
}

// Counting returns the texts of the secrets that count now in the place of one, the one in use first.
func (l *Ledger) Counting(kind, text string) (all []string) {
	now := time.Now()
	for _, t := range l.succession(kind, text, now).counting(now) {
		all = append(all, t.text)
	}
	return all
}

func (l *Ledger) inUse(kind, text string) string {
	if text == "" {
		return ""
	}
	return l.Counting(kind, text)[0]
}

// ContentTerms is [drm.SecretFile.Terms].
func (l *Ledger) ContentTerms(text string) (all []drm.Term) {
	for _, t := range l.succession(api.SecretContent, text, time.Now()).terms {
		all = append(all, drm.Term{ID: t.id, Secret: t.text, From: t.from, Until: t.until})
	}
	return all
}

// end returns when the secret with an ID stops counting, which is no later than its successors do; zero: it is not replaced.
func (l *Ledger) end(kind, id string) (end time.Time) {
	for _, r := range l.list() {
		if r.Kind != kind || r.Old != id || !r.decided() {
			continue
		}
		id = r.New
		if end.IsZero() || r.Until.Before(end) {
			end = r.Until
		}
	}
	return end
}

// EndOfLink returns when a link stops working because its key was replaced; zero: it was not. keyID is the [KeyID] of that
// key. Earlier releases have not noted it, so for "" the time at which the link was made decides.
func (l *Ledger) EndOfLink(keyID string, made time.Time) time.Time {
	for _, r := range l.list() {
		if keyID == "" && r.Kind == api.SecretLinks && made.Before(r.From) {
			keyID = r.Old
		}
	}
	return l.end(api.SecretLinks, keyID)
}

// formers returns how many secrets of a kind still count whose successors have taken over.
func (l *Ledger) formers(kind string, now time.Time) (n int) {
	for _, r := range l.list() {
		if r.Kind == kind && r.decided() && !now.Before(r.From) && now.Before(l.end(kind, r.Old)) {
			n++
		}
	}
	return n
}
