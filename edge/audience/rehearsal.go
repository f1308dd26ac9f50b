package audience

import "slices"

// WithoutRehearsals returns the snapshot without the viewers who are test subscribers. Only the edge's own knows them.
func (s *Snapshot) WithoutRehearsals() *Snapshot {
	if !slices.ContainsFunc(s.Channels, func(c Channel) bool { return len(c.rehearsals) > 0 }) {
		return s
	}
	without := *s
	without.Channels = slices.Clone(s.Channels)
	for i := range without.Channels {
		c := &without.Channels[i]
		if len(c.rehearsals) == 0 {
			continue
		}
		c.Groups = slices.Clone(c.Groups)
		for _, g := range c.rehearsals {
			c.Viewers, c.Groups[g].Viewers = c.Viewers-c.Groups[g].Viewers, 0
		}
		c.Samples = slices.DeleteFunc(slices.Clone(c.Samples), func(s Sample) bool { return c.Groups[s.Group].Viewers == 0 })
		c.rehearsals = nil
	}
	return &without
}
