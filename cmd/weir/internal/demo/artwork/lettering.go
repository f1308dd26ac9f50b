package artwork

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"math"
	"strings"

	"golang.org/x/image/font"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"
)

// Still returns the scene as a PNG.
func (s Scene) Still(width, height int) ([]byte, error) { return encode(s.Draw(width, height)) }

// Poster returns an upright PNG. The last word of the title stands large below the others.
func (s Scene) Poster(title string) ([]byte, error) {
	poster := s.Draw(400, 600)
	title = strings.ToUpper(title)
	last := strings.LastIndexByte(title, ' ') + 1
	spaced := strings.Join(strings.Split(strings.TrimSpace(title[:last]), ""), " ")
	return letter(poster, line{spaced, 24, image.Pt(200, 505), s.Horizon}, line{title[last:], 54, image.Pt(200, 560), sunlight})
}

// Logo returns a PNG for a dark background, with the scene in a disc above a short name.
func (s Scene) Logo(name string) ([]byte, error) {
	const width, height, radius = 320, 200, 64
	logo, disc := image.NewNRGBA(image.Rect(0, 0, width, height)), s.Draw(3*radius, 3*radius)
	for y := range 2 * radius {
		for x := range 2 * radius {
			inside := radius - math.Hypot(float64(x-radius)+0.5, float64(y-radius)+0.5)
			c := color.NRGBA(disc.RGBAAt(x+radius/2, y+radius/4))
			c.A = uint8(0xff * min(max(inside, 0), 1))
			logo.SetNRGBA(x+width/2-radius, y+4, c)
		}
	}
	return letter(logo, line{strings.ToUpper(name), 52, image.Pt(width/2, height-10), sunlight})
}

// A line is a text around the middle of its baseline.
type line struct {
	text   string
	size   float64 // pixels
	middle image.Point
	colour Colour
}

// letter writes lines on a picture, and returns that as a PNG.
func letter(picture draw.Image, lines ...line) ([]byte, error) {
	bold, err := opentype.Parse(gobold.TTF)
	if err != nil {
		return nil, err
	}
	for _, l := range lines {
		face, err := opentype.NewFace(bold, &opentype.FaceOptions{Size: l.size, DPI: 72})
		if err != nil {
			return nil, err
		}
		pen := font.Drawer{Dst: picture, Src: image.NewUniform(l.colour.rgb().opaque()), Face: face, Dot: fixed.P(l.middle.X, l.middle.Y)}
		pen.Dot.X -= pen.MeasureString(l.text) / 2
		pen.DrawString(l.text)
	}
	return encode(picture)
}

func encode(picture image.Image) ([]byte, error) {
	var file bytes.Buffer
	err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&file, picture)
	return file.Bytes(), err
}
