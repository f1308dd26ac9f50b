package cmaf

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// A Member is a sequence of segments that becomes part of one file, whose fragments are those of all members in turns.
type Member struct {
	Language string // of its audio or subtitles, as in ISO 639-2; "": as its init segment says

	tracks []Single
	init   *Init
	first  uint32 // the ID of its first track in the file
}

// NewMember reads an init segment.
func NewMember(init []byte) (*Member, error) {
	tracks, err := Split(init, 0)
	if slices.ContainsFunc(tracks, func(t Single) bool { return t.Protected }) {
		err = errors.New("its samples are encrypted")
	}
	if err != nil {
		return nil, err
	}
	parsed, err := ParseInit(init)
	return &Member{tracks: tracks, init: parsed}, err
}

// Tracks returns its tracks, which the caller must not change.
func (m *Member) Tracks() []Single { return m.tracks }

// Takes reports whether segments under another init segment can follow in the file, which has only the first. That is so
// if they have the same [Init.Format] and edit lists.
func (m *Member) Takes(init []byte) bool {
	other, err := NewMember(init)
	sameShift := func(a, b Single) bool { return a.Shift == b.Shift }
	return err == nil && other.init.Format() == m.init.Format() && slices.EqualFunc(other.tracks, m.tracks, sameShift)
}

// HasSets reports whether a segment's H.264, if it has any, begins with parameter sets of its own.
func (m *Member) HasSets(segment []byte) (bool, error) {
	samples, err := m.Samples(segment)
	if err != nil {
		return false, err
	}
	for _, s := range samples {
		if strings.HasPrefix(m.tracks[s.Track].Codec, "avc") {
			const sequenceSet = 7
			return slices.ContainsFunc(unitsOf(s.Data), func(nal []byte) bool { return nal[0]&31 == sequenceSet }), nil
		}
	}
	return true, nil
}

// Samples returns those of a segment as they are stored. Their Track is an index in [Member.Tracks].
func (m *Member) Samples(segment []byte) ([]AccessUnit, error) {
	u := Unpacker{init: m.init}
	for _, t := range m.tracks {
		u.Tracks = append(u.Tracks, Elementary{Single: t})
	}
	return u.Unpack(segment)
}

func (m *Member) index(id uint32) int {
	return slices.IndexFunc(m.tracks, func(t Single) bool { return t.ID == id })
}

// Start returns the earliest decode time of a segment, after the edit lists.
func (m *Member) Start(segment []byte) (start time.Duration, _ error) {
	start = math.MaxInt64
	decodeTimes(segment, func(id uint32, field []byte) {
		if i := m.index(id); i >= 0 {
			start = min(start, durationOf(int64(count(field))+m.tracks[i].Shift, m.tracks[i].Timescale))
		}
	})
	if start == math.MaxInt64 {
		return 0, errNoTime
	}
	return start, nil
}

// Move makes a segment a part of the file, in place: its tracks get their IDs there, and its times become later. Its
// size stays.
func (m *Member) Move(segment []byte, by time.Duration) (err error) {
	decodeTimes(segment, func(id uint32, field []byte) {
		if i := m.index(id); i >= 0 {
			at := max(0, int64(count(field))+m.tracks[i].Shift+ticksOf(by, m.tracks[i].Timescale))
			if len(field) < 8 && at > math.MaxUint32 {
				err = fmt.Errorf("a decode time of 32 bits has no room for %d", at)
			}
			copy(field, be.AppendUint64(nil, uint64(at))[8-len(field):])
		}
	})
	inside(segment, []string{"moof", "traf", "tfhd"}, func(p []byte) {
		if len(p) < 8 || p[3]&1 != 0 || m.index(be.Uint32(p[4:])) < 0 {
			err = errors.New("a fragment is of an unknown track, or has offsets in a whole file")
			return
		}
		be.PutUint32(p[4:], m.first+uint32(m.index(be.Uint32(p[4:]))))
	})
	return errors.Join(err, onlyFragments(segment))
}

// onlyFragments makes all other boxes of a segment padding at the end of an mdat. After a seek FFmpeg reads a fragment
// twice if anything stands between that and the one before.
func onlyFragments(segment []byte) error {
	at, first, last := 0, -1, -1 // the offsets of the first moof and of the last mdat
	var ends [][2]int            // of each mdat, its offset and that of the next moof
	err := raw(segment, func(name string, whole, _ []byte) error {
		switch {
		case name == "mdat":
			last = at
		case name == "moof" && first < 0:
			first = at
		case name == "moof" && last > first:
			ends = append(ends, [2]int{last, at})
		}
		at += len(whole)
		return nil
	})
	if err != nil || first < 0 || last < first {
		return cmp.Or(err, errors.New("a segment has no fragment"))
	}
	for _, e := range append(ends, [2]int{last, len(segment) + first}) {
		if box := segment[e[0]:]; be.Uint32(box) == 1 {
			be.PutUint64(box[8:], uint64(e[1]-e[0]))
		} else {
			be.PutUint32(box, uint32(e[1]-e[0]))
		}
	}
	clear(segment[copy(segment, segment[first:]):])
	return nil
}

func ticksOf(d time.Duration, scale uint32) int64 {
	return int64(d/time.Second)*int64(scale) + int64(math.Round((d%time.Second).Seconds()*float64(scale)))
}

