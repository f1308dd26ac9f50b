package originnode

import "fmt"

// A late refers to a part that is made after the part that calls it, because each of them needs the other. The assembly
// binds it before the node runs, so it needs no lock.
type late[T any] struct{ part *T }

func (l *late[T]) bind(part *T) { l.part = part }

// get returns the part. A constructor must not call it.
func (l *late[T]) get() *T {
	if l.part == nil {
		panic(fmt.Sprintf("BUG: %T is used before it is made", l.part))
	}
	return l.part
}
