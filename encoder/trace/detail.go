package trace

// A plane has a number for each pixel of a frame.
type plane [FrameSize]float32

// add adds another plane times a factor.
func (p *plane) add(other *plane, factor float32) {
	for i, v := range other {
		p[i] += factor * v
	}
}

// mean returns the mean of planes; zeros if there are none.
func mean(planes []plane) *plane {
	sum := new(plane)
	for i := range planes {
		sum.add(&planes[i], 1/float32(len(planes)))
	}
	return sum
}

// blur mixes each pixel with those at a distance on its four sides. Pixels at the border are repeated.
func (p *plane) blur(from *plane, distance int, side float32) {
	var row [Width + 2*maxDistance]float32
	centre := 1 - 2*side
	for y := range Height {
		above := (*[Width]float32)(from[max(y-distance, 0)*Width:])
		here := (*[Width]float32)(from[y*Width:])
		below := (*[Width]float32)(from[min(y+distance, Height-1)*Width:])
		middle := (*[Width]float32)(row[maxDistance:])
		for x := range Width {
			middle[x] = centre*here[x] + side*(above[x]+below[x])
		}
		for x := range maxDistance {
			row[x], row[maxDistance+Width+x] = middle[0], middle[Width-1]
		}
		left := (*[Width]float32)(row[maxDistance-distance:])
		right := (*[Width]float32)(row[maxDistance+distance:])
		out := (*[Width]float32)(p[y*Width:])
		for x := range Width {
			out[x] = centre*middle[x] + side*(left[x]+right[x])
		}
	}
}

const maxDistance = 2

// A sieve parts what may be a mark from the picture. Its planes are scratch space.
type sieve struct{ a, b, c plane }

// detail keeps of a frame what is about as large as a cell.
func (s *sieve) detail(out *plane, frame []byte) {
	for i, v := range (*[FrameSize]byte)(frame) {
		s.a[i] = float32(v)
	}
	out.blur(&s.a, 1, 0.25)
	s.a.blur(out, 2, 0.25)
	out.add(&s.a, -1)
}

// addChange adds to sum how a frame's detail differs from a guess at it, each place weighed by how calm it is there.
// So edges, texture and motion count little, and a clear sky or a still background much.
func (s *sieve) addChange(sum, detail, guess *plane, factor float32) {
	for i := range s.a {
		change := detail[i] - guess[i]
		s.a[i], s.b[i] = change, change*change
	}
	s.c.blur(&s.b, 1, 1.0/3)
	const calm = 0.2 // the square of a change that is no more than a mark and rounding make
	for i := range sum {
		sum[i] += factor * s.a[i] / (calm + s.c[i])
	}
}
