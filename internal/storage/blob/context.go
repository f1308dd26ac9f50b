package blob

import "context"

type (
	patientKey     struct{}
	bookkeepingKey struct{}
)

// Patient returns a context for reads and listings that no viewer waits for. While a bucket's server is overloaded,
// they are retried for about a minute, as writes and deletions always are.
func Patient(ctx context.Context) context.Context { return context.WithValue(ctx, patientKey{}, true) }

// IsPatient reports whether ctx derives from [Patient].
func IsPatient(ctx context.Context) bool { return ctx.Value(patientKey{}) != nil }

// Bookkeeping returns a context for writes that may use the room which a [Disk] keeps free. It is for the
// records that have to be written before anything can be deleted.
func Bookkeeping(ctx context.Context) context.Context {
	return context.WithValue(ctx, bookkeepingKey{}, true)
}
