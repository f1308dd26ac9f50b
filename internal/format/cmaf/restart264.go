package cmaf

import "slices"

// maxLeading bounds the pictures that become copies of a key frame: 16 B-frames of two fields.
const maxLeading = 32

// A restart264 makes an IDR frame of the key frame of an open GOP, and fits the pictures after it to that.
//
// An IDR frame has the frame number and the picture order count 0 (ITU-T H.264 7.4.3, 8.2.1), so all pictures are
// renumbered up to the source's next one. Leading pictures, which are shown before the key frame, have lost their
// references. They become copies of the key frame, because later pictures count on their numbers.
type restart264 struct {
	sets     *avcHeaders
	key      []*slice264 // the first picture: a frame or a field
	pictures int         // that have begun
	trailing bool        // the leading pictures are over
	number   uint32      // the source's frame_num of the last picture
	age      int64       // how far that is from the key frame's, without wrapping
}

// newRestart264 returns nil if a key frame is an IDR frame or cannot become one, as with intra refresh.
func newRestart264(sets *avcHeaders, units [][]byte) *restart264 {
	var key []*slice264
	for _, nal := range units {
		if !sets.isSlice(nal) {
			continue
		}
		s := readSlice264(slices.Clone(nal), sets)
		if s != nil && s.first && key != nil { // the second field
			break
		}
		if s == nil || !s.intra || s.priority == 0 {
			return nil
		}
		key = append(key, s)
	}
	if key == nil || !key[0].first {
		return nil
	}
	return &restart264{sets: sets, key: key, number: key[0].number}
}

// rewrite returns the NAL units of the next sample, and reports whether the source resets the decoder with it.
func (x *restart264) rewrite(units [][]byte) (out [][]byte, resets bool) {
	for _, nal := range units {
		if nal[0]&31 == idrSlice {
			return units, true
		}
		s := readSlice264(nal, x.sets)
		if s == nil {
			out = append(out, nal)
			continue
		}
		resets = resets || slices.ContainsFunc(s.marking, func(m marking) bool { return m[0] == releaseAll })
		p := x.renumber(s)
		switch {
		case !x.leads(s, p):
			out = append(out, s.as(p))
		case s.first:
			for _, k := range x.key {
				out = append(out, k.as(p))
			}
		}
	}
	return out, resets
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
	x.trailing = p.order <= 1<<s.orderBits/2 || x.pictures > 2+maxLeading
	return !x.trailing && s.field == x.key[0].field
}
