package encoder

// Outline is [Encoder.All] for a list of thousands. Of the channels that only rest, as Idle or Stopped, it returns the
// names by that state. It returns the status of the others and of the detailed ones. Neither is in order.
func (e *Encoder) Outline(detailed map[string]bool) (others []Status, resting map[State][]string) {
	resting = map[State][]string{}
	for _, c := range e.unordered() {
		if state := c.restingState(); state != "" && !detailed[c.Name] {
			resting[state] = append(resting[state], c.Name)
		} else {
			others = append(others, c.status())
		}
	}
	return others, resting
}

// unordered returns the channels.
func (e *Encoder) unordered() []*channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := make([]*channel, 0, len(e.channels))
	for _, c := range e.channels {
		all = append(all, c.channel)
	}
	return all
}

// restingState returns the state of a channel that has no event and reads no input; "": it is no such channel.
func (c *channel) restingState() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.over || !c.Start.IsZero() || !c.End.IsZero():
		return ""
	case c.Stopped:
		return Stopped
	case c.demand != nil && c.demand.openedAt().IsZero():
		return Idle
	}
	return ""
}
