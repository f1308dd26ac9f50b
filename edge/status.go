package edge

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/edge/internal/overload"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
)

// Uplink is the part of [Usage] that says what a node has found out about the link to its viewers.
type Uplink = overload.Uplink

// Overload returns the current load level, what is refused, and the usage that led to it.
func (e *Edge) Overload() overload.Overload { return e.shared.shedder.Overload() }

// SegmentViewers returns how many viewers of other edges load their segments here. They are not in this edge's audience.
func (e *Edge) SegmentViewers() int { return e.shared.placement.SegmentViewers() }

// OriginsUp returns how many origins of all routes are healthy, of how many.
func (e *Edge) OriginsUp() (up, all int) {
	for _, r := range e.router.byName() {
		u, a := r.origins.Up(time.Now())
		up, all = up+u, all+a
	}
	return up, all
}

// LimitsTitles reports whether a title of some route is limited to countries.
func (e *Edge) LimitsTitles() bool {
	for _, r := range e.router.byName() {
		if table := r.origins.Rights(); table != nil && table.Limited > 0 {
			return true
		}
	}
	return false
}

const noCountriesWarning = "titles or packages are limited to countries, and the edge refuses them to all viewers: " +
	"set tokens.countries_file"

// Warnings returns what is wrong with the origins of each route and with the subscribers, although the edge serves viewers.
func (e *Edge) Warnings() (all problem.List) {
	if e.opts.Subscribers != nil {
		all = e.opts.Subscribers.Warnings()
	}
	if e.opts.Profiles != nil {
		all = append(all, e.opts.Profiles.Warnings()...)
	}
	if !e.opts.knowsCountries() && (e.LimitsTitles() || e.opts.limitsPackages()) {
		all = append(all, problem.New(problem.CountriesUnknown, "", noCountriesWarning))
	}
	all = append(all, e.router.defaultRoute.origins.Withholding()...) // those of other routes may be another party's

	routes := e.router.byName()
	routed := len(e.router.named()) > 0
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		wrong := slices.Concat(routes[name].origins.Warnings(), routes[name].access.Warnings(), routes[name].picker.Warnings(routes[name].origins.CodeKeyIsLocked()))
		if !routed {
			return append(wrong, all...)
		}
		if up, _ := routes[name].origins.Up(time.Now()); up == 0 {
			wrong = append(wrong, problem.New(problem.NoOrigin, "", "no origin responds"))
		}
		for _, p := range wrong {
			all = append(all, p.Within(name, "route "+name))
		}
	}
	return all
}

// AnnouncedSettings returns what the origins of the default route say of the service's settings, in their order. Those of
// other routes may be another party's.
func (e *Edge) AnnouncedSettings() []*directory.Settings {
	return e.router.defaultRoute.origins.Settings()
}

// AnnouncedRemovals returns the titles that the origins of the default route have removed lately.
func (e *Edge) AnnouncedRemovals() directory.Removed {
	return e.router.defaultRoute.origins.Removed()
}

// IdentifyOrigins has [Edge.TakesReports] tell the truth also before the first viewer has come. It takes a second at most.
func (e *Edge) IdentifyOrigins(ctx context.Context) { e.router.defaultRoute.origins.Identify(ctx) }

// TakesReports reports whether an origin of the default route is weir, and so takes the reports of its edges.
func (e *Edge) TakesReports(origin string) bool {
	return e.router.defaultRoute.origins.TakesReports(origin)
}

// SlowSegments returns how long a live segment has lately taken to arrive, and its target duration, if most live media
// arrive more slowly than they play; 0: they do not.
func (e *Edge) SlowSegments() (took, target time.Duration) {
	if e.opts.Aware == nil {
		return 0, 0
	}
	return e.opts.Aware.SlowSegments(time.Now())
}

// QualityWarnings says why viewers get less than the highest quality.
func (e *Edge) QualityWarnings() problem.List { return e.shared.placement.Warnings() }
