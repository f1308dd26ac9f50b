package config

// Playout is what a channel that is made of stored programmes plays.
type Playout struct{}

func (c *Origin) readSchedules(*source)  {}
func (c *Origin) checkSchedules(*source) {}
