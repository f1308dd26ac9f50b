package cmaf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// Format returns what two init segments must have in common for their media to follow each other on one timeline, without
// a discontinuity.
//
// That is all that sets up a decoder, but for the parameter sets of H.264 with 8 bits and 4:2:0. Players that keep the
// first init segment (VLC, FFmpeg) take those from the key frames, so the caller has to see that they are there too.
func (i *Init) Format() string {
	var b strings.Builder
	for _, t := range i.Tracks {
		config := t.Config
		if kind, profile, _ := strings.Cut(t.Codec, "."); parameterSets(config) != nil && slices.Contains([]string{"42", "4d", "64"}, profile[:min(2, len(profile))]) {
			config = []byte(kind)
		}
		if t.Codec == "mp4a.40.2" { // it may say that it has no SBR, which is also so if it does not
			config = bytes.TrimSuffix(config, []byte{0x56, 0xe5, 0})
		}
		fmt.Fprintln(&b, t.ID, t.Timescale, i.defaultsOf(t.ID), t.Width, t.Height, strings.TrimPrefix(t.VideoRange, SDR), t.Channels, t.SampleRate, config)
	}
	return b.String()
}

// Neutral returns a copy of an init segment without what describes only its own programme: dates, durations, languages,
// names and bit rates. Where two copies are equal, one serves the segments of both.
func Neutral(init []byte) []byte { return cleaner{}.boxes(nil, init, 0) }

// Plain is [Neutral], but keeps the languages. Two runs of an encoder with the same settings have the same copy.
func Plain(init []byte) []byte { return cleaner{keepsLanguage: true}.boxes(nil, init, 0) }

// A cleaner copies an init segment without what does not concern a decoder.
type cleaner struct{ keepsLanguage bool }

// boxes appends clean copies of the boxes in p, which lie so deep within others.
func (c cleaner) boxes(out, p []byte, depth int) []byte {
	const deepest = 8 // moov, trak, mdia, minf, stbl, stsd, the sample entry and its boxes
	boxes(p, "", func(box, body []byte) {
		name, start := string(box[4:8]), len(out)
		if slices.Contains([]string{"free", "skip", "udta", "meta", "mehd", "btrt"}, name) || name == "elng" && !c.keepsLanguage {
			return
		}
		out = append(out, box[:8]...)
		if own, nests := ownBytes(name, body); nests && own <= len(body) && depth < deepest {
			out = c.boxes(append(out, body[:own]...), body[own:], depth+1)
		} else {
			out = append(out, c.fields(name, slices.Clone(body))...)
		}
		be.PutUint32(out[start:], uint32(len(out)-start))
	})
	return out
}

// ownBytes reports whether a box holds others, and after how many bytes of its own (ISO 14496-12 8.5.2, 12.1.3, 12.2.3).
func ownBytes(name string, body []byte) (n int, nests bool) {
	switch name {
	case "moov", "trak", "mdia", "minf", "stbl", "mvex":
		return 0, true
	case "stsd":
		return 8, true
	case "avc1", "avc3", "hvc1", "hev1", "av01", "vp09":
		return 78, true
	case "mp4a", "ac-3", "ec-3", "Opus", "fLaC":
		return 28, len(body) >= 10 && be.Uint16(body[8:]) == 0 // QuickTime's versions have more fields
	}
	return 0, false
}

// fields clears what the copy leaves out in the body of a box, in place.
func (c cleaner) fields(name string, body []byte) []byte {
	f := fields{p: body}
	version, _ := f.full()
	wide := 4 + 4*int(version&1) // the bytes of a date or a duration
	switch name {
	case "mvhd", "mdhd": // 8.2.2, 8.4.2
		clear(f.take(2 * wide))
		f.skip(4)
		clear(f.take(wide))
		if name == "mdhd" && !c.keepsLanguage {
			copy(f.take(2), "\x55\xc4") // und
		}
	case "tkhd": // 8.3.2
		clear(f.take(2 * wide))
		f.skip(8)
		clear(f.take(wide))
	case "hdlr": // 8.4.3
		f.skip(20)
		if !f.bad {
			return append(body[:24], 0)
		}
	case "esds":
		clear(bitRates(f.p))
	}
	return body
}

// bitRates returns the buffer size and the bit rates in an ES_Descriptor (ISO 14496-1 7.2.6.5, 7.2.6.6); nil if it has
// optional fields before them.
func bitRates(descriptor []byte) []byte {
	f := fields{p: descriptor}
	enter := func(tag byte) bool {
		ok := count(f.take(1)) == int(tag)
		for count(f.take(1))&0x80 != 0 { // its size
		}
		return ok
	}
	if !enter(3) || !bytes.HasSuffix(f.take(3), []byte{0}) || !enter(4) {
		return nil
	}
	f.skip(2)
	return f.take(11)
}
