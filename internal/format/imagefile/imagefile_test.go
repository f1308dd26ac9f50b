package imagefile

import (
	"bytes"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"slices"
	"testing"
)

func exif(orientation byte) []byte {
	return append([]byte("\xff\xe1\x00\x1eExif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00"), orientation, 0, 0, 0)
}

func TestAPhotoBecomesAnUprightPoster(t *testing.T) {
	photo := image.NewGray(image.Rect(0, 0, 32, 16))
	draw.Draw(photo, image.Rect(0, 0, 8, 8), image.White, image.Point{}, draw.Src)
	var file bytes.Buffer
	if err := jpeg.Encode(&file, photo, nil); err != nil {
		t.Fatal(err)
	}
	// Where the corner that is stored first is shown.
	for orientation, corner := range map[byte]image.Point{1: {0, 0}, 2: {31, 0}, 3: {31, 15}, 4: {0, 15}, 5: {0, 0}, 6: {15, 0}, 7: {15, 31}, 8: {0, 31}} {
		turned, err := JPEG(slices.Insert(slices.Clone(file.Bytes()), 2, exif(orientation)...))
		if err != nil {
			t.Fatal(err)
		}
		poster, err := jpeg.Decode(bytes.NewReader(turned))
		if err != nil {
			t.Fatal(err)
		}
		if red, _, _, _ := poster.At(corner.X, corner.Y).RGBA(); red < 0xc000 || (poster.Bounds().Dx() == 16) != (orientation > 4) {
			t.Errorf("orientation %d: %v has %d at %v", orientation, poster.Bounds(), red, corner)
		}
	}
}

func TestALargeLogoStaysTransparent(t *testing.T) {
	var file bytes.Buffer
	if err := png.Encode(&file, image.NewNRGBA(image.Rect(0, 0, 2048, 8))); err != nil {
		t.Fatal(err)
	}
	small, err := JPEGOrPNG(file.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	logo, err := png.Decode(bytes.NewReader(small))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, _, alpha := logo.At(0, 0).RGBA(); alpha != 0 || logo.Bounds().Dx() != pngSide {
		t.Errorf("%v has the opacity %d", logo.Bounds(), alpha)
	}
}

func FuzzOrientation(f *testing.F) {
	f.Add(exif(6))
	f.Add([]byte("Exif\x00\x00MM\x00*\xff\xff\xff\xff"))
	f.Fuzz(func(_ *testing.T, file []byte) { upright(image.NewRGBA(image.Rect(0, 0, 2, 1)), orientationOf(file)) })
}
