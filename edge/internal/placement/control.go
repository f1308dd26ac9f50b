package placement

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cdn"
	"weir/edge/internal/overload"
	"weir/edge/internal/quality"
	"weir/edge/reach"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/transport/web"
)

// governEvery is how often the policy and the bandwidth are read.
const governEvery = 250 * time.Millisecond

// A Control holds what the placers of all routes share. It feeds the edge's load to the governor of quality and to the
// CDNs, and tells operators what the governor decides.
type Control struct {
	Governor *quality.Governor

	policy   func() quality.Policy // nil: quality is never lowered
	cdns     *cdn.Set              // take viewers before quality is lowered
	offloads bool                  // autoscaled edges may send segments
	overflow *overflow
	loaders  loaderTable // of the segments that this edge sends for others
	log      *slog.Logger
}

// ControlOptions configures a [Control]. The fields are as in the options of package edge.
type ControlOptions struct {
	Quality    func() quality.Policy
	CDNs       *cdn.Set
	Offloads   bool                // the default route has what CDNs need
	Redirects  func() *reach.Table // required
	Log        *slog.Logger        // required
	Registerer prometheus.Registerer
}

// NewControl returns a Control that lowers nothing until it runs.
func NewControl(o ControlOptions) *Control {
	c := &Control{Governor: new(quality.Governor), policy: o.Quality, cdns: o.CDNs, offloads: o.Offloads,
		overflow: &overflow{table: o.Redirects}, log: o.Log}
	c.Governor.RoomElsewhere = c.hasRoomElsewhere
	exportQualitySteps(o.Registerer, c.Governor.Steps)
	exportSegmentViewers(o.Registerer, c.SegmentViewers)
	return c
}

// hasRoomElsewhere reports whether the edge can be relieved without a lower quality. Other edges take their viewers back
// from one that is full.
func (c *Control) hasRoomElsewhere(below int) bool {
	return c.overflow.hasRoom(below, true) || c.cdns.HasRoom(time.Now()) || c.SegmentViewers() > 0
}

// IsProbe reports whether another edge or the app checks that this is the edge that it expects. That holds for all routes.
func (c *Control) IsProbe(req *web.Request) bool {
	return req.Path == reach.Path && c.overflow.table() != nil
}

// Prove responds to such a request.
func (c *Control) Prove(req *web.Request) *web.Response { return c.overflow.table().Prove(req) }

// SegmentViewers returns how many viewers of other edges load their segments here.
func (c *Control) SegmentViewers() int { return c.loaders.count(time.Now()) }

// WithLowered adds to a node's usage whether quality is lowered. usage may be nil.
func (c *Control) WithLowered(usage func() overload.Usage) func() overload.Usage {
	if usage == nil {
		return nil
	}
	return func() overload.Usage {
		u := usage()
		u.Lowered = c.Governor.Steps() > 0
		return u
	}
}

// Run governs by the load that a shedder measures, until ctx is done.
func (c *Control) Run(ctx context.Context, shedder *overload.Shedder) {
	if c.policy == nil {
		return
	}
	logged := c.govern(time.Now(), shedder, qualityStatus{})
	for range loop.OnBeat(ctx, governEvery) {
		logged = c.govern(time.Now(), shedder, logged)
	}
}

// govern lets the governor take a step, and logs how its status differs from the one before.
func (c *Control) govern(now time.Time, shedder *overload.Shedder, before qualityStatus) qualityStatus {
	policy, load := c.policy(), shedder.Overload()
	if c.offloads {
		c.cdns.FollowEdges(now, c.overflow.table())
	}
	if c.cdns.InUse() {
		c.cdns.Step(now, c.cdnLoad(&load, shedder.NeededRate()))
	}
	c.Governor.Step(now, policy, shedder.NeededRate(), load.Usage.MaxRate)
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

func (c *Control) cdnLoad(o *overload.Overload, needed float64) cdn.Load {
	l := cdn.Load{Share: o.Load, Bandwidth: float64(o.Usage.MaxRate),
		RoomElsewhere: c.overflow.hasRoom(cdn.RoomBelow, false), Bound: c.overflow.isBound()}
	if l.Bandwidth > 0 {
		l.Share = max(l.Share, needed/l.Bandwidth)
	}
	return l
}

type qualityStatus struct {
	steps int    // of the viewers who have the most
	caps  string // as "match at 720p"
}

func (c *Control) status(p quality.Policy) qualityStatus {
	var caps []string
	if p.MaxHeight > 0 {
		caps = append(caps, fmt.Sprintf("all titles at %dp", p.MaxHeight))
	}
	for _, channel := range slices.Sorted(maps.Keys(p.Caps)) {
		caps = append(caps, fmt.Sprintf("%s at %dp", channel, p.Caps[channel]))
	}
	return qualityStatus{steps: int(math.Ceil(c.Governor.Steps())), caps: strings.Join(caps, ", ")}
}

// Warnings says why viewers get less than the highest quality.
func (c *Control) Warnings() (all problem.List) {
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
