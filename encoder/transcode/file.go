package transcode

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
)

// A File is what [Probe] has found in a source.
type File struct {
	header
	name     string
	size     int64
	video    *stream // nil: it has none
	lead     *stream // the video, or else the first audio track
	rate     Rate
	regular  bool          // the video has that rate throughout
	telecine bool          // the video is a movie that is spread over the fields of NTSC
	changes  bool          // its frames differ in size or shape
	shapes   []Shape       // of a broadcast; nil: it was not searched for them
	jumps    bool          // its timestamps do; the times of lead have them taken out
	gaps     time.Duration // in lead, of more than longestStep and too short for a jump
	damage   string        // where the container is damaged; "": nowhere
}

// Bounds of a source.
const (
	maxHeader   = 8 << 20 // bytes of ffprobe's description
	maxDuration = 48 * time.Hour
)

// longestStep is from where FFmpeg takes a gap for a jump, in a file that has jumps. By its own default, a late frame
// from before a short jump back would leave a gap as long as the jump.
const longestStep = time.Second

// longestHole is how long an undamaged file may have neither video nor audio. A title holds the last frame meanwhile, so one
// wrong timestamp would cost hours of encoding.
const longestHole = time.Hour

// Probe reads a whole source and decodes samples of its video. It refuses one that is not a movie, or is cut short.
func Probe(ctx context.Context, src Source, o Options) (*File, error) {
	f := &File{name: src.name()}
	if err := f.probe(ctx, &src, &o); err != nil {
		return nil, fmt.Errorf("%s: probe: %w", f.name, err)
	}
	o.report(1)
	return f, nil
}

func (f *File) probe(ctx context.Context, src *Source, o *Options) error {
	program, err := o.Tools.Prober()
	if err != nil {
		return err
	}
	if err := f.readHeader(ctx, program, src, o); err != nil {
		return err
	}
	f.chooseLead()
	if f.lead == nil {
		return bad("the file has no video and no audio")
	}
	cut, err := f.readPackets(ctx, program, src, o)
	if err != nil {
		return err
	}
	guess := f.lead
	f.chooseLead()
	if f.lead != guess { // jumps and damage were judged by the wrong stream
		f.jumps, f.gaps, f.damage = false, 0, ""
		for _, s := range f.Streams {
			s.timing = timing{}
		}
		if cut, err = f.readPackets(ctx, program, src, o); err != nil {
			return err
		}
	}
	if err := f.checkEnd(cut); err != nil || f.video == nil {
		return err
	}
	v := f.video
	v.interlaced = len(v.Fields) == 2 // tt, bb, tb or bt
	f.rate, f.regular = v.timing.frameRate(ratio(v.Rate))
	if err := f.survey(ctx, program, src, o); err != nil {
		return err
	}
	if err := f.findShapes(ctx, program, src, o); err != nil {
		return err
	}
	f.telecine = f.rate != movieRate && v.timing.isMostlyPulldown()
	if !f.telecine {
		f.telecine, err = f.findTelecine(ctx, src, o)
	}
	return err
}

// chooseLead chooses the video: among those that have a fair share of the frames, the default one, or else the first.
// An image beside audio or other video is a cover. Before the packets are read, it goes by the header alone.
func (f *File) chooseLead() {
	var most int64
	audio := slices.IndexFunc(f.Streams, (*stream).isAudio)
	for _, s := range f.Streams {
		if s.isVideo() {
			most = max(most, s.timing.shown)
		}
	}
	f.video = nil
	for _, s := range f.Streams {
		switch {
		case !s.isVideo():
		case s.isImage() && (most > 1 || audio >= 0):
			s.Disposition = map[string]int{"attached_pic": 1}
		case s.timing.shown*5 >= most && (f.video == nil || s.is("default") && !f.video.is("default")):
			f.video = s
		}
	}
	f.lead = f.video
	if f.video == nil && audio >= 0 {
		f.lead = f.Streams[audio]
	}
}

func (f *File) readHeader(ctx context.Context, program string, src *Source, o *Options) (err error) {
	why, format := "it is no video file, or its beginning is damaged", ""
	c := command{program: program, before: []string{"-of", "json", "-show_format", "-show_streams", "-show_programs", "-show_chapters"}}
	c.line = func(l ffmpeg.Line) {
		if name, _, ok := strings.Cut(l.Text, ": Format not on whitelist"); ok {
			format = name
		} else if strings.Contains(l.Text, "moov atom not found") {
			why = "it is an MP4 file without its index, so it is cut short or was not finished"
		} else if l.Level == "warning" {
			f.guessed = f.guessed || strings.Contains(l.Text, "Estimating duration from bitrate")
			f.endless = f.endless || strings.Contains(l.Text, "Ignoring maximum wav data size")
		}
	}
	c.stdout = func(r io.Reader) error {
		text := &io.LimitedReader{R: r, N: maxHeader}
		err := json.NewDecoder(text).Decode(&f.header)
		if text.N == 0 {
			return bad("its tags and chapters take more than %d MB", maxHeader>>20)
		}
		return err
	}
	f.size, err = c.run(ctx, src, o)
	switch {
	case !errors.As(err, &refusal{}):
		return err
	case format != "": // the error has advice for the input of a channel
		return bad("its format is %s, which weir does not take: copy its tracks into a single file such as MP4 or Matroska", format)
	}
	return bad("%s (%w)", why, err)
}

