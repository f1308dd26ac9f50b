package visits

import "slices"

// Newest keeps the newest of any number of sessions. It holds about twice as many as it returns.
type Newest[T any] struct {
	Most    int
	Compare func(a, b T) int // by when they began

	kept []T
}

// Add offers a session.
func (n *Newest[T]) Add(session T) {
	n.kept = append(n.kept, session)
	if len(n.kept) > 2*n.Most {
		n.trim()
	}
}

// List returns at most n.Most of the sessions, the newest first.
func (n *Newest[T]) List() []T {
	n.trim()
	return n.kept
}

func (n *Newest[T]) trim() {
	slices.SortFunc(n.kept, func(a, b T) int { return n.Compare(b, a) })
	n.kept = n.kept[:min(len(n.kept), n.Most)]
}
