package pair

import (
	"slices"
	"time"
)

// Two origins can have different channels under one name: one has begun it again after a removal, or has started with
// a foreign or restored store. [Standing.Since] tells such channels apart.

// Removed is the [Standing.State] of a channel that the operator has removed.
const Removed = "removed"

// Means reports whether the operator's decisions about s hold for the other origin's channel too. They do for the same
// channel. They also do for one that the running pair had under that name at the time, as when it began in a split.
// skew is the clock of s minus that of other.
func (s *Standing) Means(other *Standing, skew time.Duration) bool {
	if s.Since.Equal(other.Since) {
		return true
	}
	return !s.Stored && (s.State != Removed || s.StateAt.After(other.StateAt) && !other.Since.After(s.StateAt.Add(-skew)))
}

// GivesWay reports whether s is a removed channel, and the other origin has one of that name which the removal did not mean.
func (s *Standing) GivesWay(other *Standing, skew time.Duration) bool {
	exists := !other.Gone && other.State != Removed && (other.Next > 0 || len(other.Encoders) > 0)
	return s.State == Removed && exists && !s.Means(other, skew)
}

// newcomer returns 1 if this origin's store is new to the pair, and -1 if the peer's is: the other store has been in
// sync with others, but never with that one. It returns 0 if that holds for both or for neither.
func (l *Link) newcomer(r *report) int {
	return prefer(isNew(l.opts.Owners.ID, r.Peers), isNew(r.Store, l.opts.Owners.Peers()))
}

// isNew reports whether a store is new to one that has been in sync with the known ones.
func isNew(id string, known []string) bool {
	return id != "" && len(known) > 0 && !slices.Contains(known, id)
}

// notePeer remembers the peer's store, and those that the pair had before, once both origins have the same channels.
func (l *Link) notePeer(r *report) {
	if r.Store == "" || l.opts.Owners.Has(r.Store) {
		return
	}
	for name, c := range l.opts.Origin.Channels() {
		if s := c.Standing(time.Now()); s.Next > 0 && !s.Since.Equal(r.Channels[name].Since) && r.Channels[name].Next > 0 {
			return
		}
	}
	l.tasks.Go(func() { // the disk may hang
		if err := l.opts.Owners.AddPeers(append(slices.Clip(r.Peers), r.Store)...); err != nil {
			l.opts.Log.Warn("cannot note the other origin's store on disk (store.dir)", "error", err)
		}
	})
}
