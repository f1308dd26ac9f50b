package guide

import (
	"time"

	"weir/internal/protocol/lineup"
)

// Above returns the times of the programmes that overlap [from, to), and whose rating is above an age. It reads no text.
func (c *Channel) Above(age int, from, to time.Time) (all lineup.Periods) {
	if c == nil {
		return nil
	}
	for _, slots := range [][]slot{overlapping(c.settled, from, to), c.others} {
		for _, s := range slots {
			if int(s.age) > age && s.end() > from.Unix() && s.begins().Before(to) {
				all = append(all, lineup.Period{Start: int64(s.start), End: s.end(), Age: int(s.age)})
			}
		}
	}
	for _, p := range c.below.Above(age, from, to) {
		if len(overlapping(c.settled, time.Unix(p.Start, 0), time.Unix(p.End, 0))) == 0 { // it fills a gap
			all = append(all, p)
		}
	}
	return all
}
