package cmaf

import (
	"bytes"
	"slices"
)

// A restart265 makes an IDR frame of a CRA frame, and fits the pictures after it to that.
//
// An IDR frame has the picture order count 0 (ITU-T H.265 8.3.1), so all pictures are renumbered up to the source's
// next one. Leading pictures have lost their references, and become copies of the key frame.
//
// A BLA frame would need neither. But FFmpeg 7.1 and 9.0 keep their reference frames at one, and take it for a
// duplicate if one of those has its count.
type restart265 struct {
	video    *videoTrack
	key      []*keySlice265
	copies   keyCopies
	pictures int     // that have begun
	kept     []int32 // the counts of the key frame and of its second field, which may precede the leading pictures
	trailing bool    // the leading pictures are over
}

// newRestart265 returns a brokenLink for a CRA frame that cannot become an IDR frame.
func newRestart265(video *videoTrack, units [][]byte) rewriter {
	if slices.ContainsFunc(units, isOfOtherLayer) {
		return brokenLink{}
	}
	x := &restart265{video: video, kept: []int32{0}}
	sets := pictureSets{}
	for _, nal := range video.configured {
		sets.keep265(nal)
	}
	size := 0
	for _, nal := range units {
		s := readUnit265(nal, video)
		if s != nil && s.first && x.key != nil { // the second field
			break
		}
		size += 4 + len(nal)
		if x.key == nil {
			sets.keep265(nal)
		}
		if !video.codec.(headers).isSlice(nal) {
			continue
		}
		if s == nil {
			return brokenLink{}
		}
		x.key = append(x.key, readKeySlice265(s, video))
	}
	if x.key == nil || slices.Contains(x.key, nil) || !x.key[0].first {
		return brokenLink{}
	}
	x.copies = newKeyCopies(sets, size)
	return x
}

func isCRA(nal []byte) bool { return kind265(nal) == cra }

// isOfOtherLayer reports whether a NAL unit is of a layer whose pictures have to keep the counts of the base layer's.
func isOfOtherLayer(nal []byte) bool {
	return kind265(nal) == dolbyLayer || len(nal) > 2 && be.Uint16(nal)>>3&0x3f != 0
}

func (x *restart265) rewrite(units [][]byte) (out [][]byte, resets bool) {
	var unsent []*keySlice265
	if x.pictures == 0 {
		unsent = x.key
	}
	copied := false // the current picture is a copy
	for _, nal := range units {
		kind := kind265(nal)
		if x.pictures > 0 && blaWithLeading <= kind && kind < cra {
			return units, true
		}
		s := readUnit265(nal, x.video)
		if s != nil && s.first {
			copied = x.begin(s)
		}
		switch {
		case kind == suffixSEI && copied: // it may have the checksum of the source's picture
		case s == nil:
			if !x.trailing {
				x.copies.newSets.keep265(nal)
			}
			out = append(out, nal)
		case x.pictures == 1 && len(unsent) > 0:
			out = append(out, unsent[0].asIDR())
			unsent = unsent[1:]
		case !copied:
			out = append(out, x.copies.restoreSets()...)
			out = append(out, s.withOrder(uint32(x.order(s))))
		case s.first:
			out = append(out, x.copyKey(s)...)
		}
	}
	return out, false
}

// begin takes the first slice of a picture, and reports whether a copy of the key frame replaces that picture.
func (x *restart265) begin(s *slice265) bool {
	x.pictures++
	kind := kind265(s.nal)
	switch order := x.order(s); {
	case x.pictures == 1 || x.trailing:
	case radl <= kind && kind <= rasl && order < 0 && x.copies.left > 0:
		return true
	case x.pictures == 2 && kind < radl && order > 0:
		x.kept = append(x.kept, order)
	default:
		x.trailing = true
	}
	return false
}

// order returns the picture order count of a slice as it is after the IDR frame, as far as its bits reach.
func (x *restart265) order(s *slice265) int32 {
	spare := 32 - x.key[0].orderBits
	return int32(s.order-x.key[0].order) << spare >> spare
}

// copyKey returns the key frame as the picture of a slice, behind the parameter sets that it needs.
func (x *restart265) copyKey(s *slice265) [][]byte {
	units := x.copies.begin()
	for _, k := range x.key {
		nal := k.asLeading(x.order(s), x.kept)
		nal[1] = s.nal[1] // its temporal sub-layer
		units = append(units, nal)
	}
	return units
}

// A brokenLink makes a BLA frame of a CRA frame. A decoder then forgets its reference frames, and skips the RASL frames
// that need them (ITU-T H.265 8.1.3).
type brokenLink struct{}

func (brokenLink) rewrite(units [][]byte) (_ [][]byte, resets bool) {
	for i, nal := range units {
		if isCRA(nal) {
			units[i] = bytes.Clone(nal)
			units[i][0] = blaWithLeading<<1 | nal[0]&1
		}
	}
	return units, true
}
