package reports

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/abridge"
	"weir/internal/base/problem"
)

// grace is how long nodes may differ while a change spreads: two rounds, which may come a little early.
const grace = 2*interval - interval/10

// A difference is a value of a key that some nodes use, and others do not accept.
type difference struct{ key, value string }

// A judge turns the differences that last into warnings.
type judge struct {
	log      *slog.Logger
	gauge    *prometheus.GaugeVec
	since    map[difference]time.Time
	reported map[string]bool // by key
}

func newJudge(log *slog.Logger, reg prometheus.Registerer) *judge {
	return &judge{log: log, gauge: newGauge(reg), reported: map[string]bool{}}
}

// review returns the warnings for the reports of a round.
func (j *judge) review(all []*report) (warnings problem.List) {
	all = newestOfEach(all)
	current := slices.DeleteFunc(slices.Clone(all), func(r *report) bool { return !r.isCurrent() })
	since := map[difference]time.Time{}
	for _, rule := range rules() {
		among := current // a node that has died starts no warning
		if j.reported[rule.key] {
			among = all
		}
		var warning string
		for _, value := range unaccepted(among, rule.key) {
			d := difference{rule.key, value}
			first, known := j.since[d]
			if !known {
				first = time.Now()
			}
			since[d] = first
			if warning == "" && time.Since(first) >= grace {
				warning = rule.describe(among, value)
				warnings = append(warnings, problem.New(problem.NodesDiffer, rule.key, warning))
			}
		}
		j.publish(rule.key, warning)
	}
	j.since = since
	return warnings
}

// publish logs and exports the warning about a key; "": there is none.
func (j *judge) publish(key, warning string) {
	switch {
	case warning != "" && !j.reported[key]:
		j.log.Warn("nodes differ in what must agree", "keys", key, "error", warning)
		j.gauge.WithLabelValues(key).Set(1)
	case warning == "" && j.reported[key]:
		j.log.Info("nodes no longer differ", "keys", key)
		j.gauge.WithLabelValues(key).Set(0)
	}
	j.reported[key] = warning != ""
}

// newestOfEach returns one report for each node. A weir serve is heard both as an edge and as an origin.
func newestOfEach(all []*report) (out []*report) {
	index := map[string]int{}
	for _, r := range all {
		i, known := index[r.ID]
		if !known {
			index[r.ID] = len(out)
			out = append(out, r)
		} else if r.received.After(out[i].received) {
			out[i] = r
		}
	}
	return out
}

// unaccepted returns the values of a key that a node uses and another does not accept, in order.
func unaccepted(all []*report, key string) []string {
	var used []string
	checkers, accepting := 0, map[string]int{}
	for _, r := range all {
		t := r.Traits[key]
		used = append(used, t.Uses...)
		if len(t.Accepts) > 0 {
			checkers++
		}
		for _, value := range distinct(t.Accepts) {
			accepting[value]++
		}
	}
	return slices.DeleteFunc(distinct(used), func(value string) bool { return accepting[value] == checkers })
}

func distinct(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }

// describe returns the warning about a value that [unaccepted] has found.
func (r rule) describe(all []*report, value string) string {
	var users, others, otherValues []string
	for _, node := range all {
		t := node.Traits[r.key]
		if slices.Contains(t.Uses, value) {
			users = append(users, node.Name)
		}
		if len(t.Accepts) > 0 && !slices.Contains(t.Accepts, value) {
			others = append(others, node.Name)
			otherValues = append(otherValues, t.Accepts[0])
		}
	}
	start := fmt.Sprintf("nodes differ in %s, so %s", r.key, r.effect)
	if r.remedy != "" {
		return fmt.Sprintf("%s: one that is in use on %s is missing on %s: %s, or list it in admin.may_differ", start, list(users), list(others), r.remedy)
	}
	return fmt.Sprintf("%s: it is %.100s on %s, but %s on %s: make it the same, or list it in admin.may_differ",
		start, value, list(users), list(otherValues), list(others))
}

// list returns the first few of some names.
func list(all []string) string {
	const most = 3
	all = distinct(all)
	text := fmt.Sprintf("%.200s", strings.Join(all[:min(most, len(all))], ", "))
	return abridge.AndMore(text, len(all)-most)
}
