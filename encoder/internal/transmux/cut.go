package transmux

import (
	"cmp"
	"fmt"
	"slices"

	"weir/encoder/internal/fragment"
	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
)

// maxHeld bounds the bytes of video that wait for audio.
const maxHeld = 48 << 20

// cut writes the next chunk of each track, and reports whether there were any. last: no more frames will come.
func (m *Muxer) cut(last bool) bool {
	span := m.frames[:m.spanLength()]
	if len(span) == 0 || m.err != nil {
		return false
	}
	first, end := &span[0], span[len(span)-1].at+span[len(span)-1].duration
	// Audio changes with the key frame's presentation, give or take a few frames.
	sight := max((first.at+end)/2, first.at+first.delay+second/8)
	starts := m.header == nil || first.breaks != "" || !first.format.equal(m.format)
	if !last && len(m.media) < maxHeld && (m.waits(end) || starts && m.waits(sight)) {
		return false
	}
	if first.key {
		m.err = m.describe(first, sight)
	}
	size := 0
	m.samples = m.samples[:0]
	for _, f := range span {
		size += f.size
		m.samples = append(m.samples, cmaf.Frame{Duration: uint32(f.duration), Delay: int32(f.delay), Size: uint32(f.size), Key: f.key})
	}
	track := 0
	if m.format != nil {
		m.write(track, first.at, end, second, m.media[:size], first.delay)
		track++
	}
	for i, a := range m.listed {
		from := a.cursor
		a.take(m, end)
		m.write(track+i, from, a.cursor, a.rate(), m.scratch, 0)
	}
	m.frames, m.media = slices.Delete(m.frames, 0, len(span)), m.media[:copy(m.media, m.media[size:])]
	return true
}

// spanLength returns how many frames the next chunk has; 0: it is not complete.
func (m *Muxer) spanLength() int {
	for i, f := range m.frames {
		switch {
		case i > 0 && f.key && (f.format != nil || m.frames[0].format != nil):
			return i
		case f.duration == 0:
			return 0
		case f.last || duration(f.at+f.duration-m.frames[0].at) >= m.opts.Chunk:
			return i + 1
		}
	}
	return 0
}

// waits reports whether audio up to a time is still to come.
func (m *Muxer) waits(until int64) bool {
	first := m.header == nil && !slices.ContainsFunc(m.audio, func(a *audioTrack) bool { return a.begun })
	return slices.ContainsFunc(m.audio, func(a *audioTrack) bool {
		return (!a.begun || a.next() < until) && a.expectsAudio(m.arrived, first)
	})
}

// Held returns how many frames wait for their audio.
func (m *Muxer) Held() int {
	if m.spanLength() == 0 {
		return 0
	}
	return len(m.frames)
}

// describe makes a new header for a key frame, unless the present one fits it and the audio up to sight.
func (m *Muxer) describe(key *frame, sight int64) error {
	var listed []*audioTrack
	var configs []*audio.Config
	why := key.breaks
	if !key.format.equal(m.format) {
		why = "the source changed its video to " + key.format.String()
	}
	for _, a := range m.audio {
		c := a.configAt(sight)
		if c == nil {
			continue
		}
		listed, configs = append(listed, a), append(configs, c)
		if a.config != nil && !c.Continues(a.config) {
			why = cmp.Or(why, "the source changed its audio format")
		}
	}
	if !slices.Equal(listed, m.listed) || slices.ContainsFunc(listed, (*audioTrack).isRenamed) {
		why = cmp.Or(why, "the source changed its audio tracks")
	}
	if why == "" {
		return nil
	}
	if m.header != nil {
		m.report(Changed, 0, "%s", why)
	}
	var entries []cmaf.Entry
	if key.format != nil {
		entries = append(entries, key.format.Entry)
	}
	for i, a := range listed {
		entries = append(entries, a.start(configs[i], key.at))
	}
	m.format, m.listed = key.format, listed
	init, err := cmaf.WriteInit(entries)
	if err != nil {
		return fmt.Errorf("the source's tracks cannot be described: %w", err)
	}
	tracks, err := cmaf.Split(init, 0)
	if err != nil {
		return fmt.Errorf("the source's tracks cannot be described: %w", err)
	}
	if key.format != nil {
		tracks[0].FrameRate = key.format.Parameters.FrameRate
	}
	for i, a := range listed {
		t := &tracks[len(tracks)-len(listed)+i]
		t.Language, t.Role = a.stream.Language, a.stream.Role // a media header has no room for the "pt-br" of HLS
	}
	m.header = &fragment.Header{Init: init, Tracks: tracks}
	return nil
}

// write passes on m.samples as a chunk. Its times are in that timescale.
func (m *Muxer) write(track int, from, to, scale int64, media []byte, delay int64) {
	if len(m.samples) == 0 || m.err != nil {
		return
	}
	c := fragment.Chunk{Track: track, Start: scaled(from, scale), Delay: duration(delay), Samples: len(m.samples), Key: m.samples[0].Key}
	c.Duration = scaled(to, scale) - c.Start
	c.Bytes, m.err = cmaf.WriteFragment(uint32(track+1), uint64(from), m.samples, media)
	if m.err == nil {
		m.opts.Write(m.header, c)
	}
}
