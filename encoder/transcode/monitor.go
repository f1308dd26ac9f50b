package transcode

import (
	"strconv"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
)

// marks are filters that log the time of the first frame and of every eighth. With an "a" before each they are for audio.
var marks = [2]string{"metadata=mode=add:key=weir:value=1:enable='not(mod(n,8))'", "metadata=mode=print:key=weir"}

// ragged is how much of each end of a broadcast may be broken: a recording starts and ends anywhere.
const ragged = 1500 * time.Millisecond

// A monitor reads FFmpeg's log for damage. A decoder also complains of the frames between a seek and the next key
// frame, so complaints count only once the marks show that the piece has started.
type monitor struct {
	from, to time.Duration // on the title's clock: where complaints count
	start    time.Duration // of the piece, from which marks count
	begun    bool
	first    int64         // the first frame of video, counted in the piece; -1: none yet
	at       time.Duration // of the latest mark
	damage   string        // the first; "": none
	faulted  bool          // FFmpeg has found fault with what it read, other than on its way to the piece
}

func newMonitor(p *Plan, x *Piece) *monitor {
	m := &monitor{to: maxDuration, begun: x.From == 0, first: -1, start: p.Rate.time(x.From)}
	switch {
	case p.Broadcast:
		m.from, m.to = ragged, p.Duration-ragged
	case len(x.Tracks) > 0 && p.Tracks[x.Tracks[0]].Audio: // many good files have a partial frame or a tag at an end of it
		m.begun, m.to = false, p.Tracks[x.Tracks[0]].End-endSlack
	}
	return m
}

func (m *monitor) line(l ffmpeg.Line) {
	if strings.HasPrefix(l.Text, "Parsed_") {
		m.mark(l.Text)
		return
	}
	m.faulted = m.faulted || l.Level == "error" || l.Level == "warning" && strings.Contains(l.Text, "corrupt")
	switch {
	case m.damage != "":
	case !containsAny(l.Text, "corrupt decoded frame", "rror while decoding", "Decoding error", "Error submitting packet to decoder", ": concealing "):
	case l.Level == "info" && !strings.Contains(l.Text, " MV errors in "): // the file's tags are logged too
	case m.begun && m.at >= m.from && m.at <= m.to:
		m.damage = "near " + clock(m.at) + " (FFmpeg: " + l.Text + ")"
	}
}

// mark reads "Parsed_metadata_4: frame:0    pts:300     pts_time:12".
func (m *monitor) mark(line string) {
	f := strings.Fields(line)
	if len(f) != 4 || !strings.HasPrefix(f[3], "pts_time:") {
		return
	}
	m.at, m.begun = parseSeconds(f[3][len("pts_time:"):])
	m.at += m.start
	if frame, err := strconv.ParseInt(strings.TrimPrefix(f[2], "pts:"), 10, 64); err == nil && m.first < 0 && strings.HasPrefix(line, "Parsed_metadata") {
		if m.start == 0 { // fps fills in from 0, and another output of FFmpeg 7 may have logged into the first mark
			frame = 0
		}
		m.first = frame
		m.faulted = m.faulted && (frame > 0 || m.start == 0)
	}
}
