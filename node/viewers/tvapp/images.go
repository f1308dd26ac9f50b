package tvapp

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"

	"weir/node/internal/viewers/player"
)

// MaxStoreImage is the most bytes that Samsung's store takes for an icon.
const MaxStoreImage = 300_000

// A ground is what lies behind the logo.
type ground uint8

const (
	dark        ground = iota // as in the app, for which the operator has chosen the logo
	tinted                    // that with some of the brand's colour, since LG forbids a black splash screen
	transparent               // the store puts the image on another
)

// symbolColour returns the brand's colour, or white if the dark ground would hide that.
func symbolColour(brand string) string {
	const darkest = 0x50
	if color.GrayModel.Convert(player.Paint(brand).At(0, 0)).(color.Gray).Y < darkest {
		return "#ffffff"
	}
	return brand
}

// images returns the PNG files of the sizes that the makers' guides name.
func (a App) images() (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, p := range []struct {
		path                  string
		width, height, emblem int
		ground                ground
	}{
		{WebOS + "/icon.png", 80, 80, 80, dark},
		{WebOS + "/large-icon.png", 130, 130, 130, dark},
		{WebOS + "/splash.png", 1920, 1080, 400, tinted},
		{Tizen + "/icon.png", 512, 423, 423, dark},
		{Tizen + "/splash.png", 1920, 1080, 400, tinted},
		{Store + "/lg-icon.png", 400, 400, 400, dark},
		{Store + "/samsung-icon.png", 512, 423, 423, dark},
		{Store + "/samsung-logo.png", 1920, 1080, 800, transparent},
		{Store + "/samsung-background.png", 1920, 1080, 0, tinted},
	} {
		canvas := image.NewRGBA(image.Rect(0, 0, p.width, p.height))
		if p.ground != transparent {
			draw.Draw(canvas, canvas.Rect, player.Paint(player.Background), image.Point{}, draw.Src)
		}
		if p.ground == tinted {
			fifth := image.NewUniform(color.Alpha{A: 0xff / 5})
			draw.DrawMask(canvas, canvas.Rect, player.Paint(a.Brand.Colour), image.Point{}, fifth, image.Point{}, draw.Over)
		}
		if p.emblem > 0 {
			emblem := image.NewRGBA(image.Rect(0, 0, p.emblem, p.emblem))
			player.DrawEmblem(emblem, a.Logo, symbolColour(a.Brand.Colour))
			centred := emblem.Rect.Add(image.Pt((p.width-p.emblem)/2, (p.height-p.emblem)/2))
			draw.Draw(canvas, centred, emblem, image.Point{}, draw.Over)
		}
		var out bytes.Buffer
		if err := png.Encode(&out, canvas); err != nil {
			return nil, fmt.Errorf("make %s: %w", p.path, err)
		}
		files[p.path] = out.Bytes()
	}
	return files, nil
}
