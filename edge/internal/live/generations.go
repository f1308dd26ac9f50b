package live

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

const (
	maxGenerations = 16_384 // channels whose generation is remembered
	maxOutdated    = 16     // keys of one channel that its next move evicts
)

// generations remembers the highest generation in which each channel of a fleet has sent a playlist. The directory
// may say so a moment later than a peer, and takes over when the channel has sent none for directory.MoveTime.
type generations struct {
	mu       sync.Mutex // guards channels and what is in it
	channels map[string]*generation
}

type generation struct {
	fleet    string
	number   uint64
	seen     time.Time
	outdated []string // keys of cached 404s and multivariant playlists, which the next generation may contradict
}

// generationOf returns the generation that a response names; 0: none.
func generationOf(resp *web.Response) uint64 {
	text := resp.Get(directory.GenerationField)
	if text == "" {
		return 0
	}
	n, _ := strconv.ParseUint(text, 10, 64) // nonsense counts as none
	return n
}

// accept reports whether a playlist of that generation may be served, and returns the keys that it makes outdated.
func (g *generations) accept(channel, fleet string, number uint64, now time.Time) (ok bool, outdated []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c := g.channels[channel]
	switch {
	case c == nil:
		if g.channels == nil || len(g.channels) >= maxGenerations {
			g.channels = map[string]*generation{} // the directory still knows
		}
		c = &generation{}
		g.channels[strings.Clone(channel)] = c
	case number < c.number && now.Sub(c.seen) < directory.MoveTime && (fleet == c.fleet || fleet == "" || c.fleet == ""):
		return false, nil
	case number != c.number:
		outdated, c.outdated = c.outdated, nil
	}
	c.number, c.seen = number, now
	if fleet != "" {
		c.fleet = fleet
	}
	return true, outdated
}

// evictAtMove notes a key whose response holds only for the present generation of its channel.
func (g *generations) evictAtMove(r *request.Target) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if c := g.channels[directory.Channel(r.Path)]; c != nil && len(r.Key) <= maxIDBytes && !slices.Contains(c.outdated, r.Key) {
		c.outdated = append(c.outdated[max(0, len(c.outdated)-maxOutdated+1):], strings.Clone(r.Key))
	}
}

// isOutdated reports whether resp is a playlist of a generation that its channel has left. While a channel moves, other
// edges serve its last playlist, so the directory counts against them only afterwards.
func (f *attempt) isOutdated(resp *web.Response) bool {
	if f.Playlists == nil || f.r.Class != cache.Playlist || resp.Status != http.StatusOK {
		return false
	}
	number, channel, now := generationOf(resp), directory.Channel(f.r.Path), time.Now()
	if number == 0 || channel == "" {
		return false
	}
	var at directory.Position
	if f.opts.Position != nil {
		at = f.opts.Position(f.r.Path)
	}
	if f.source == request.FromOrigin || number >= at.Generation || now.Sub(at.Moved) < directory.MoveTime {
		if ok, outdated := f.generations.accept(channel, at.Fleet, number, now); ok {
			for _, key := range outdated {
				f.opts.Cache.Evict(key)
			}
			return false
		}
	}
	f.metrics.playlists.WithLabelValues("outdated").Inc()
	return true
}

// fetch sends the request to the next stage. In place of a playlist of an earlier generation it asks the origins, and
// gives them a moment if their directory lags.
func (f *attempt) fetch(ctx context.Context, prior *cache.Object) (*web.Response, error) {
	start := time.Now()
	for {
		resp, err := f.fetchOnce(ctx, prior)
		if err != nil || !f.isOutdated(resp) {
			return resp, err
		}
		resp.Close()
		switch {
		case f.source != request.FromOrigin && !f.pastPeers:
			f.r.NoPeer, f.pastPeers = true, true
		case f.r.HasStale || time.Since(start) >= request.MaxPromptDelay:
			return nil, f.errUpstreamBehind(time.Since(start))
		case !backoff.Sleep(ctx, request.MaxPromptDelay/8):
			return nil, context.Cause(ctx)
		}
	}
}