// A Piece is a segment in the file.
type Piece struct {
	Member          int
	Size            int64
	Start, Duration time.Duration
}

func boxOf(name string, parts ...[]byte) []byte {
	p := slices.Concat(append([][]byte{{0, 0, 0, 0}, []byte(name)}, parts...)...)
	be.PutUint32(p, uint32(len(p)))
	return p
}

// Join returns what precedes the pieces in the file: the tracks of all members, and an index of each by which players
// seek. Only the first audio track is enabled. Each member needs a piece.
//
// A piece of the first member comes first, and each has to be [Interleave]d with the others that follow it. So every index
// leads to the video: FFmpeg needs one for each track, and other players keep only the first or the last.
func Join(members []*Member, pieces []Piece) ([]byte, error) {
	var duration time.Duration
	for _, p := range pieces {
		duration = max(duration, p.Start+p.Duration)
	}
	var traks, trexes, indexes []byte
	id, hasAudio := uint32(1), false
	for i, m := range members {
		m.first = id
		for _, t := range m.tracks {
			init := slices.Clone(t.Init)
			inside(init, []string{"moov", "trak"}, func(trak []byte) {
				m.adapt(trak, id, t.Kind, hasAudio)
				traks = append(traks, boxOf("trak", trak)...)
			})
			inside(init, []string{"moov", "mvex", "trex"}, func(trex []byte) {
				be.PutUint32(trex[4:], id)
				trexes = append(trexes, boxOf("trex", trex)...)
			})
			index, err := indexOf(pieces, i, id, t.Timescale, len(indexes))
			if err != nil {
				return nil, err
			}
			indexes, id, hasAudio = append(index, indexes...), id+1, hasAudio || t.Kind == Audio
		}
	}
	ms := be.AppendUint64(nil, uint64(duration.Milliseconds()))
	header := make([]byte, 112) // ISO 14496-12 8.2.2, version 1
	header[0], header[33], header[36], header[49], header[65], header[80] = 1, 1, 1, 1, 1, 0x40
	be.PutUint32(header[20:], 1000)
	copy(header[24:], ms)
	be.PutUint32(header[108:], id)
	return slices.Concat(boxOf("ftyp", []byte("iso6\x00\x00\x00\x00iso6isommp41")),
		boxOf("moov", boxOf("mvhd", header), traks, boxOf("mvex", boxOf("mehd", []byte{1, 0, 0, 0}, ms), trexes)), indexes), nil
}

// adapt gives a track its ID, in place, and audio and subtitles their language. Audio joins the group of which players
// choose one.
func (m *Member) adapt(trak []byte, id uint32, kind string, disabled bool) {
	isAudio := kind == Audio
	inside(trak, []string{"tkhd"}, func(p []byte) { // 8.3.2
		if len(p) < 84 {
			return
		}
		be.PutUint32(p[12+8*int(p[0]&1):], id)
		if isAudio {
			p[35+12*int(p[0]&1)] = 1
			if disabled {
				p[3] &^= 1
			}
		}
	})
	inside(trak, []string{"mdia", "mdhd"}, func(p []byte) { // 8.4.2
		if l := m.Language; kind != Video && len(l) == 3 && len(p) >= 24 {
			be.PutUint16(p[len(p)-4:], uint16(l[0]&31)<<10|uint16(l[1]&31)<<5|uint16(l[2]&31))
		}
	})
}

// indexOf returns the sidx (8.16.3) of a member's track, after which skip bytes precede the first piece. A reference reaches
// to the next fragment with the member, and the last to the end of the file: only then does FFmpeg not read all fragments first.
func indexOf(pieces []Piece, member int, id, scale uint32, skip int) ([]byte, error) {
	var own []Piece
	offset := int64(skip)
	for len(pieces) > 0 {
		n, size := 1, pieces[0].Size
		for ; n < len(pieces) && pieces[n].Member != 0; n++ {
			size += pieces[n].Size
		}
		switch i := slices.IndexFunc(pieces[:n], func(p Piece) bool { return p.Member == member }); {
		case i >= 0:
			own = append(own, Piece{Size: size, Start: pieces[i].Start, Duration: pieces[i].Duration})
		case len(own) == 0:
			offset += size
		default:
			own[len(own)-1].Size += size
		}
		pieces = pieces[n:]
	}
	if len(own) == 0 || len(own) > math.MaxUint16 {
		return nil, fmt.Errorf("a track has %d segments, and an index has 1 to 65535", len(own))
	}
	p := be.AppendUint32(be.AppendUint32([]byte{1, 0, 0, 0}, id), scale)
	p = be.AppendUint32(be.AppendUint64(be.AppendUint64(p, uint64(ticksOf(own[0].Start, scale))), uint64(offset)), uint32(len(own)))
	for i, x := range own {
		end := x.Start + x.Duration
		if i+1 < len(own) {
			end = own[i+1].Start
		}
		ticks := ticksOf(end, scale) - ticksOf(x.Start, scale)
		if x.Size > math.MaxInt32 || ticks > math.MaxUint32 {
			return nil, errors.New("the segments of a track are too far apart for an index")
		}
		p = be.AppendUint32(be.AppendUint32(be.AppendUint32(p, uint32(x.Size)), uint32(max(0, ticks))), 1<<31) // starts_with_SAP
	}
	return boxOf("sidx", p), nil
}
