package health

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Keys returns the config keys of all remedies, as weir serve has them.
func Keys() (all []string) {
	for _, c := range causes {
		for _, mark := range keyMark.FindAllString(c.remedy, -1) {
			all = append(all, strings.Trim(mark, "{}"))
		}
	}
	return all
}

// Mismatches returns the suspect counters of a node that neither a cause nor an excuse selects, and the selectors of
// causes that select nothing there.
func Mismatches(node prometheus.Gatherer, suspect *regexp.Regexp, excuses []string) (found []string, err error) {
	all, err := read(node)
	var known []selector
	for _, c := range causes {
		known = append(known, c.events...)
		for _, s := range c.selectors() {
			picked := all.pick(s)
			if len(picked) == 0 {
				found = append(found, fmt.Sprintf("cause %s: there is no series %v", c.name, s))
			} else if picked[0].labels["channel"] != "" {
				found = append(found, fmt.Sprintf("cause %s: %s costs a series for each channel", c.name, s.metric))
			}
		}
	}
	for _, text := range excuses {
		words := strings.Fields(text)
		known = append(known, pick(words[0], words[1:]...))
	}
	for name, list := range all {
		for _, x := range list {
			text := fmt.Sprint(name, " ", x.labels)
			classified := slices.ContainsFunc(known, func(s selector) bool { return s.matches(x) })
			if strings.HasSuffix(name, "_total") && suspect.MatchString(text) && !classified {
				found = append(found, text+" needs a cause, or an excuse in this test")
			}
		}
	}
	slices.Sort(found)
	return found, err
}
