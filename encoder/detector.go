package encoder

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

// Faults holds how long an input may be black, frozen or silent before the channel fails over. 0: no limit.
type Faults struct{ Black, Frozen, Silent time.Duration }

// limit returns the limit of a fault by its name.
func (f Faults) limit(fault string) time.Duration {
	switch fault {
	case black:
		return f.Black
	case frozen:
		return f.Frozen
	case silent:
		return f.Silent
	}
	return 0
}

// The faults that a detector reports.
const (
	black  = "black"
	frozen = "frozen"
	silent = "silent"
)

// A detector tracks what FFmpeg's blackdetect, freezedetect and silencedetect filters report of an input. It measures
// in media time, which does not advance while a file is paused.
type detector struct {
	limits, assumed, reported Faults

	mu    sync.Mutex
	since map[string]time.Duration // media time at which each current fault started
}

// marks are the log entries by which FFmpeg's filters report the start and the end of a fault.
var marks = []struct {
	word, fault string
	begins      bool
}{
	{"lavfi.black_start=", black, true}, {"lavfi.black_end=", black, false},
	{"lavfi.freezedetect.freeze_start=", frozen, true}, {"lavfi.freezedetect.freeze_end=", frozen, false},
	{"lavfi.silence_start=", silent, true}, {"lavfi.silence_end=", silent, false},
}

// parseLine records the start or end of a fault from a line of FFmpeg's log.
func (d *detector) parseLine(l ffmpeg.Line, now time.Duration) {
	for _, m := range marks {
		if !strings.Contains(l.Text, m.word) {
			continue
		}
		d.mu.Lock()
		if !m.begins {
			delete(d.since, m.fault)
		} else if _, ok := d.since[m.fault]; !ok {
			d.since[m.fault] = now
		}
		d.mu.Unlock()
	}
}

// fault returns a fault that has lasted longer than its limit; "": none. One that is only reported hides no other.
func (d *detector) fault(now time.Duration) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, limits := range []Faults{d.limits, d.reported} {
		for _, name := range []string{black, frozen, silent} {
			if at, ok := d.since[name]; ok && limits.limit(name) > 0 && now-at >= limits.limit(name) {
				return name
			}
		}
	}
	return ""
}

// isPartial reports whether an input has exceeded only assumed limits, and its video or its audio has gone on meanwhile.
func (d *detector) isPartial(now time.Duration, header *fragment.Header) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	hasLasted := func(fault string, limit time.Duration) bool {
		at, ok := d.since[fault]
		return ok && now-at >= limit
	}
	var exceeded []time.Duration
	for _, fault := range []string{black, frozen, silent} {
		switch limit := d.limits.limit(fault); {
		case limit == 0 || !hasLasted(fault, limit):
		case d.assumed.limit(fault) == 0:
			return false
		default:
			exceeded = append(exceeded, limit)
		}
	}
	if exceeded == nil {
		return false
	}
	limit := slices.Min(exceeded)
	hasAudio := slices.ContainsFunc(header.Tracks, func(t cmaf.Single) bool { return t.Kind == cmaf.Audio })
	return hasAudio && !hasLasted(silent, limit) || header.Video() >= 0 && !hasLasted(black, limit) && !hasLasted(frozen, limit)
}

// args returns FFmpeg's arguments. It decodes only key frames and scales them down, which costs 1 % of a processor.
func (d *detector) args(x *follower) []string {
	args := []string{"-nostdin", "-hide_banner", "-nostats", "-loglevel", "level+info", "-skip_frame:v", "nokey", "-f", "mp4", "-probesize", "200000", "-analyzeduration", "0", "-fpsprobesize", "0", "-i", "pipe:0"}
	var roles []cmaf.Role // of the audio tracks
	for i := range x.header.Tracks {
		if t := &x.header.Tracks[i]; t.Kind == cmaf.Audio {
			roles = append(roles, t.Role)
		}
	}
	if x.header.Video() >= 0 && d.limits.Black+d.limits.Frozen+d.reported.Black+d.reported.Frozen > 0 {
		args = append(args, "-map", "0:v:0", "-vf", "scale=160:-2,blackdetect=d=0.1:pix_th=0.1,freezedetect=n=-60dB:d=1,metadata=mode=print")
	}
	if len(roles) > 0 && d.limits.Silent+d.reported.Silent > 0 {
		programme := max(0, slices.Index(roles, "")) // an audio description may be silent for minutes
		args = append(args, "-map", "0:a:"+strconv.Itoa(programme), "-af", "silencedetect=n=-60dB:d=1,ametadata=mode=print")
	}
	return append(args, "-f", "null", "-")
}
