package encoder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/hlsinput"
	"weir/encoder/internal/transmux"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// An ffmpegReading is the FFmpeg of a reading. It writes a live source as a transport stream, which weir then reads like
// any other, and a file as fragmented MP4. Where the source's streams need other options than it was started with,
// the reading ends at once, and the next one has them.
type ffmpegReading struct {
	*reading
	how     input.Reading
	proc    *ffmpeg.Process
	opening *input.Opening
	zero    *startTime
	tasks   sync.WaitGroup

	listing input.Listing // parseLine writes it until listed is closed or FFmpeg has ended
	listed  chan struct{} // closed when the listing is complete
	begun   bool          // FFmpeg has written something
}

// readByFFmpeg has FFmpeg read the input. piped passes on the source's bytes; nil: FFmpeg fetches them.
func (r *reading) readByFFmpeg(ctx context.Context, piped func(*receiver) error) error {
	f := r.feed
	x := &ffmpegReading{reading: r, zero: newStartTime(), listed: make(chan struct{})}
	x.listing = input.Listing{Recode: f.memory.needsRecode(), Sized: f.memory.isFinite()}
	if r.in.Raw() {
		if err := f.tools.Need("libx264"); err != nil {
			return err
		}
	}
	if r.in.Kind == input.Test && f.tools.Writes {
		r.in = r.in.Clock(r.opened.Add(-f.lead))
	}
	if began := f.began.Load(); began != nil {
		r.in = r.in.From(r.opened.Sub(*began))
	}
	r.in = r.in.Attempt(f.failures())
	x.how = r.in.Read(f.memory.listing(), f.chunk)
	options := ffmpeg.Options{Args: x.how.Args, Input: piped != nil, Pipes: x.how.Pipes(), Line: x.parseLine}
	if x.how.Repeat != "" {
		options.Input, options.Usual = true, []string{"Packet corrupt", "corrupt input packet"} // continuity counters jump where the file restarts
		piped = func(*receiver) error { return input.Repeat(x.proc.In, x.how.Repeat) }
	}
	var err error
	if x.proc, x.opening, err = f.launcher.startReader(ctx, &r.in, options); err != nil {
		return err
	}
	defer x.opening.Close()
	defer context.AfterFunc(ctx, x.proc.Kill)()
	source := make(chan error, 1)
	if piped != nil {
		x.tasks.Go(func() {
			source <- piped(&receiver{write: x.pipe})
			_ = x.proc.In.Close()
		})
	}
	if err = x.read(ctx); err == nil { // its exit status tells whether the source is over
		defer time.AfterFunc(time.Second, x.proc.Kill).Stop()
	} else {
		x.proc.Kill()
	}
	failure := x.proc.Wait()
	select {
	case broken := <-source:
		if x.how.Repeat == "" {
			failure = cmp.Or(broken, failure)
		}
	default:
		if piped != nil && x.how.Repeat == "" { // only that ends the source
			r.cancel(cmp.Or(x.outcome(ctx, err, failure), errEnded))
		}
	}
	x.tasks.Wait()
	return x.outcome(ctx, err, failure)
}

// readUnknown has FFmpeg try a source that sends something which weir does not recognise.
func (r *reading) readUnknown(ctx context.Context, piped func(*receiver) error) error {
	err := r.readByFFmpeg(ctx, piped)
	if errors.Is(context.Cause(ctx), errStalled) && !errors.Is(err, errStreamsChanged) && !r.feed.condition(time.Now()).live {
		return problem{errors.New("the source sends no MPEG-TS, and FFmpeg finds no frame in what it sends")}
	}
	return err
}

// pipe passes bytes of the source to FFmpeg, which reports its own failure.
func (x *ffmpegReading) pipe(p []byte, arrived time.Time) {
	if x.feed.in.Multiplex() != "" { // the other programmes must not wait
		_ = x.proc.In.SetWriteDeadline(arrived.Add(200 * time.Millisecond))
	}
	_, _ = x.proc.In.Write(p)
}

// parseLine takes a line of FFmpeg's log.
func (x *ffmpegReading) parseLine(l ffmpeg.Line) {
	f := x.feed
	x.zero.read(l)
	if x.listing.Returned(l.Text) {
		x.cancel(errAudioReturned)
	}
	if !x.listing.Add(l.Text) {
		return
	}
	x.listing.Mute = f.memory.listing().Mute
	x.listing.Bare = f.memory.listing().Bare
	switch {
	case x.in.Kind == input.HLS && x.listing.Finite && f.memory.wasPlayed():
		x.cancel(hlsinput.ErrEnded) // FFmpeg would play its last segments over and over
	case x.needsOtherOptions():
		x.cancel(errStreamsChanged)
	}
	close(x.listed)
}

