package media

import "context"

// InternalField marks an internal request on the link of a pair or a fleet. No listener for viewers reads it.
const InternalField = "Weir-Internal"

type internalKey struct{}

// Internal returns the context for an origin's own requests to a handler for viewers. They receive clear media.
func Internal(ctx context.Context) context.Context {
	return context.WithValue(ctx, internalKey{}, true)
}

// IsInternal reports whether a context comes from [Internal].
func IsInternal(ctx context.Context) bool { return ctx.Value(internalKey{}) != nil }
