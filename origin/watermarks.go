package origin

import (
	"slices"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/output/twins"
)

// MarkedChannels returns the sorted names of the channels whose newest segments have a watermark.
func (o *Origin) MarkedChannels() (names []string) {
	for name, c := range *o.channels.Load() {
		if c.in.State() == StateLive && isMarked(c.pub.View) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func isMarked(c *live.Channel) bool {
	for _, r := range c.Renditions() {
		if s := r.Live.Latest(); !s.Gone && twins.AreIn(s.LastInit().Indexed()) {
			return true
		}
	}
	return false
}
