package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/advice"
	"weir/origin/internal/failover"
)

// encoderInfos returns the channel's encoders for operators, with those that the config names and that never came.
func (sw *switcher) encoderInfos(now time.Time) (list []failover.Info) {
	if sw == nil || sw.pub.State() != StateLive {
		return nil
	}
	rule, elsewhere := sw.preference(), !sw.role.Leads()
	for _, e := range sw.encoders(now) {
		onAir := e.Name == sw.air.Encoder && sw.air.Why != "" && (e.Remote && elsewhere || !e.Remote && sw.onAir != nil)
		list = append(list, failover.Info{Name: e.Name, Remote: e.Remote, OnAir: onAir, Health: e.Health, Fault: e.Fault, Since: now.Add(-e.For)})
	}
	for _, name := range rule.Order {
		if !slices.ContainsFunc(list, func(e failover.Info) bool { return e.Name == name }) {
			list = append(list, failover.Info{Name: name, Health: failover.Stalled, Fault: "it does not push", Since: sw.pub.since})
		}
	}
	for i := range list {
		list[i].Preferred = list[i].Name != "" && list[i].Name == rule.Preferred()
	}
	slices.SortStableFunc(list, func(a, b failover.Info) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// reviewEncoders updates the metrics and warnings about the encoders.
func (sw *switcher) reviewEncoders(now time.Time) {
	for _, s := range sw.sources {
		if s.monitor.Encoder(s.name, now).Health == failover.Healthy { // a fault is no setting
			s.ladder = describeLadder(s.in.pub.renditions)
		}
	}
	sw.shown = sw.pub.env.metrics.SetEncoders(sw.pub.name, sw.shown, sw.encoderInfos(now))
	if sw.role.Paired() {
		sw.pub.env.metrics.SetLeader(sw.pub.name, sw.role.Leads(), sw.pub.State() == StateLive)
	}
	if !sw.in.stopped() {
		return // the advisor has the warnings
	}
	sw.warnings = nil
	for _, s := range sw.sources {
		for _, w := range s.in.advisor.warnings {
			if s.name != "" {
				w.Text = "encoder " + s.name + ": " + w.Text
			}
			sw.warnings = append(sw.warnings, w)
		}
	}
	ladders := failover.CompareLadders(sw.encoders(now))
	if ladders != "" {
		sw.warnings = append(sw.warnings, advice.Warning{Code: "ladders_differ", Text: ladders})
	}
	if ladders != "" && ladders != sw.ladders {
		sw.pub.env.faults.Of("ladders", sw.pub.name).Warn(sw.pub.log, "encoder: "+ladders, "reason", "ladders_differ")
	}
	sw.ladders = ladders
	sw.pub.env.metrics.Warnings.WithLabelValues(sw.pub.name).Set(float64(len(sw.warnings)))
}

// hideMetrics removes the metrics of encoders that have stopped on purpose, so that no alert fires.
func (sw *switcher) hideMetrics() {
	sw.shown = sw.pub.env.metrics.SetEncoders(sw.pub.name, sw.shown, nil)
}

// pending returns how many segments of a rendition the encoder on air has listed that are not published yet.
func (sw *switcher) pending(r *rendition) int {
	if sw != nil && sw.onAir != nil {
		r = cmp.Or(sw.onAir.from.in.pub.renditions.named(r.name), r)
	}
	return r.in.Pending()
}
