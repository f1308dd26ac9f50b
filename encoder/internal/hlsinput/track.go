package hlsinput

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/playlist"
)

const (
	second    = 90000 // ticks
	clockMask = 1<<33 - 1
	mediaPID  = 0x100 // of the first stream of a segment that has no PIDs
	maxUnits  = 1 << 18
)

// A unit is a unit with the streams of its playlist, which are shared and never change.
type unit struct {
	mpegts.Unit
	streams *[]mpegts.Stream
	cues    []playlist.Cue // of the segment that it starts
}

// A batch is the units of a segment.
type batch struct {
	units      []unit
	number     uint64
	begin, end time.Duration // from the start, by the playlist
	err        error         // why no more follow; the units are then the rest of the segment before
}

// A track turns the segments of a playlist into units, a segment ahead of their reader.
type track struct {
	batches chan batch

	// The goroutine of fetch owns the others.
	follower *follower
	demuxer  *mpegts.Demuxer
	mapped   *[]mpegts.Stream // those of the demuxer
	unpacker *cmaf.Unpacker
	init     []byte           // of the unpacker
	tracks   *[]mpegts.Stream // likewise
	units    []unit
	cues     []playlist.Cue // wait for a frame
	packed   int64          // where the last segment of packed audio ended
}

func newTrack(f *follower, health *mpegts.Health) *track {
	t := &track{follower: f, batches: make(chan batch)}
	t.demuxer = mpegts.NewDemuxer(t, mpegts.DemuxerOptions{Health: health})
	return t
}

// fetch sends batches until one has an error.
func (t *track) fetch(ctx context.Context) {
	read := t.follower.persist
	if t.follower.leads {
		read = t.follower.read
	}
	for b := (batch{}); b.err == nil; {
		b.err = read(ctx, func(g *segment) error {
			b.number, b.begin, b.end = g.number, g.offset, g.offset+g.duration
			return t.demux(g)
		})
		if b.err != nil {
			t.demuxer.Flush()
		}
		b.units, t.units = t.units, nil
		select {
		case t.batches <- b:
		case <-ctx.Done():
			return
		}
	}
}

func (t *track) receive(ctx context.Context) batch {
	if ctx.Err() == nil {
		select {
		case b := <-t.batches:
			return b
		case <-ctx.Done():
		}
	}
	return batch{err: context.Cause(ctx)}
}

// Streams takes the streams from the demuxer.
func (t *track) Streams(list []mpegts.Stream) { t.mapped = &list }

// Unit takes a unit from the demuxer.
func (t *track) Unit(u *mpegts.Unit) {
	if len(t.units) < maxUnits {
		t.units = append(t.units, unit{Unit: *u, streams: t.mapped})
		t.units[len(t.units)-1].Data = bytes.Clone(u.Data)
	}
}

// demux reads a segment, and gives its cues to its first frame.
func (t *track) demux(g *segment) error {
	if g.discontinuity || g.gap {
		t.demuxer.Flush()
	}
	if g.gap {
		return nil
	}
	before := len(t.units)
	held := t.mapped != nil && t.demuxer.Holds(clockOf(*t.mapped)) // the last frame of the segment before
	if err := t.demuxByContent(g); err != nil {
		return err
	}
	if len(g.cues) > 0 {
		t.cues = g.cues
	}
	for i := before; i < len(t.units); i++ {
		switch u := &t.units[i]; {
		case u.PID != clockOf(*u.streams):
		case held:
			held = false
		case u.Timed:
			u.cues, t.cues = t.cues, nil
			return nil
		}
	}
	return nil
}

// demuxByContent finds the format of a segment: names and media types may be anything.
func (t *track) demuxByContent(g *segment) error {
	if isMP4(g.data) {
		err := t.demuxMP4(g)
		if errors.Is(err, cmaf.ErrNoFraming) {
			return fmt.Errorf("%w: %w", err, ErrUnsupported)
		}
		return err
	}
	packets := transportStream(g.data)
	if packets == nil {
		return t.demuxPacked(g.data)
	}
	before := len(t.units)
	for _, p := range [][]byte{g.init, packets} {
		t.demuxer.Restart()
		t.demuxer.Write(p, time.Now())
	}
	err := t.demuxer.Problem()
	if err != nil {
		t.units = t.units[:before]
	}
	return err
}

