package trace

import (
	"cmp"
	"slices"

	picture "weir/encoder/watermark"
	"weir/internal/protocol/watermark"
)

// A span says where the marked frame begins and ends on one axis, in pixels of the capture's frames. It reaches beyond
// them if the capture is cropped, and runs backwards if it is mirrored.
type span struct{ from, to float32 }

// A geometry says where the marked frame lies in the capture.
type geometry struct{ x, y span }

// A tap reads one cell's centre between two pixels. A cell that was cropped has no weights.
type tap struct {
	pixel         int
	first, second float32
}

func (s span) taps(cells, pixels int) []tap {
	taps := make([]tap, cells)
	for i := range taps {
		at := s.from + (s.to-s.from)*(float32(i)+0.5)/float32(cells) - 0.5
		if at >= 0 && at < float32(pixels-1) {
			part := at - float32(int(at))
			taps[i] = tap{int(at), 1 - part, part}
		}
	}
	return taps
}

// rows is a plane that has been sampled at the centres of the cells' rows.
type rows [picture.Rows][Width]float32

func (s span) rows(planes []plane) []rows {
	all := make([]rows, len(planes))
	for y, t := range s.taps(picture.Rows, Height) {
		for i := range planes {
			pair := (*[2 * Width]float32)(planes[i][t.pixel*Width:])
			for x := range Width {
				all[i][y][x] = t.first*pair[x] + t.second*pair[Width+x]
			}
		}
	}
	return all
}

// A spectrum has a number for each pattern.
type spectrum = [watermark.Patterns]float32

// spectra returns how much of each pattern each of the planes has.
func (s span) spectra(layout *picture.Layout, planes []rows) []spectrum {
	taps := (*[picture.Columns]tap)(s.taps(picture.Columns, Width))
	all := make([]spectrum, len(planes))
	var cells [picture.Cells]float32
	for i := range planes {
		for y := range picture.Rows {
			row, out := &planes[i][y], (*[picture.Columns]float32)(cells[y*picture.Columns:])
			for x := range taps {
				t := &taps[x]
				out[x] = t.first*row[t.pixel] + t.second*row[t.pixel+1]
			}
		}
		all[i] = layout.Correlate(&cells)
	}
	return all
}

func (g geometry) spectra(layout *picture.Layout, planes []plane) []spectrum {
	return g.x.spectra(layout, g.y.rows(planes))
}

// power returns the mean square of a spectrum, and never 0.
func power(s *spectrum) float32 {
	sum := float32(1e-9)
	for _, v := range s {
		sum += v * v
	}
	return sum / watermark.Patterns
}

// fit returns how well the spectra of successive seconds show patterns that stay or rise by one, whatever their signs.
func fit(seconds []spectrum) float32 {
	var paths spectrum // the best that ends in each pattern
	var best float32
	for i := range seconds {
		scale := gainPerSquare / power(&seconds[i])
		jumped, below := best-jumpCost, paths[len(paths)-1]
		for p, v := range &seconds[i] {
			path := jumped
			if paths[p] > path { // max would also look for NaN, and take twice as long
				path = paths[p]
			}
			if below > path {
				path = below
			}
			below, paths[p] = paths[p], path+scale*v*v
			if paths[p] > best {
				best = paths[p]
			}
		}
	}
	return best
}

// How much of the marked frame's width or height the search expects to be missing.
const (
	maxCrop        = 0.12 // on both sides together, however it is divided
	maxCentredCrop = 0.16 // on each side
)

// crops returns the spans of which s may be what is left, in steps that are fine enough to notice a mark.
func (s span) crops(cells int, mirrored bool) []span {
	var all []span
	step := 0.7 / float32(cells)
	for before := float32(0); before <= maxCentredCrop; before += step {
		for after := float32(0); after <= maxCentredCrop; after += step {
			if before != after && before+after > maxCrop {
				continue
			}
			whole := (s.to - s.from) / (1 - before - after)
			crop := span{s.from - before*whole, s.to + after*whole}
			all = append(all, crop)
			if mirrored && before == after {
				all = append(all, span{crop.to, crop.from})
			}
		}
	}
	return all
}

// remains returns what may be left of the marked frame: all of the capture, and what lies within its black bars.
func remains(video []byte) []geometry {
	const black = 24
	var columns [Width]int
	var lines [Height]int
	for second := range slices.Chunk(video, Rate*FrameSize) {
		for i, v := range second[:FrameSize] {
			if v > black {
				columns[i%Width]++
				lines[i/Width]++
			}
		}
	}
	return slices.Compact([]geometry{{span{0, Width}, span{0, Height}}, {lit(columns[:]), lit(lines[:])}})
}

// lit returns the span without the lines at its ends that have few pixels with light, such as a logo's.
func lit(counts []int) span {
	enough := slices.Max(counts) / 4
	from, to := 0, len(counts)
	for counts[from] < enough {
		from++
	}
	for counts[to-1] < enough {
		to--
	}
	return span{float32(from), float32(to)}
}

type fitted struct {
	geometry
	fit float32
}

func byFit(a, b fitted) int { return cmp.Compare(a.fit, b.fit) }

// search returns the geometry that fits the seconds best.
func search(layout *picture.Layout, seconds []plane, frames []geometry) geometry {
	var tried []fitted
	for _, frame := range frames {
		for _, y := range frame.y.crops(picture.Rows, false) {
			rows := y.rows(seconds)
			for _, x := range frame.x.crops(picture.Columns, true) {
				tried = append(tried, fitted{geometry{x, y}, fit(x.spectra(layout, rows))})
			}
		}
	}
	slices.SortStableFunc(tried, byFit)
	best := tried[len(tried)-4:]
	for i := range best {
		best[i] = refine(layout, seconds, best[i].geometry)
	}
	return slices.MaxFunc(best, byFit).geometry
}

// refine moves each edge of a geometry by ever smaller steps, where it then fits better.
func refine(layout *picture.Layout, seconds []plane, g geometry) fitted {
	best := fitted{g, fit(g.spectra(layout, seconds))}
	for _, step := range []float32{1, 0.5, 0.5, 0.25} {
		for edge := range 4 {
			for _, by := range []float32{step, -step} {
				g := best.geometry
				*[]*float32{&g.x.from, &g.x.to, &g.y.from, &g.y.to}[edge] += by
				if f := fit(g.spectra(layout, seconds)); f > best.fit {
					best = fitted{g, f}
					break
				}
			}
		}
	}
	return best
}
