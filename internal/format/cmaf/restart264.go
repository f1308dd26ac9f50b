package cmaf

import (
	"maps"
	"slices"
)

// maxLeading bounds the pictures that become copies of a key frame: 16 B-frames of two fields.
const maxLeading = 32

// maxCopied bounds the bytes of those copies, each of which a source can cause with a few bytes.
const maxCopied = 16 << 20

// A restart264 makes an IDR frame of the key frame of an open GOP, and fits the pictures after it to that.
//
// An IDR frame has the frame number and the picture order count 0 (ITU-T H.264 7.4.3, 8.2.1), so all pictures are
// renumbered up to the source's next one. Leading pictures, which are shown before the key frame, have lost their
// references. They become copies of the key frame, because later pictures count on their numbers.
type restart264 struct {
	video    *videoTrack
	key      []*slice264 // the first picture: a frame or a field
	copies   int         // how many more may be made of it
	pictures int         // that have begun
	trailing bool        // the leading pictures are over
	number   uint32      // the source's frame_num of the last picture
	age      int64       // how far that is from the key frame's, without wrapping

	// Some encoders send a new picture parameter set for each picture, under one ID.
	keySets  pictureSets // that came with the key frame
	newSets  pictureSets // the source's latest, up to the end of the leading pictures
	reverted bool        // the decoder has got keySets again, for a copy
}

// pictureSets holds the NAL units of picture parameter sets by their IDs.
type pictureSets map[uint32][]byte

// keep ignores any other NAL unit.
func (p pictureSets) keep(nal []byte) {
	if nal[0]&31 == pictureSet && len(nal) <= maxHeader {
		r := bitReader{p: nal[1:]}
		p[r.ue(255)] = slices.Clone(nal)
	}
}

// unlike returns the sets for whose ID the others have a different one.
func (p pictureSets) unlike(others pictureSets) (units [][]byte) {
	for _, id := range slices.Sorted(maps.Keys(p)) {
		if other, ok := others[id]; ok && !slices.Equal(other, p[id]) {
			units = append(units, p[id])
		}
	}
	return units
}

// newRestart264 returns nil if a key frame is an IDR frame or cannot become one, as with intra refresh.
func newRestart264(video *videoTrack, units [][]byte) *restart264 {
	x := &restart264{video: video, keySets: pictureSets{}, newSets: pictureSets{}}
	size := 0
	for _, nal := range units {
		s := readUnit264(nal, video)
		if s != nil && s.first && x.key != nil { // the second field
			break
		}
		size += 4 + len(nal)
		if x.key == nil {
			x.keySets.keep(nal)
		}
		if !video.codec.(headers).isSlice(nal) {
			continue
		}
		if s == nil || !s.intra || s.priority == 0 {
			return nil
		}
		s.tail = slices.Clone(s.tail)
		x.key = append(x.key, s)
	}
	if x.key == nil || !x.key[0].first {
		return nil
	}
	x.number = x.key[0].number
	x.copies = min(maxLeading, maxCopied/size)
	return x
}

// rewrite returns the NAL units of the next sample, and reports whether the source resets the decoder with it.
func (x *restart264) rewrite(units [][]byte) (out [][]byte, resets bool) {
	for _, nal := range units {
		if nal[0]&31 == idrSlice {
			return units, true
		}
		s := readUnit264(nal, x.video)
		if s == nil {
			if !x.trailing {
				x.newSets.keep(nal)
			}
			out = append(out, nal)
			continue
		}
		resets = resets || slices.ContainsFunc(s.marking, func(m marking) bool { return m[0] == releaseAll })
		p := x.renumber(s)
		switch {
		case !x.leads(s, p):
			out = append(out, x.restoreSets()...)
			out = append(out, s.as(p))
		case s.first:
			out = append(out, x.copyKey(p)...)
		}
	}
	return out, resets
}

// copyKey returns the key frame as another picture, behind the parameter sets that it needs.
func (x *restart264) copyKey(p picture264) [][]byte {
	x.copies--
	x.reverted = true
	units := x.keySets.unlike(x.newSets)
	for _, k := range x.key {
		units = append(units, k.as(p))
	}
	return units
}

// restoreSets returns the source's parameter sets that copyKey has displaced.
func (x *restart264) restoreSets() [][]byte {
	if !x.reverted {
		return nil
	}
	x.reverted = false
	return x.newSets.unlike(x.keySets)
}

// renumber returns the picture of the next slice as it is after the IDR frame.
func (x *restart264) renumber(s *slice264) picture264 {
	numbers := uint32(1)<<s.numberBits - 1
	if s.first {
		x.pictures++
	}
	x.age += int64((s.number - x.number) & numbers)
	x.number = s.number

	p := s.picture264
	key := x.key[0]
	p.idr = x.pictures == 1 && x.age == 0
	p.number = uint32(x.age) & numbers
	p.order = (s.order - key.order - uint32(min(0, key.bottomDelta))) & (1<<s.orderBits - 1)
	reach := x.age // the difference of picture numbers to the key frame (8.2.4.1)
	if s.field {
		reach = 2*x.age + 1
	}
	// Chromium stops at an operation on a frame that it does not have.
	p.marking = slices.DeleteFunc(slices.Clone(s.marking), func(m marking) bool {
		return (m[0] == releaseShort || m[0] == shortToLong) && int64(m[1]) >= reach
	})
	return p
}

// leads reports whether a slice is of a leading picture that the key frame can stand for. p is its renumbered picture.
func (x *restart264) leads(s *slice264, p picture264) bool {
	if x.age == 0 || x.trailing {
		return false
	}
	x.trailing = p.order <= 1<<s.orderBits/2 || s.first && x.copies == 0
	return !x.trailing && s.field == x.key[0].field
}
