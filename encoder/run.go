package encoder

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
)

// A run publishes the chunks of one follower: copied, or encoded by its own FFmpeg.
type run struct {
	index    int // of the input
	feed     *feed
	follower *follower
	plan     *ladder.Plan // is set before it gets on air
	why      string       // it replaces another input; "": it does not
	hardware bool         // a hardware encoder is used
	ended    chan struct{}
	began    time.Time
	from     time.Duration // the input's media time at which the run starts, possibly with audio
	skipped  time.Duration // how much of the follower's first media is not published
	early    time.Time     // when it was first kept off air because it would repeat published media
	mark     markRequest
	stream   *output.Stream // is set as it gets on air, and guarded by the channel

	// These are set with the plan.
	obstacle    cmaf.Obstacle // of the input's video
	hasExtras   bool
	lacksExtras bool
	unmarked    string // why it lacks the watermark that it is to have

	yields atomic.Bool // it has to give up its extras

	mu       sync.Mutex
	onAir    time.Time
	progress Progress
	process  *ffmpeg.Process
	meter    meter
}

// copiesTop reports whether the top rendition is copied from the input.
func (r *run) copiesTop() bool { return r.plan.Tracks[0].Copied }

// zero returns the date of fragment.Zero in the run's output.
func (r *run) zero() time.Time { return r.follower.clock.date(r.from).Add(r.skipped) }

// finish makes the run drain its queue and end.
func (r *run) finish() { r.feed.leave(r.follower) }

// An airFunc tries to put a run on air with a chunk. It returns no stream if the chunk cannot be the first, and !ok if
// the channel no longer wants the run.
type airFunc func(r *run, h *fragment.Header, list []output.Rendition, first *fragment.Chunk) (s *output.Stream, ok bool)

// copy publishes the input as it is.
func (r *run) copy(ctx context.Context, a airFunc) error {
	h := r.follower.header
	tracks := map[string][]int{} // by kind
	for i := range h.Tracks {
		tracks[h.Tracks[i].Kind] = append(tracks[h.Tracks[i].Kind], i)
	}
	list := r.renditions()
	for i, t := range r.plan.Tracks {
		list[i].Track = tracks[t.Kind][t.Source]
	}
	r.from, r.skipped = r.follower.first, fragment.Zero-r.follower.first // the output keeps the input's media time
	err := r.forward(h, append(list, r.subtitles(0)...), a, func() (fragment.Chunk, error) { return r.follower.next(ctx) })
	if errors.Is(err, errOffAir) {
		return nil
	}
	return err
}

// encode publishes what FFmpeg makes of the input.
func (r *run) encode(ctx context.Context, a airFunc) error {
	r.skipped = r.plan.Skipped
	r.follower.onGrid.Store(r.plan.Encoder != "" && !r.copiesTop())
	start := newStartTime()
	f := r.feed
	options := ffmpeg.Options{Args: r.plan.Args, Input: true, Pipes: 1, Line: start.read}
	if r.isMarked() {
		options.Streams = []io.Reader{r.plan.Marker.Pictures()}
	}
	proc, err := f.launcher.start(options)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.process = proc
	r.mu.Unlock()
	stop := context.AfterFunc(ctx, proc.Kill)
	defer stop()
	var workers sync.WaitGroup
	workers.Go(func() { write(ctx, r.follower, proc) })
	workers.Go(func() { r.readProgress(proc.Pipes[0]) })
	hangs := time.AfterFunc(openTimeout, proc.Kill)
	err = r.publish(proc, start, func() { hangs.Reset(r.feed.stall) }, a)
	if !hangs.Stop() {
		err = errHangs
	}
	if err != nil {
		proc.Kill()
	}
	if err == nil && ctx.Err() == nil && !r.follower.isEnded() {
		err = errEnded
	}
	r.finish() // unblocks the goroutine that writes to FFmpeg
	failure := f.tools.Explain(proc.Wait())
	workers.Wait()
	if ctx.Err() != nil || errors.Is(err, errOffAir) {
		return nil
	}
	if failure != nil && (err == nil || errors.Is(err, errEnded) || errors.Is(err, io.ErrUnexpectedEOF)) {
		return failure // FFmpeg's own error is more specific
	}
	return err
}

// write copies a follower's init segment and chunks to FFmpeg's standard input.
func write(ctx context.Context, x *follower, proc *ffmpeg.Process) {
	defer proc.In.Close()
	if _, err := proc.In.Write(x.header.Init); err != nil {
		return
	}
	for {
		c, err := x.next(ctx)
		if err != nil {
			return
		}
		if _, err := proc.In.Write(c.Bytes); err != nil {
			return
		}
	}
}

