package catalog

import "weir/internal/protocol/lineup"

// A Quality is that of a channel's lowest rendition.
type Quality = lineup.Quality

func qualityKey(channel string) string { return "quality/" + channel }

// qualities records the lowest quality of each channel that is published. So it is known while the channel is idle, and
// on other origins.
type qualities struct {
	opts    Options
	entries *entries
	failed  bool
}

func (q *qualities) check() {
	found := changes{}
	for name, is := range q.opts.Qualities() {
		was := q.entries.get(qualityKey(name)).Lowest
		// A rate is measured, and each change makes all edges fetch the lineup.
		if is.Height != was.Height || is.Bitrate < was.Bitrate*4/5 || is.Bitrate > was.Bitrate*3/2 {
			found[qualityKey(name)] = &value{Lowest: is}
		}
	}
	if len(found) == 0 {
		return
	}
	err := q.entries.update(func() (changes, error) { return found, nil })
	if err != nil && !q.failed {
		q.opts.Log.Warn("the catalogue cannot record the quality of channels", "error", err)
	}
	q.failed = err != nil
}

// ForgetQuality lists a channel for viewers with any limit of quality, until it is published again.
func (c *Catalog) ForgetQuality(channel string) error {
	return c.entries.update(func() (changes, error) { return changes{qualityKey(channel): nil}, nil })
}
