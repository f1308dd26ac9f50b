package pair

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/base/problem"
	"weir/origin/internal/storage/recording"
)

// A State says how an origin stands with its peer.
type State string

// The states.
const (
	Off        State = "off"         // the origin has no peer
	Starting   State = "starting"    // it has started, or woken from a pause, and does not know yet
	Away       State = "away"        // the peer does not respond
	CatchingUp State = "catching_up" // the peer has what this origin lacks
	InSync     State = "in_sync"     // this origin has all that the peer has
)

// Status is what operators see of the pair.
type Status struct {
	State State
	Since time.Time // when the peer last came or went
	// Ready is false from the start until the origin has caught up, or has found its peer away.
	Ready    bool
	Arbiter  bool     // this origin decides where both could
	Behind   []string // the channels and shared collections that this origin is catching up with
	Warnings problem.List
}

const (
	// maxSkew is by how much the clocks of the origins may differ without a warning.
	maxSkew = 5 * time.Second
	// warnOfRoom is for how long the warning stays after the peer has lacked room. It makes room only now and then.
	warnOfRoom = 10 * time.Minute
	// maxWarnings bounds the list: a wrong default gives one for each channel.
	maxWarnings = 20
)

// Status returns how the origin stands with its peer, as of the last report.
func (l *Link) Status() Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.status
}

// updateStatus derives the status from a hearing.
func (l *Link) updateStatus(h *hearing) {
	s, waits := Status{State: Away}, false
	if h.report != nil {
		s.Behind, s.Warnings, waits = l.compare(h.report)
		s.Warnings = slices.Concat(l.machineWarnings(h), s.Warnings)
		s.Arbiter = l.isArbiter(h.report)
		s.State = InSync
		if len(s.Behind) > 0 {
			s.State = CatchingUp
		}
	}
	l.export(&s)
	if n := len(s.Warnings); n > maxWarnings {
		s.Warnings = append(s.Warnings[:maxWarnings], problem.Newf(problem.PeerWarningsLeftOut, "",
			"%d more warnings about the other origin are in the log", n-maxWarnings))
	}
	l.mu.Lock()
	was := l.status
	s.Since, s.Ready = was.Since, was.Ready || !waits
	l.status = s
	l.mu.Unlock()
	if s.Ready && !was.Ready && h.report != nil {
		l.opts.Log.Info("caught up with the other origin", "took", time.Since(s.Since).Round(time.Millisecond))
	}
}

// export shows a status in the metrics. A suspended link has no series, so that no alert misses its peer.
func (l *Link) export(s *Status) {
	m := l.opts.Metrics
	if !l.Active() {
		m.up.Reset()
		m.behind.Reset()
		m.warnings.Reset()
		return
	}
	m.up.WithLabelValues().Set(float64(prefer(s.State != Away, false)))
	m.behind.WithLabelValues().Set(float64(len(s.Behind)))
	m.warnings.WithLabelValues().Set(float64(len(s.Warnings)))
}

// compare returns what this origin lacks. waits: some of it is on its way, and is not held up by a fault.
func (l *Link) compare(r *report) (behind []string, warnings problem.List, waits bool) {
	for name, s := range r.Channels {
		c := l.opts.Origin.Channel(name)
		if c != nil {
			warnings = append(warnings, c.Warnings()...)
		}
		if s.Gone || s.Next == 0 || s.Outrun || c != nil && !c.Behind() && !(s.Leads && !s.HandsOver && c.Standing(time.Now()).Leads) || c == nil && s.Withdrawn && (s.Stored && s.State == Removed || l.hasDeleted(name)) {
			continue
		}
		behind = append(behind, name)
		if s.Refused != "" {
			warnings = append(warnings, problem.New(problem.ChannelNotCopied, name,
				"this origin does not copy a channel, and passes its viewers to the other: "+s.Refused))
		}
		waits = waits || s.Refused == "" && !r.Deaf
	}
	slices.Sort(behind)
	slices.SortFunc(warnings, problem.Compare)
	for _, s := range l.shares {
		lacks, err := s.behind(r)
		if lacks {
			behind = append(behind, s.Name())
		}
		waits = waits || lacks && err == nil
		if err != nil {
			warnings = append(warnings, problem.Newf(problem.CodeOf(err, problem.PeerCopyFailing), s.Name(),
				"cannot copy the %s of the other origin: %v", s.Name(), err))
		}
		if c, ok := s.Shared.(Comparer); ok {
			warnings = append(warnings, c.Warnings()...)
		}
	}
	return behind, warnings, waits
}

func (l *Link) hasDeleted(channel string) bool {
	for name := range l.opts.Origin.Gone() {
		if name == channel {
			return true
		}
	}
	return false
}

// machineWarnings returns, and logs, what is wrong with the clocks, the network and the disks of the two.
func (l *Link) machineWarnings(h *hearing) (list problem.List) {
	logged := l.warned
	l.warned = nil
	warn := func(code problem.Code, subject, kind, text string) {
		list, l.warned = append(list, problem.New(code, subject, text)), append(l.warned, kind)
		if !slices.Contains(logged, kind) {
			l.opts.Log.Warn("pair of origins: "+text, "reason", kind)
		}
	}
	if h.skew.Abs() > maxSkew {
		warn(problem.PeerClockDiffers, "", "clock",
			fmt.Sprintf("the other origin's clock differs from this one's by %v: encoders' channels keep their dates, but scheduled channels are that far apart, so run NTP on both", h.skew.Round(time.Second)))
	}
	if h.report.Deaf {
		warn(problem.PeerOneWay, "", "one_way",
			"the other origin responds, but does not reach this one: check peer.listen here, peer.origins there, and firewalls between")
	}
	switch own, peer := l.opts.Origin.Disk(), h.report.Disk; {
	case (own == recording.StateOff) != (peer == recording.StateOff):
		warn(problem.PeerStoreDiffers, "", "store", "only one of the two origins has store.dir: DVR and assets are lost with it")
	case peer > recording.StateOK:
		warn(problem.PeerDiskFailing, peer.String(), "disk",
			fmt.Sprintf("the other origin's disk (store.dir) is %v: what is published now is recorded here alone", peer))
	case within(h.report.Lacked, warnOfRoom) && !within(l.opts.Origin.LackedRoom(), 24*time.Hour): // else both bound the DVR by size
		warn(problem.PeerDiskFull, "", "room",
			"the other origin's disk is full up to store.max or store.keep_free: it removes recordings early, and this one serves them")
	}
	return list
}
