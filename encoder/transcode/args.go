package transcode

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
)

// addTracks adds an output for each track of the piece, and one for its thumbnails.
func (w *work) addTracks(c *command) error {
	var encoded []int
	for i, track := range w.piece.Tracks {
		t := &w.plan.Tracks[track]
		args := []string{"-map", fmt.Sprint("0:", t.Stream), "-c", "copy"}
		switch {
		case t.Audio && t.Copied:
			args = append(args, "-ss", "0")
			if t.Codec == "aac" {
				args = append(args, "-bsf:a", "aac_adtstoasc")
			}
		case t.Audio:
			args = w.audioArgs(track)
		case t.Copied:
			args = append(args, "-video_track_timescale", fmt.Sprint(usualTimescale))
			if t.Codec == "h264" {
				args = append(args, "-bsf:v", "h264_mp4toannexb") // puts the parameter sets before each key frame
			}
		default:
			encoder := w.o.Tools.Software().Encoder(w.plan.Settings.Codec)
			if err := w.o.Tools.Need(encoder); err != nil {
				return err
			}
			encoded = append(encoded, track)
			args = append([]string{"-map", fmt.Sprintf("[v%d]", track), "-c:v", encoder}, w.video(t)...)
		}
		// A fragment is held in memory, and takes a segment where that is small enough.
		chunk := min(w.plan.Settings.Segment+shortestTail, max(100*time.Millisecond, duration(8*8e6/float64(max(1, t.BitRate)))))
		s := &segmenter{work: w, track: track, result: &w.result.Tracks[i], leads: i == 0}
		c.output(s.read, append(args, fragment.Flags(chunk)...)...)
	}
	if !w.piece.Thumbnails {
		return nil
	}
	if encoded == nil {
		c.before = append(c.before, "-skip_frame:v", "nokey")
	}
	c.after = append([]string{"-filter_complex", w.filters(encoded)}, c.after...)
	// Thumbnails are picked behind the filters. FFmpeg 7 would keep the frames of all renditions in memory from one
	// thumbnail to the next, and lose them where the file changes its size.
	pick := fmt.Sprintf(`noise=amount=0:drop=mod(round(pts*tb*%v)\,%d)`, w.plan.Rate, w.plan.thumbnailStep())
	c.output(w.readThumbnails, "-map", "[thumbnails]", "-fps_mode", "passthrough", "-threads", "1", "-bsf:v", pick,
		"-f", "rawvideo")
	return nil
}

// filters decode the piece's frames once, and make each size from the one above it. Behind fps, a frame's timestamp
// is its number in the piece.
func (w *work) filters(encoded []int) string {
	p, x, v := w.plan, w.piece, w.plan.Video
	var b strings.Builder
	fmt.Fprintf(&b, "[0:%d]", v.Stream)
	b.WriteString(v.described())
	if encoded != nil {
		b.WriteString(w.progressive() + ",")
	}
	clock, last := ladder.Hundredths(p.Rate.String()), ""
	if v.Uneven {
		clock, last = ladder.Spread(p.Rate.String()), ":eof_action=pass"
	}
	// No setpts may follow fps: in FFmpeg 7 it erases the frame rate and the frames' durations.
	fmt.Fprintf(&b, "%s,setpts=PTS-%d,fps=%v%s", clock, 100*x.From, p.Rate, last)
	if x.From == 0 {
		b.WriteString(":start_time=0")
	}
	trim := ""
	if !p.Jumps {
		// The last frame is held for as long as the audio goes on, and in the place of a few that cannot be decoded,
		// but no longer: a source that ends early must give too few frames.
		if hold := x.To - v.Last + p.Rate.frame(endSlack) + 2; hold > 0 {
			fmt.Fprintf(&b, ",tpad=stop_mode=clone:stop=%d", hold)
		}
		trim = fmt.Sprintf(",trim=start_pts=0:end_pts=%d", x.To-x.From)
	}
	b.WriteString(trim + "," + marks[0] + "," + marks[1])
	hdr := v.HDR
	if hdr && encoded != nil && p.Settings.Codec == "h264" {
		b.WriteString("," + ladder.ToneMap)
		hdr = false
	}
	if v.Burn != nil {
		fmt.Fprintf(&b, "[plain];[0:%d]scale=%d:%d", *v.Burn, v.Width, v.Height)
		if x.From > 0 {
			fmt.Fprintf(&b, ",setpts=PTS-%s/TB", seconds(p.Rate.time(x.From)))
		}
		b.WriteString("[shown];[plain][shown]overlay=eof_action=pass")
		if hdr {
			b.WriteString(":format=yuv420p10")
		}
		b.WriteString(trim)
	}
	for i, track := range encoded {
		scale := p.Tracks[track].scale()
		if i == 0 {
			scale = w.fit(p.Tracks[track].Size)
		}
		fmt.Fprintf(&b, ",%s,setsar=1,%s,split[v%d]", scale, ffmpeg.Upload("", hdr), track)
		fmt.Fprintf(&b, "[n%d];[n%[1]d]null", track)
	}
	if encoded == nil { // no rendition waits, and the frames are large
		fmt.Fprintf(&b, ",select='not(mod(pts,%d))'", p.thumbnailStep())
	}
	fmt.Fprintf(&b, ",%s,%s[thumbnails]", v.Thumbnail.scale(), w.still(hdr))
	return b.String()
}

