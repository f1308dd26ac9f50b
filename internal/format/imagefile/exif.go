package imagefile

import (
	"bytes"
	"encoding/binary"
	"image"
)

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
