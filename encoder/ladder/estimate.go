package ladder

// Estimate returns the height and the bit rate of each video rendition, the highest first, for a source that has not been
// seen yet. It takes that to be as high as the ladder's top, with so many frames a second. A copy has no estimate.
func (l *Ladder) Estimate(codec string, frames float64) (all []Track) {
	usual := func(height int) float64 { return float64(UsualRate(height, frames)) * need(codec) }
	for _, r := range l.rungs {
		all = append(all, Track{Kind: "video", Height: r.height, Rate: l.rate(r.height, usual)})
	}
	if l.named {
		all = append(all, Track{Kind: "video", Height: floorHeight, Rate: floorRate})
	}
	return all
}
