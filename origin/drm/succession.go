package drm

import (
	"fmt"
	"slices"
	"time"
)

// announceAfter is how long after a change of secret edges learn of it. Every origin has changed by then, so none sends
// again what the edges drop.
const announceAfter = 2 * time.Second

// A Term is the time of one secret among those that have replaced each other.
type Term struct {
	ID     string
	Secret string    // "": it has ended, and is forgotten
	From   time.Time // channels have its keys for the dates from then on, and videos from then on
	Until  time.Time // when its keys stop working; zero for the last term
}

// SecretID returns the public name of a secret.
func SecretID(text string) string { return newSecret(text).id }

// A former is a secret that has been replaced.
type former struct {
	*secret       // without text once it has ended
	to      int64 // when its successor has taken over
	until   int64
}

// resolve returns the last of the secrets that have replaced the one with this text, or else that one.
func (f *SecretFile) resolve(text string) *secret {
	var terms []Term
	if f.Terms != nil {
		terms = f.Terms(text)
	}
	if len(terms) == 0 {
		return newSecret(text)
	}
	s := newSecret(terms[len(terms)-1].Secret)
	for i, t := range terms[:len(terms)-1] {
		s.formers = append(s.formers, former{&secret{text: t.Secret, id: t.ID}, terms[i+1].From.Unix(), t.Until.Unix()})
	}
	return s
}

// follows reports whether s is the secret with an ID, or has replaced it.
func (s *secret) follows(id string) bool {
	return s.id == id || slices.ContainsFunc(s.formers, func(f former) bool { return f.id == id })
}

func (f *former) counts(now int64) bool { return now < f.until && f.text != "" }

// at returns the secret that a date has now, and the date at which the next one takes over. When a former secret ends,
// its dates pass to its successor.
func (s *secret) at(date, now int64) (_ *secret, to int64) {
	for i := range s.formers {
		if f := &s.formers[i]; date < f.to && f.counts(now) {
			return f.secret, f.to
		}
	}
	return s, never
}

// counting returns the secrets whose keys work now, the newest first.
func (s *secret) counting(now int64) []*secret {
	all := []*secret{s}
	for _, f := range slices.Backward(s.formers) {
		if f.counts(now) {
			all = append(all, f.secret)
		}
	}
	return all
}

// Secret returns the secret that this origin makes keys with or is about to; "": it has none yet.
func (k *Keys) Secret() string {
	if _, s := k.current(); s != nil {
		return s.text
	}
	return ""
}

// NextChange returns the earliest time at which another secret may take over: no segment of a later date has been listed.
// The error says why titles would then have no key.
func (k *Keys) NextChange() (time.Time, error) {
	if n := k.vendor.failing(); n > 0 {
		return time.Time{}, fmt.Errorf("the key server (drm.key_server) has trouble with %d titles, and all would need new keys", n)
	}
	return time.Unix(k.soonest(), 0).Add(2 * tick), nil // Run has to see the new secret, and to fetch a vendor's keys
}

// Epoch returns a text that changes when the keys of media change that caches may have: when a secret takes over, and when
// a former one ends. It is "" as long as no secret was replaced.
func (k *Keys) Epoch() string {
	p, s := k.plan.Load(), k.secret.Load()
	if p == nil || s == nil || !p.Replaced && len(s.formers) == 0 {
		return ""
	}
	then := time.Now().Add(-announceAfter).Unix()
	inUse, _ := s.at(then, then)
	return fmt.Sprintf("%s.%d", inUse.id, len(s.counting(then)))
}
