//go:build !linux

package listen

// sharePort fails: elsewhere SO_REUSEPORT is missing, or gives all connections to one of the
// processes that listen.
func sharePort(int) error { return errNotShared }
