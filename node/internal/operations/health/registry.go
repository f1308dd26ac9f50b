package health

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics is what a node needs of a [prometheus.Registry].
type Metrics interface {
	prometheus.Registerer
	prometheus.Gatherer
}

// A Registry is a node's registry. It also keeps the few collectors that the causes name in a second one, so that a
// sample does not gather the series of all channels.
type Registry struct {
	Metrics
	watched *prometheus.Registry
	names   []string // of the watched metrics, quoted
}

// NewRegistry returns a registry that registers everything in all.
func NewRegistry(all Metrics) *Registry {
	r := &Registry{Metrics: all, watched: prometheus.NewRegistry()}
	for _, c := range causes {
		for _, s := range c.selectors() {
			r.names = append(r.names, strconv.Quote(s.metric))
		}
	}
	return r
}

// Register implements [prometheus.Registerer].
func (r *Registry) Register(c prometheus.Collector) error {
	err := r.Metrics.Register(c)
	if err != nil || !r.watches(c) {
		return err
	}
	return r.watched.Register(c)
}

// MustRegister implements [prometheus.Registerer].
func (r *Registry) MustRegister(all ...prometheus.Collector) {
	for _, c := range all {
		if err := r.Register(c); err != nil {
			panic("BUG: health: " + err.Error())
		}
	}
}

// Unregister implements [prometheus.Registerer].
func (r *Registry) Unregister(c prometheus.Collector) bool {
	r.watched.Unregister(c)
	return r.Metrics.Unregister(c)
}

// watches reports whether c may have a metric that a cause names. The collector of an edge's routes describes none.
func (r *Registry) watches(c prometheus.Collector) bool {
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		c.Describe(descs)
	}()
	var text strings.Builder // a Desc shows its name in no other way
	for d := range descs {
		text.WriteString(d.String())
	}
	described := func(name string) bool { return strings.Contains(text.String(), name) }
	return text.Len() == 0 || slices.ContainsFunc(r.names, described)
}

func (r *Registry) read() (reading, error) { return read(r.watched) }

// A series is the value of a counter or gauge.
type series struct {
	metric string
	labels map[string]string
	value  float64
}

// A reading has series by the name of their metric.
type reading map[string][]series

// read returns all that g could gather, even with an error.
func read(g prometheus.Gatherer) (reading, error) {
	families, err := g.Gather()
	all := reading{}
	for _, f := range families {
		for _, m := range f.Metric {
			s := series{f.GetName(), map[string]string{}, m.GetCounter().GetValue() + m.GetGauge().GetValue()}
			for _, l := range m.Label {
				s.labels[l.GetName()] = l.GetValue()
			}
			all[s.metric] = append(all[s.metric], s)
		}
	}
	return all, err
}

// A selector picks series of one metric. The zero value picks none.
type selector struct {
	metric string
	labels map[string][]string // the allowed values
}

// pick returns the selector of a metric with conditions such as "reason=full|files".
func pick(metric string, conditions ...string) selector {
	s := selector{metric, map[string][]string{}}
	for _, c := range conditions {
		label, values, _ := strings.Cut(c, "=")
		s.labels[label] = strings.Split(values, "|")
	}
	return s
}

func (s selector) matches(x series) bool {
	for label, values := range s.labels {
		if !slices.Contains(values, x.labels[label]) {
			return false
		}
	}
	return s.metric == x.metric
}

func (r reading) pick(selectors ...selector) (found []series) {
	for _, s := range selectors {
		for _, x := range r[s.metric] {
			if s.matches(x) {
				found = append(found, x)
			}
		}
	}
	return found
}

// share returns the highest series of use, each divided by the series of limit that has its labels. Without a limit
// they are shares already.
func (r reading) share(use, limit selector) (most float64, measured bool) {
	used := r.pick(use)
	for _, u := range used {
		if limit.metric == "" {
			most = max(most, u.value)
		}
		for _, l := range r.pick(limit) {
			if l.value > 0 && maps.Equal(u.labels, l.labels) {
				most = max(most, u.value/l.value)
			}
		}
	}
	return most, len(used) > 0
}

// isZero reports whether a selected series is 0.
func (r reading) isZero(s selector) bool {
	return slices.ContainsFunc(r.pick(s), func(x series) bool { return x.value == 0 })
}
