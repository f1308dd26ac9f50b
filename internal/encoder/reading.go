package encoder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/encoder/ffmpeg"
	"weir/internal/encoder/fragment"
	"weir/internal/encoder/input"
)

// openTimeout is how long an input may take to deliver its first frames, unless it listens for its source.
const openTimeout = 15 * time.Second

// The reasons for which weir ends a reading although FFmpeg would continue.
var (
	errStreamsChanged = errors.New("the source's streams have changed")
	// FFmpeg would play its last segments over and over.
	errPlaylistEnded = errors.New("the source's playlist has ended (EXT-X-ENDLIST)")
	errStalled       = errors.New("timed out waiting for a frame")
	// The init segment no longer describes the stream.
	errChanged = errors.New("the source changed its video size or codec")
	// An encoder would fill the gap with duplicated frames.
	errJumped        = errors.New("the source's timestamps jumped")
	errAudioChanged  = errors.New("the source changed its audio format")
	errAudioStopped  = errors.New("an audio track of the source has stopped")
	errAudioReturned = errors.New("an audio track of the source has returned")
	// The source may have changed in a way that only a decoder notices.
	errUndecodable = errors.New("the encoder failed on the source's media")
)

// isSourceChange reports whether the source continues, but needs a new reading.
func isSourceChange(err error) bool {
	return slices.Contains([]error{errChanged, errJumped, errAudioChanged, errAudioStopped, errAudioReturned, errUndecodable}, err)
}

// maxJump is the largest timestamp discontinuity that a reading tolerates.
const maxJump = 3 * time.Second

// A reading is one FFmpeg that reads the input of a feed.
type reading struct {
	feed   *feed
	in     input.Input // the feed's, as it is opened this time
	how    input.Reading
	opened time.Time
	cancel context.CancelCauseFunc
	proc   *ffmpeg.Process
	start  *startTime
	texts  *texts
	ahead  sync.WaitGroup // the goroutine that reads ahead

	listing input.Listing // parseLine writes it until listed is closed or FFmpeg has ended
	listed  chan struct{} // closed when the listing is complete

	begun    bool           // FFmpeg has written its header
	stopped  []int          // audio tracks; forward writes it
	returned []input.Stream // idle streams; parseLine writes it
}

// read runs one reading of the input. from is the publisher, or nil for other inputs.
func (f *feed) read(ctx context.Context, from *session) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &reading{feed: f, opened: time.Now(), cancel: cancel, start: newStartTime(), listed: make(chan struct{})}
	f.mu.Lock()
	f.opened, f.cancelReading = r.opened, cancel
	f.mu.Unlock()
	if f.in.Raw() {
		if err := f.tools.Need("libx264"); err != nil {
			return err
		}
	}
	if err := r.open(from != nil); err != nil {
		return err
	}
	if from != nil {
		copied := from.copyTo(ctx, r.proc.In, cancel)
		defer copied()
	}
	if r.how.Repeat != "" {
		var repeating sync.WaitGroup
		repeating.Go(func() {
			_ = input.Repeat(r.proc.In, r.how.Repeat) // until FFmpeg ends, which says why
			_ = r.proc.In.Close()
		})
		defer repeating.Wait()
	}
	defer context.AfterFunc(ctx, r.proc.Kill)()
	r.texts = readTexts(r.how.Text, r.proc.Pipes)
	reading, stopTexts := context.WithCancel(ctx)
	defer stopTexts()
	if f.in.Kind == input.HLS {
		r.texts.readHLS(reading, &f.in, f.log, func() time.Duration { return r.start.get(r.proc, 0) })
	}
	err := r.forward(ctx)
	if errors.Is(err, io.EOF) { // its exit status tells whether the source is over
		defer time.AfterFunc(time.Second, r.proc.Kill).Stop()
	} else {
		r.proc.Kill()
	}
	stopTexts()
	r.texts.ended.Wait()
	r.ahead.Wait()
	return r.outcome(err, r.proc.Wait(), context.Cause(ctx))
}

