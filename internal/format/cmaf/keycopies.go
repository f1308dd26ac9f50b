package cmaf

import (
	"maps"
	"slices"
)

// maxLeading bounds the pictures that become copies of a key frame: 16 B-frames of two fields.
const maxLeading = 32

// maxCopied bounds the bytes of those copies, each of which a source can cause with a few bytes.
const maxCopied = 16 << 20

// keyCopies counts the copies of a key frame that stand for its leading pictures, and gives them its picture parameter
// sets. Some encoders send a new set for each picture, under one ID.
type keyCopies struct {
	left     int         // how many more may be made
	keySets  pictureSets // in force at the key frame
	newSets  pictureSets // the source's latest, up to the end of the leading pictures
	reverted bool        // the decoder has got keySets again, for a copy
}

// newKeyCopies takes the sets of a key frame, and its size in bytes.
func newKeyCopies(sets pictureSets, size int) keyCopies {
	return keyCopies{left: min(maxLeading, maxCopied/size), keySets: sets, newSets: pictureSets{}}
}

// begin counts a copy, and returns the parameter sets that have to precede it.
func (c *keyCopies) begin() [][]byte {
	c.left--
	c.reverted = true
	return c.keySets.unlike(c.newSets)
}

// restoreSets returns the source's parameter sets that a copy has displaced.
func (c *keyCopies) restoreSets() [][]byte {
	if !c.reverted {
		return nil
	}
	c.reverted = false
	return c.newSets.unlike(c.keySets)
}

// pictureSets holds the NAL units of picture parameter sets by their IDs.
type pictureSets map[uint32][]byte

// keep264 ignores any other NAL unit.
func (p pictureSets) keep264(nal []byte) {
	if len(nal) > 0 && nal[0]&31 == pictureSet {
		p.keep(nal, nal[1:])
	}
}

// keep265 ignores any other NAL unit.
func (p pictureSets) keep265(nal []byte) {
	if kind265(nal) == pictureSet265 {
		p.keep(nal, nal[2:])
	}
}

func (p pictureSets) keep(nal, payload []byte) {
	if len(nal) <= maxHeader {
		r := bitReader{p: payload}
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
