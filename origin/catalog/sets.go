package catalog

import "slices"

// GroupsAndSeries returns the names of the groups that apps list, and the titles of all series, each in order.
func (c *Catalog) GroupsAndSeries() (groups, series []string) {
	v := c.listedView()
	for _, group := range v.tags() {
		groups = append(groups, group.name)
	}
	for _, s := range v.everySeries {
		series = append(series, s.name)
	}
	slices.Sort(groups)
	slices.Sort(series)
	return groups, series
}
