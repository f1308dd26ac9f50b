package pair

import (
	"context"

	"weir/internal/web"
)

// Shared is a collection that both origins have, such as the assets. Either origin may change it, also during a
// split. Each origin pulls from the other whenever the other's digest changes.
type Shared interface {
	// Name is the same on both origins, and is a plural such as "assets": warnings use it.
	Name() string
	// Digest changes whenever the collection does. It is called several times a second and must not block.
	Digest() string
	// Pull merges the other origin's collection into this one; peer is that collection's handler. Calls do not
	// overlap, and one that fails is repeated.
	Pull(ctx context.Context, peer web.Handler) error
	// Handler answers the GET requests of the other origin's Pull.
	web.Handler
}
