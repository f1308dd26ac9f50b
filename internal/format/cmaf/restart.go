package cmaf

import (
	"fmt"
	"slices"
)

// A Restarter rewrites video that begins with an open GOP, so that it can follow any other video in one decoder.
//
// The key frame of an open GOP does not reset a decoder, which would look for the frames before it among those of the
// other video. So it becomes an IDR frame. All samples keep their times.
type Restarter struct {
	codec rewriter
	done  bool
}

// A rewriter is the part of a Restarter that knows the codec.
type rewriter interface {
	// rewrite returns the NAL units of the next sample, and reports whether the decoder is reset so that all later ones
	// can stay as they are.
	rewrite(units [][]byte) (out [][]byte, resets bool)
}

// NewRestarter returns the Restarter for a track that begins with a segment, of which first has at least one chunk. It
// returns nil unless that begins with the key frame of an open GOP.
func NewRestarter(rawInit, first []byte) (*Restarter, error) {
	init, err := ParseInit(rawInit)
	if err != nil {
		return nil, err
	}
	video := rewritable(init)
	if video == nil {
		return nil, nil
	}
	frame, sample, err := FirstSample(first, init)
	if err != nil || !frame.Key {
		return nil, err
	}
	return restarterAt(video, unitsOf(sample)), nil
}

// rewritable returns nil unless an init segment has only a track of H.264 or HEVC that is not encrypted.
func rewritable(init *Init) *videoTrack {
	if len(init.Tracks) != 1 {
		return nil
	}
	t := &init.Tracks[0]
	if t.Kind != Video || t.Protected || len(t.Codec) < 4 {
		return nil
	}
	video := newVideoTrack(t)
	if _, ok := video.codec.(headers); !ok || video.lengthSize != 4 {
		return nil
	}
	return video
}

// restarterAt returns nil unless the NAL units are of the key frame of an open GOP.
func restarterAt(video *videoTrack, key [][]byte) *Restarter {
	if _, ok := video.codec.(*avcHeaders); ok {
		if h264 := newRestart264(video, key); h264 != nil {
			return &Restarter{codec: h264}
		}
	} else if slices.ContainsFunc(key, isCRA) {
		return &Restarter{codec: newRestart265(video, key)}
	}
	return nil
}

// StillFrame returns a key frame in a form that can be repeated before the video that begins with it.
//
// That of an open GOP resets the decoder. That of H.264 with intra refresh cannot, so it becomes a frame to which no
// other refers. Each repetition would otherwise replace or release reference frames again.
func StillFrame(init *Init, key []byte) []byte {
	video := rewritable(init)
	units := unitsOf(key)
	if video == nil || units == nil {
		return key
	}
	if x := restarterAt(video, units); x != nil {
		return x.Sample(key)
	}
	if _, ok := video.codec.(*avcHeaders); !ok {
		return key
	}
	for i, nal := range units {
		if s := readUnit264(nal, video); s != nil {
			p := s.picture264
			p.priority = 0
			units[i] = s.as(p)
		}
	}
	return sampleOf(units)
}

// Done reports whether all further samples stay as they are. That is so for a nil Restarter.
func (x *Restarter) Done() bool { return x == nil || x.done }

// Fragments returns the next fragments of the track, rewritten. Each has to be as [Divide] requires.
func (x *Restarter) Fragments(p []byte) (out []byte, _ error) {
	var moof []byte
	err := raw(p, func(name string, box, _ []byte) error {
		switch {
		case name == "moof" && !x.Done():
			moof = box
		case moof != nil:
			fragment, err := x.fragment(p[offsetIn(p, moof):][:len(moof)+len(box)])
			out = append(out, fragment...)
			moof = nil
			return err
		default:
			out = append(out, box...)
		}
		return nil
	})
	if err == nil && moof != nil {
		err = errCut
	}
	return out, err
}

func (x *Restarter) fragment(p []byte) (_ []byte, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the parser of fragments panicked: %v", r)
		}
	}()
	moof, samples, err := decodeFragment(p)
	if err != nil {
		return nil, err
	}
	for i := range samples {
		s := &samples[i]
		s.Data = x.Sample(s.Data)
		s.Size = uint32(len(s.Data))
	}
	return encodeFragment(moof, samples)
}

// Sample returns the next sample of the track, rewritten. What is damaged stays as it is.
func (x *Restarter) Sample(sample []byte) []byte {
	if x.Done() {
		return sample
	}
	units := unitsOf(sample)
	if units == nil {
		return sample
	}
	units, x.done = x.codec.rewrite(units)
	return sampleOf(units)
}

// sampleOf is the reverse of unitsOf.
func sampleOf(units [][]byte) []byte {
	size := 0
	for _, nal := range units {
		size += 4 + len(nal)
	}
	out := make([]byte, 0, size)
	for _, nal := range units {
		out = be.AppendUint32(out, uint32(len(nal)))
		out = append(out, nal...)
	}
	return out
}

// unitsOf returns the NAL units of a sample; nil: a length is wrong.
func unitsOf(sample []byte) (units [][]byte) {
	for f := (fields{p: sample}); len(f.p) > 0; {
		nal := f.take(count(f.take(4)))
		if f.bad {
			return nil
		}
		if len(nal) > 0 {
			units = append(units, nal)
		}
	}
	return units
}
