package trace

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
	picture "weir/encoder/watermark"
	"weir/internal/protocol/watermark"
)

var whole = geometry{span{0, Width}, span{0, Height}}

// filmed returns the frames of the pirate's segments: a noisy picture that moves, and is black outside the geometry.
func filmed(g geometry, first watermark.Pattern, segments, length int) (frames []byte) {
	layout, random := picture.NewLayout(key.Pictures), rand.New(rand.NewPCG(uint64(first), 0))
	for n := range segments {
		p := first + watermark.Pattern(n)
		signs, variant := layout.Signs(p), float32(sign(codeOf(pirate), p))
		for range length {
			shift := len(frames) / FrameSize
			for i := range FrameSize {
				x := (float32(i%Width) + 0.5 - g.x.from) / (g.x.to - g.x.from) * picture.Columns
				y := (float32(i/Width) + 0.5 - g.y.from) / (g.y.to - g.y.from) * picture.Rows
				luma := float32(16)
				if x >= 0 && x < picture.Columns && y >= 0 && y < picture.Rows {
					luma = float32(80+(i%Width+shift)/20%2*60+random.IntN(8)) + variant*signs[int(y)*picture.Columns+int(x)]
				}
				frames = append(frames, byte(luma))
			}
		}
	}
	return frames
}

// wantReadings fails unless the evidence has these patterns, one after the other, with the pirate's variants.
func wantReadings(t *testing.T, e Evidence, want ...watermark.Pattern) {
	t.Helper()
	var got []watermark.Pattern
	var at time.Duration
	for _, r := range e.Readings {
		got = append(got, r.Pattern)
		if r.Soft*sign(codeOf(pirate), r.Pattern) < sure || r.At != at {
			t.Errorf("%+v is unsure, wrong or not at %v", r, at)
		}
		at = r.At + r.Duration
	}
	if !slices.Equal(got, want) || at != e.Length {
		t.Errorf("the patterns are %v until %v, want %v until %v", got, at, want, e.Length)
	}
}

func rising(first watermark.Pattern, count int) (patterns []watermark.Pattern) {
	for n := range count {
		patterns = append(patterns, first+watermark.Pattern(n))
	}
	return patterns
}

func TestACroppedCaptureIsReadFromWithinASegmentAndOverARestart(t *testing.T) {
	tier.LongIfRaced(t)
	cropped := geometry{span{-9, Width + 3}, span{0, Height + 5}}
	frames := slices.Concat(filmed(cropped, 254, 3, 10)[4*FrameSize:], filmed(cropped, 77, 2, 10))
	wantReadings(t, read(frames), 254, 255, 0, 77, 78)
}

func TestTheMarkIsFoundInOtherShapesAndSegments(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for name, c := range map[string]struct {
		geometry
		length int
	}{
		"black bars":  {geometry{span{20, Width - 20}, span{0, Height}}, 20},
		"mirrored":    {geometry{span{Width, 0}, span{0, Height}}, 20},
		"zoomed":      {geometry{span{-30, Width + 30}, span{-17, Height + 17}}, 20},
		"six seconds": {whole, 60},
		"ten seconds": {whole, 100},
		"odd length":  {whole, 32},
	} {
		t.Run(name, func(t *testing.T) { wantReadings(t, read(filmed(c.geometry, 9, 4, c.length)), rising(9, 4)...) })
	}
}

func TestVideoWithoutOurMarkGivesNoEvidence(t *testing.T) {
	tier.LongIfRaced(t)
	for name, frames := range map[string][]byte{
		"another key":  filmed(whole, 0, 3, 10),
		"black":        make([]byte, 2*Rate*FrameSize),
		"half a frame": make([]byte, FrameSize/2),
	} {
		d := NewDetector(watermark.PictureKey{9})
		d.Write(frames)
		if e := d.Evidence(); e.Segments != 0 {
			t.Errorf("%s: %+v", name, e.Readings)
		}
	}
}

// A restream is followed for hours, and asked about all the time.
func TestALongCaptureCountsEachSegmentOnceInTheSameMemory(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const segments = 100
	d := NewDetector(key.Pictures)
	for piece := range slices.Chunk(filmed(whole, 200, segments, 20)[7*FrameSize:], 333*FrameSize+5) {
		d.Write(piece)
		d.Evidence()
	}
	wantReadings(t, d.Evidence(), rising(200, segments)...)
	if cap(d.video) > 2*blockFrames*FrameSize || cap(d.details) > 2*blockFrames {
		t.Errorf("the detector keeps %d bytes and %d planes", cap(d.video), cap(d.details))
	}
	e := spelled(0, 2*MaxReadings, clearly(pirate))
	if len(e.Readings) != MaxReadings || e.Segments != 2*MaxReadings {
		t.Errorf("%d readings of %d segments", len(e.Readings), e.Segments)
	}
}

// The switch may be turned on while a restream is followed.
func TestAMarkIsFoundAfterMinutesWithoutOne(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	e := read(slices.Concat(bytes.Repeat([]byte{90}, 150*Rate*FrameSize), filmed(whole, 0, 70, 20)))
	if v := Judge(e, []watermark.CodeKey{key.Codes}, subscribers(1000), 0); !slices.Equal(named(v), []watermark.Viewer{pirate}) {
		t.Errorf("%s after %d segments", v.Outcome, e.Segments)
	}
}