// needsOtherOptions reports whether the input has other streams than FFmpeg was started for.
func (x *ffmpegReading) needsOtherOptions() bool {
	return len(x.listing.Streams) > 0 && !slices.Equal(x.in.Read(&x.listing, x.feed.chunk).Args, x.how.Args)
}

// outcome returns why FFmpeg's reading ended; nil: the source did. err is weir's error, and failure FFmpeg's.
func (x *ffmpegReading) outcome(ctx context.Context, err, failure error) error {
	f, cause := x.feed, context.Cause(ctx)
	known := f.memory.listing()
	// FFmpeg writes nothing while it waits for audio that a camera announces and does not send.
	x.listing.Mute = !errors.Is(cause, errAudioReturned) && (known.Mute || !x.begun && errors.Is(cause, errStalled))
	x.listing.Bare = known.Bare || errors.Is(cause, transmux.ErrNoSets)
	if x.needsOtherOptions() {
		if x.listing.Mute && !known.Mute {
			f.journal.warn("input is opened again without its audio", "it announces audio, and sends none")
		}
		f.memory.noteListing(x.listing)
		return errStreamsChanged
	}
	if _, explains := errors.AsType[problem](err); err == nil || explains && cause == nil || errors.Is(err, io.ErrUnexpectedEOF) {
		err = cmp.Or(failure, err)
	}
	if unreached := x.opening.Failure(); unreached != nil && (err != nil || !x.begun) {
		err = problem{unreached}
	}
	f.memory.noteExit(x.in.Kind, &x.listing, err)
	return err
}

// read queues what FFmpeg writes, to its end.
func (x *ffmpegReading) read(ctx context.Context) error {
	f := x.feed
	select {
	case <-x.listed:
	case <-x.proc.Ended():
		if len(x.listing.Streams) == 0 {
			return nil
		}
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	chosen := x.in.Chosen(&x.listing)
	f.journal.noteBitmaps(slices.ContainsFunc(chosen, func(s input.Stream) bool { return s.IsBitmap() && !s.IsDVB() }))
	if !f.noBreaks && slices.ContainsFunc(chosen, func(s input.Stream) bool { return s.Codec == "scte_35" }) {
		f.journal.warn("SCTE 35 messages of the input are left out", "weir gets them only from a transport stream that FFmpeg does not read")
	}
	if x.how.Converts {
		f.launcher.beginConverting()
		defer f.launcher.endConverting()
		f.refuseCopy("its codec is not H.264")
	}
	if x.listing.Finite && (x.file || x.in.Kind == input.HLS) {
		x.clip.Store(int32(recorded))
	}
	x.segmented = x.segmented || x.listing.Segmented
	switch {
	case x.pace != asItComes:
	case x.in.IsFile(&x.listing) && x.in.Waits():
		x.pace = paused
	case x.in.IsFile(&x.listing):
		x.pace = played
	case x.segmented:
		x.pace = buffered
	case x.in.Kind == input.HTTP, x.in.Kind == input.Args:
		x.pace = capped
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	texts := &liveTexts{feed: f}
	var p *program
	if x.how.Transport {
		p = x.newProgram(ctx, true)
		texts = p.texts
		if !f.memory.listing().Bare && !x.measured { // FFmpeg may have them from the source's header
			p.fatal = transmux.ErrNoSets
		}
	}
	x.readTexts(ctx, texts)
	if p == nil {
		return x.readMP4(ctx, chosen)
	}
	options := mpegts.DemuxerOptions{Health: &f.health}
	if x.measured {
		options.Health = nil // the source itself is measured
	}
	return p.demux(options, func(to *receiver) error {
		defer func() { x.begun = p.streams != nil }()
		return to.copyFrom(ctx, x.proc.Out)
	})
}

// readMP4 queues the fragments of a file, or of video that a transport stream cannot carry.
func (x *ffmpegReading) readMP4(ctx context.Context, chosen []input.Stream) error {
	from := fragment.NewReader(x.proc.Out)
	h, err := from.Header()
	if errors.Is(err, io.EOF) {
		return nil
	} else if err != nil {
		return err
	}
	audio := slices.DeleteFunc(chosen, func(s input.Stream) bool { return s.Type != "Audio" })
	for i := range h.Tracks {
		if h.Tracks[i].Kind == cmaf.Audio && len(audio) > 0 {
			h.Tracks[i].Role, audio = audio[0].Role, audio[1:]
		}
	}
	x.begun, x.start = true, fragment.Zero
	if x.pace >= played {
		x.queue.most = 0 // a generator would take the processor to fill it
	}
	var lead leadIn
	for ctx.Err() == nil {
		c, err := from.Next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if x.fragmented && c.Track == max(0, h.Video()) {
			x.noteFrame()
		}
		if !lead.skips(h, &c, x.feed.chunk) {
			x.queue.put(ctx, h, c)
		}
	}
	return context.Cause(ctx)
}
