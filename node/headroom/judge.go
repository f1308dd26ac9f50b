// Package headroom says whether a running service can carry an audience of one channel.
//
// [Gather] collects what the nodes report, and [Judge] is a pure function of that. It promises the arithmetic of
// docs/capacity.md, that what is not known counts as nothing and is named, and that each assumption is stated.
//
// Its exported names are for cmd/weir, and may change in any release.
package headroom

import (
	"fmt"
	"slices"
	"time"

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
	room := j.model.worstCase(j.fullLoad())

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
	capacity := fmt.Sprintf("%s of %s", plural(room.viewers, "viewer"), j.Channel)
	if room.lost != "" {
		capacity += " with " + room.lost + " lost"
	}
	expected := ", and you expect " + count(j.Viewers) + "."
	problem := slices.IndexFunc(findings, func(f finding) bool { return f.Status == api.FindingProblem })
	switch {
	case j.stream.isGuess:
		return false, fmt.Sprintf("No, not for certain: the bit rate is not known. At %s the service can carry %s%s", bitRate(j.stream.rate), capacity, expected)
	case room.viewers < j.Viewers && len(j.edges.leftOut[unmeasured]) > 0:
		return false, fmt.Sprintf("No, not for certain: the bandwidth of %s is not known. Without that the service can carry %s%s",
			plural(len(j.edges.leftOut[unmeasured]), "edge"), capacity, expected)
	case room.viewers < j.Viewers:
		return false, "No: the service can carry " + capacity + expected
	case problem >= 0:
		return false, fmt.Sprintf("No: the service has room for %s, but %s.", capacity, findings[problem].Found)
	}
	return true, "Yes: the service can carry " + capacity + expected
}

// checkService names the requests that have failed.
func (j *judgement) checkService() (all []finding) {
	for _, text := range j.facts.Failures {
		all = append(all, finding{Check: "service", Status: api.FindingUnknown, Found: text, Advice: "Find the cause, and check again.", Fix: []string{"weir status"}})
	}
	return all
}
