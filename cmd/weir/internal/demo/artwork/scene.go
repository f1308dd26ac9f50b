// Package artwork draws the landscapes, posters and logos of the demo.
//
// It promises that a scene always looks the same.
package artwork

import (
	"image"
	"image/color"
	"math"
)

// A Colour is written as 0xRRGGBB.
type Colour uint32

// A Scene is a sky with a sun or a moon, behind layers of a terrain that darken towards the front.
type Scene struct {
	Zenith, Horizon, Ground Colour
	Terrain                 Terrain
}

// A Terrain returns the height of a layer at x. The unit of both is the picture's height.
type Terrain func(x float64) float64

// Mountains is a [Terrain].
func Mountains(x float64) (height float64) {
	for scale := 1.0; scale <= 32; scale *= 2 {
		cell, within := math.Modf(x * 6 * scale)
		height += (noise(cell)*(1-within) + noise(cell+1)*within) / scale
	}
	return 0.14*height - 0.08
}

// Dunes is a [Terrain].
func Dunes(x float64) float64 { return 0.04*math.Sin(6*x) + 0.015*math.Sin(13*x) }

// Waves is a [Terrain].
func Waves(x float64) float64 { return 0.01*math.Sin(9*x) - 0.025*math.Abs(math.Sin(20*x)) }

// Forest is a [Terrain].
func Forest(x float64) float64 {
	tree, within := math.Modf(x * 32)
	return Dunes(x) + (0.04+0.05*noise(tree))*(1-2*math.Abs(within-0.5))
}

// Skyline is a [Terrain].
func Skyline(x float64) float64 {
	return 0.2*math.Pow(noise(math.Floor(x*19)), 2) + 0.02*noise(math.Floor(x*47)) - 0.03
}

// noise returns a number from 0 to 1 that looks random.
func noise(n float64) float64 {
	_, fraction := math.Modf(math.Abs(math.Sin(n*7.31) * 9173.7))
	return fraction
}

const layers = 4

// Draw returns the scene in any size. A wider picture shows more of it.
func (s Scene) Draw(width, height int) *image.RGBA {
	picture, unit := image.NewRGBA(image.Rect(0, 0, width, height)), float64(height)
	seed := noise(float64(s.Horizon))
	sunX, sunY := (0.3+0.4*seed)*float64(width)/unit, 0.24+0.14*noise(float64(s.Zenith))
	for column := range width {
		x := float64(column) / unit
		var ridges [layers]float64
		for i := range ridges {
			ridges[i] = 0.52 + 0.08*float64(i) - s.Terrain(x+10*seed+3.7*float64(i))
		}
		for row := range height {
			y := float64(row) / unit
			fromSun := math.Hypot(x-sunX, y-sunY) - 0.09
			c := s.Zenith.rgb().mix(s.Horizon.rgb(), y/0.55)
			c = c.mix(sunlight.rgb(), max(-fromSun*unit, 0.4*math.Exp(-9*fromSun)))
			for i, ridge := range ridges {
				haze := s.Horizon.rgb().mix(s.Zenith.rgb(), 0.4)
				c = c.mix(haze.mix(s.Ground.rgb(), float64(i+1)/layers-0.5*(y-ridge)*float64(layers-1-i)/layers), (y-ridge)*unit)
			}
			picture.SetRGBA(column, row, c.opaque())
		}
	}
	return picture
}

const sunlight Colour = 0xfff6e0

type rgb struct{ r, g, b float64 }

func (c Colour) rgb() rgb { return rgb{float64(c >> 16), float64(c >> 8 & 0xff), float64(c & 0xff)} }

// mix goes a share of the way to another colour, but not beyond either.
func (c rgb) mix(to rgb, share float64) rgb {
	share = min(max(share, 0), 1)
	return rgb{c.r + (to.r-c.r)*share, c.g + (to.g-c.g)*share, c.b + (to.b-c.b)*share}
}

func (c rgb) opaque() color.RGBA {
	return color.RGBA{R: uint8(c.r), G: uint8(c.g), B: uint8(c.b), A: 0xff}
}
