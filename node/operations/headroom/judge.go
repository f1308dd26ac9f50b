// Package headroom says whether a running service can carry an audience of one channel.
//
// [Gather] collects what the nodes report, and [Judge] is a pure function of that. It promises the arithmetic of
// docs/capacity.md, that what is not known counts as nothing and is named, and that each assumption is stated.
package headroom

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

// usualLength is how long an event without an end is taken to last, as in its EPG.
const usualLength = 3 * time.Hour

type finding = api.HeadroomFinding

// A judgement is what the checks share. None changes it.
type judgement struct {
	Question
	facts      *Facts
	start, end time.Time // of what is left of the event
	edges      *edges
	stream     *stream
	model      *model
}

// Judge answers a question by the facts.
func Judge(q Question, f *Facts) api.Headroom {
	j := &judgement{Question: q, facts: f}
	j.start, j.end = timesOf(f)
	j.edges = sortEdges(f)
	j.stream = streamOf(q, f, j.edges.capOf(q.Channel))
	j.model = j.newModel()
	room := j.promise(j.fullLoad())

	out := api.Headroom{Channel: q.Channel, Viewers: q.Viewers, Capacity: room.viewers, BitRate: int64(j.stream.rate)}
	out.Findings = slices.Concat(j.checkRoom(room), j.checkBitRate(), j.checkQuality(room), j.checkEdges(), j.checkZones(), j.checkCDNs(),
		j.checkChannel(), j.checkOrigin(), j.checkInput(), j.checkCertificates(), j.checkBackup(), j.checkService())
	out.Carries, out.Answer = j.answer(room, out.Findings)
	return out
}

// timesOf returns the time for which the audience is expected.
func timesOf(f *Facts) (start, end time.Time) {
	var event api.Event
	if f.Channel != nil && f.Channel.Times() != nil {
		event = *f.Channel.Times()
	}
	start = f.Now
	if event.Start.After(start) {
		start = event.Start
	}
	if event.End.After(start) {
		return start, event.End
	}
	return start, start.Add(usualLength)
}

// answer returns yes or no, and the line that says so.
func (j *judgement) answer(room outcome, findings []finding) (yes bool, line string) {
	capacity := fmt.Sprintf("%s of %s at %s", plural(room.viewers, "viewer"), j.Channel, units.BitRate(j.stream.rate))
	if room.lost != "" {
		capacity += " with " + room.lost + " lost"
	}
	comparison := fmt.Sprintf("can carry %s, and you expect %s.%s", capacity, count(j.Viewers), j.edges.withoutViewers())
	problem := slices.IndexFunc(findings, func(f finding) bool { return f.Status == api.FindingProblem })
	doubtful := len(j.edges.leftOut[unmeasured]) + len(j.edges.leftOut[unreported]) + len(j.edges.leftOut[behindUnknown]) + len(j.edges.leftOut[unchecked])
	fits, surelyFits := room.viewers >= j.Viewers, j.roomAt(j.stream.highest) >= j.Viewers
	switch {
	case fits && problem >= 0:
		return false, fmt.Sprintf("No: the service has room for %s, but %s.", capacity, findings[problem].Found)
	case fits && surelyFits:
		return true, "Yes: the service " + comparison + j.qualityAfterLoss() + j.weakSpots(findings)
	case doubtful > 0 && len(j.edges.counted) == 0:
		return false, "No, not for certain: weir cannot tell what any edge carries."
	case doubtful > 0 && !fits:
		return false, fmt.Sprintf("No, not for certain: weir cannot tell what %d of the edges can carry. The others %s", doubtful, comparison)
	case fits || j.stream.isGuess && len(j.edges.counted) > 0:
		return false, "No, not for certain: the feed's bit rate is not known yet. The service " + comparison
	}
	return false, "No: the service " + comparison + j.withCalmRamp(room)
}

// withoutViewers returns a sentence that names the edges which viewers are not known to come to; "": there are none.
func (all *edges) withoutViewers() string {
	var names []string
	for why := uncertified; why <= unchecked; why++ {
		names = append(names, all.leftOut[why]...)
	}
	if len(names) == 0 {
		return ""
	}
	return " That is without " + list(names) + ", where weir sees no way for viewers."
}

// qualityAfterLoss returns a sentence if the audience outlasts the loss of a zone only at a lower quality.
func (j *judgement) qualityAfterLoss() string {
	rest := j.model.worstCase(j.atBestQuality(j.fullLoad()))
	if rest.viewers >= j.Viewers {
		return ""
	}
	return " With " + rest.lost + " lost, they play on at a lower quality."
}

// weakSpots returns a sentence about the parts whose loss a yes does not cover; "": there are none.
func (j *judgement) weakSpots(findings []finding) string {
	var parts []string
	add := func(applies bool, part string) {
		if applies {
			parts = append(parts, part)
		}
	}
	doubts := func(check string) bool {
		return slices.ContainsFunc(findings, func(f finding) bool { return f.Check == check && f.Status != api.FindingOK })
	}
	add(len(j.edges.zones) < 2 && len(j.edges.counted) == 1, "its only edge")
	add(len(j.edges.zones) < 2 && len(j.edges.counted) > 1, "its only zone")
	add(len(j.edges.zones) > 1 && doubts("zones") && !doubts("origin"), "the zone of its origins")
	add(j.edges.onlyEntrances() != nil, "the edge that its links lead to")
	add(j.roomWithoutCDNs() < j.Viewers, "its CDN")
	add(doubts("origin"), "the channel's origin")
	add(doubts("input"), "the channel's input")
	if len(parts) == 0 {
		return ""
	}
	if last := len(parts) - 1; last > 0 {
		parts = []string{strings.Join(parts[:last], ", "), parts[last]}
	}
	return " It may not survive the loss of " + strings.Join(parts, " or ") + "."
}

// checkService names the requests that have failed.
func (j *judgement) checkService() (all []finding) {
	for _, text := range j.facts.Failures {
		all = append(all, finding{Check: "service", Status: api.FindingUnknown, Found: text, Advice: "Find the cause, and check again.", Fix: []string{"weir status"}})
	}
	return all
}
