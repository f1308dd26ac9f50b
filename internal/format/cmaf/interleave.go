package cmaf

import (
	"errors"
	"slices"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Interleave joins pieces of a file after [Member.Move] into one fragment, and keeps the sum of their sizes. So a player
// that seeks to it finds all tracks: FFmpeg then skips fragments that no index has. Those that cannot continue the
// first of their track follow it nevertheless.
func Interleave(pieces [][]byte) ([]byte, error) {
	if len(pieces) == 1 {
		return pieces[0], nil
	}
	tracks, rest, err := gather(pieces)
	if err != nil {
		return nil, err
	}
	size := 0
	for _, p := range pieces {
		size += len(p)
	}
	moof := func() []byte {
		boxes := [][]byte{tracks[0][0].header}
		for _, list := range tracks {
			boxes = append(boxes, joinRuns(list))
		}
		return boxOf("moof", boxes...)
	}
	mdat := len(moof())
	at := mdat + 8
	for _, f := range slices.Concat(tracks...) {
		moveData(f.tracks, at-f.before)
		at += len(f.media)
	}
	out := append(make([]byte, 0, size), moof()...)
	out = append(be.AppendUint32(out, uint32(size-len(rest)-mdat)), "mdat"...)
	for _, f := range slices.Concat(tracks...) {
		out = append(out, f.media...)
	}
	return append(out[:size-len(rest)], rest...), nil // the headers that were saved are padding
}

// gather returns the fragments that can be joined by their tracks, and the bytes of all others.
func gather(pieces [][]byte) (tracks [][]mergeable, rest []byte, _ error) {
	broken := map[uint32]bool{}
	for _, p := range pieces {
		for len(p) > 0 {
			f, err := firstOf(p)
			if err != nil {
				return nil, nil, err
			}
			size := f.before + len(f.media)
			switch i := slices.IndexFunc(tracks, func(list []mergeable) bool { return list[0].track == f.track }); {
			case i < 0:
				tracks = append(tracks, []mergeable{f})
			case !broken[f.track] && f.continues(&tracks[i][0]):
				tracks[i] = append(tracks[i], f)
			default:
				broken[f.track], rest = true, append(rest, p[:size]...)
			}
			p = p[size:]
		}
	}
	return tracks, rest, nil
}

// joinRuns returns the trafs of the first fragment, with the runs of the others after its own.
func joinRuns(list []mergeable) []byte {
	if len(list) == 1 {
		return list[0].tracks
	}
	boxes := [][]byte{list[0].tracks[8:]}
	for _, f := range list[1:] {
		inside(f.tracks, []string{"traf", "trun"}, func(p []byte) { boxes = append(boxes, boxOf("trun", p)) })
	}
	return boxOf("traf", boxes...)
}

// continues reports whether the runs of a fragment mean the same in the traf of the first one.
func (f *mergeable) continues(first *mergeable) bool {
	own, other := f.defaults(), first.defaults()
	ok := own != nil && other != nil
	inside(f.tracks, []string{"traf", "trun"}, func(p []byte) {
		const duration, size, flags = 1, 2, 4 // that its samples have
		ok = ok && len(p) >= 12 && p[3]&1 != 0 &&
			(p[2]&duration != 0 || own.DefaultSampleDuration == other.DefaultSampleDuration) &&
			(p[2]&size != 0 || own.DefaultSampleSize == other.DefaultSampleSize) &&
			(p[2]&flags != 0 || own.DefaultSampleFlags == other.DefaultSampleFlags)
	})
	return ok && own.HasDefaultSampleFlags() == other.HasDefaultSampleFlags()
}

// defaults returns the header of the fragment's traf; nil: it has several.
func (f *mergeable) defaults() (header *mp4.TfhdBox) {
	if len(f.tracks) < 8 || int(be.Uint32(f.tracks)) != len(f.tracks) {
		return nil
	}
	inside(f.tracks, []string{"traf", "tfhd"}, func(p []byte) {
		decoded, _ := decodeConfig(box{name: "tfhd", body: p}) // nil if it is damaged
		header, _ = decoded.(*mp4.TfhdBox)
	})
	return header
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
	if err == nil && f.header == nil {
		err = errNotFirst
	}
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
			fromMoof = len(p) >= 4 && (fromMoof || p[1]&baseIsMoof != 0)
			if fromMoof {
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
