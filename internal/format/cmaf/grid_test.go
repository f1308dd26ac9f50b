package cmaf

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const testRate, testFrame = 44100, 1024

// audioOfAProgramme returns the three segments of audio that is about so long, with the flaws that muxers leave.
func audioOfAProgramme(t *testing.T, r *rand.Rand, length time.Duration) (segments [][]byte) {
	start := r.Int64N(3 * testFrame)
	frames := make([]Frame, (ticksOf(length, testRate)-start)/testFrame+r.Int64N(6)-3)
	for i := range frames {
		frames[i] = Frame{Duration: testFrame, Size: 1, Key: true}
	}
	frames[0].Duration += uint32(r.IntN(2) * r.IntN(testFrame))
	frames[len(frames)-1].Duration -= uint32(r.IntN(testFrame))
	for part := range slices.Chunk(frames, len(frames)/3+1) {
		segment, err := WriteFragment(1, uint64(start), part, bytes.Repeat([]byte{'a'}, len(part)))
		if err != nil {
			t.Fatal(err)
		}
		segments = append(segments, segment)
		for _, f := range part {
			start += int64(f.Duration)
		}
	}
	return segments
}

// A browser plays the frames back to back, so each must begin where the one before ends. The programmes have whole
// frames of video at 29.97 a second.
func TestAudioKeepsItsGridThroughTwoThousandProgrammes(t *testing.T) {
	init, err := WriteInit([]Entry{{Name: "mp4a", Timescale: testRate, Channels: 2, Object: 0x40, Config: []byte{0x12, 0x10}}})
	if err != nil {
		t.Fatal(err)
	}
	r, at := rand.New(rand.NewPCG(1, 2)), 24*time.Hour
	heard := (ticksOf(at, testRate) + testFrame/2) / testFrame * testFrame
	silence := func(uint32, []byte) []byte { return []byte{'s'} }
	for programme := range 2000 {
		length := (time.Duration(60+r.IntN(60)) * 1001 * time.Second / 30000).Round(time.Millisecond)
		segments := audioOfAProgramme(t, r, length)
		var x Retimer
		if _, err := x.Read(init, segments[0]); err != nil {
			t.Fatal(err)
		}
		for i, segment := range segments {
			a := Airtime{From: at, To: at + length, First: i == 0, Last: i == len(segments)-1, Silence: silence}
			pieces, ok := x.pieces(x.TrimOnGrid(x.MoveOnGrid(segment, at), a))
			if !ok {
				t.Fatalf("segment %d of programme %d cannot be read", i, programme)
			}
			for _, run := range runsOf(pieces, 1) {
				for _, s := range run.samples {
					if int64(s.DecodeTime) != heard || s.Dur != testFrame {
						t.Fatalf("programme %d has a frame of %d at %d, which is heard at %d", programme, s.Dur, s.DecodeTime, heard)
					}
					heard += testFrame
				}
			}
		}
		at += length
		if off := durationOf(heard, testRate) - at; off.Abs() > 12*time.Millisecond {
			t.Fatalf("after programme %d the audio is %v late", programme, off)
		}
	}
}

func FuzzTrimOnGrid(f *testing.F) {
	x, _, segment := moved(f)
	f.Add(segment)
	a := Airtime{From: time.Hour, To: time.Hour + time.Second, First: true, Last: true, Silence: func(_ uint32, like []byte) []byte { return like }}
	f.Fuzz(func(_ *testing.T, segment []byte) { x.TrimOnGrid(x.MoveOnGrid(slices.Clone(segment), 0), a) })
}
