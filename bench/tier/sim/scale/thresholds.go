package scale

import (
	"fmt"
	"time"

	"weir/bench/report"
)

// A Threshold is how much viewers may stall after a loss. The zero value allows no stall.
//
// The thresholds are for three zones, origins and channels. They rest on the worst figures of the published runs with
// a ladder.
type Threshold struct {
	Share   float64       // of all viewers
	Others  float64       // the same for those who stall on another channel than the most popular
	Median  time.Duration // of the time without video of each viewer who stalls
	Longest time.Duration // the same; 0: it is not judged
}

// oneTimeOut is the median stall of stock players whose edge is silent, with a segment as margin. Their buffers hide
// the rest of playerTimeout.
const oneTimeOut = 6800*time.Millisecond + segmentDuration

// lostEdgeThreshold lets the viewers of one edge wait for one time-out. Up to 1.14 times the mean audience of an edge
// stalled. The longest time was 9 s, and has a segment as margin.
func lostEdgeThreshold(edges int) Threshold {
	share := 1.5 / float64(edges)
	return Threshold{Share: share, Others: share, Median: oneTimeOut, Longest: 11 * time.Second}
}

// lostOriginThreshold lets the 55 % of the viewers whose channel moves wait for one lease and the next segment.
//
// The lease of 4 s lasts exactly two segments, so chance decides whether the channel has moved when the second of them
// is uploaded. With the same code, the median is 0.7 s if so and 2.7 s if not. Its threshold fails a move that costs
// one more reload of the playlist, which is a second. The longest time was 6 s, and has a segment as margin.
func lostOriginThreshold() Threshold {
	return Threshold{Share: 0.60, Median: 3500 * time.Millisecond, Longest: 8 * time.Second}
}

// peakThresholds returns the thresholds of [Peak]. Some viewers of its overloaded zones stall for nearly all the rest
// of the run, so the longest time says nothing there.
func peakThresholds(edges int) map[Part]Threshold {
	return map[Part]Threshold{
		Edge:   lostEdgeThreshold(edges),
		Origin: lostOriginThreshold(),
		Zone:   withMargin(Threshold{Share: 0.92, Others: 0.37, Median: 8100 * time.Millisecond}),
	}
}

// lostZoneThresholds returns the thresholds of [LostZone], with the planned edges or with 50 % more.
func lostZoneThresholds(player Player, spareEdges bool) map[Part]Threshold {
	var t Threshold
	switch {
	case player == Weir && spareEdges:
		t = lostOriginThreshold() // viewers notice only the move of their channel
	case player == Weir:
		t = withMargin(Threshold{Share: 0.70, Others: 0.15, Median: 4 * time.Second, Longest: 34 * time.Second})
	case spareEdges:
		t = withMargin(Threshold{Share: 0.70, Others: 0.16, Longest: 20 * time.Second})
		// A quick move of the channel spares many viewers a short stall, and so raises the median of the rest.
		t.Median = oneTimeOut
	default:
		t = withMargin(Threshold{Share: 0.79, Others: 0.24, Median: 6900 * time.Millisecond, Longest: 45 * time.Second})
	}
	return map[Part]Threshold{Zone: t}
}

// withMargin adds 5 % of the viewers and a quarter of the times to the worst figures of a lost zone.
func withMargin(worst Threshold) Threshold {
	return Threshold{
		Share:   worst.Share + 0.05,
		Others:  worst.Others + 0.05,
		Median:  worst.Median * 5 / 4,
		Longest: worst.Longest * 5 / 4,
	}
}

// stallsBeforeLosses returns the figure of the time without a fault, in which no viewer of any deployment may stall.
func (r *Result) stallsBeforeLosses() report.Figure {
	stalled := len(r.Between(0, r.Losses[0].At).Stalls) * r.Party
	return report.Figure{
		Name:   "Viewers who stalled before any loss",
		Value:  count(float64(stalled)),
		Bar:    "none",
		Missed: stalled > 0,
	}
}

// afterLoss sums up the time from the nth loss to the next one, or to the end.
func (r *Result) afterLoss(n int) Span {
	if n+1 < len(r.Losses) {
		return r.Between(r.Losses[n].At, r.Losses[n+1].At)
	}
	return r.Between(r.Losses[n].At, r.Length)
}

// stallsAfterLoss returns the figures of the nth loss, and judges them if the scenario has a threshold for it.
func (r *Result) stallsAfterLoss(n int) []report.Figure {
	loss := r.Losses[n]
	most, judged := r.Thresholds[loss.What]
	when := " after the loss of the " + string(loss.What)
	viewers := func(name string, players int, share float64) report.Figure {
		stalled := float64(players * r.Party)
		f := report.Figure{Name: name + when, Value: count(stalled)}
		if judged {
			limit := share * float64(r.viewers(loss.At))
			f.Bar = fmt.Sprintf("at most %s (%.3g %%)", count(limit), 100*share)
			f.Missed = stalled > limit
		}
		return f
	}
	duration := func(name string, took, limit time.Duration) report.Figure {
		f := report.Figure{Name: name + when, Value: seconds(took)}
		if limit > 0 {
			f.Bar = "at most " + seconds(limit)
			f.Missed = took > limit
		}
		return f
	}
	s := r.afterLoss(n)
	return []report.Figure{
		viewers("Viewers who stalled", len(s.Stalls), most.Share),
		viewers("Viewers who stalled on another channel than the most popular", s.OthersStalled, most.Others),
		duration("Median time without video", quantile(s.Stalls, 0.5), most.Median),
		duration("Longest time without video", quantile(s.Stalls, 1), most.Longest),
	}
}
