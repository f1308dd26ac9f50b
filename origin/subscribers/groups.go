package subscribers

import (
	"slices"
	"strings"
)

// PackagesBy returns the packages that have a channel only because it is in these groups.
func (r *Registry) PackagesBy(channel string, groups []string) (names []string) {
	isAmong := func(sold string) bool {
		return slices.ContainsFunc(groups, func(g string) bool { return strings.EqualFold(g, sold) })
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range r.packageNames() {
		p := r.packages[name]
		if !p.All && !slices.Contains(p.Channels, channel) && slices.ContainsFunc(p.Groups, isAmong) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
