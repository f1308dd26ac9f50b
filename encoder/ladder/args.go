package ladder

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
)

// build returns FFmpeg's arguments, and how much of the source they skip.
func (p *plan) build() (args []string, skipped time.Duration) {
	args = []string{"-nostdin", "-hide_banner", "-nostats", "-loglevel", "level+info", "-progress", "pipe:3", "-stats_period", "1"}
	filters := p.filters()
	if filters != "" {
		args = append(args, ffmpeg.DeviceArgs(p.s.Tools.Hardware, p.s.Tools.Device)...)
	}
	if p.s.Tune == ZeroLatency { // threads that decode whole frames keep one back each
		args = append(args, "-thread_type", "slice")
	} else if filters != "" && p.m.Video.isPlainH264() {
		args = append(args, "-threads", p.threads(min(p.m.Video.shown()), 15))
	}
	args = append(args, "-f", "mp4", "-probesize", "200000", "-analyzeduration", "0", "-fpsprobesize", "0", "-i", "pipe:0")
	audioInput, nextInput := "0:a:", "1"
	if p.isMarked() {
		args, nextInput = append(args, p.marker().Input(picturesPipe)...), "2"
	}
	if p.silence {
		args, audioInput = append(args, "-f", "lavfi", "-i", fmt.Sprintf("anullsrc=r=%d:cl=stereo", p.silentFormat().SampleRate), "-shortest"), nextInput+":a:"
		if !p.s.Tools.Before(7, 0) { // it would hold ten seconds of video back, to see which track ends first
			args = append(args, "-shortest_buf_duration", "0.1")
		}
	}
	if filters != "" {
		args = append(args, "-filter_complex", filters, "-video_track_timescale", fmt.Sprint(cmp.Or(p.timescale, 90000)))
	}
	videoTracks, audioTracks := 0, 0
	for i, t := range p.tracks {
		if t.Kind == "video" {
			if t.Copied {
				args = append(args, "-map", "0:v:0", fmt.Sprint("-c:v:", videoTracks), "copy")
			} else {
				args = append(args, "-map", fmt.Sprintf("[v%d]", i))
				args = append(args, p.encoder(videoTracks, &t)...)
			}
			videoTracks++
			continue
		}
		args = append(args, "-map", audioInput+strconv.Itoa(t.Source))
		args = append(args, p.audioEncoder(audioTracks, &t)...)
		audioTracks++
	}
	if p.isMarked() {
		args = append(args, p.twinArgs(videoTracks)...)
	}
	if videoTracks > 0 {
		args = append(args, "-force_key_frames", p.keyFrames())
	}
	if p.s.Skip > 0 && !p.tracks[0].Copied { // what is copied starts at a key frame
		skipped = p.skip()
		args = append(args, "-ss", strconv.FormatFloat(skipped.Seconds(), 'f', 6, 64))
	}
	return append(append(args, fragment.Flags(p.chunk())...), "pipe:1"), skipped
}

// keyFrames tells FFmpeg where all renditions have their key frames.
func (p *plan) keyFrames() string {
	if p.tracks[0].Copied {
		return "source"
	}
	segment := p.s.Segment
	due := fmt.Sprintf("n_forced*%g", segment.Seconds())
	if p.headStart() > 0 {
		due += fmt.Sprintf("-%g", p.headStart().Seconds())
	}
	if !p.followsSource() {
		return "expr:gte(t," + due + ")"
	}
	// Package output ends a segment that lacks at most a millisecond, and a frame between two ticks may start there.
	full := segment - 1005*time.Microsecond
	return fmt.Sprintf("expr:gte(t,%s)+gte(t-prev_forced_t,%.6f)", due, full.Seconds())
}

// chunk returns the chunk duration: whole frames, and no more than Settings.Chunk. FFmpeg starts a new chunk with the
// first frame past that duration, and a channel's PART-TARGET cannot grow for a later source.
func (p *plan) chunk() time.Duration {
	if p.m.Video == nil || p.m.Video.frames() <= 0 {
		return p.s.Chunk
	}
	const ms = time.Millisecond // 167 ms are 4 frames of 23.976 a second
	rate := p.m.Video.frames()
	videoTracks := max(1, math.Floor((p.s.Chunk+ms).Seconds()*rate))
	return time.Duration(videoTracks/rate*float64(time.Second)) - ms
}

