package edgenode

import "weir/edge"

// qualityPolicy returns what the config in force says about lowering quality.
func (e *Part) qualityPolicy() edge.QualityPolicy {
	q := &e.live.Get().Quality
	least, most := q.Heights()
	return edge.QualityPolicy{Auto: q.Auto, MinHeight: least, MaxHeight: most, Caps: q.ChannelHeights()}
}
