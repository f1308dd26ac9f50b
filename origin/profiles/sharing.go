package profiles

import "time"

// inStepFor is for how long an origin counts as having its peer's changes, after it has pulled the last of them.
const inStepFor = 3 * time.Second

// A step says when the origin last had all that its peer had.
type step struct {
	peer string // its run
	at   time.Time
}

// storeName returns what all origins that have the same profiles say of their store, or "" if there is no such origin.
// Edges spread their calls over those. The origins of a split pair, or of one that is catching up, share no name.
func (s *Server) storeName() string {
	if s.o.Fleet != nil {
		return s.o.Fleet()
	}
	last := s.step.Load()
	if last == nil || time.Since(last.at) > inStepFor {
		return ""
	}
	return min(s.run, last.peer) + max(s.run, last.peer)
}

// noteStep notes that the origin has merged a page of its peer. Only the last page names the peer.
func (s *Server) noteStep(peer string) {
	if peer != "" {
		s.step.Store(&step{peer, time.Now()})
	}
}
