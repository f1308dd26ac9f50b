package cmaf

import "slices"

// A restart264 makes an IDR frame of the key frame of an open GOP, and fits the pictures after it to that.
//
// An IDR frame has the frame number and the picture order count 0 (ITU-T H.264 7.4.3, 8.2.1), so all pictures are
// renumbered up to the source's next one. Leading pictures, which are shown before the key frame, have lost their
// references. They become copies of the key frame, because later pictures count on their numbers.
type restart264 struct {
	video    *videoTrack
	key      []*slice264 // the first picture: a frame or a field
	copies   keyCopies
	pictures int    // that have begun
	trailing bool   // the leading pictures are over
	number   uint32 // the source's frame_num of the last picture
	age      int64  // how far that is from the key frame's, without wrapping
}

// newRestart264 returns nil if a key frame is an IDR frame or cannot become one, as with intra refresh.
func newRestart264(video *videoTrack, units [][]byte) *restart264 {
	x := &restart264{video: video}
	sets := pictureSets{}
	for _, nal := range video.configured {
		sets.keep264(nal)
	}
	size := 0
	for _, nal := range units {
		s := readUnit264(nal, video)
		if s != nil && s.first && x.key != nil { // the second field
			break
		}
		size += 4 + len(nal)
		if x.key == nil {
			sets.keep264(nal)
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
	x.copies = newKeyCopies(sets, size)
	return x
}

func (x *restart264) rewrite(units [][]byte) (out [][]byte, resets bool) {
	for _, nal := range units {
		if nal[0]&31 == idrSlice {
			return units, true
		}
		s := readUnit264(nal, x.video)
		if s == nil {
			if !x.trailing {
				x.copies.newSets.keep264(nal)
			}
			out = append(out, nal)
			continue
		}
		resets = resets || slices.ContainsFunc(s.marking, func(m marking) bool { return m[0] == releaseAll })
		p := x.renumber(s)
		switch {
		case !x.leads(s, p):
			out = append(out, x.copies.restoreSets()...)
			out = append(out, s.as(p))
		case s.first:
			out = append(out, x.copyKey(p)...)
		}
	}
	return out, resets
}

// copyKey returns the key frame as another picture, behind the parameter sets that it needs.
func (x *restart264) copyKey(p picture264) [][]byte {
	units := x.copies.begin()
	for _, k := range x.key {
		units = append(units, k.as(p))
	}
	return units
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
	x.trailing = p.order <= 1<<s.orderBits/2 || s.first && x.copies.left == 0
	return !x.trailing && s.field == x.key[0].field
}
