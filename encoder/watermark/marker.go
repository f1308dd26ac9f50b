package watermark

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"

	"weir/internal/protocol/watermark"
)

// A Marker marks the video of one run of FFmpeg.
type Marker struct {
	Key     watermark.PictureKey
	First   watermark.Pattern
	Segment time.Duration
	// Start is when the segment with the first pattern begins, by the timestamps that the filters see: what -ss skips of
	// the output, less what the first segment is shorter than the others. It may be negative.
	Start time.Duration
}

// At returns the pattern at a time of the filters' clock. Ask for the middle of a segment.
func (m Marker) At(t time.Duration) watermark.Pattern {
	return m.First + watermark.Pattern(max(t-m.Start, 0)/m.Segment)
}

// copies returns how often the pipe has each pattern: about five times a second. FFmpeg loses the pictures that it has
// read ahead when it sets its filters up anew, and these must not be those of whole segments.
func (m Marker) copies() int { return max(1, int(m.Segment/(200*time.Millisecond))) }

// Input returns the arguments with which FFmpeg reads [Marker.Pictures] from a URL such as pipe:4.
func (m Marker) Input(url string) []string {
	// Gray has no colour matrix, to which FFmpeg 7.1 and later might convert the video.
	return []string{
		"-f", "rawvideo", "-pixel_format", "gray", "-video_size", fmt.Sprintf("%dx%d", Columns, Rows),
		"-framerate", fmt.Sprintf("%d/%d", 1000*m.copies(), m.Segment.Milliseconds()),
		"-probesize", "32", "-analyzeduration", "0", "-threads", "1", "-i", url,
	}
}

// Pictures returns what to copy into the pipe, as fast as FFmpeg takes it. It has no end. If the pipe is closed, the
// video ends rather than go on without a mark.
func (m Marker) Pictures() io.Reader {
	return &pictures{layout: NewLayout(m.Key), next: m.First, copies: m.copies()}
}

type pictures struct {
	layout *Layout
	next   watermark.Pattern
	copies int
	unread bytes.Reader
}

func (p *pictures) Read(b []byte) (int, error) {
	if p.unread.Len() == 0 {
		frame := make([]byte, Cells)
		p.layout.draw(frame, p.next)
		p.next++
		p.unread.Reset(bytes.Repeat(frame, p.copies))
	}
	return p.unread.Read(b)
}

// A Graph says where [Marker.Filters] belong in a filter graph. Labels have no brackets.
type Graph struct {
	Pictures string // the stream of [Marker.Input], such as 1:v
	Video    string // the label of the video, in memory and in limited range
	A, B     string // the labels of the results

	Width, Height int  // of the results; video of another size is scaled
	TenBits       bool // the results are yuv420p10le instead of yuv420p
}

// Filters returns the chains that make both variants of a video, with no semicolon at either end. They hold no frame
// back, and keep the frames' times, though in a finer time base.
func (m Marker) Filters(g Graph) string {
	format, gray := "yuv420p", 128
	if g.TenBits {
		format, gray = "yuv420p10le", 512
	}
	size := fmt.Sprintf("scale=%d:%d:flags=bicubic", g.Width, g.Height)
	// The first picture counts from long ago, so that no frame is without one after FFmpeg has set its filters up anew.
	timing := fmt.Sprintf("settb=1/1000,setpts='if(N,PTS+(%d),-60000)'", m.Start.Milliseconds())
	enlarge := fmt.Sprintf("%s:in_range=pc:out_range=tv,format=%s,lutyuv=y='%d.5+(val-%[3]d)/%d'", size, format, gray, fineness)
	chains := []string{
		"[" + g.Video + "]" + size + ",format=" + format + ",split=3[@a][@b][@look]",
		"[@look]" + texture + "[@texture]",
		"[" + g.Pictures + "]" + timing + "[@pattern]",
		"[@texture][@pattern]" + mask + "," + enlarge + ",split[@plus][@minus]",
		"[@a][@plus]blend=c0_mode=grainmerge:shortest=1[" + g.A + "]",
		"[@b][@minus]blend=c0_mode=grainextract:shortest=1[" + g.B + "]",
	}
	return strings.ReplaceAll(strings.Join(chains, ";"), "[@", "["+g.A+"_")
}

const (
	// texture measures how busy each cell of a frame is. An edge between two flat areas does not count.
	texture = "scale=256:144:flags=fast_bilinear,format=gray,sobel,scale=128:72:flags=area,erosion,scale=64:36:flags=area"
	// mask weakens the pattern to a third where the picture is flat: there it is easily seen, and easily read. The
	// result is in full range, as gray is, and lies around 128 in limited range.
	mask = "lut2=c0='(112+(y-128)*clip((x+4)/24,1/3,1))*255/219+0.5':shortest=1"
)
