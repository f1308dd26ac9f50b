package cluster

// A slowLock is a mutex whose holder may wait for the network. It is a channel with room for one, since a fake clock stands
// still while a goroutine waits for a [sync.Mutex].
type slowLock chan struct{}

func (l slowLock) Lock()   { l <- struct{}{} }
func (l slowLock) Unlock() { <-l }

func (l slowLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}
