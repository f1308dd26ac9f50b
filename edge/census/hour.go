package census

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/internal/protocol/api"
)

const (
	// step is the time between two rounds of the keeper. They start at multiples of it, which are called slots.
	step      = 10 * time.Second
	slots     = int64(time.Hour / step)
	maxSeries = 10_000
	unknown   = -1
)

func slotOf(t time.Time) int64 { return t.Unix() / int64(step.Seconds()) }

// A count is the viewers of a channel on all edges; of the channel "", those of all channels.
type count struct {
	Channel string  `json:"c"`
	Viewers int     `json:"v"`
	Twice   float32 `json:"t,omitempty"` // the share of the time in the edges' own counts that another edge has counted too
}

// A lastHour is the counts of the last hour, in rings.
type lastHour struct {
	mu     sync.Mutex   // guards what follows
	known  [slots]int64 // the slot that each place has
	series map[string]*series
}

type series struct {
	viewers [slots]int32
	last    int64   // slot in which it had a count
	twice   float32 // in that slot
}

// record takes some of the counts of a slot. Of two keepers the higher count is the more complete.
func (h *lastHour) record(slot int64, counts []count) {
	if now := slotOf(time.Now()); slot < now-6 || slot > now+6 || slot < 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slot % slots
	if h.known[i] != slot {
		h.known[i] = slot
		maps.DeleteFunc(h.series, func(_ string, s *series) bool {
			s.viewers[i] = 0
			return s.last <= slot-slots
		})
	}
	for _, c := range counts {
		s := h.series[c.Channel]
		if s == nil {
			if c.Channel != "" && len(h.series) >= maxSeries || len(c.Channel) > maxChannel {
				continue
			}
			s = new(series)
			h.series[c.Channel] = s
		}
		s.viewers[i] = max(s.viewers[i], int32(min(max(c.Viewers, 0), math.MaxInt32)))
		s.last, s.twice = max(s.last, slot), min(max(c.Twice, 0), 1)
	}
}

// A span selects the hour of a channel that ends with a slot.
type span struct {
	Channel string `json:"channel"`
	End     int64  `json:"end"`
}

func (h *lastHour) read(q span) []int {
	h.mu.Lock()
	defer h.mu.Unlock()
	out, s := make([]int, slots), h.series[q.Channel]
	for i := range out {
		switch slot := q.End - slots + 1 + int64(i); {
		case slot <= 0 || h.known[slot%slots] != slot:
			out[i] = unknown
		case s != nil:
			out[i] = int(s.viewers[slot%slots])
		}
	}
	return out
}

// distinct returns the share of a channel's time that is left when each viewer's is counted once, as it was lately.
func (h *lastHour) distinct(channel string) float64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.series[channel]; s != nil && s.last >= slotOf(time.Now())-6 {
		return 1 - float64(s.twice)
	}
	return 1
}

// peaks returns the highest count of each title in a minute, and of "" that of all.
func (h *lastHour) peaks(start time.Time) map[string]int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	peaks := make(map[string]int64)
	for slot := max(slotOf(start), 0); slot < slotOf(start.Add(time.Minute)); slot++ {
		for name, s := range h.series {
			if n := int64(s.viewers[slot%slots]); h.known[slot%slots] == slot && n > peaks[name] && audience.CDNOf(name) == "" {
				peaks[name] = n
			}
		}
	}
	return peaks
}

// History returns the viewers of a channel in the last hour; "": of all channels. What this edge has missed, as
// before a restart, it requests from two others.
func (c *Census) History(ctx context.Context, channel string) api.ViewerHistory {
	q := span{channel, slotOf(time.Now())}
	counts := c.hour.read(q)
	if slices.Contains(counts[:slots-1], unknown) && len(channel) <= maxChannel {
		c.fillHistory(ctx, q, counts)
	}
	if counts[slots-1] == unknown { // its round is under way
		counts = counts[:slots-1]
	}
	first := q.End - slots + 1
	for len(counts) > 0 && counts[0] == unknown {
		counts, first = counts[1:], first+1
	}
	out := api.ViewerHistory{Step: api.Seconds(step), Start: time.Unix(first*int64(step.Seconds()), 0).UTC(), Viewers: make([]*int, len(counts))}
	for i := range counts {
		if counts[i] >= 0 {
			out.Viewers[i] = &counts[i]
		}
	}
	return out
}

func (c *Census) fillHistory(ctx context.Context, q span, counts []int) {
	peers := slices.SortedFunc(slices.Values(c.o.Peers()), func(a, b cluster.Peer) int { return strings.Compare(a.Name(), b.Name()) })
	if len(peers) > 2 { // an upgrade in either order restarts one of these last
		peers = []cluster.Peer{peers[0], peers[len(peers)-1]}
	}
	responses := make([]*response, len(peers))
	each(peers, func(i int, p cluster.Peer) { responses[i], _ = c.client.query(ctx, p, &request{History: &q}) }) // a gap stays a gap
	for _, a := range responses {
		if a != nil && len(a.History) == len(counts) {
			for i, n := range a.History {
				counts[i] = max(counts[i], n)
			}
		}
	}
}
