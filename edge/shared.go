package edge

import (
	"cmp"
	"sync/atomic"

	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/edge/internal/placement"
)

// sharedState is what holds for all routes together.
type sharedState struct {
	shedder    *overload.Shedder
	videos     *holding.Budget
	placement  *placement.Control
	publicKeys *atomic.Bool // as Options.PublicKeys
}

func newSharedState(o *Options) sharedState {
	videos := holding.New(cmp.Or(o.SliceHeld, o.Cache.Load().Limit/2))
	control := placement.NewControl(placement.ControlOptions{Quality: o.Quality, CDNs: o.CDNs, Redirects: o.redirects,
		Offloads: o.Aware != nil && !o.QueryAll, Log: o.Log, Registerer: o.Registerer})
	shedder := overload.New(control.WithLowered(o.Usage), videos.Share, o.Log, o.Registerer)
	publicKeys := new(atomic.Bool)
	publicKeys.Store(o.PublicKeys)
	return sharedState{shedder: shedder, videos: videos, publicKeys: publicKeys, placement: control}
}