// Filters of FFmpeg that channels and videos share.
const (
	// Deinterlace makes one frame of two fields, and passes progressive frames on.
	Deinterlace = "bwdif=mode=send_frame:deint=interlaced"
	// splitFields makes a frame of each field instead.
	splitFields = "bwdif=mode=send_field:deint=interlaced"
	// ToneMap turns HDR into SDR.
	ToneMap = "zscale=t=linear:npl=100,format=gbrpf32le,zscale=p=bt709,tonemap=hable:desat=0,zscale=t=bt709:m=bt709:r=tv,format=yuv420p"
)

// filters makes all sizes of the video, each from the one above it.
func (p *plan) filters() string {
	var encoded []int
	for i, t := range p.tracks {
		if t.Kind == "video" && !t.Copied {
			encoded = append(encoded, i)
		}
	}
	if len(encoded) == 0 {
		return ""
	}
	video := p.m.Video
	chain := "[0:v:0]" + Deinterlace
	if video.is("avc1") && !video.Interlaced { // the filter would only hold a frame back
		chain = "[0:v:0]null"
	} else if p.fields {
		chain = "[0:v:0]" + splitFields
	}
	chain += p.colourFilter() + "," + p.timing()
	if video.isHDR() && p.s.Codec == "h264" {
		chain += "," + ToneMap
	}
	tenBits := video.isHDR() && p.s.Codec != "h264"
	finish, label := ffmpeg.Upload(p.s.Tools.Hardware, tenBits), "v"
	if p.isMarked() {
		finish, label = "null", "u"
	}
	var b strings.Builder
	width, height := video.shown()
	for n, i := range encoded {
		h := p.tracks[i].Height
		b.WriteString(chain)
		switch {
		case p.frames != nil:
			b.WriteString("," + Fit(p.frames[i].width, p.frames[i].height, p.frames[i].shape))
		case width >= height:
			fmt.Fprintf(&b, ",scale=w=trunc(%d*dar/2+0.5)*2:h=%d:out_range=tv,setsar=1", h, h)
		default:
			fmt.Fprintf(&b, ",scale=w=%d:h=trunc(%d/dar/2+0.5)*2:out_range=tv,setsar=1", h, h)
		}
		last := n == len(encoded)-1
		if !last {
			fmt.Fprintf(&b, ",split=2[s%d][n%d];", i, i)
		}
		if last {
			fmt.Fprintf(&b, ",%s[%s%d]", finish, label, i)
		} else {
			fmt.Fprintf(&b, "[s%d]%s[%s%d];", i, finish, label, i)
		}
		chain = fmt.Sprintf("[n%d]null", i)
	}
	if p.isMarked() {
		b.WriteString(p.markFilters(tenBits))
	}
	return b.String()
}

// ZeroLatency is the tune with which no frame is kept back.
const ZeroLatency = "zerolatency"

// threads returns how many threads code H.264 of that height; 0: by the number of processors. Each holds a frame back,
// more than a second on a large machine, so what is light enough gets one for so many frames a second.
func (p *plan) threads(height int, framesEach float64) string {
	if height > 1088 || !slices.Contains([]string{"ultrafast", "superfast", "veryfast"}, p.s.Preset) {
		return "0"
	}
	return strconv.Itoa(int(math.Ceil(p.m.Video.frames() / framesEach)))
}

