package demo

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"weir/edge/history"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node"
)

// A past is the two weeks before the demo began. It is made up, and the same whenever the demo begins at that time.
type past struct {
	*crowd
	now     time.Time
	kickOff time.Time // of the last match. There was another a week before
}

const (
	pastLength = 14 * day
	// In the second half of the last match, many players stall for a while.
	troubleAfter, troubleLength = 71 * time.Minute, 6 * time.Minute
)

func newPast(now time.Time, edges []string, hasLibrary bool) *past {
	kickOff := time.Date(now.Year(), now.Month(), now.Day(), 20, 30, 0, 0, now.Location())
	if kickOff.Add(matchLength).After(now) {
		kickOff = kickOff.AddDate(0, 0, -1)
	}
	return &past{newCrowd(edges, hasLibrary), now.Truncate(time.Minute), kickOff}
}

// shared returns the past for all edges. The first that needs the pages makes them.
func (p *past) shared() *node.Generated {
	var once sync.Once
	var pages []history.Page
	return &node.Generated{Problems: p.problems(), Pages: func(ctx context.Context) []history.Page {
		once.Do(func() { pages = p.pages(ctx) })
		return pages
	}}
}

// problems returns those that the service has had, in order.
func (p *past) problems() []api.ReportProblem {
	of := func(after, length time.Duration, code problem.Code, kind, subject, text string) api.ReportProblem {
		from := p.kickOff.Add(after)
		return api.ReportProblem{From: from, To: from.Add(length), Code: string(code), Kind: kind, Subject: subject, Text: text}
	}
	first, last := p.edges[0], p.edges[len(p.edges)-1]
	return []api.ReportProblem{
		of(-9*day-17*time.Hour, 25*time.Minute, problem.MachineMissing, api.OfMachine, last, "missing"),
		of(-7*day+4*time.Minute, 40*time.Minute, problem.LimitClose, api.OfMachine, first, "the edge uses 78 % of its bandwidth"),
		of(-3*day-6*time.Hour, 12*time.Minute, problem.BackupEncoderOnAir, api.OfChannel, Channel, "a backup encoder is on air"),
		of(2*time.Minute, 44*time.Minute, problem.LimitClose, api.OfMachine, first, "the edge uses 84 % of its bandwidth"),
		of(troubleAfter, troubleLength, problem.PlayersStall, "", "", "one in five players stalls"),
	}
}

// pages returns the history by the hour, and that of the last day and the last match by the minute. It may be called once.
func (p *past) pages(ctx context.Context) (all []history.Page) {
	from := p.now.Add(-pastLength).Truncate(time.Hour)
	p.watchDaily(from.Add(-2*time.Hour), p.now)
	p.watchMatch(p.kickOff.AddDate(0, 0, -7), 900)
	p.watchMatch(p.kickOff, 1300)
	firstMinute := min(p.now.Add(-day).Unix(), p.kickOff.Add(-time.Hour).Unix())
	var playing []playback
	for coming := p.inOrder(); from.Before(p.now) && ctx.Err() == nil; {
		ref := history.Ref{Level: history.Hour, Start: from.Unix(), Version: 1}
		if from.Add(time.Hour).Unix() > firstMinute {
			ref.Level, ref.ID = history.Minute, 1
		}
		to := from.Add(ref.Level.Length())
		for ; len(coming) > 0 && coming[0].start.Before(to); coming = coming[1:] {
			playing = append(playing, coming[0])
		}
		playing = slices.DeleteFunc(playing, func(b playback) bool { return b.end.Before(from) })
		all = append(all, history.NewPage(ref, p.tally(playing, from, to)))
		from = to
	}
	return all
}

// tally counts some playbacks between two times.
func (p *past) tally(playing []playback, from, to time.Time) history.Tally {
	t := history.Tally{}
	watched := map[string]*[60]int64{} // in each minute
	for i := range playing {
		b := &playing[i]
		f := p.figures(b, from, to)
		parts := [...]string{history.Country: b.country, history.Network: b.network, history.Device: b.device, history.Form: b.form,
			history.Edge: b.edge, history.CDN: b.cdn, history.Reason: b.refusal}
		for _, name := range []string{b.title, history.AllTitles} {
			title := t.Title(name)
			b.addTo(&title.Row, &f)
			for by, value := range parts {
				if value != "" {
					b.addTo(title.Part(history.Part{By: history.Split(by), Value: value}), &f)
				}
			}
			if watched[name] == nil {
				watched[name] = new([60]int64)
			}
			b.addMinutes(watched[name][:to.Sub(from)/time.Minute], from)
		}
	}
	for name, title := range t {
		notePeaks(title, watched[name][:], from)
	}
	return t
}

// figures returns those of a playback between two times.
func (p *past) figures(b *playback, from, to time.Time) (f history.Figures) {
	if b.refusal != "" {
		f[history.Refusals] = 1
		return f
	}
	f[history.Watched] = b.within(from, to).Milliseconds()
	sender := history.EdgeBytes
	if b.cdn != "" {
		sender = history.CDNBytes
	}
	f[sender] = f[history.Watched] * b.bitrate / 8000
	if !b.start.Before(from) {
		f[history.Starts] = 1
	}
	if b.tenth >= 0 && b.end.Before(to) {
		f[history.Reached+history.Measure(b.tenth)] = 1
	}
	if !b.reports {
		return f
	}
	f[history.Reported] = f[history.Watched]
	if f[history.Starts] > 0 {
		f.AddStart(b.firstFrame)
	}
	stallsAnHour, trouble := 0.8, p.kickOff.Add(troubleAfter)
	if b.network == stallingNetwork {
		stallsAnHour = 14
	}
	stalls := stallsAnHour * b.within(from, to).Hours()
	stalls += 25 * b.within(later(from, trouble), earlier(to, trouble.Add(troubleLength))).Hours()
	f[history.Stalls] = int64(stalls + p.random.Float64())
	f[history.Stalled] = min(f[history.Stalls]*(1000+p.random.Int64N(4000)), f[history.Watched])
	f[history.Errors] = int64(stalls/40 + p.random.Float64())
	return f
}

// within returns how much of a playback is between two times.
func (b *playback) within(from, to time.Time) time.Duration {
	return max(earlier(b.end, to).Sub(later(b.start, from)), 0)
}

func earlier(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }
func later(a, b time.Time) time.Time   { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

func (b *playback) addTo(r *history.Row, f *history.Figures) {
	r.Figures.Add(f)
	if b.refusal == "" {
		r.Viewers.Add(b.hash, b.reports)
	}
}

// addMinutes adds the milliseconds that a playback has of each minute from some time on.
func (b *playback) addMinutes(minutes []int64, from time.Time) {
	start, end := b.start.Sub(from).Milliseconds(), b.end.Sub(from).Milliseconds()
	for i := range int64(len(minutes)) {
		minutes[i] += max(min(end, 60_000*(i+1))-max(start, 60_000*i), 0)
	}
}

// notePeaks gives a title the peak of its busiest minute, and each part its share of that.
func notePeaks(t *history.Title, minutes []int64, from time.Time) {
	most := slices.Max(minutes)
	if most == 0 {
		return
	}
	peak := func(share float64) int64 { return int64(math.Ceil(share * float64(most) / 60_000)) }
	t.Figures[history.Peak], t.Figures[history.PeakAt] = peak(1), from.Unix()/60+int64(slices.Index(minutes, most))
	for _, r := range t.Parts {
		r.Figures[history.Peak] = peak(float64(r.Figures[history.Watched]) / float64(t.Figures[history.Watched]))
	}
}
