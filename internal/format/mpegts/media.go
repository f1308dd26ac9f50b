package mpegts

import (
	"bytes"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
)

// collect puts access units together until each track is described, or the stretch ends.
func collect(head stretch, tracks []*track) {
	missing := make(map[uint16]*track, len(tracks))
	for _, t := range tracks {
		missing[t.pid] = t
	}
	head.each(func(k packet) bool {
		t := missing[k.pid]
		switch {
		case t == nil:
			return true
		case k.start:
			t.describe()
			if t.described {
				delete(missing, k.pid)
				return len(missing) > 0
			}
			t.buf, t.random = append(t.buf[:0], k.payload...), k.random
		case len(t.buf) > 0 && len(t.buf) < maxUnit:
			t.buf = append(t.buf, k.payload...)
		case t.units == 0 && len(t.buf) == 0:
			t.cut = true
		}
		return true
	})
	for _, t := range missing {
		t.describe()
	}
}

// describe looks at the unit that was collected, if there is one.
func (t *track) describe() {
	if len(t.buf) == 0 {
		return
	}
	payload, _, _ := unit(t.buf)
	switch t.coding {
	case H264, HEVC:
		t.described = t.describeVideo(payload)
	case MPEG2:
		// A sequence header comes with each key frame that one can start at.
		t.independent = t.units == 0 && !t.cut && bytes.Contains(payload, []byte{0, 0, 1, 0xb3})
		t.described = true
	case ADTS:
		t.described = t.describeAudio(audio.ADTS, payload)
	case AC3, EAC3:
		t.described = t.describeAudio(audio.Dolby, payload)
	case MPEGAudio:
		t.described = t.describeAudio(audio.MPEG, payload)
	default:
		t.described = true
	}
	t.units++
}

func (t *track) describeAudio(format audio.Format, p []byte) bool {
	f, ok := audio.Find(format, p)
	if ok {
		f.Describe(&t.track)
	}
	return ok
}

// describeVideo looks through the NAL units before and with the first slice. Only the first
// frame can make the segment one that starts with a key frame.
func (t *track) describeVideo(p []byte) bool {
	var sps, config, sets []byte
	var preferred cmaf.Transfer
	var pps, recovers bool
	nals(p, func(n []byte) bool {
		switch what := classify(t.coding, n); what {
		case parameters, sequence, pictureSet:
			if what == sequence && sps == nil {
				sps = n
			}
			pps = pps || what == pictureSet
			config, sets = append(config, n...), append(append(sets, 0, 0, 0, 1), n...)
			return true
		case message:
			cmaf.Messages(n[min(t.coding.header(), len(n)):], func(kind int, payload []byte) {
				switch {
				case kind == cmaf.RecoveryPoint:
					recovers = true
				case kind == cmaf.AlternativeTransfer && len(payload) > 0:
					preferred = cmaf.Transfer(payload[0])
				}
			})
		case keySlice, slice:
			if t.units == 0 && !t.cut {
				// A recovery point, or one that is flagged as random access, is as good.
				starts := what == keySlice || t.random || recovers || t.coding == H264 && len(n) > 4 && intra(n[1:])
				t.independent, t.lacks = starts && sps != nil && pps, starts && (sps == nil || !pps)
			}
			return false
		}
		return true
	})
	if sps == nil {
		return false
	}
	parse := cmaf.ParametersH264
	if t.coding == HEVC {
		parse = cmaf.ParametersH265
	}
	s, err := parse(sps)
	if err != nil {
		return false
	}
	if preferred.VideoRange() == "" {
		preferred = s.Transfer
	}
	t.track.Codec, t.track.Width, t.track.Height, t.track.FrameRate, t.track.Config = s.Codec, s.Width, s.Height, s.FrameRate, config
	t.track.VideoRange = preferred.VideoRange()
	if pps && len(sets) <= maxSets {
		t.sets = sets
	}
	return true
}

// header is the length of a NAL unit's header.
func (s Coding) header() int {
	if s == HEVC {
		return 2
	}
	return 1
}

// content is what a NAL unit is to us.
type content uint8

const (
	nothing    content = iota
	parameters         // of the video, and others that a decoder may need
	sequence
	pictureSet
	message // supplemental enhancement information, before the slices
	slice
	keySlice
)

// classify reads a NAL unit's type (H.264 table 7-1, H.265 table 7-1).
func classify(s Coding, n []byte) content {
	if s == HEVC {
		switch kind := n[0] >> 1 & 0x3f; {
		case kind == 33:
			return sequence
		case kind == 32:
			return parameters
		case kind == 34:
			return pictureSet
		case kind == 39:
			return message
		case kind >= 16 && kind <= 23:
			return keySlice
		case kind < 32:
			return slice
		}
		return nothing
	}
	switch n[0] & 0x1f {
	case 7:
		return sequence
	case 8:
		return pictureSet
	case 6:
		return message
	case 5:
		return keySlice
	case 1, 2, 3, 4:
		return slice
	}
	return nothing
}

// nals calls f for each NAL unit of a byte stream (H.264 annex B), until f says no.
func nals(p []byte, f func([]byte) bool) {
	mark := []byte{0, 0, 1}
	at := bytes.Index(p, mark)
	for at >= 0 {
		p = p[at+3:]
		at = bytes.Index(p, mark)
		n := p
		if at >= 0 {
			n = p[:at]
		}
		n = bytes.TrimRight(n, "\x00")
		if len(n) > 0 && !f(n) {
			return
		}
	}
}
