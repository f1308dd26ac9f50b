package supplement

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	_ "image/gif" // for image.Decode
	"image/jpeg"
	_ "image/png" // likewise

	"golang.org/x/image/draw"
	_ "golang.org/x/image/webp" // likewise
)

const (
	// MaxPoster bounds the file of a poster.
	MaxPoster = 16 << 20

	maxPixels = 25_000_000
	// A poster is stored with at most so many pixels on its longer side, and bytes: a page of the catalogue shows dozens.
	longSide  = 1080
	keptBytes = 400 << 10
)

// SetPoster puts an image at a path as JPEG. nil removes it.
func (l *Layer) SetPoster(path string, file []byte) error {
	delete(l.Posters, path)
	if file == nil {
		return nil
	}
	size, format, err := image.DecodeConfig(bytes.NewReader(file))
	switch {
	case err != nil:
		return errors.New("it is no JPEG, PNG, WebP or GIF image")
	case len(file) > MaxPoster || int64(size.Width)*int64(size.Height) > maxPixels:
		return fmt.Errorf("it has more than %d MiB or %d megapixels", MaxPoster>>20, maxPixels/1_000_000)
	}
	from, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return fmt.Errorf("it is damaged: %w", err)
	}
	if side := max(size.Width, size.Height, longSide); format != "jpeg" || orientationOf(file) > 1 || side > longSide || len(file) > keptBytes {
		to := image.NewRGBA(image.Rect(0, 0, max(1, size.Width*longSide/side), max(1, size.Height*longSide/side)))
		draw.BiLinear.Scale(to, to.Rect, from, from.Bounds(), draw.Src, nil)
		var out bytes.Buffer
		if err := jpeg.Encode(&out, upright(to, orientationOf(file)), &jpeg.Options{Quality: 85}); err != nil {
			return err
		}
		file = out.Bytes()
	}
	if l.Posters == nil {
		l.Posters = map[string][]byte{}
	}
	l.Posters[path] = file
	return nil
}

// orientationOf returns the Exif orientation of a JPEG file, by which cameras say how they were held; 0: it states none.
func orientationOf(file []byte) int {
	const tag, entryBytes = 0x0112, 12
	_, tiff, _ := bytes.Cut(file[:min(len(file), 128<<10)], []byte("Exif\x00\x00"))
	if len(tiff) < 8 {
		return 0
	}
	var order binary.ByteOrder = binary.BigEndian
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	entries := tiff[min(int64(order.Uint32(tiff[4:])), int64(len(tiff)-2)):]
	for count, rest := order.Uint16(entries), entries[2:]; count > 0 && len(rest) >= entryBytes; count, rest = count-1, rest[entryBytes:] {
		if order.Uint16(rest) == tag {
			return int(order.Uint16(rest[8:]))
		}
	}
	return 0
}

// upright turns and mirrors an image as its Exif orientation says.
func upright(from *image.RGBA, orientation int) *image.RGBA {
	if orientation < 2 || orientation > 8 {
		return from
	}
	size, isTurned := from.Rect.Size(), orientation > 4
	if isTurned {
		size.X, size.Y = size.Y, size.X
	}
	to := image.NewRGBA(image.Rectangle{Max: size})
	for i := range size.X * size.Y {
		x, y := i%size.X, i/size.X
		if orientation%4 >= 2 {
			x = size.X - 1 - x
		}
		if orientation%4 == 3 || orientation%4 == 0 {
			y = size.Y - 1 - y
		}
		if isTurned {
			x, y = y, x
		}
		to.SetRGBA(i%size.X, i/size.X, from.RGBAAt(x, y))
	}
	return to
}