// demuxMP4 reads fragmented MP4. A segment without EXT-X-MAP has to start with its own init segment.
func (t *track) demuxMP4(g *segment) error {
	init := g.init
	if init == nil {
		init = g.data
	}
	if t.unpacker == nil || !bytes.Equal(init, t.init) {
		u, err := cmaf.NewUnpacker(init)
		if err != nil {
			return err
		}
		t.unpacker, t.init, t.tracks = u, init, streamsOf(u)
	}
	samples, err := t.unpacker.Unpack(g.data)
	slices.SortStableFunc(samples, func(a, b cmaf.AccessUnit) int { return cmp.Compare(a.DTS, b.DTS) })
	arrived := time.Now()
	for _, s := range samples {
		s.PTS, s.DTS = s.PTS+g.place.shift, s.DTS+g.place.shift
		if g.place.cut != 0 && s.PTS >= g.place.cut { // later frames may depend on it
			break
		}
		u := mpegts.Unit{PID: mediaPID + uint16(s.Track), PTS: s.PTS & clockMask, DTS: s.DTS & clockMask, Timed: true, Random: s.Key, PCR: -1, Arrived: arrived, Data: s.Data}
		t.units = append(t.units, unit{Unit: u, streams: t.tracks})
	}
	return err
}

func streamsOf(u *cmaf.Unpacker) *[]mpegts.Stream {
	codings := map[cmaf.Framing]mpegts.Coding{cmaf.FramingH264: mpegts.H264, cmaf.FramingH265: mpegts.HEVC, cmaf.FramingADTS: mpegts.ADTS,
		cmaf.FramingLATM: mpegts.LATM, cmaf.FramingMPEG: mpegts.MPEGAudio, cmaf.FramingAC3: mpegts.AC3, cmaf.FramingEAC3: mpegts.EAC3}
	var list []mpegts.Stream
	for i, e := range u.Tracks {
		list = append(list, mpegts.Stream{PID: mediaPID + uint16(i), Coding: codings[e.Framing], Language: e.Language})
	}
	return &list
}

// transportStream returns the packets of a segment; nil: it has none. Some servers put an image before them.
func transportStream(p []byte) []byte {
	const size, syncByte, maxJunk = 188, 0x47, 1 << 20
	for at := 0; at < maxJunk && at+size <= len(p); at++ {
		n := 0
		for n < 5 && at+(n+1)*size <= len(p) && p[at+n*size] == syncByte {
			n++
		}
		if n == 5 || at == 0 && n*size == len(p) {
			return p[at : len(p)-(len(p)-at)%size]
		}
	}
	return nil
}

func isMP4(p []byte) bool {
	return len(p) >= 8 && slices.Contains([]string{"ftyp", "styp", "moov", "moof", "sidx", "emsg", "prft", "free", "skip", "uuid"}, string(p[4:8]))
}

// demuxPacked reads packed audio (HLSbis 3.1.3). A segment without a timestamp continues the one before.
func (t *track) demuxPacked(p []byte) error {
	g, err := audio.Inspect(int64(len(p)), func(off int64) []byte { return p[off:] })
	switch {
	case g.Sound == cmaf.SoundMissing && err != nil:
		return nil
	case err != nil:
		return errors.New("it is neither MPEG-TS, fragmented MP4 nor packed audio")
	case g.Timed:
		t.packed = ticks(g.Start)
	}
	coding := map[string]mpegts.Coding{"ac-3": mpegts.AC3, "ec-3": mpegts.EAC3, "mp4a.40.32": mpegts.MPEGAudio, "mp4a.40.33": mpegts.MPEGAudio, "mp4a.40.34": mpegts.MPEGAudio}[g.Track.Codec]
	streams, arrived, samples := &[]mpegts.Stream{{PID: mediaPID, Coding: cmp.Or(coding, mpegts.ADTS)}}, time.Now(), int64(0)
	for f, data := range audio.Frames(p) {
		if f.Samples == 0 && samples > 0 { // more channels of the frame before
			last := &t.units[len(t.units)-1]
			last.Data = append(last.Data, data...)
			continue
		}
		at := (t.packed + samples*second/int64(g.Track.SampleRate)) & clockMask
		t.units = append(t.units, unit{Unit: mpegts.Unit{PID: mediaPID, PTS: at, DTS: at, Timed: true, Random: true, PCR: -1, Arrived: arrived, Data: data}, streams: streams})
		samples += int64(f.Samples)
	}
	t.packed += ticks(g.Duration)
	return nil
}

func ticks(d time.Duration) int64 { return (int64(d)*9 + 50000) / 100000 }
