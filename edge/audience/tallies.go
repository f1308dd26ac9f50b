package audience

import (
	"time"

	"weir/edge/history"
)

// maxMinutes is how many wait for [Counter.TakeHistory].
const maxMinutes = 10

// tallies are the history that has not been taken, by the Unix second at which each minute starts.
type tallies map[int64]history.Tally

// add adds what a channel has sent and what was watched of it since the last count.
func (t tallies) add(ch *channel, c *Channel, at time.Time) {
	start := at.Truncate(time.Minute).Unix()
	if c.Bytes == ch.counted && c.Watched == ch.countedTime || t[start] == nil && len(t) == maxMinutes {
		return
	}
	if t[start] == nil {
		t[start] = history.Tally{}
	}
	for _, name := range []string{ch.name, history.AllTitles} {
		row := t[start].Title(name)
		row.Figures[history.Watched] += (c.Watched - ch.countedTime).Milliseconds()
		row.Figures[history.EdgeBytes] += c.Bytes - ch.counted
		for _, s := range c.Samples {
			row.Viewers.Add(s.ID, false)
		}
	}
}

// TakeHistory returns what has not been taken yet, by the Unix second at which each minute starts. That is the minutes
// that have ended, and for an edge that is stopping all up to now. It leaves the peaks to the caller.
func (c *Counter) TakeHistory(stopping bool) map[int64]history.Tally {
	if stopping {
		c.Count()
	}
	c.counting.Lock()
	defer c.counting.Unlock()
	taken := map[int64]history.Tally{}
	for start, t := range c.tallies {
		if stopping || start != time.Now().Truncate(time.Minute).Unix() {
			taken[start] = t
			delete(c.tallies, start)
		}
	}
	return taken
}
