package cmaf

import (
	"bytes"
	"slices"
	"testing"
	"time"
)

// moved returns a file with B-frames as it is aired from the first hour on.
func moved(t testing.TB) (x *Retimer, init, segment []byte) {
	x, init = &Retimer{}, initOf(t, "bframes.mp4")
	segment = sample(t, "bframes.mp4")[len(init):]
	if _, err := x.Read(init, segment); err != nil {
		t.Fatal(err)
	}
	x.MoveInit(init)
	return x, init, x.Move(segment, time.Hour-x.Base)
}

// Wherever a programme is cut, the frames that are left can be decoded, and none plays after the next programme has begun.
func TestTrimKeepsWhatPlaysBeforeTheEnd(t *testing.T) {
	x, init, segment := moved(t)
	tracks := func(segment []byte) (video, audio []AccessUnit) {
		u, err := NewUnpacker(init)
		if err != nil {
			t.Fatal(err)
		}
		all, err := u.Unpack(segment)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range all {
			if u.Tracks[f.Track].Kind == Video {
				video = append(video, f)
			} else {
				audio = append(audio, f)
			}
		}
		return video, audio
	}
	same := func(a, b AccessUnit) bool { return a.PTS == b.PTS && a.Key == b.Key && bytes.Equal(a.Data, b.Data) }
	allVideo, allAudio := tracks(segment)
	const start, frame = 3600 * 90000, 1920
	for end := int64(start + 2700); end < allAudio[len(allAudio)-1].PTS; end += 2700 {
		video, audio := tracks(x.Trim(slices.Clone(segment), time.Hour, durationOf(end, 90000)))
		n := slices.IndexFunc(allVideo, func(f AccessUnit) bool { return f.PTS >= end })
		if n < 0 {
			n = len(allVideo)
		}
		if !slices.EqualFunc(video, allVideo[:n], same) {
			t.Errorf("up to %d there are %d frames, want the first %d", end-start, len(video), n)
		}
		// The encoder's first frame lies before the start.
		if off := audio[len(audio)-1].PTS + frame - end; !slices.EqualFunc(audio, allAudio[1:1+len(audio)], same) || max(off, -off) > frame/2 {
			t.Errorf("up to %d the audio has %d frames, and ends %d later", end-start, len(audio), off)
		}
	}
	if got := x.Trim(slices.Clone(segment), 0, 2*time.Hour); !bytes.Equal(got, segment) {
		t.Error("a segment that fits was changed")
	}
}

func FuzzTrim(f *testing.F) {
	x, _, segment := moved(f)
	f.Add(segment)
	f.Fuzz(func(_ *testing.T, segment []byte) { x.Trim(segment, time.Hour, time.Hour+100*time.Millisecond) })
}