// progressive returns the filters that make whole frames of the file's.
func (w *work) progressive() string {
	switch v := w.plan.Video; {
	case v.Fields:
		return "bwdif=mode=send_field:deint=interlaced"
	case !v.Telecine:
		return ladder.Deinterlace
	}
	// Frames that only ask for a repeated field get it from the first fps. decimate drops one frame of each five, and
	// all pieces must count the same fives, so it starts at a multiple of five on the title's clock. tpad
	// pushes the last frame through.
	return fmt.Sprintf("fps=60000/1001,fps=%v,tpad=stop_mode=clone:stop=5,fieldmatch=combmatch=full,%s,trim=start_pts=%d,settb=AVTB,decimate", ntscRate, ladder.Deinterlace, w.piece.From/4*5)
}

// scale returns the filters that give a frame this size, whatever its aspect ratio.
func (s Size) scale() string { return fmt.Sprintf("scale=%d:%d:out_range=tv", s.Width, s.Height) }

// fit returns the filters that give a frame this size, with bars if it has another aspect ratio.
func (w *work) fit(s Size) string {
	aspect := w.aspect()
	if aspect == "" {
		return s.scale()
	}
	return fmt.Sprintf("scale=w='if(lt(st(0,%[3]s),0.96*%[1]d/%[2]d),2*ceil(%[2]d*ld(0)/2),%[1]d)':"+
		"h='if(gt(st(0,%[3]s),1.04*%[1]d/%[2]d),2*ceil(%[1]d/ld(0)/2),%[2]d)':eval=frame:out_range=tv,"+
		"pad=%[1]d:%[2]d:-1:-1:eval=frame", s.Width, s.Height, aspect)
}

// still returns the filters that make a scaled frame into pixels for package image.
func (w *work) still(hdr bool) string {
	if hdr && w.o.Tools.MapsTones() {
		return ladder.ToneMap + ",format=rgba"
	}
	return "format=rgba"
}

// qualities are the constant rate factors at which the codecs look alike.
var qualities = map[string]string{"h264": "23", "hevc": "24", "av1": "32"}

// video returns the options of a track's encoder. Its parameter sets must not depend on the frames of a piece.
func (w *work) video(t *Track) []string {
	p, x := w.plan, w.piece
	timescale, _ := p.Rate.ticks()
	// A new size or format in the file restarts the filters, which lose the frames they hold: cfr replaces those.
	args := []string{"-fps_mode", "cfr", "-r", p.Rate.String(), "-video_track_timescale", fmt.Sprint(timescale)}
	switch {
	case t.Buffer > 0:
		args = append(args, "-crf", qualities[p.Settings.Codec], "-maxrate", fmt.Sprint(t.BitRate), "-bufsize", fmt.Sprint(t.Buffer),
			"-rc_init_occupancy", fmt.Sprint(t.Buffer/2)) // the piece before may have used the rest
	case p.Settings.Codec == "av1": // it has no use for a buffer
		args = append(args, "-b:v", fmt.Sprint(t.BitRate))
	default:
		args = append(args, "-b:v", fmt.Sprint(t.BitRate), "-maxrate", fmt.Sprint(t.BitRate*12/10), "-bufsize", fmt.Sprint(t.BitRate*3/2))
	}
	if !p.Jumps {
		args = append(args, "-frames:v", fmt.Sprint(x.To-x.From))
	}
	if p.Settings.Codec == "av1" { // its key frames can only be regular
		return append(args, "-preset", "10", "-g", fmt.Sprint(p.Group), "-svtav1-params", fmt.Sprint("scd=0:lp=", w.o.Threads))
	}
	keys := fmt.Sprintf("expr:not(mod(n,%d))", p.Group)
	if p.Cuts != nil {
		var times []string
		for frame := x.From; frame < x.To; frame = p.cutAfter(frame) {
			// FFmpeg 5 takes the nearest frame, and later releases the first that is not earlier.
			times = append(times, seconds(max(0, p.Rate.time(frame-x.From)-p.Rate.time(1)/4)))
		}
		keys = strings.Join(times, ",")
	}
	args = append(args, "-preset", p.Settings.Preset, "-force_key_frames", keys, "-forced-idr", "1", "-g", fmt.Sprint(4*p.Group))
	if p.Settings.Codec == "h264" {
		return append(args, "-profile:v", "high", "-sc_threshold", "0", "-threads", strconv.Itoa(w.o.Threads), "-x264-params", "stitchable=1",
			"-bsf:v", "dump_extra") // in a channel of titles, players of FFmpeg pass over the next init segment
	}
	params := "log-level=error:scenecut=0:open-gop=0:info=0"
	if w.o.Threads > 0 {
		params += fmt.Sprint(":pools=", w.o.Threads)
	}
	return append(args, "-tag:v", "hvc1", "-x265-params", params)
}
