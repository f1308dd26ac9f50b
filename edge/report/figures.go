package report

import (
	"time"

	"weir/edge/history"
	"weir/internal/protocol/api"
)

// slowStart is the longest wait for the first frame that is good.
const slowStart = 2 * time.Second

func hoursOf(milliseconds int64) float64 { return float64(milliseconds) / 3.6e6 }

// ratio returns nil unless there is a whole.
func ratio(part float64, whole int64) *float64 {
	if whole == 0 {
		return nil
	}
	return new(part / float64(whole))
}

func stalledShare(f *history.Figures) *float64 {
	return ratio(float64(min(f[history.Stalled], f[history.Reported])), f[history.Reported])
}

func figuresOf(r *history.Row, zone *time.Location) api.ReportFigures {
	f := &r.Figures
	out := api.ReportFigures{Peak: f[history.Peak], Hours: hoursOf(f[history.Watched]), Starts: f[history.Starts], Refusals: f[history.Refusals],
		EdgeBytes: f[history.EdgeBytes], CDNBytes: f[history.CDNBytes]}
	out.Bitrate = ratio(8000*(float64(out.EdgeBytes)+float64(out.CDNBytes)), f[history.Watched])
	if out.Peak > 0 && f[history.PeakAt] > 0 {
		out.PeakAt = new(time.Unix(60*min(f[history.PeakAt], 1<<31), 0).In(zone))
	}
	if all, reporting, margin := r.Viewers.Count(); all > 0 || f[history.Watched] == 0 {
		if margin > 0 { // a large audience is marked only now and then, so a short period may lack some
			all = max(all, out.Peak)
		}
		out.Viewers, out.Reporting, out.Margin = &all, &reporting, margin
	}
	out.ReportedHours, out.StalledShare = hoursOf(f[history.Reported]), stalledShare(f)
	out.Stalls, out.Stalled, out.Errors = f[history.Stalls], float64(f[history.Stalled])/1000, f[history.Errors]
	out.StartTimes = startTimesOf(f)
	addProgress(&out, f[history.Reached:][:history.Tenths])
	return out
}

func startTimesOf(f *history.Figures) *api.StartTimes {
	out, limits := &api.StartTimes{}, history.LimitsOfStarts()
	var slow int64
	for i, n := range f[history.StartsWithin:history.Reached] {
		class := api.StartClass{Starts: n}
		if i < len(limits) {
			class.UpTo = new(limits[i].Seconds())
		}
		if i == len(limits) || limits[i] > slowStart {
			slow += n
		}
		out.Starts, out.Classes = out.Starts+n, append(out.Classes, class)
	}
	if out.Starts == 0 {
		return nil
	}
	out.Mean, out.Slow = float64(f[history.StartTime])/1000/float64(out.Starts), float64(slow)/float64(out.Starts)
	return out
}

// addProgress adds how far videos were watched. A playback counts as having ended in the middle of its tenth.
func addProgress(out *api.ReportFigures, reached []int64) {
	var playbacks int64
	var sum float64
	for tenth, n := range reached {
		playbacks += n
		sum += float64(n) * (float64(tenth) + 0.5) / history.Tenths
	}
	if playbacks > 0 {
		out.Reached, out.Progress = reached, ratio(sum, playbacks)
		out.Finished = ratio(float64(reached[history.Tenths-1]), playbacks)
	}
}

func curveOf(points []history.Point) []api.ReportPoint {
	out := make([]api.ReportPoint, len(points))
	for i, p := range points {
		f := &p.Figures
		out[i] = api.ReportPoint{Start: p.Start, Length: api.Seconds(p.Length), Peak: f[history.Peak], Hours: hoursOf(f[history.Watched]),
			Starts: f[history.Starts], Refusals: f[history.Refusals], ReportedHours: hoursOf(f[history.Reported]), StalledShare: stalledShare(f),
			EdgeBytes: f[history.EdgeBytes], CDNBytes: f[history.CDNBytes]}
	}
	return out
}
