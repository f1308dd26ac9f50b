package edge

import "weir/internal/protocol/directory"

// AnnouncedSettings returns what the origins of the default route say of the service's settings, in their order. Those of
// other routes may be another party's. It is for cmd/weir, and may change in any release.
func (e *Edge) AnnouncedSettings() []*directory.Settings { return e.origins.Settings() }

// TakesReports reports whether an origin of the default route has announced that it takes the reports of its edges. It is for
// cmd/weir, and may change in any release.
func (e *Edge) TakesReports(origin string) bool { return e.origins.TakesReports(origin) }
