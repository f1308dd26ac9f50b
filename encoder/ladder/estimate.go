package ladder

// mostFrames is a rate at which video gets the most bits.
const mostFrames = 60

// MostCopiedRate is the highest bit rate at which a source becomes the top of a ladder as it is.
func MostCopiedRate(height int, frames float64) int64 { return 5 * UsualRate(height, frames) / 2 }

// Estimate returns the height and the bit rate of each video rendition, the highest first, for a source that has not been
// seen yet. It takes that to be as high as the ladder's top, with 50 or 60 frames a second. A copy has no estimate.
// mostCopied is the bit rate up to which the source may replace the first; 0: it never does.
func (l *Ladder) Estimate(codec string) (all []Track, mostCopied int64) {
	usual := func(height int) float64 { return float64(UsualRate(height, mostFrames)) * need(codec) }
	for _, r := range l.rungs {
		all = append(all, Track{Kind: "video", Height: r.height, Rate: l.rate(r.height, usual)})
	}
	if l.named {
		all = append(all, Track{Kind: "video", Height: floorHeight, Rate: floorRate})
	}
	if l.source && codec == "h264" {
		mostCopied = MostCopiedRate(l.Top(), mostFrames)
	}
	return all, mostCopied
}
