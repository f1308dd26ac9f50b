package transcode

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
)

// A look is how frames are to be shown. A header has that of the first frames, and a recording may go on with another.
type look struct {
	Shape      string `json:"sample_aspect_ratio"`
	Pixels     string `json:"pix_fmt"`
	Matrix     string `json:"color_space"`
	Primaries  string `json:"color_primaries"`
	Transfer   string `json:"color_transfer"`
	interlaced bool
}

// A sample is what a decoded frame states.
type sample struct {
	Size
	look
}

// Bounds of a survey.
const (
	mostSamples   = 15
	samplesApart  = 2 * time.Second
	packetsSought = 2  // from a key frame on: it may be two fields
	pulldownRuns  = 5  // places at which fields are compared
	pulldownRun   = 40 // frames
)

// samples returns the key frames at the middles of up to so many equal parts of the video.
func (t *timing) samples(most int) (list []key) {
	n := time.Duration(min(most, 1+int((t.end-t.first)/samplesApart)))
	for i := range n {
		at := t.first + (t.end-t.first)/(2*n)*(2*i+1)
		after, _ := slices.BinarySearchFunc(t.keys, at+1, func(k key, at time.Duration) int { return cmp.Compare(k.pts, at) })
		list = append(list, t.keys[max(0, after-1)])
	}
	return list
}

// survey decodes key frames all over the video, and gives it the look that most of them have. If none can be decoded,
// the header stands, and the pieces report what is wrong.
func (f *File) survey(ctx context.Context, program string, src *Source, o *Options) error {
	v := f.video
	c := command{program: program, size: f.size, before: []string{"-of", "compact=p=0", "-select_streams", strconv.Itoa(v.Index), "-skip_frame", "nokey",
		"-show_entries", "frame=width,height,sample_aspect_ratio,pix_fmt,color_space,color_primaries,color_transfer,interlaced_frame"}}
	if !f.jumps { // otherwise no time leads to a frame, and all key frames count
		var intervals []string
		for _, k := range v.timing.samples(mostSamples) {
			packets := packetsSought
			if f.isBroadcast() { // a seek ends some frames before the key frame
				packets += 16
			}
			intervals = append(intervals, fmt.Sprintf("%s%%+#%d", seconds(f.seekTo(k)), packets))
		}
		c.before = append(c.before, "-read_intervals", strings.Join(intervals, ","))
	}
	first := sample{Size{v.Width, v.Height}, v.look}
	votes, most := map[sample]int{}, first
	c.stdout = func(r io.Reader) error {
		lines := bufio.NewScanner(r)
		for lines.Scan() {
			if l := parseSample(lines.Text()); l.Width > 0 && l.Height > 0 && len(votes) < maxSteps {
				votes[l]++
				if votes[l] > votes[most] {
					most = l
				}
				f.changes = f.changes || l.Width != first.Width || l.Height != first.Height || cmp.Or(ratio(l.Shape), 1) != cmp.Or(ratio(first.Shape), 1)
			}
		}
		return lines.Err()
	}
	if _, err := c.run(ctx, src, o); err != nil && !errors.As(err, &refusal{}) {
		return err
	}
	v.Width, v.Height, v.look = most.Width, most.Height, most.look
	if most.Size == first.Size { // a container may state what its frames do not
		v.Matrix, v.Primaries, v.Transfer = cmp.Or(v.Matrix, first.Matrix), cmp.Or(v.Primaries, first.Primaries), cmp.Or(v.Transfer, first.Transfer)
	}
	return nil
}

// parseSample reads "width=720|height=576|interlaced_frame=1".
func parseSample(line string) (l sample) {
	fields := map[string]string{}
	for field := range strings.SplitSeq(line, "|") {
		if name, value, _ := strings.Cut(field, "="); value != "unknown" {
			fields[name] = value
		}
	}
	l.look = look{Shape: fields["sample_aspect_ratio"], Pixels: fields["pix_fmt"], Matrix: fields["color_space"], Primaries: fields["color_primaries"],
		Transfer: fields["color_transfer"], interlaced: fields["interlaced_frame"] == "1"}
	l.Width, _ = strconv.Atoi(fields["width"])
	l.Height, _ = strconv.Atoi(fields["height"])
	return l
}

// The frame rates of NTSC, and of a movie that is shown on it.
var ntscRate, movieRate = Rate{30000, 1001}, Rate{24000, 1001}

// repeated is the key under which the filter idet notes which field a frame repeats.
const repeated = "lavfi.idet.repeated.current_frame"

// findTelecine reports whether most of the video is a movie whose 24 frames are spread over 60 fields. Of five frames,
// one then repeats its top field and one its bottom field.
func (f *File) findTelecine(ctx context.Context, src *Source, o *Options) (bool, error) {
	v := f.video
	if f.rate != ntscRate && !(v.interlaced && f.rate == Rate{60000, 1001}) || !v.interlaced && v.Height != 480 && v.Height != 486 {
		return false, nil
	}
	var frames, inCadence int
	var before [5]string // what the latest frames repeated
	count := func(l ffmpeg.Line) {
		if _, field, ok := strings.Cut(l.Text, repeated+"="); ok && strings.HasPrefix(l.Text, "Parsed_") {
			if field != "neither" && field == before[frames%5] && field != before[(frames+4)%5] {
				inCadence++
			}
			before[frames%5] = field
			frames++
		}
	}
	const detect = "idet=rep_thres=1.25,metadata=mode=print:key=" + repeated // grain and compression make a repeated field differ too
	for _, k := range slices.Compact(v.timing.samples(pulldownRuns)) {
		c := command{program: o.Tools.Program, size: f.size, line: count, before: []string{"-nostdin", "-nostats", "-threads", strconv.Itoa(o.Threads)}}
		filters := fmt.Sprintf("trim=end_frame=%d,%s", pulldownRun, detect)
		if f.jumps {
			filters = fmt.Sprintf("select='lt(mod(n,%d),%d)',%s", max(pulldownRun, v.timing.shown/mostSamples), pulldownRun, detect)
			c.silent = v.timing.end - v.timing.first
		} else if k.packet > 0 {
			c.before = append(c.before, "-noaccurate_seek", "-seek_timestamp", "1", "-ss", seconds(f.seekTo(k)))
		}
		c.after = []string{"-map", fmt.Sprint("0:", v.Index), "-vf", filters, "-f", "null", "-"}
		if _, err := c.run(ctx, src, o); err != nil && !errors.As(err, &refusal{}) {
			return false, err
		}
		if f.jumps {
			break
		}
	}
	return frames >= pulldownRun/2 && 7*inCadence >= frames, nil // two of five at best, but not in a still scene
}

// seekTo returns where to seek in the file for a key frame.
func (f *File) seekTo(k key) time.Duration {
	if f.isBroadcast() { // FFmpeg searches it by decode times, and stops at any frame
		return k.dts - 100*time.Millisecond
	}
	return k.pts
}
