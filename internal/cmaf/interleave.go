package cmaf

import (
	"errors"
)

// Interleave joins pieces of a file after [Member.Move], and keeps the sum of their sizes. The first fragment of each track
// becomes part of one fragment, so that a player which seeks to that finds all tracks. Any further ones follow it.
func Interleave(pieces [][]byte) ([]byte, error) {
	if len(pieces) == 1 {
		return pieces[0], nil
	}
	var joined []mergeable
	var rest [][]byte
	size, seen := 0, map[uint32]bool{}
	for _, p := range pieces {
		size += len(p)
		f, err := firstOf(p)
		if err != nil {
			return nil, err
		}
		if !seen[f.track] {
			seen[f.track], joined = true, append(joined, f)
			p = p[f.before+len(f.media):]
		}
		rest = append(rest, p)
	}
	out := append(make([]byte, 0, size), "\x00\x00\x00\x00moof"...)
	out = append(out, joined[0].header...)
	mediaAt, padding := len(out)+8, size-len(out)-8
	for _, f := range joined {
		mediaAt += len(f.tracks)
	}
	for _, f := range joined {
		moveData(f.tracks, mediaAt-f.before)
		out = append(out, f.tracks...)
		mediaAt += len(f.media)
		padding -= len(f.tracks) + len(f.media)
	}
	be.PutUint32(out, uint32(len(out)))
	mdat := len(out)
	out = append(out, "\x00\x00\x00\x00mdat"...)
	for _, f := range joined {
		out = append(out, f.media...)
	}
	for _, p := range rest {
		padding -= len(p)
	}
	out = append(out, make([]byte, padding)...)
	be.PutUint32(out[mdat:], uint32(len(out)-mdat))
	for _, p := range rest {
		out = append(out, p...)
	}
	return out, nil
}

// A mergeable is a moof and an mdat.
type mergeable struct {
	before int    // bytes from the start of the moof to the media
	header []byte // its mfhd
	tracks []byte // a copy of its trafs
	track  uint32 // the ID in the first of those
	media  []byte // the content of the mdat
}

var errNotFirst = errors.New("a segment does not begin with a fragment")

// firstOf reads the fragment with which a piece begins.
func firstOf(piece []byte) (f mergeable, _ error) {
	moof, rest, err := next(piece)
	if err != nil || moof.name != "moof" {
		return f, errNotFirst
	}
	var b box
	for b.name != "mdat" {
		if b, rest, err = next(rest); err != nil {
			return f, err
		}
	}
	f.media = b.body
	f.before = len(piece) - len(rest) - len(b.body)
	err = raw(moof.body, func(name string, whole, _ []byte) error {
		switch name {
		case "mfhd":
			f.header = whole
		case "traf":
			f.tracks = append(f.tracks, whole...)
		}
		return nil
	})
	inside(f.tracks, []string{"traf", "tfhd"}, func(p []byte) {
		if f.track == 0 && len(p) >= 8 {
			f.track = be.Uint32(p[4:])
		}
	})
	return f, err
}

// moveData adds to the offsets of the samples of trafs that were those of one moof, in place (ISO 14496-12 8.8.7, 8.8.8).
func moveData(trafs []byte, by int) {
	const baseIsMoof, hasOffset = 0x02, 0x01 // in the first and the last byte of the flags
	first := true
	inside(trafs, []string{"traf"}, func(traf []byte) {
		fromMoof := first // the others follow the data of the traf before, unless they say otherwise
		first = false
		inside(traf, []string{"tfhd"}, func(p []byte) {
			if fromMoof = len(p) >= 4 && (fromMoof || p[1]&baseIsMoof != 0); fromMoof {
				p[1] |= baseIsMoof
			}
		})
		inside(traf, []string{"trun"}, func(p []byte) {
			if fromMoof && len(p) >= 12 && p[3]&hasOffset != 0 {
				be.PutUint32(p[8:], be.Uint32(p[8:])+uint32(by))
			}
		})
	})
}
