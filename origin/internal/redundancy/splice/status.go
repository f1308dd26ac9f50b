package splice

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/failover"
)

// EncoderInfos returns the channel's encoders for operators, with those that the config names and that never came.
func (sw *Switcher) EncoderInfos(now time.Time) (list []failover.Info) {
	if sw == nil || sw.In.State() != ingest.StateLive {
		return nil
	}
	rule, elsewhere := sw.Preference(), !sw.Role.Leads()
	for _, e := range sw.encoders(now) {
		onAir := e.Name == sw.Air.Encoder && sw.Air.Why != "" && (e.Remote && elsewhere || !e.Remote && sw.OnAir != nil)
		list = append(list, failover.Info{Name: e.Name, Remote: e.Remote, OnAir: onAir, Health: e.Health, Fault: e.Fault, Since: now.Add(-e.For)})
	}
	for _, name := range rule.Order {
		if !slices.ContainsFunc(list, func(e failover.Info) bool { return e.Name == name }) {
			list = append(list, failover.Info{Name: name, Health: failover.Stalled, Fault: "it does not push", Since: sw.Pub.Status().Since})
		}
	}
	for i := range list {
		list[i].Preferred = list[i].Name != "" && list[i].Name == rule.Preferred()
	}
	slices.SortStableFunc(list, func(a, b failover.Info) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// ReviewEncoders updates the metrics and warnings about the encoders.
func (sw *Switcher) ReviewEncoders(now time.Time) {
	for _, s := range sw.Sources {
		if s.monitor.Encoder(s.name, now).Health == failover.Healthy { // a fault is no setting
			s.ladder = ladder(s.In.Pub.Renditions())
		}
	}
	sw.shown = sw.Pub.Env.Metrics.SetEncoders(sw.Pub.Name, sw.shown, sw.EncoderInfos(now))
	if sw.Role.Paired() {
		sw.Pub.Env.Metrics.SetLeader(sw.Pub.Name, sw.Role.Leads(), sw.In.State() == ingest.StateLive)
	}
	if !sw.In.Stopped() {
		return // the advisor has the warnings
	}
	sw.Warnings = nil
	for _, s := range sw.Sources {
		for _, w := range s.In.Advisor.Warnings {
			if s.name != "" {
				w.Text = "encoder " + s.name + ": " + w.Text
			}
			sw.Warnings = append(sw.Warnings, w)
		}
	}
	ladders := failover.CompareLadders(sw.encoders(now))
	if ladders != "" {
		sw.Warnings = append(sw.Warnings, advice.Warning{Code: "ladders_differ", Text: ladders})
	}
	if ladders != "" && ladders != sw.ladders {
		sw.Pub.Env.Faults.Of("ladders", sw.Pub.Name).Warn(sw.Pub.Log, "encoder: "+ladders, "reason", "ladders_differ")
	}
	sw.ladders = ladders
	sw.Pub.Env.Metrics.Warnings.WithLabelValues(sw.Pub.Name).Set(float64(len(sw.Warnings)))
}

// HideMetrics removes the metrics of encoders that have stopped on purpose, so that no alert fires.
func (sw *Switcher) HideMetrics() {
	sw.shown = sw.Pub.Env.Metrics.SetEncoders(sw.Pub.Name, sw.shown, nil)
}

// Pending returns how many segments of a rendition the encoder on air has listed that are not published yet.
func (sw *Switcher) Pending(r *packager.Rendition) int {
	if sw != nil && sw.OnAir != nil {
		r = cmp.Or(sw.OnAir.from.In.Pub.Renditions().Named(r.Name), r)
	}
	return r.Reorder.Pending()
}
