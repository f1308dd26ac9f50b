package encoder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/encoder/internal/transmux"
	"weir/internal/format/mpegts"
)

// A receiver takes a transport stream from the network. One goroutine at a time calls it.
type receiver struct {
	write  func(p []byte, arrived time.Time) // the bytes are valid until it returns
	health *mpegts.Health
}

// copyFrom passes on a stream until it ends or ctx is done.
func (r *receiver) copyFrom(ctx context.Context, from io.Reader) error {
	for buf := make([]byte, 64<<10); ctx.Err() == nil; {
		n, err := from.Read(buf)
		if n > 0 {
			r.write(buf[:n], time.Now())
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

// restreamTables is how far apart tables may be by HTTP: a restream of HLS has them once a segment.
const restreamTables = 12 * time.Second

// readTransport reads the transport stream that receive passes on. broadcast: it is as the source's multiplexer made it.
func (r *reading) readTransport(ctx context.Context, broadcast bool, receive func(*receiver) error) error {
	f := r.feed
	options := mpegts.DemuxerOptions{Program: r.in.Program, Health: &f.health, Broadcast: broadcast}
	if r.in.Address() != nil {
		options.TableInterval = restreamTables
	}
	if !f.memory.needsRecode() {
		return r.newProgram(ctx, false).demux(options, receive)
	}
	measure := mpegts.NewDemuxer(mpegts.Discard, options)
	var census census
	r.measured = true
	// FFmpeg would search 5 MB of SMPTE 302M for Dolby E, which takes longer than an input may at a low bit rate.
	r.in = r.in.Piped("-f", "mpegts", "-scan_all_pmts", "0", "-fpsprobesize", "0", "-max_probe_packets", "32")
	return r.readByFFmpeg(ctx, func(to *receiver) error {
		return receive(&receiver{health: &f.health, write: func(p []byte, arrived time.Time) {
			measure.Write(p, arrived)
			if census.isDue(arrived) {
				f.journal.noteUnread(measure.Unread())
			}
			to.write(p, arrived)
		}})
	})
}

// A program takes the units of a reading, and hands each to the part that reads it.
type program struct {
	*reading
	mux      *transmux.Muxer
	texts    *liveTexts
	relay    *relay
	streams  []mpegts.Stream
	splices  *splice.Schedule
	messages [][]byte // of SCTE 35, which the schedule lacks
	chunks   int
	held     int   // frames of video that wait for their audio
	fatal    error // a problem of the muxer that ends the reading at once; nil: none does
}

// newProgram returns the sink of a reading. anchored: the source's timestamps are media times.
func (r *reading) newProgram(ctx context.Context, anchored bool) *program {
	f, p := r.feed, &program{reading: r, splices: &splice.Schedule{}}
	f.offerSplices(p.splices)
	shared := f.in.Multiplex() != ""
	report := func(e transmux.Event) {
		if !errors.Is(context.Cause(ctx), context.Canceled) { // the frames that weir cuts off by closing the input are no loss
			f.journal.noteEvent(e)
		}
	}
	p.mux = transmux.New(transmux.Options{Chunk: f.chunk, RealTime: r.pace <= buffered && !r.segmented, Anchored: anchored, Copied: f.isCopied, Report: report,
		FirstVideo: f.in.Kind == input.Args, // a further input may be there only for its audio
		Write: func(h *fragment.Header, c fragment.Chunk) {
			p.chunks++
			if shared && r.queue.isFull() { // the other programmes must not wait
				r.cancel(errors.New("the source sends faster than it can be played"))
			}
			if r.fragmented && c.Track == max(0, h.Video()) {
				r.noteFrame()
			}
			c.Splice = c.Key && c.Track == max(0, h.Video()) && p.splices.Splices(c.Start+c.Delay)
			r.queue.put(ctx, h, c)
		}})
	p.texts = &liveTexts{feed: f, time: p.mux.Time}
	p.relay = newRelay(f, p.mux.Time)
	return p
}

// Streams implements [mpegts.Sink].
func (p *program) Streams(list []mpegts.Stream) {
	p.streams = list
	p.feed.journal.noteStreams(list, !p.feed.noRelay)
	p.texts.Streams(list)
	p.relay.Streams(list)
	p.mux.Streams(list)
	p.check()
}

// Unit implements [mpegts.Sink].
func (p *program) Unit(u *mpegts.Unit) {
	p.texts.Unit(u)
	p.relay.Unit(u)
	p.mux.Unit(u)
	held := p.mux.Held()
	if held > p.held {
		p.noteFrame()
	}
	p.held = held
	p.check()
	if slices.ContainsFunc(p.streams, func(s mpegts.Stream) bool { return s.PID == u.PID && s.Coding == mpegts.SCTE35 }) {
		p.queueSplice(u.Data)
	}
	if len(p.messages) > 0 {
		p.scheduleSplices()
	}
}

func (p *program) check() {
	if err := p.mux.Err(); err != nil {
		p.cancel(err)
	} else if p.fatal != nil && errors.Is(p.mux.Problem(), p.fatal) {
		p.cancel(p.fatal)
	}
}

// A census says when to look which streams of a programme weir cannot use: every few seconds, once all have had time to come.
type census struct{ last time.Time }

func (c *census) isDue(now time.Time) bool {
	if c.last.IsZero() {
		c.last = now
	}
	if now.Sub(c.last) < problemAfter {
		return false
	}
	c.last = now
	return true
}

// unread returns the streams that the demuxer cannot read, and the audio in which the muxer finds nothing.
func (p *program) unread(d *mpegts.Demuxer) []mpegts.Unread {
	list := d.Unread()
	for _, pid := range p.mux.Mute() {
		if !slices.ContainsFunc(list, func(x mpegts.Unread) bool { return x.PID == pid }) {
			list = append(list, mpegts.Unread{PID: pid, Kind: "audio", Why: "it has no frames of the codec that the source announces"})
		}
	}
	return list
}

// A problem is why a source that sends something brings no frames.
type problem struct{ error }

// Unwrap returns the cause.
func (p problem) Unwrap() error { return p.error }

// problemAfter is how long a transport stream may arrive without frames until the reading asks why. Tables come twice a
// second.
const problemAfter = 3 * time.Second

// demux reads the transport stream that receive passes on.
func (p *program) demux(o mpegts.DemuxerOptions, receive func(*receiver) error) error {
	d := mpegts.NewDemuxer(p, o)
	var since time.Time // of the last chunk, or of the first bytes
	var census census
	chunks := -1
	write := func(b []byte, arrived time.Time) (err error) {
		defer recoverTo(&err)
		d.Write(b, arrived)
		if census.isDue(arrived) && !p.measured {
			p.feed.journal.noteUnread(p.unread(d))
		}
		if chunks != p.chunks {
			chunks, since = p.chunks, arrived
		} else if arrived.Sub(since) > problemAfter && (p.streams != nil || arrived.Sub(since) > o.TableInterval) {
			since = arrived
			return d.Problem()
		}
		return nil
	}
	err := receive(&receiver{health: o.Health, write: func(b []byte, arrived time.Time) {
		if err := write(b, arrived); err != nil {
			p.cancel(err)
		}
	}})
	d.Flush()
	p.mux.Flush()
	if why := cmp.Or(d.Problem(), p.mux.Problem()); why != nil && (err == nil || errors.Is(err, context.Canceled) || errors.Is(err, errStalled)) {
		return problem{why}
	}
	return err
}
