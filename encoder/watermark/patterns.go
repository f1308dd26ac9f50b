// Package watermark draws the patterns of A/B watermarks, and has FFmpeg add them to a video and subtract them from it.
//
// The key reaches FFmpeg only as pictures through a pipe. Captures depend on the [Layout] that a key has, so it never
// changes. docs/internals/watermarks.md has the method.
package watermark

import (
	"math/bits"
	"math/rand/v2"

	"weir/internal/protocol/watermark"
)

// A pattern divides the frame into cells, whatever its size and shape.
const (
	Columns = 64
	Rows    = 36
	Cells   = Columns * Rows
)

// A Layout says which cells each pattern makes lighter, and which darker.
//
// The key deals the cells into 256 groups and gives each cell a sign. A pattern multiplies the groups by its row of a
// Hadamard matrix. So no two patterns have anything in common, and one fast transform compares a picture with all.
type Layout struct {
	group [Cells]uint8
	sign  [Cells]float32
}

// NewLayout returns the layout of a key.
func NewLayout(key watermark.PictureKey) *Layout {
	random := rand.NewChaCha8(key) // its output is specified, unlike that of rand.Shuffle
	l := new(Layout)
	for i := range Cells {
		n := random.Uint64()
		j := (n >> 1) % uint64(i+1)
		l.group[i] = l.group[j]
		l.group[j] = uint8(i)
		l.sign[i] = float32(n&1)*2 - 1
	}
	return l
}

// Signs returns 1 for each cell that variant A of a pattern makes lighter, and -1 for the others, row by row.
func (l *Layout) Signs(p watermark.Pattern) (signs [Cells]float32) {
	for i, group := range l.group {
		signs[i] = l.sign[i] * float32(1-2*(bits.OnesCount8(group&uint8(p))&1))
	}
	return signs
}

// Correlate returns, for each pattern, the sum of the cells times its [Layout.Signs].
func (l *Layout) Correlate(cells *[Cells]float32) (sums [watermark.Patterns]float32) {
	for i, group := range &l.group {
		sums[group] += l.sign[i] * cells[i]
	}
	for step := 1; step < len(sums); step *= 2 {
		for start := 0; start < len(sums); start += 2 * step {
			for i := start; i < start+step; i++ {
				a, b := sums[uint8(i)], sums[uint8(i+step)]
				sums[uint8(i)], sums[uint8(i+step)] = a+b, a-b
			}
		}
	}
	return sums
}

const (
	// strength is how many steps of 8-bit luma a cell's sign is worth where the picture is busy.
	strength = 2.2
	// fineness is how many steps of a drawn pattern make one of luma, so that it is rounded only after it is enlarged.
	fineness = 16
)

// draw writes the luma of a pattern, around 128. It leaves out the broad patches that the signs make by chance: the eye
// would see them change, and a picture's own shapes drown them.
func (l *Layout) draw(luma []byte, p watermark.Pattern) {
	signs := l.Signs(p)
	for i, sign := range signs {
		var around float32
		for dy := -1; dy <= 1; dy++ {
			for dx := -1; dx <= 1; dx++ {
				x := min(max(i%Columns+dx, 0), Columns-1)
				y := min(max(i/Columns+dy, 0), Rows-1)
				around += signs[y*Columns+x]
			}
		}
		luma[i] = byte(128.5 + (sign-around/9)*strength*fineness)
	}
}
