// Package twinstest makes watermarked media for tests, without an encoder.
package twinstest

import (
	"slices"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

// A Video repeats a group of pictures. Each twin differs from its fragment in one bit.
type Video struct {
	Init []byte

	t      testing.TB
	track  uint32
	ticks  uint64 // of the group
	frames []cmaf.Frame
	data   []byte
}

// New returns the Video of the first track of a segment that lasts so long.
func New(t testing.TB, init, segment []byte, lasts time.Duration) *Video {
	v := &Video{t: t}
	m, err := cmaf.NewMember(init)
	v.must(err)
	samples, err := m.Samples(segment)
	v.must(err)
	samples = slices.DeleteFunc(samples, func(s cmaf.AccessUnit) bool { return s.Track != 0 })
	track := m.Tracks()[0]
	v.track, v.ticks = track.ID, uint64(media.TicksOf(lasts, track.Timescale))
	for _, s := range samples {
		v.frames = append(v.frames, cmaf.Frame{Duration: uint32(v.ticks) / uint32(len(samples)), Size: uint32(len(s.Data)), Key: s.Key})
		v.data = append(v.data, s.Data...)
	}
	v.Init, err = cmaf.WithTwins(track.Init)
	v.must(err)
	return v
}

// Chunk returns the nth repetition with its twin.
func (v *Video) Chunk(n int, pattern uint8) []byte {
	first, err := cmaf.WriteFragment(v.track, uint64(n)*v.ticks, v.frames, v.data)
	v.must(err)
	twin := slices.Clone(first)
	twin[len(twin)-1] ^= 1
	chunk, err := cmaf.WithTwin(first, twin, pattern)
	v.must(err)
	return chunk
}

func (v *Video) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}