// open starts FFmpeg.
func (r *reading) open(pushed bool) (err error) {
	f := r.feed
	if r.in, err = f.in.Resolve(); err != nil {
		return err
	}
	if r.in.Kind == input.Test && f.tools.Writes {
		r.in = r.in.Clock(r.opened.Add(-f.lead))
	}
	f.mu.Lock()
	failures, lastError := f.restarts, f.failure
	f.mu.Unlock()
	if r.in, err = r.in.Attempt(failures, lastError, f.tools.DemuxerHas); err != nil {
		return err
	}
	f.mu.Lock()
	r.in.ShortGOPs = f.failure == "" && f.gops.keys > 1 && f.gops.longest < 2100*time.Millisecond
	f.mu.Unlock()
	r.how = r.in.Read(f.found, f.chunk)
	options := ffmpeg.Options{Program: f.tools.Program, Args: r.how.Args, Input: pushed, Pipes: len(r.how.Text), Secrets: f.in.Secrets(), Limits: f.limits, Line: r.parseLine}
	if r.how.Repeat != "" {
		options.Input, options.Usual = true, []string{"Packet corrupt", "corrupt input packet"} // continuity counters jump where the file restarts
	}
	if r.proc, err = ffmpeg.Start(options); err != nil {
		return err
	}
	f.mu.Lock()
	f.process, f.command = r.proc, r.how.Args
	f.mu.Unlock()
	return nil
}

// parseLine takes a line of FFmpeg's log.
func (r *reading) parseLine(l ffmpeg.Line) {
	r.start.read(l)
	if s, ok := r.listing.Returned(l.Text); ok && r.feed.audio.frame(time.Now()) && !slices.Contains(r.returned, s) {
		r.returned = append(r.returned, s)
		r.cancel(errAudioReturned)
	}
	if r.feed.audio.stops > 0 && strings.Contains(l.Text, "New audio stream") { // it was not even announced meanwhile
		r.cancel(errAudioReturned)
	}
	if !r.listing.Add(l.Text) {
		return
	}
	for _, s := range r.feed.found {
		// Only a transport stream's listing shows whether audio is idle, and only for the moment.
		if s.Idle && (s.PID == "" || r.feed.audio.stops > 1) && r.in.WatchesAudio() {
			r.listing.SetIdle(s, true)
		}
	}
	switch {
	case r.listing.Finite && r.feed.played:
		r.cancel(errPlaylistEnded)
	case r.needsOtherOptions():
		r.cancel(errStreamsChanged)
	}
	r.feed.setStreams(r.in.Chosen(r.listing.Streams))
	close(r.listed)
}

// needsOtherOptions reports whether the input has other streams than FFmpeg was started for.
func (r *reading) needsOtherOptions() bool {
	return len(r.listing.Streams) > 0 && !slices.Equal(r.in.Read(r.listing.Streams, r.feed.chunk).Args, r.how.Args)
}

// outcome returns why the reading ended; nil: the source did. err is the reader's error, failure FFmpeg's, and cause
// why the reading was cancelled.
func (r *reading) outcome(err, failure, cause error) error {
	f := r.feed
	if r.markIdleStreams(!r.begun && errors.Is(cause, errStalled)) {
		f.found = r.listing.Streams
		return cmp.Or(cause, err)
	}
	if r.needsOtherOptions() {
		f.found = r.listing.Streams
		return errStreamsChanged
	}
	switch {
	case cause != nil:
		err = cause
	case errors.Is(err, io.EOF):
		err = failure
	case errors.Is(err, io.ErrUnexpectedEOF):
		err = cmp.Or(failure, err)
	}
	if wasLive := len(r.listing.Streams) > 0 && !r.listing.Finite; f.in.Kind == input.HLS && (err == nil || wasLive) {
		f.played = true
	}
	return err
}

