package reports

import "time"

// Heard returns when this node has last had a report of each machine, by name. It goes back some rounds.
func (x *Exchange) Heard() map[string]time.Time {
	all := map[string]time.Time{}
	for _, r := range x.reports() {
		if !r.doubtful && !r.renewed && r.received.After(all[r.Name]) {
			all[r.Name] = r.received
		}
	}
	return all
}
