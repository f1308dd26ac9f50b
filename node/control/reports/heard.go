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

// Unmarking names the first few machines whose release knows no watermarks; "": this node hears from none.
func (x *Exchange) Unmarking() string {
	var names []string
	for _, r := range x.reports() {
		if !r.Marks && r.isCurrent() {
			names = append(names, r.Name)
		}
	}
	return list(names)
}
