package config

import "time"

// replayFor is the dvr of an event that sets none. The usual one would lose the kick-off before the match is over. It
// does not depend on the event's length, since extra time would then restart the channel.
const replayFor = 7 * 24 * time.Hour

// DVRForEvent returns the dvr that a channel has if it inherits this one: an event that is recorded stays for its replay.
func (c *Channel) DVRForEvent(inherited time.Duration) time.Duration {
	if c.Start == "" || inherited == 0 || c.Archive > 0 || len(c.Schedule) > 0 {
		return inherited
	}
	return max(inherited, replayFor)
}

// keepReplays gives the events of a config file their dvr, unless they set one.
func (c *Channels) keepReplays(s *source) {
	for _, name := range c.unchecked(s) {
		if ch := c.Named[name]; ch.Start != "" && s.given("channels."+name+".start") && !s.given("channels."+name+".dvr") {
			ch.DVR = ch.DVRForEvent(c.Defaults.DVR)
			c.Named[name] = ch
		}
	}
}
