package edge

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"weir/edge/cdn"
	"weir/edge/internal/overload"
	"weir/edge/internal/quality"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
)

// QualityPolicy says when an edge offers less than the highest quality.
type QualityPolicy = quality.Policy

// governEvery is how often the policy and the bandwidth are read.
const governEvery = 250 * time.Millisecond

// A qualityControl feeds the governor of an edge, and tells operators what that decides.
type qualityControl struct {
	*quality.Governor
	policy  func() QualityPolicy // nil: quality is never lowered
	shedder *overload.Shedder
	cdns    *cdn.Set             // take viewers before quality is lowered
	edges   func(below int) bool // whether another edge has room
	log     *slog.Logger
}

func newQualityControl(
	o *Options, governor *quality.Governor, shedder *overload.Shedder, roomElsewhere func(below int) bool,
) *qualityControl {
	c := &qualityControl{Governor: governor, policy: o.Quality, shedder: shedder, cdns: o.CDNs, edges: roomElsewhere, log: o.Log}
	c.RoomElsewhere = func(below int) bool { return roomElsewhere(below) || c.cdns.HasRoom(time.Now()) }
	exportQualitySteps(o.Registerer, c.Steps)
	return c
}

// withLowered adds to a node's usage whether quality is lowered. usage may be nil.
func withLowered(usage func() Usage, governor *quality.Governor) func() Usage {
	if usage == nil {
		return nil
	}
	return func() Usage {
		u := usage()
		u.Lowered = governor.Steps() > 0
		return u
	}
}

// run governs until ctx is done.
func (c *qualityControl) run(ctx context.Context) {
	if c.policy == nil {
		return
	}
	logged := c.govern(time.Now(), qualityStatus{})
	for range loop.OnBeat(ctx, governEvery) {
		logged = c.govern(time.Now(), logged)
	}
}

// govern lets the governor take a step, and logs how its status differs from the one before.
func (c *qualityControl) govern(now time.Time, before qualityStatus) qualityStatus {
	policy, load := c.policy(), c.shedder.Overload()
	if c.cdns.InUse() {
		c.cdns.Step(now, c.cdnLoad(&load))
	}
	c.Step(now, policy, c.shedder.NeededRate(), load.Usage.MaxRate)
	s := c.status(policy)
	switch {
	case s.steps > before.steps:
		c.log.Warn("bandwidth is nearly used up: lowering the highest quality", "renditions", s.steps)
	case s.steps < before.steps:
		c.log.Info("raising the highest quality again", "renditions", s.steps)
	}
	if s.caps != before.caps {
		c.log.Info("the caps of quality have changed", "value", s.caps)
	}
	return s
}

func (c *qualityControl) cdnLoad(o *Overload) cdn.Load {
	l := cdn.Load{Share: o.Load, Bandwidth: float64(o.Usage.MaxRate), RoomElsewhere: c.edges(cdn.RoomBelow)}
	if l.Bandwidth > 0 {
		l.Share = max(l.Share, c.shedder.NeededRate()/l.Bandwidth)
	}
	return l
}

type qualityStatus struct {
	steps int    // of the viewers who have the most
	caps  string // as "match at 720p"
}

func (c *qualityControl) status(p QualityPolicy) qualityStatus {
	var caps []string
	if p.MaxHeight > 0 {
		caps = append(caps, fmt.Sprintf("all titles at %dp", p.MaxHeight))
	}
	for _, channel := range slices.Sorted(maps.Keys(p.Caps)) {
		caps = append(caps, fmt.Sprintf("%s at %dp", channel, p.Caps[channel]))
	}
	return qualityStatus{steps: int(math.Ceil(c.Steps())), caps: strings.Join(caps, ", ")}
}

// QualityWarnings says why viewers get less than the highest quality.
func (e *Edge) QualityWarnings() (all problem.List) {
	c := e.shared.quality
	if c.policy == nil {
		return nil
	}
	s := c.status(c.policy())
	if s.steps > 0 {
		missing := "highest rendition"
		if s.steps > 1 {
			missing = fmt.Sprintf("%d highest renditions", s.steps)
		}
		all = append(all, problem.New(problem.QualityLowered, "", "quality is lowered for lack of bandwidth, so viewers do not get the "+missing+
			": add edges, or limit this by the setting quality.min_height"))
	}
	if s.caps != "" {
		all = append(all, problem.Newf(problem.QualityCapped, "",
			"quality is capped (%.200s): to lift that, unset quality.caps or quality.max_height", s.caps))
	}
	return all
}