// markIdleStreams records in the listing which audio streams have stopped or returned, and reports whether any has.
// neverBegan: FFmpeg wrote nothing, as when it waits for audio that a camera announces and does not send.
func (r *reading) markIdleStreams(neverBegan bool) (changed bool) {
	chosen := r.in.Chosen(r.listing.Streams)
	suspect := neverBegan && r.in.WatchesAudio() && slices.ContainsFunc(chosen, func(s input.Stream) bool { return s.Type == "Video" })
	for track, s := range slices.DeleteFunc(chosen, func(s input.Stream) bool { return s.Type != "Audio" }) {
		if slices.Contains(r.stopped, track) || suspect && s.PID == "" {
			r.listing.SetIdle(s, true)
			changed = true
		}
	}
	if len(r.stopped) > 0 {
		r.feed.audio.stopped(time.Now())
	}
	for _, s := range r.returned {
		r.listing.SetIdle(s, false)
	}
	return changed || len(r.returned) > 0
}

// checkLive returns an error if a live source needs a new reading from this chunk on.
func (r *reading) checkLive(h *fragment.Header, c *fragment.Chunk, audio *fragment.AudioMonitor) error {
	switch stopped, changed := audio.Add(c); {
	case h.Changed(c):
		return errChanged
	case changed:
		return errAudioChanged
	case stopped != nil && r.in.WatchesAudio():
		r.stopped = stopped
		return errAudioStopped
	case !r.in.Paced() && r.feed.hasJumped(c, time.Now()):
		return errJumped
	}
	return nil
}

// forward passes FFmpeg's chunks to the feed.
func (r *reading) forward(ctx context.Context) error {
	f := r.feed
	timeout := openTimeout
	if f.in.Listens() {
		timeout = time.Hour
	}
	stalled := time.AfterFunc(timeout, func() { r.cancel(errStalled) })
	defer stalled.Stop()
	from := fragment.NewReader(r.proc.Out)
	h, err := from.Header()
	if err != nil {
		return err
	}
	r.begun = true
	select {
	case <-r.listed:
	case <-r.proc.Ended():
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	live := !f.in.Paced() || f.in.Kind == input.HLS && !r.listing.Finite
	var pace pacer
	var lead leadIn
	audio := fragment.NewAudioMonitor(h, f.chunk)
	detecting := f.faults == Faults{} && f.reported == Faults{}
	next := from.Next
	if live && f.in.Kind == input.HLS {
		filling, stop := context.WithCancel(ctx)
		defer stop()
		a := newReadAhead()
		r.ahead.Go(func() { a.fill(filling, from.Next) })
		next = a.next
	}
	for {
		c, err := next()
		if errors.Is(err, io.EOF) && f.in.Waits() { // a short file reaches its end before it goes on air
			stalled.Stop()
			f.pause(ctx)
		}
		if err != nil {
			return err
		}
		if lead.skips(h, &c, f.chunk) {
			continue
		}
		if live { // a new reading would rewind a file
			if err := r.checkLive(h, &c, audio); err != nil {
				return err
			}
		}
		if c.Track == max(0, h.Video()) { // audio may go on without the video
			stalled.Reset(f.stall)
		}
		if pace.began.IsZero() {
			f.setTexts(r.texts.list(ctx))
			if pace.began = time.Now(); f.in.Kind == input.Test {
				pace.began = r.opened // matches the time drawn into the picture
			}
		}
		if f.in.IsReel() {
			stalled.Stop()
			return f.repeat(ctx, h, c, from)
		}
		if f.in.Paced() || f.in.MayRace() {
			if err := pace.wait(ctx, f, &c, stalled); err != nil {
				return err
			}
		}
		f.add(h, c)
		if !detecting && c.Key {
			detecting = true
			f.detecting.Go(func() { f.detect(ctx) })
		}
	}
}
