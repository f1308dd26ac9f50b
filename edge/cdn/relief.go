package cdn

import (
	"time"

	"weir/internal/protocol/threshold"
)

// Relieves reports whether the overflow will make room for a new viewer at a full edge. One whose segments cannot move
// has to fit until others have gone.
func (s *Set) Relieves(canMove bool, now time.Time) bool {
	if !s.HasRoom(now) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return canMove || s.control.expected(now, 0) < threshold.AdmitForOverflow
}
