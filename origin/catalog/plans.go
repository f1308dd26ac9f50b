package catalog

// A Plan is the event of a channel, with what packages can name the channel by.
type Plan struct {
	Event
	Channel string
	Groups  []string
}

// Plans returns those of all channels that have a start or an end, in no order.
func (c *Catalog) Plans() (all []Plan) {
	for _, ch := range c.view().table.withEvents() {
		if !ch.Event.Start.IsZero() || !ch.Event.End.IsZero() {
			all = append(all, Plan{ch.Event, ch.Name, ch.Tags})
		}
	}
	return all
}
