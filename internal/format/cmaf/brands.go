package cmaf

// maxBrands is how many bytes of a styp are read: four a brand.
const maxBrands = 1 << 10

// Brands are those of a segment's styp (ISO 14496-12 8.16.2) that say what to do with it.
type Brands uint8

const (
	// LastSegment is "lmsg": no segment follows (ISO 23009-1, DASH-IF Ingest 1.2).
	LastSegment Brands = 1 << iota
	// Filler is "slat": the segment stands in for input that was lost (DASH-IF Ingest 1.2).
	Filler
)

// Has says that all of x are there.
func (b Brands) Has(x Brands) bool { return b&x == x }

// parseBrands reads ISO 14496-12 4.3: the major brand, its version, the compatible brands.
func parseBrands(p []byte) (b Brands) {
	for at := 0; at+4 <= len(p); at += 4 {
		if at == 4 {
			continue // the minor version
		}
		switch string(p[at : at+4]) {
		case "lmsg":
			b |= LastSegment
		case "slat":
			b |= Filler
		}
	}
	return b
}
