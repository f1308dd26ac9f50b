package frames

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	maxSegment = 256 << 20 // bytes
	maxStreams = 16        // of one segment
)

// An unpacked is the content of a segment, with the times that it has there.
type unpacked struct {
	streams []mpegts.Stream // the video first
	frames  []mpegts.Frame
	start   int64 // when the first stream starts to play
	lasts   int64 // its video at least; 0: it has none
	timed   bool  // the times are the encoder's

	subtitles mpegts.Subtitles

	left   time.Duration
	fields []string
}

// unpack reads a segment of fragmented MP4, MPEG-TS or packed audio. One that is damaged is refused like a gap.
func unpack(ctx context.Context, src media.Source, track string, s *media.Segment, arena *spool.Arena) (*unpacked, error) {
	if s.Tags.Encrypted() {
		return nil, Unsupported(track, "encrypted segments")
	}
	f, err := src.Open(ctx, track, s.Name())
	if err != nil {
		return nil, err
	}
	if s.Location != nil && s.Location.Length > 0 {
		f.Body = web.Section(f.Body, s.Location.Offset, s.Location.Length)
	}
	defer f.Body.Close()
	size := min(max(f.Body.Len(), 0), maxSegment)
	p, err := web.AppendAll(ctx, arena.Get(int(size)), f.Body, maxSegment)
	var init []byte
	if s.Init != nil && err == nil {
		init = s.Init.Raw
		if init == nil {
			init, err = media.Read(ctx, src, track, s.Init.Location)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read %s/%s: %w", track, s.Name(), err)
	}
	x := &unpacked{left: f.Left, fields: f.Fields}
	switch err := x.parse(init, p); {
	case errors.Is(err, cmaf.ErrNoFraming):
		return nil, Unsupported(track, "media that cannot be remuxed ("+err.Error()+")")
	case err != nil:
		return nil, &response.Refusal{Status: http.StatusNotFound, Reason: ReasonDamaged, Text: fmt.Sprintf("%s/%s: %v", track, s.Name(), err)}
	}
	return x, nil
}

// ReasonDamaged is the reason for refusing a segment that cannot be parsed.
const ReasonDamaged = "damaged_segment"

func (x *unpacked) parse(init, p []byte) (err error) {
	switch {
	case len(init) > 0 && !mpegts.Detect(slices.Concat(init, p[:min(len(p), 1024)])):
		err = x.parseMP4(init, p)
	case len(init) > 0:
		err = x.parseTS(slices.Concat(init, p))
	case mpegts.Detect(p[:min(len(p), 2048)]):
		err = x.parseTS(p)
	default:
		x.parsePacked(p)
	}
	if err == nil && len(x.frames) == 0 {
		err = errors.New("it has no frames of video or audio")
	}
	if err == nil {
		x.findTimes()
	}
	return err
}

// findTimes sets the start to the earliest presentation. If a segment is cut between reordered frames, the delay of a key
// frame tells when that would be, or else the delay in its middle.
func (x *unpacked) findTimes() {
	lead := slices.MinFunc(x.frames, func(a, b mpegts.Frame) int { return a.Stream - b.Stream }).Stream
	list := slices.DeleteFunc(slices.Clone(x.frames), func(f mpegts.Frame) bool { return f.Stream != lead })
	shown, step := []int64{list[0].PTS}, int64(second)
	for i, f := range list[1:] {
		shown, step = append(shown, f.PTS), min(step, f.DTS-list[i].DTS)
	}
	slices.Sort(shown)
	switch key := slices.IndexFunc(list, func(f mpegts.Frame) bool { return f.Key }); key {
	case 0:
		x.start = shown[0]
	case -1:
		x.start = list[0].DTS + shown[len(list)/2] - list[len(list)/2].DTS
	default:
		x.start = list[0].DTS + list[key].PTS - list[key].DTS
	}
	if x.streams[lead].Coding.IsVideo() && len(list) > 1 {
		x.lasts = min(list[len(list)-1].DTS+step-list[0].DTS, int64(margin.Seconds())*second)
	}
}

// addStreams takes the first video and the audio, and returns the index of each by its PID.
func (x *unpacked) addStreams(all []mpegts.Stream) (index map[uint16]int, _ error) {
	index, x.streams = map[uint16]int{}, nil
	for _, video := range []bool{true, false} {
		for _, s := range all {
			if video && s.Coding.IsVideo() && len(x.streams) == 0 || !video && s.Coding.IsAudio() && len(x.streams) < maxStreams {
				if !mpegts.Carries(s.Coding) {
					return nil, fmt.Errorf("the codec on PID %d: %w", s.PID, cmaf.ErrNoFraming)
				}
				index[s.PID], x.streams = len(x.streams), append(x.streams, s)
			}
		}
	}
	return index, nil
}

var codings = map[cmaf.Framing]mpegts.Coding{cmaf.FramingH264: mpegts.H264, cmaf.FramingH265: mpegts.HEVC, cmaf.FramingADTS: mpegts.ADTS,
	cmaf.FramingLATM: mpegts.LATM, cmaf.FramingMPEG: mpegts.MPEGAudio, cmaf.FramingAC3: mpegts.AC3, cmaf.FramingEAC3: mpegts.EAC3}

func (x *unpacked) parseMP4(init, p []byte) error {
	u, err := cmaf.NewUnpacker(init)
	if err != nil {
		return err
	}
	var all []mpegts.Stream
	for i, t := range u.Tracks {
		all = append(all, mpegts.Stream{PID: uint16(i), Coding: codings[t.Framing], Language: t.Language})
	}
	index, err := x.addStreams(all)
	if err != nil {
		return err
	}
	messages, _ := cmaf.ReadInBand(p, mpegts.SubtitleScheme) // damage that matters is an error of Unpack too
	u.InPlace = true
	units, err := u.Unpack(p)
	x.frames = make([]mpegts.Frame, 0, len(units))
	for _, unit := range units {
		if i, ok := index[uint16(unit.Track)]; ok {
			x.frames = append(x.frames, mpegts.Frame{Stream: i, PTS: unit.PTS, DTS: unit.DTS, Key: unit.Key || x.streams[i].Coding.IsAudio(), Data: unit.Data})
		}
	}
	for _, m := range messages {
		if m.Sample < len(x.frames) {
			_ = x.subtitles.Add(m.Data, x.frames[m.Sample].DTS) // damaged subtitles cost only themselves
		}
	}
	x.timed = true
	return err
}

// parsePacked reads a segment of packed audio (HLSbis 3.1.3).
func (x *unpacked) parsePacked(p []byte) {
	is, _ := audio.Inspect(int64(len(p)), func(off int64) []byte { return p[off:] }) // after an error there are no frames
	var samples int64
	for f, data := range audio.Frames(p) {
		if n := len(x.frames) - 1; f.Samples == 0 || f.SampleRate == 0 {
			if n >= 0 { // it adds channels to the frame before
				x.frames[n].Data = append(x.frames[n].Data, data...)
			}
			continue
		}
		t := Ticks(time.Unix(0, int64(is.Start))) + samples*second/int64(f.SampleRate)
		x.frames, samples = append(x.frames, mpegts.Frame{PTS: t, DTS: t, Key: true, Data: data}), samples+int64(f.Samples)
		if x.streams == nil {
			coding := map[audio.Format]mpegts.Coding{audio.ADTS: mpegts.ADTS, audio.MPEG: mpegts.MPEGAudio, audio.Dolby: mpegts.AC3}[f.Format]
			if is.Track.Codec == "ec-3" {
				coding = mpegts.EAC3
			}
			x.streams, x.timed = []mpegts.Stream{{Coding: coding}}, is.Timed
		}
	}
}

func (x *unpacked) parseTS(p []byte) error {
	sink := &demuxed{unpacked: x, last: map[int]int{}}
	d := mpegts.NewDemuxer(sink, mpegts.DemuxerOptions{})
	d.Write(p, time.Time{})
	d.Flush()
	for i := 0; i < len(x.subtitles.Frames) && len(x.frames) > 0; i++ { // their timestamps wrap
		f, first := &x.subtitles.Frames[i], x.frames[0].DTS
		f.PTS = first + mpegts.Since(f.PTS, first)
		f.DTS = f.PTS
	}
	x.timed = true
	return sink.err
}

// A demuxed is the [mpegts.Sink] of a segment.
type demuxed struct {
	*unpacked
	index map[uint16]int
	last  map[int]int // the newest frame of each stream
	sets  []byte      // the newest parameter sets
	err   error
}

// Streams keeps those of the first programme map.
func (d *demuxed) Streams(all []mpegts.Stream) {
	if len(d.frames) == 0 {
		d.index, d.err = d.addStreams(all)
		d.subtitles = mpegts.Subtitles{Streams: mpegts.SubtitlesOf(all)}
	}
}

func (d *demuxed) Unit(u *mpegts.Unit) {
	if i := slices.IndexFunc(d.subtitles.Streams, func(s mpegts.Stream) bool { return s.PID == u.PID }); i >= 0 && u.Timed {
		d.subtitles.AddUnit(i, u.PTS, bytes.Clone(u.Data))
	}
	i, ok := d.index[u.PID]
	last, continues := d.last[i]
	if !ok || !u.Timed {
		if ok && continues {
			d.frames[last].Data = append(d.frames[last].Data, u.Data...)
		}
		return
	}
	f := mpegts.Frame{Stream: i, PTS: u.PTS, DTS: u.DTS, Key: true, Data: bytes.Clone(u.Data)}
	if len(d.frames) > 0 {
		f.DTS = d.frames[0].DTS + mpegts.Since(u.DTS, d.frames[0].DTS)
	}
	f.PTS = f.DTS + mpegts.Since(u.PTS, u.DTS)
	if c := d.streams[i].Coding; c.IsVideo() {
		d.classify(&f, c, u.Random || !continues)
	}
	d.frames = appendSplit(d.frames, f, d.streams[i].Coding)
	d.last[i] = len(d.frames) - 1
}

var audioFormats = map[mpegts.Coding]audio.Format{mpegts.ADTS: audio.ADTS, mpegts.MPEGAudio: audio.MPEG, mpegts.AC3: audio.Dolby, mpegts.EAC3: audio.Dolby}

// appendSplit appends a unit, and one of audio frame by frame if it has only whole ones. FFmpeg packs several into a PES
// packet. Kodi's catch-up add-on gives the later ones no time, and then often freezes as it starts.
func appendSplit(list []mpegts.Frame, unit mpegts.Frame, c mpegts.Coding) []mpegts.Frame {
	format, ok := audioFormats[c]
	if !ok {
		return append(list, unit)
	}
	before, samples := len(list), int64(0)
	for rest := unit.Data; len(rest) > 0; {
		header, ok := audio.Read(format, rest)
		if !ok || header.Size == 0 || header.Size > len(rest) || header.Samples == 0 { // the last adds channels to another frame
			return append(list[:before], unit)
		}
		f := unit
		f.PTS += samples * second / int64(header.SampleRate)
		f.DTS, f.Data = f.PTS, rest[:header.Size:header.Size]
		list, rest = append(list, f), rest[header.Size:]
		samples += int64(header.Samples)
	}
	return list
}

// classify decides whether a decoder can start with a frame of video, and gives a key frame the parameter sets that it
// lacks. entry says that the frame is flagged as a random access point, or starts the segment.
func (d *demuxed) classify(f *mpegts.Frame, c mpegts.Coding, entry bool) {
	var sets []byte
	at, hasSequence := 0, false
	f.Key = false
	for n := range mpegts.NALs(c, f.Data) {
		switch n.Kind {
		case mpegts.Delimiter:
			at = cap(f.Data) - cap(n.Data) + len(n.Data)
		case mpegts.VPS, mpegts.SPS, mpegts.PPS:
			sets, hasSequence = append(append(sets, 0, 0, 0, 1), n.Data...), hasSequence || n.Kind == mpegts.SPS
		case mpegts.KeySlice, mpegts.Slice:
			if hasSequence {
				d.sets, f.Key = sets, n.Kind == mpegts.KeySlice || n.Intra || entry
			} else if n.Kind == mpegts.KeySlice && d.sets != nil && len(d.sets) < 4<<10 {
				f.Data, f.Key = slices.Insert(f.Data, at, d.sets...), true
			}
			return
		}
	}
}
