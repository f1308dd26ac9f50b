package headroom

import (
	"fmt"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// checkChannel says what keeps the channel from viewers.
func (j *judgement) checkChannel() []finding {
	c := j.facts.Channel
	f := finding{Check: "channel", Status: api.FindingProblem, Advice: "This command shows why.", Fix: []string{"weir channel show " + j.Channel}}
	switch {
	case c == nil:
		f.Found, f.Why = "no origin has described the channel", j.facts.ChannelError
		f.Advice, f.Fix = "Check that an origin runs, and ask there.", []string{"weir status"}
	case c.Refused != "":
		f.Found, f.Why = "the origin refuses the channel", c.Refused
	case c.Placement != nil && c.Placement.Problem != "":
		f.Found, f.Why = "the channel fits on no node of the fleet", c.Placement.Problem
		f.Fix = []string{"weir fleet status"}
	case c.Status == api.Stopped:
		f.Found, f.Advice, f.Fix = "the channel is stopped", "Start it again.", []string{"weir channel start " + j.Channel}
	case c.Status == api.Ended, c.Status == api.Removed:
		f.Found, f.Advice, f.Fix = "the channel has the status "+c.Status, "Give the next event a channel of its own, by weir channel add.", nil
	case c.Status == api.Failing, c.Status == api.Waiting && j.hasStarted():
		f.Found = "the channel publishes nothing"
		if j.start.After(j.facts.Now) { // its feed need not run yet
			f.Status = api.FindingNote
		}
	case len(c.Problems) > 0: // their words may have an input's URL
		f.Status, f.Found = api.FindingNote, "the channel has "+plural(len(c.Problems), "problem")+" now"
		f.Advice = "This command shows what is wrong."
	default:
		return nil
	}
	return []finding{f}
}

// hasStarted reports whether the channel is an event whose start has passed.
func (j *judgement) hasStarted() bool {
	event := j.facts.Channel.Times()
	return event != nil && !event.Start.IsZero() && event.Start.Before(j.facts.Now)
}

// checkOrigin says whether another origin has the channel if its own fails.
func (j *judgement) checkOrigin() []finding {
	f := finding{Check: "origin", Status: api.FindingNote}
	switch c, peer := j.facts.Channel, j.facts.Peer; {
	case c == nil:
		return nil
	case j.facts.Fleet != nil:
		return j.checkFleet(c.Placement)
	case peer == nil:
		f.Found, f.Why = "the origin has no spare", "All viewers lose the channel if that machine fails."
		f.Advice, f.Fix = "Join a second origin, which forms a pair with it.", []string{"weir invite origin"}
	case peer.State != "in_sync":
		f.Found = "the origin has no spare now: the other one of its pair is " + strings.ReplaceAll(peer.State, "_", " ")
		f.Advice, f.Fix = "Start weir there if it is down, and wait until this command says in sync.", []string{"weir status"}
	default:
		f.Status, f.Found = api.FindingOK, "both origins of the pair are in sync"
	}
	return []finding{f}
}

func isUp(n api.FleetNode) bool { return n.State == "alive" && n.Trouble == "" }

// isAt reports whether a node is a place of the fleet, or one of that pair.
func isAt(n api.FleetNode, place string) bool { return n.Name == place || n.Pair == place }

// checkFleet says what happens to the channel when its origin or its encoder fails.
func (j *judgement) checkFleet(p *api.Placement) []finding {
	usePair := []string{"weir channel set " + j.Channel + " pair=true"}
	if p == nil || p.Origin == "" {
		return []finding{{Check: "origin", Status: api.FindingUnknown, Found: "the fleet has not placed the channel yet",
			Advice: "If the fleet has a pair, make sure that the channel goes there.", Fix: usePair}}
	}
	var own, others int // origins that are up
	hasPair, hasRoom := false, false
	for _, n := range j.facts.Fleet {
		if !isUp(n) {
			continue
		}
		if n.Origin && isAt(n, p.Origin) {
			own++
		} else if n.Origin {
			others++
		}
		hasPair = hasPair || n.Pair != "" && n.Pair != p.Origin
		hasRoom = hasRoom || !isAt(n, p.Encoder) && n.Capacity-n.Load >= p.Cost
	}
	f := finding{Check: "origin", Status: api.FindingNote, Found: "only one origin at " + p.Origin + " has the channel",
		Why:    "If it fails, all viewers stall for up to ten seconds while the channel moves.",
		Advice: "Only a pair with both its origins avoids that. This command lists the nodes.", Fix: []string{"weir fleet status"}}
	switch {
	case own > 1:
		f = finding{Check: "origin", Status: api.FindingOK, Found: "both origins of the pair " + p.Origin + " have the channel"}
	case others == 0:
		f.Found, f.Why = "the origin "+p.Origin+" has no spare", "No other origin of the fleet is up, so all viewers lose the channel if it fails."
		f.Advice, f.Fix = "Start the others, or join one.", []string{"weir invite origin"}
	case own == 0:
		f.Found = "the channel's origin " + p.Origin + " is draining, or does not respond"
	case hasPair:
		f.Advice, f.Fix = "Put the channel on a pair.", usePair
	}
	if p.Encoder == "" || p.Encoder == p.Origin && own > 1 {
		return []finding{f}
	}
	encoder := finding{Check: "origin", Status: api.FindingNote, Found: "only " + p.Encoder + " encodes the channel",
		Why: "If it fails, all viewers stall until another node has taken over.", Advice: "A channel on a pair is encoded twice.", Fix: usePair}
	if !hasRoom {
		encoder.Why = "No other node has room to encode it, so the channel ends if that one fails."
		encoder.Advice, encoder.Fix = "Join a machine for encoding.", []string{"weir invite encoder"}
	} else if p.Encoder == p.Origin { // the first finding has said it
		return []finding{f}
	}
	return []finding{f, encoder}
}

// checkInput says whether another feed takes over if the channel's own fails.
func (j *judgement) checkInput() []finding {
	switch c := j.facts.Channel; {
	case c == nil:
		return nil
	case c.Schedule != nil:
		return []finding{{Check: "input", Status: api.FindingOK, Found: "the channel airs stored videos, and needs no feed"}}
	case c.Encoder != nil:
		return []finding{j.checkOwnInputs(c.Encoder)}
	}
	return []finding{j.checkPushes(j.facts.Channel)}
}

func delivers(in api.Input) bool { return in.State == "on_air" || in.State == "ready" }

// checkOwnInputs names inputs by their numbers, since any word of a URL may be a password.
func (j *judgement) checkOwnInputs(e *api.Encoder) finding {
	var feeds int
	var idle []string
	for i, in := range e.Inputs {
		if isSlate(in.Input) {
			continue
		}
		feeds++
		if !delivers(in) || in.Fault != "" {
			idle = append(idle, fmt.Sprint("input ", i+1))
		}
	}
	f := finding{Check: "input", Status: api.FindingNote}
	switch {
	case len(e.Inputs) == 0:
		f.Status, f.Found = api.FindingUnknown, "the node that encodes the channel has not listed its inputs"
		f.Advice, f.Fix = "Check that it runs.", []string{"weir channel show " + j.Channel}
	case feeds < 2:
		f.Found, f.Why = "the input has no spare", "All viewers lose the channel if that feed fails. A slate is no spare."
		f.Advice = fmt.Sprintf("Add a feed that comes by another path: weir channel set %s 'input=[FIRST, SECOND]'.", j.Channel)
	case feeds-len(idle) < 2:
		f.Found = fmt.Sprintf("the channel has %d inputs, but these do not deliver now: %s", feeds, list(idle))
		f.Why = "Before an event, weir opens most inputs only for its preview."
		f.Advice, f.Fix = "Start the feeds, open the channel in the operator's page, and check again.", []string{"weir channel show " + j.Channel}
	default:
		f.Status, f.Found = api.FindingOK, fmt.Sprintf("%d inputs deliver", feeds-len(idle))
	}
	if j.facts.Peer != nil && slices.ContainsFunc(e.Inputs, func(in api.Input) bool { return in.Input == "publish" }) {
		f.Advice = strings.TrimSpace(f.Advice + " Have the publisher push to both origins, or the channel ends with the one that it pushes to.")
	}
	return f
}

// checkPushes judges the encoders that push the channel by HTTP.
func (j *judgement) checkPushes(c *api.Channel) finding {
	f := finding{Check: "input", Status: api.FindingNote, Found: "the encoder has no spare", Why: "All viewers lose the channel if it fails.",
		Advice: fmt.Sprintf("Have two encoders push the channel, as %[1]s@a and %[1]s@b, and in a pair to both origins.", j.Channel)}
	if c.Status != api.Live {
		f.Status, f.Found, f.Why = api.FindingUnknown, "no encoder pushes the channel yet", ""
		return f
	}
	if c.Failover == nil {
		return f
	}
	encoders, origins := map[string]bool{}, map[bool]bool{}
	for _, p := range c.Failover.Encoders {
		if p.Health == api.Healthy {
			encoders[p.Name] = true
			origins[p.Remote] = true
		}
	}
	switch {
	case len(encoders) < 2:
	case c.Role != "" && len(origins) < 2:
		f.Found, f.Why = "all encoders push to one origin of the pair", "The other origin loses the channel if that one fails."
	default:
		f = finding{Check: "input", Status: api.FindingOK, Found: fmt.Sprintf("%d encoders push the channel", len(encoders))}
	}
	return f
}
