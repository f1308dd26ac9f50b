// Package imagefile checks the files of logos and posters, and scales them down.
//
// It promises that a result is a JPEG or PNG image that decodes, stands upright, and is small enough for a page that
// shows dozens. It takes no format that can hold a script, such as SVG.
package imagefile

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	_ "image/gif" // for image.Decode
	"image/jpeg"
	"image/png"

	"golang.org/x/image/draw"
	_ "golang.org/x/image/webp" // likewise
)

// MaxBytes bounds a file.
const MaxBytes = 16 << 20

const (
	posterPixels = 25_000_000
	logoPixels   = 13_000_000 // fewer, since a viewer's request may cause the decoding
	longSide     = 1080       // the most pixels of a result's longer side
	pngSide      = 512        // likewise where it is encoded as PNG, which takes more bytes
	keptBytes    = 400 << 10  // a larger file is encoded again
)

// JPEG returns an image as JPEG.
func JPEG(file []byte) ([]byte, error) {
	from, format, err := decode(file, posterPixels)
	switch {
	case err != nil:
		return nil, err
	case format == "jpeg" && fits(file, from):
		return file, nil
	}
	return encodeJPEG(file, from)
}

// JPEGOrPNG returns an image in one of those formats, and keeps its transparency.
func JPEGOrPNG(file []byte) ([]byte, error) {
	from, format, err := decode(file, logoPixels)
	switch {
	case err != nil:
		return nil, err
	case (format == "jpeg" || format == "png") && fits(file, from):
		return file, nil
	}
	if x, ok := from.(interface{ Opaque() bool }); ok && x.Opaque() {
		return encodeJPEG(file, from)
	}
	var out bytes.Buffer
	err = png.Encode(&out, upright(scaled(from, pngSide), orientationOf(file)))
	return out.Bytes(), err
}

func decode(file []byte, maxPixels int64) (_ image.Image, format string, _ error) {
	size, format, err := image.DecodeConfig(bytes.NewReader(file))
	switch {
	case err != nil:
		return nil, "", errors.New("it is no JPEG, PNG, WebP or GIF image")
	case len(file) > MaxBytes || int64(size.Width)*int64(size.Height) > maxPixels:
		return nil, "", fmt.Errorf("it has more than %d MiB or %d megapixels", MaxBytes>>20, maxPixels/1_000_000)
	case max(size.Width, size.Height) > 1<<16: // the scaler needs memory for each row and column
		return nil, "", errors.New("it has more than 65536 pixels on one side")
	}
	from, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return nil, "", fmt.Errorf("it is damaged: %w", err)
	}
	return from, format, nil
}

// fits reports whether a file can stay as it is.
func fits(file []byte, decoded image.Image) bool {
	size := decoded.Bounds().Size()
	return orientationOf(file) <= 1 && max(size.X, size.Y) <= longSide && len(file) <= keptBytes
}

func encodeJPEG(file []byte, from image.Image) ([]byte, error) {
	var out bytes.Buffer
	err := jpeg.Encode(&out, upright(scaled(from, longSide), orientationOf(file)), &jpeg.Options{Quality: 85})
	return out.Bytes(), err
}

// scaled returns an image with at most so many pixels on its longer side.
func scaled(from image.Image, most int) *image.RGBA {
	size := from.Bounds().Size()
	side := max(size.X, size.Y, most)
	to := image.NewRGBA(image.Rect(0, 0, max(1, size.X*most/side), max(1, size.Y*most/side)))
	draw.BiLinear.Scale(to, to.Rect, from, from.Bounds(), draw.Src, nil)
	return to
}