// encoder is how a rendition's video is encoded.
func (p *plan) encoder(n int, t *Track) []string {
	opt := func(name string) string { return fmt.Sprintf("-%s:v:%d", name, n) }
	args := []string{opt("b"), strconv.FormatInt(t.Rate, 10), opt("maxrate"), strconv.FormatInt(t.Rate*12/10, 10), opt("bufsize"), strconv.FormatInt(t.Rate*3/2, 10)}
	rate := p.m.Video.frames()
	if rate <= 0 {
		rate = 25
	}
	group := int(math.Round(rate * p.s.Segment.Seconds()))
	var x264 []string
	if mode := p.variableMode(); mode != "" {
		group = int(math.Round(maxRaised * p.s.Segment.Seconds())) // however fast the source gets
		timeBase := "1:90000"
		if p.cutsPackets() {
			timeBase = "filter" // the source's, so that no rendition ends earlier by rounding
		}
		args = append(args, opt("fps_mode"), mode, opt("enc_time_base"), timeBase)
		x264 = append(x264, "fps="+Rational(rate)) // FFmpeg would guess it from the first few frames
	}
	if h := p.s.Tools.Hardware; h != "" {
		args = append(args, opt("c"), p.s.Tools.Encoder(p.s.Codec), opt("g"), strconv.Itoa(4*group), opt("bf"), "0")
		switch h { // VAAPI makes IDR frames of forced key frames by itself
		case ffmpeg.NVENC:
			args = append(args, opt("forced-idr"), "1", opt("no-scenecut"), "1")
		case ffmpeg.QSV:
			args = append(args, opt("forced_idr"), "1")
		}
		return args
	}
	switch p.s.Codec {
	case "hevc":
		args = append(args, opt("c"), "libx265", opt("preset"), p.s.Preset, opt("tag"), "hvc1", opt("g"), strconv.Itoa(4*group),
			opt("x265-params"), "log-level=error:scenecut=0:open-gop=0:rc-lookahead=10:bframes=0:repeat-headers=0")
	case "av1":
		args = append(args, opt("c"), "libsvtav1", opt("preset"), "10", opt("g"), strconv.Itoa(group))
		return append(args[:2:2], args[6:]...) // it has no use for a buffer
	default:
		args = append(args, opt("c"), "libx264", opt("preset"), p.s.Preset, opt("profile"), "high", opt("g"), strconv.Itoa(4*group), opt("sc_threshold"), "0",
			opt("bsf"), p.x264Filters())
		// With B-frames the first frame is shown later than its decode time: a hole at each change of inputs, at which
		// browsers stop for a moment.
		args = append(args, opt("bf"), "0")
		if p.s.Tune != ZeroLatency { // which this would undo
			args = append(args, opt("rc-lookahead"), strconv.Itoa(int(rate/8)), opt("threads"), p.threads(t.Height, 10))
			x264 = append(x264, "sync-lookahead=0")
		}
		if x264 != nil {
			args = append(args, opt("x264-params"), strings.Join(x264, ":"))
		}
	}
	if p.s.Tune != "" && (p.s.Codec != "hevc" || p.s.Tune != "film") { // x265 has no such tune
		args = append(args, opt("tune"), p.s.Tune)
	}
	return args
}

// x264Filters returns the bitstream filters for what x264 encodes.
func (p *plan) x264Filters() string {
	const headers = "dump_extra" // players of FFmpeg pass over the init segment of another encoder
	if !p.followsSource() {
		return headers
	}
	// x264 would declare the time base as the frame rate, and the last frame would have no duration.
	rate := Rational(p.m.Video.FrameRate)
	return fmt.Sprintf("h264_metadata=tick_rate=2*%s,%s,setts=duration=1/(TB*%[1]s)", rate, headers)
}

// cutsPackets reports whether FFmpeg drops each packet that ends after another track has ended.
func (p *plan) cutsPackets() bool { return p.silence && p.tracks[0].Copied && !p.s.Tools.Before(7, 0) }

func (p *plan) audioEncoder(n int, t *Track) []string {
	codec := fmt.Sprint("-c:a:", n)
	if t.Copied {
		return []string{codec, "copy"}
	}
	format := usualAudio
	if p.silence && t.Codec == aac {
		format = p.silentFormat()
	}
	args := []string{codec, t.Codec, fmt.Sprint("-b:a:", n), strconv.FormatInt(t.Rate, 10), fmt.Sprint("-ar:a:", n), strconv.Itoa(format.SampleRate)}
	if t.Codec == aac {
		args = append(args, fmt.Sprint("-ac:a:", n), strconv.Itoa(format.Channels))
	}
	// FFmpeg applies first_pts again whenever it sets the resampler up anew, and then pads from the channel's start. So
	// only a track that needs it gets it, with a resampler that is set up for corrections from the start.
	resample := "aresample=async=1000:min_hard_comp=0.03"
	if !p.silence && p.m.Audio[t.Source].Late {
		resample += ":first_pts=0:flags=res"
	}
	if p.cutsPackets() {
		// -shortest cuts the silence to whole frames before it is encoded, and then the copied video to the silence.
		// So the silence passes the first cut with earlier timestamps, and outlasts the video's last frame.
		resample += ",asetpts=PTS-0.096/TB"
		args = append(args, fmt.Sprint("-bsf:a:", n), "setts=ts=TS+0.096/TB")
	}
	return append(args, fmt.Sprint("-filter:a:", n), sideFilter(t.side)+resample)
}

// Rational writes a frame rate as FFmpeg reads it without a loss.
func Rational(rate float64) string {
	for _, n := range []float64{24, 30, 48, 60} {
		if math.Abs(rate-n*1000/1001) < 0.001 {
			return fmt.Sprintf("%d/1001", int(n)*1000)
		}
	}
	return strconv.FormatFloat(rate, 'f', -1, 64)
}
