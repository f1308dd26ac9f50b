package records

import (
	"context"
	"time"
)

// A Lease says that a process holds something, such as its name in a fleet or a job, for as long as it keeps renewing.
// Leases are no records: they change every second, and nodes keep no copy of them.
type Lease struct {
	Kind, Key string
	Holder    string // identifies a process
	Note      []byte // what the holder tells others; at most MaxValue bytes
	// For is how long the lease lasts from now. In a lease that was read it is what is left, and negative once the lease
	// has expired. Only the store's clock counts.
	For time.Duration
}

// Leases are the leases of a store that several machines share. All implementations pass the suite in package
// recordstest, and are safe for concurrent use.
type Leases interface {
	// Hold takes or renews a lease, unless another holder has it and it has not expired. It returns the holder afterwards.
	// With For 0 it gives the lease up and leaves its note.
	Hold(ctx context.Context, l Lease) (holder string, err error)
	// Leases returns the leases of a kind, expired ones too, ordered by key. With keys it returns only those.
	Leases(ctx context.Context, kind string, keys ...string) ([]Lease, error)
	// Drop deletes a lease if holder has it or it has expired.
	Drop(ctx context.Context, kind, key, holder string) error
}
