package scale

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
)

// mostCauses is how many failures and warnings a section of the report lists.
const mostCauses = 20

// explain counts something that may be the cause of a figure. It keeps the first details of each cause, which may be "".
func (r *Result) explain(cause, details string, times int) {
	if r.current.Causes == nil {
		r.current.Causes = map[string]float64{}
	}
	r.current.Causes[cause] += float64(times)
	r.details[cause] = cmp.Or(r.details[cause], details)
}

// explainFailure counts a try that has failed for some viewers, whatever becomes of their next one.
func (r *Result) explainFailure(with app, target string, a *answer, viewers int) {
	r.explain(fmt.Sprintf("%v, requests for %s: %s", with, kindOf(pathOf(target)), cmp.Or(a.reason, a.failure)), "", viewers)
}

// causes lists what has failed in a span and what the nodes have warned of, the most frequent first.
func (r *Result) causes(s Second) (list []string) {
	all := slices.SortedFunc(maps.Keys(s.Causes), func(a, b string) int {
		return cmp.Or(cmp.Compare(s.Causes[b], s.Causes[a]), cmp.Compare(a, b))
	})
	for _, cause := range all[:min(len(all), mostCauses)] {
		line := fmt.Sprintf("%s × %s", count(s.Causes[cause]), cause)
		if details := r.details[cause]; details != "" {
			line += " (" + details + ")"
		}
		list = append(list, line)
	}
	return list
}

// logAs returns the log of a node of a kind. Its warnings count as causes while its machine is alive.
func (m *machine) logAs(kind string) *slog.Logger { return slog.New(warnings{m, kind}) }

type warnings struct {
	of   *machine
	kind string
}

// Enabled implements [slog.Handler].
func (h warnings) Enabled(_ context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && h.of.ctx.Err() == nil
}

// Handle implements [slog.Handler].
func (h warnings) Handle(_ context.Context, line slog.Record) error {
	var details string
	line.Attrs(func(a slog.Attr) bool {
		if a.Key == "error" {
			details = a.Value.String()
		}
		return true
	})
	w := h.of.w
	w.post(func() { w.record.explain(h.kind+" warns: "+line.Message, details, 1) })
	return nil
}

// WithAttrs implements [slog.Handler].
func (h warnings) WithAttrs([]slog.Attr) slog.Handler { return h }

// WithGroup implements [slog.Handler].
func (h warnings) WithGroup(string) slog.Handler { return h }