// errHangs is the error for an encoder that stops producing output.
var errHangs = errors.New("FFmpeg stalled and was killed")

// errEnded is the error for an FFmpeg that exits cleanly, but too soon.
var errEnded = errors.New("FFmpeg exited before the end of its input")

var errOffAir = errors.New("another run is on air")

// publish passes on what the encoder writes. alive is called for each chunk.
func (r *run) publish(proc *ffmpeg.Process, start *startTime, alive func(), a airFunc) error {
	reader := fragment.NewReader(proc.Out)
	h, err := reader.Header()
	if errors.Is(err, io.EOF) {
		return nil // proc.Wait returns the reason
	}
	if err != nil {
		return err
	}
	next := reader.Next
	if r.isMarked() {
		pairer, err := fragment.NewPairer(h, next)
		if err != nil {
			return err
		}
		h, next = pairer.Header, pairer.Next
	}
	if len(h.Tracks) != len(r.plan.Tracks) {
		return fmt.Errorf("FFmpeg makes %d tracks instead of %d", len(h.Tracks), len(r.plan.Tracks))
	}
	if err := r.keepAtmos(h); err != nil {
		return err
	}
	// FFmpeg maps its start time, plus the skipped duration, to fragment.Zero.
	r.from = start.get(proc, r.follower.first)
	list := append(r.renditions(), r.subtitles(fragment.Zero-r.from-r.skipped)...)
	return r.forward(h, list, a, func() (fragment.Chunk, error) {
		c, err := next()
		for err == nil && r.isSurplus(&c) {
			c, err = next()
		}
		if err == nil {
			alive()
		}
		return c, err
	})
}

// isSurplus reports whether a chunk is generated silence that lies mostly behind the end of the input. Players would
// wait for its video.
func (r *run) isSurplus(c *fragment.Chunk) bool {
	if !r.plan.Silent || r.plan.Tracks[c.Track].Kind != "audio" || !r.follower.isEnded() {
		return false
	}
	return c.Start+c.Duration/2-fragment.Zero+r.from+r.skipped > r.follower.position()+surplusSlack
}

// surplusSlack allows for B-frames, with which video is shown later than its chunks end.
const surplusSlack = 100 * time.Millisecond

// forward gets the run on air with the first chunk that allows it, and publishes all that follow.
func (r *run) forward(h *fragment.Header, list []output.Rendition, a airFunc, next func() (fragment.Chunk, error)) error {
	var s *output.Stream
	defer func() { s.End() }()
	for {
		c, err := next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r.measure(h, &c)
		if s == nil {
			var ok bool
			if s, ok = a(r, h, list, &c); !ok {
				return errOffAir
			} else if s == nil {
				continue
			}
			later := fragment.Zero - r.from - r.skipped
			s.Mark(r.follower.splices, later)
			if r.follower.relay != nil {
				s.Relay(r.follower.relay, later)
			}
		}
		if !s.Write(c) {
			return errOffAir
		}
	}
}

// measure notes a chunk that the run has produced.
func (r *run) measure(h *fragment.Header, c *fragment.Chunk) {
	if c.Track != max(0, h.Video()) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.Track == h.Video() {
		r.progress.Frames += int64(c.Samples)
	}
	r.meter.add(sample{time.Now(), c.End(), r.progress.Frames})
}

// readProgress reads what FFmpeg reports with -progress.
func (r *run) readProgress(from io.Reader) {
	counters := map[string]*int64{"drop_frames": &r.progress.Dropped, "dup_frames": &r.progress.Duplicated}
	for lines := bufio.NewScanner(from); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), "=")
		if n, err := strconv.ParseInt(value, 10, 64); err == nil && counters[name] != nil {
			r.mu.Lock()
			*counters[name] = n
			r.mu.Unlock()
		}
	}
}

// describe adds the run's progress and renditions to s.
func (r *run) describe(s *Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Since, s.Progress = r.onAir, r.progress
	s.Progress.FPS, s.Progress.Speed = r.meter.rates()
	s.Progress.Dropped += r.follower.dropped()
	if r.plan.Args != nil {
		for _, t := range r.plan.Tracks {
			s.Renditions = append(s.Renditions, t.Name)
		}
	}
}

// ffmpeg returns the command and the last warnings and errors of the run's process, if it has one.
func (r *run) ffmpeg() (command, said []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.process == nil {
		return nil, nil
	}
	return commandOf(r.process, r.plan.Args, &r.feed.in), r.process.Messages()
}

func isOver(r *run) bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}
