package node

import "weir/origin/catalog"

// episodeNames returns the videos of a series.
func episodeNames(c *catalog.Catalog, series string) (names []string) {
	for _, f := range c.Episodes(series) {
		names = append(names, f.Name)
	}
	return names
}
