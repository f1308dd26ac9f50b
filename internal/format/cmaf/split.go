package cmaf

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// A Single is one track of an init segment that has several, as an init segment of its own.
type Single struct {
	Track
	Init []byte // ftyp and moov, without edit lists
	// Shift is what the decode times of the track's fragments need, in its timescale, so that all
	// tracks are in time without the edit lists: browsers pass over most of them.
	Shift int64
	// Sideways: the video is shown turned by 90 or 270 degrees.
	Sideways bool
	// Turned: the video is shown turned or mirrored in any way.
	Turned bool
	// Interlaced: frames of H.264 may be coded as fields.
	Interlaced bool
	// Shape is how many times as wide as high a pixel is shown, before the video is turned; 0: not declared.
	Shape float64
	// Role is what an audio track is for. Split does not read it: the source's own tables say.
	Role Role
}

// Split takes an init segment apart. The shifted tracks begin at time zero or later, where zero is
// what the edit lists call the beginning of the presentation.
func Split(init []byte, zero time.Duration) ([]Single, error) {
	parsed, err := ParseInit(init)
	if err != nil {
		return nil, err
	}
	out := make([]Single, len(parsed.Tracks))
	for i, t := range parsed.Tracks {
		s := Single{Track: t, Interlaced: isInterlaced(t.Config)}
		if s.Init, err = filter(init, t.ID, &s); err != nil {
			return nil, fmt.Errorf("init segment: track %d: %w", t.ID, err)
		}
		s.Shift += int64(zero) / int64(time.Second) * int64(t.Timescale)
		s.Shift += int64(zero) % int64(time.Second) * int64(t.Timescale) / int64(time.Second)
		out[i] = s
	}
	return out, nil
}

// isInterlaced reads the first parameter set in the decoder configuration of H.264 (ISO 14496-15 5.3.3.1).
func isInterlaced(config []byte) bool {
	const header = 8 // ends with the length of that set
	_, record, _ := bytes.Cut(config, []byte("avcC"))
	if len(record) < header {
		return false
	}
	end := header + int(binary.BigEndian.Uint16(record[header-2:]))
	p, err := ParametersH264(record[header:min(end, len(record))])
	return err == nil && p.Interlaced
}

// WithoutEdits returns a copy of an init segment whose edit lists players skip.
func WithoutEdits(init []byte) ([]byte, error) { return filter(init, 0, &Single{}) }

// filter copies boxes: all tracks, or the one with the id.
func filter(p []byte, id uint32, s *Single) (out []byte, err error) {
	var movie uint32
	err = raw(p, func(name string, whole, body []byte) error {
		if name != "moov" {
			out = append(out, whole...)
			return nil
		}
		at := len(out)
		out = append(out, whole[:8]...)
		err := raw(body, func(name string, whole, body []byte) error {
			switch name {
			case "mvhd":
				movie = timescale(body)
			case "trak":
				t, err := parseTrak(body)
				if err != nil || id != 0 && t.ID != id {
					return err
				}
				if id != 0 {
					s.Shift = editShift(body, movie, t.Timescale)
					s.look(body)
				}
				whole = slices.Clone(whole)
				hideEdits(whole[len(whole)-len(body):])
			case "mvex":
				if id != 0 {
					whole = onlyTrex(body, id)
				}
			}
			out = append(out, whole...)
			return nil
		})
		binary.BigEndian.PutUint32(out[at:], uint32(len(out)-at))
		return err
	})
	return out, err
}

// raw calls f for each box in p with all its bytes and with its content.
func raw(p []byte, f func(name string, whole, body []byte) error) error {
	for len(p) >= 8 {
		b, rest, err := next(p)
		if err != nil {
			return err
		}
		if err := f(b.name, p[:len(p)-len(rest)], b.body); err != nil {
			return fmt.Errorf("%s: %w", b.name, err)
		}
		p = rest
	}
	return nil
}

// hideEdits renames the edit lists of a track to free space, in place.
func hideEdits(trak []byte) {
	_ = raw(trak, func(name string, whole, _ []byte) error {
		if name == "edts" {
			copy(whole[4:], "free")
		}
		return nil
	})
}

// onlyTrex is an mvex with the defaults of one track.
func onlyTrex(mvex []byte, id uint32) []byte {
	out := []byte("\x00\x00\x00\x00mvex")
	_ = raw(mvex, func(name string, whole, body []byte) error {
		if name == "trex" && len(body) >= 8 && binary.BigEndian.Uint32(body[4:]) == id {
			out = append(out, whole...)
		}
		return nil
	})
	binary.BigEndian.PutUint32(out, uint32(len(out)))
	return out
}

// editShift is how much later than its decode times say a track is to be shown, in its timescale.
func editShift(trak []byte, movie, media uint32) int64 {
	d := delay(trak, movie)
	return int64(d)/int64(time.Second)*int64(media) + int64(d)%int64(time.Second)*int64(media)/int64(time.Second)
}

// look reads from a track header (8.3.2) how the video is shown: its matrix is "a b u c d v x y w", and width and
// height come behind that.
func (s *Single) look(trak []byte) {
	_ = each(trak, func(b box) error {
		if b.name != "tkhd" {
			return nil
		}
		f := fields{p: b.body}
		version, _ := f.full()
		f.skip(36)
		if version == 1 {
			f.skip(12)
		}
		a, turned := f.u32(), f.u32()
		f.skip(8)
		d := f.u32()
		f.skip(16)
		width, height := float64(f.u32()), float64(f.u32())
		if f.bad {
			return nil
		}
		s.Sideways = a == 0 && d == 0 && turned != 0
		s.Turned = turned != 0 || int32(a) < 0 || int32(d) < 0
		if s.Width > 0 && s.Height > 0 && width > 0 && height > 0 {
			s.Shape = width * float64(s.Height) / (height * float64(s.Width))
		}
		return nil
	})
}

var errNoTime = errors.New("fragment without a decode time")

// Shift adds to the decode times (tfdt) of a fragment, in place.
func Shift(fragment []byte, by int64) error {
	done := errNoTime
	err := each(fragment, func(b box) error {
		if b.name != "moof" {
			return nil
		}
		return each(b.body, func(b box) error {
			if b.name != "traf" {
				return nil
			}
			return each(b.body, func(b box) error {
				switch {
				case b.name != "tfdt":
				case len(b.body) >= 12 && b.body[0] == 1:
					binary.BigEndian.PutUint64(b.body[4:], binary.BigEndian.Uint64(b.body[4:])+uint64(by))
					done = nil
				case len(b.body) >= 8 && b.body[0] == 0:
					at := int64(binary.BigEndian.Uint32(b.body[4:])) + by
					if at < 0 || at > math.MaxUint32 {
						return fmt.Errorf("a decode time of 32 bits has no room for %d", at)
					}
					binary.BigEndian.PutUint32(b.body[4:], uint32(at))
					done = nil
				}
				return nil
			})
		})
	})
	return errors.Join(err, done)
}
