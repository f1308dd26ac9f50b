package advice

import (
	"sync"
	"time"
)

// ExplainAfter is how long the origin waits at least for the missing files before it logs them:
// encoders send media before their playlists, or the other way round.
const ExplainAfter = 20 * time.Second

// EmptyPlaylists records the names of channels to which only playlists without segments are pushed.
// These create no channel.
type EmptyPlaylists struct {
	mu  sync.Mutex
	due map[string]time.Time // guarded by mu; when that is logged next
}

// maxEmptyPlaylists is how many of these names are remembered.
const maxEmptyPlaylists = 1000

// Note records such a playlist, and reports whether to log it now: ExplainAfter the first one, then
// once an hour.
func (h *EmptyPlaylists) Note(channel string, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, ok := h.due[channel]
	if ok && now.Before(at) {
		return false
	}
	if h.due == nil || !ok && len(h.due) >= maxEmptyPlaylists {
		h.due = map[string]time.Time{}
	}
	h.due[channel] = now.Add(time.Hour)
	if !ok {
		h.due[channel] = now.Add(ExplainAfter)
	}
	return ok
}
