package encoder

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/base/backoff"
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
	limits, reported Faults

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

// detect keeps a detector running on the feed until ctx is done or the reading ends.
func (f *feed) detect(ctx context.Context) {
	for ctx.Err() == nil {
		x := f.join(time.Now(), false)
		if x == nil { // no video key frame is buffered yet
			backoff.Sleep(ctx, tick)
			continue
		}
		err := f.runDetector(ctx, x)
		f.leave(x)
		if err == nil { // the source has changed, or the reading is over
			continue
		}
		f.log.Warn("detector of black, frozen and silent input failed: restarting it", "input", f.in.String(), "error", err, "retry_in", maxBackoff)
		if !backoff.Sleep(ctx, maxBackoff) {
			return
		}
	}
}

// runDetector runs one FFmpeg on a follower's chunks. It returns an error if FFmpeg exits early.
func (f *feed) runDetector(ctx context.Context, x *follower) error {
	d := &detector{limits: f.faults, reported: f.reported, since: map[string]time.Duration{}}
	args := d.args(x)
	proc, err := ffmpeg.Start(ffmpeg.Options{Program: f.tools.Program, Args: args, Input: true, Limits: f.limits, Line: func(l ffmpeg.Line) { d.parseLine(l, x.position()) }})
	if err != nil {
		return err
	}
	f.mu.Lock()
	f.detector = commandOf(proc, args, &f.in)
	f.mu.Unlock()
	_ = proc.Out.Close()
	defer context.AfterFunc(ctx, proc.Kill)()
	var polling sync.WaitGroup
	polling.Go(func() {
		t := time.NewTicker(time.Second)
		defer t.Stop()
		for {
			select {
			case now := <-t.C:
				f.setFault(d.fault(x.position()), now)
			case <-proc.Ended():
				return
			}
		}
	})
	write(ctx, x, proc)
	over := ctx.Err() != nil || x.isEnded()
	proc.Kill()
	err = proc.Wait()
	polling.Wait()
	f.mu.Lock()
	f.fault, f.detector = "", nil // without a detector the input counts as healthy
	f.mu.Unlock()
	if over {
		return nil
	}
	return cmp.Or(err, errEnded)
}