// readPackets fills in the timing of the streams. It reports whether the demuxer met the end inside a packet.
func (f *File) readPackets(ctx context.Context, program string, src *Source, o *Options) (cut bool, err error) {
	var fault string
	c := command{program: program, size: f.size, before: []string{"-of", "compact=p=0", "-show_entries", "packet=stream_index,pts_time,dts_time,duration_time,size,pos,flags"}}
	c.line = func(l ffmpeg.Line) {
		text, ok := strings.CutPrefix(l.Text, f.Format.Name+": ")
		switch {
		case !ok || l.Level == "info" || f.isBroadcast():
		case containsAny(text, "ended prematurely", "partial file", "Truncating packet", "Packet corrupt"):
			cut = true
		case l.Level == "error" && containsAny(text, "EBML", "exceeds", "Invalid track number", "Packet mismatch", "Read error", "CRC"):
			fault = cmp.Or(fault, text)
		}
	}
	c.stdout = func(r io.Reader) error { return f.scan(r, o) }
	if _, err := c.run(ctx, src, o); err != nil {
		return false, err
	}
	if fault != "" {
		f.damage = "in its container (FFmpeg: " + fault + ")"
	}
	return cut, nil
}

// scan reads ffprobe's list of packets.
func (f *File) scan(r io.Reader, o *Options) error {
	var shift, last time.Duration // what takes the jumps out of lead's times, and its latest decode time
	var reported int64
	var reached *time.Duration // the latest decode time of video and audio
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		p, ok := parsePacket(lines.Text())
		if !ok || p.stream < 0 || p.stream >= len(f.Streams) {
			continue
		}
		s := f.Streams[p.stream]
		if f.isRaw() { // no time leads to a frame, as in a file with jumps
			f.jumps, p.timed, p.hasPTS = true, true, true
			p.pts = duration(float64(s.timing.packets) / usualRate(1/cmp.Or(p.duration.Seconds(), 0.04), 0.0005))
			p.dts = p.pts
		}
		if s == f.lead && p.timed {
			switch step := p.dts + shift - last; {
			case s.timing.shown == 0:
			case f.isBroadcast() && (step < -200*time.Millisecond || step > 10*time.Second): // as FFmpeg detects a jump
				f.jumps = true
				shift += p.duration - step
			case step > longestStep:
				f.gaps += step
			case step < -time.Second:
				f.damage = cmp.Or(f.damage, "at "+clock(last-s.timing.first)+", where its timestamps go back")
			}
			p.pts, p.dts, p.shift = p.pts+shift, p.dts+shift, shift
			last = p.dts
		}
		if p.timed && !f.isBroadcast() && (s == f.lead || s.isAudio()) {
			if reached == nil {
				reached = new(p.dts)
			}
			if hole := p.dts - *reached; hole > longestHole {
				f.damage = cmp.Or(f.damage, "at "+clock(*reached)+", where it has neither video nor audio for "+clock(hole))
			}
			*reached = max(*reached, p.dts)
		}
		s.timing.add(s, &p)
		if p.pos-reported > f.size/100 {
			reported = p.pos
			o.report(float64(p.pos) / float64(f.size))
		}
	}
	return lines.Err()
}

// checkEnd compares where the packets end with where the file says they do.
func (f *File) checkEnd(cut bool) error {
	first, end := f.lead.timing.first, f.lead.timing.end
	for _, s := range f.Streams {
		if s.timing.shown > 0 && !s.is("attached_pic") {
			first, end = min(first, s.timing.first), max(end, s.timing.end)
		}
	}
	// Muxers state either the length or the end of a file that starts late, and some leave out the last frame.
	stated, has := f.stated(f.video), max(end, end-first)
	switch {
	case stated-has > time.Second && stated <= maxDuration: // a writer that cannot go back leaves a huge number
		return bad("the file is cut short: it ends at %s of %s", clock(has), clock(stated))
	case cut && !f.endless:
		return bad("the file is cut short: it ends in the middle of a frame at %s", clock(f.lead.timing.end-f.lead.timing.first))
	case f.lead.timing.shown == 0:
		return bad("its %s has no frame that can be decoded", f.lead.Type)
	}
	return nil
}
