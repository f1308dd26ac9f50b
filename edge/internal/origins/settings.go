package origins

import "weir/internal/protocol/directory"

// Settings returns those in the directories of the origins that respond, in the order of the origins.
func (o *Stage) Settings() (all []*directory.Settings) {
	d := &o.directories
	origins := d.list()
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, one := range origins {
		if r := d.reports[one.Name]; r != nil && r.current() && r.Settings != nil {
			all = append(all, r.Settings)
		}
	}
	return all
}

// TakesReports reports whether an origin has sent a directory. Edges send no reports to other servers.
func (o *Stage) TakesReports(origin string) bool {
	d := &o.directories
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.reports[origin]
	return r != nil && r.Directory != nil
}

// Removed returns the last removal of each title in the directories of the origins.
func (o *Stage) Removed() directory.Removed {
	d := &o.directories
	d.mu.Lock()
	defer d.mu.Unlock()
	all := directory.Removed{}
	for _, r := range d.reports {
		if r.Directory == nil {
			continue
		}
		for title, at := range r.Removed {
			if at.After(all[title]) {
				all[title] = at
			}
		}
	}
	return all
}
