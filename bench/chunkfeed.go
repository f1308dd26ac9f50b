package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// ChunkOptions configures a [ChunkFeed].
type ChunkOptions struct {
	Ingest  web.Handler   // where it pushes to
	Channel string        // which channel
	Key     string        // the publisher key, sent as a Bearer token; "": none
	Sources []string      // one stream each: what [NewSource] knows, video only, or "sound". None: hi, lo, sound
	Segment time.Duration // a multiple of [Unit]. 0: 2 s
	Part    time.Duration // chunks end with the sample that reaches it, 25 video frames or 46.875 audio frames a second. 0: 333 ms
	Listed  int           // segments of a pushed playlist. 0: 10
	Clock   *Clock        // records when each chunk goes out; may be nil
	Drip    bool          // bytes are sent one at a time
	Pad     int           // each H.264 frame is filled up to so many bytes, as at a constant bit rate
	Endless bool          // each stream is one body with its init segment, as from FFmpeg's mp4 muxer; no playlists are pushed
}

// A ChunkFeed pushes live media by chunks, as FFmpeg's dash muxer does with -streaming 1
// -ldash 1 -hls_playlist 1: init segments, MPD and multivariant playlist first; then a PUT for
// each stream's segment that stays open for as long as the segment lasts and brings each chunk
// when its last sample is over; then MPD and playlists again. Streams are called media_0,
// media_1...
//
// Its media clock is the wall clock from the first step on, so that a step that comes late
// sends at once what is due. What goes wrong in encoders is said by calling other things in
// between: nothing at all is a network that is stuck, [ChunkFeed.Freeze] a source that is.
type ChunkFeed struct {
	opts    ChunkOptions
	streams []*stream
	began   time.Time     // the date of media time 0; zero: nothing was pushed
	now     time.Duration // media time
	seq     uint32        // of the chunk pushed last, over all streams and runs

	mu   sync.Mutex
	errs []error // of uploads that ended
	wg   sync.WaitGroup
}

// stream is one track on its way.
type stream struct {
	*chunker
	index    int
	segment  int // number of the open one, from 1 as FFmpeg counts
	first    int // its first sample
	next     int // the first sample of the next chunk
	up       *upload
	segments []chunked // those that are over
}

// chunked is a segment as the playlist says it.
type chunked struct {
	number   int
	at, last time.Duration
}

// NewChunkFeed returns a ChunkFeed that has pushed nothing.
func NewChunkFeed(o ChunkOptions) (*ChunkFeed, error) {
	if o.Ingest == nil || o.Channel == "" {
		return nil, errors.New("bench.ChunkOptions needs Ingest and Channel")
	}
	if len(o.Sources) == 0 {
		o.Sources = []string{"hi", "lo", audioSource}
	}
	o.Segment = cmp.Or(o.Segment, 2*time.Second)
	if o.Segment < Unit || o.Segment%Unit != 0 {
		return nil, fmt.Errorf("bench.ChunkOptions: Segment is %v: it must be a multiple of %v", o.Segment, Unit)
	}
	o.Part = cmp.Or(o.Part, 333*time.Millisecond)
	o.Listed = cmp.Or(o.Listed, 10)
	f := &ChunkFeed{opts: o}
	return f, f.reset()
}

func (f *ChunkFeed) reset() error {
	f.streams, f.began, f.now = nil, time.Time{}, 0
	for i, source := range f.opts.Sources {
		c, err := newChunker(source)
		if err != nil {
			return err
		}
		c.pad(f.opts.Pad)
		f.streams = append(f.streams, &stream{chunker: c, index: i, segment: 1})
	}
	return nil
}

// Run pushes until ctx is done, and then cuts what is open.
func (f *ChunkFeed) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		_ = f.Step(ctx, f.opts.Segment) // FFmpeg does not look at answers
	}
	f.Kill()
	return nil
}

// Step pushes what is due in the next d of media time, each chunk at its moment, and returns
// when that is over. What it returns are the failures of uploads that ended since the last
// step.
func (f *ChunkFeed) Step(ctx context.Context, d time.Duration) error {
	if f.began.IsZero() {
		f.began = time.Now().Add(-f.now)
		f.start(ctx)
	}
	end := f.now + d
	for {
		s := f.streams[0]
		for _, o := range f.streams[1:] {
			if f.due(o) < f.due(s) {
				s = o
			}
		}
		at := f.due(s)
		if at > end {
			break
		}
		if err := f.sleep(ctx, at); err != nil {
			return err
		}
		f.push(ctx, s)
	}
	if err := f.sleep(ctx, end); err != nil {
		return err
	}
	return f.failures()
}

// Freeze lets d go by in which the source brings nothing and its clock stops.
func (f *ChunkFeed) Freeze(ctx context.Context, d time.Duration) error {
	f.began = f.began.Add(d)
	return pause(ctx, d)
}

// Kill ends the encoder without a word, in the middle of a chunk in each stream: half of it
// is sent, and the connection is lost.
func (f *ChunkFeed) Kill() {
	for _, s := range f.streams {
		if s.up == nil {
			continue
		}
		p := s.chunk(s.next, f.length(s), f.seq+1)
		_, _ = s.up.Write(p[:len(p)/2])
		s.up.cut()
		s.up = nil
	}
	f.wg.Wait()
	_ = f.failures() // that they fail was to be shown
}

// Stop ends the encoder in good order, as one does that gets a signal: segments end with what
// there is of them, and playlists say that they were the last.
func (f *ChunkFeed) Stop(ctx context.Context) error {
	for _, s := range f.streams {
		f.end(s)
	}
	f.wg.Wait()
	if f.opts.Endless {
		return f.failures()
	}
	f.put(ctx, "x.mpd", f.mpd("static"))
	for _, s := range f.streams {
		f.put(ctx, s.list(), f.text(s, len(s.segments), true))
	}
	return f.failures()
}

// Restart has the next step begin anew, as an encoder does that was killed and is started
// again: times and numbers from the start, under the old names.
func (f *ChunkFeed) Restart() error {
	f.Kill()
	return f.reset()
}

// Segment is the number, from 1, of the segment that stream i has open, and how many of its
// samples were pushed.
func (f *ChunkFeed) Segment(i int) (number, samples int) {
	s := f.streams[i]
	return s.segment, s.next - s.first
}

// start is what FFmpeg sends before any media.
func (f *ChunkFeed) start(ctx context.Context) {
	if f.opts.Endless {
		for _, s := range f.streams {
			s.up = f.upload(ctx, fmt.Sprintf("Streams(media_%d.mp4)", s.index))
			_, _ = s.up.Write(s.init)
		}
		return
	}
	for _, s := range f.streams {
		f.put(ctx, fmt.Sprintf("init-stream%d.m4s", s.index), s.init)
	}
	f.put(ctx, "x.mpd", f.mpd("dynamic"))
	f.put(ctx, "master.m3u8", f.master())
	for _, s := range f.streams {
		f.open(ctx, s)
	}
}

// due is when the stream's next chunk is complete, in media time.
func (f *ChunkFeed) due(s *stream) time.Duration { return s.begins(s.next + f.length(s)) }

// length is how many samples the stream's next chunk has: those that reach the part duration,
// or the segment's last. Audio in an endless body has no segments.
func (f *ChunkFeed) length(s *stream) int {
	n := max(1, s.at(f.opts.Part))
	if f.opts.Endless && !s.video {
		return n
	}
	return min(n, s.at(time.Duration(s.segment)*f.opts.Segment)-s.next)
}

// push sends the stream's next chunk, and ends the segment with its last.
func (f *ChunkFeed) push(ctx context.Context, s *stream) {
	n := f.length(s)
	f.seq++
	p := s.chunk(s.next, n, f.seq)
	f.opts.Clock.stamp(f.seq)
	if f.opts.Drip {
		for i := range p {
			_, _ = s.up.Write(p[i : i+1])
		}
	} else {
		_, _ = s.up.Write(p)
	}
	s.next += n
	f.now = max(f.now, s.begins(s.next))
	if s.next < s.at(time.Duration(s.segment)*f.opts.Segment) {
		return
	}
	if f.opts.Endless {
		s.first, s.segment = s.next, s.segment+1
		return
	}
	f.end(s)
	f.open(ctx, s)
	f.put(ctx, "x.mpd", f.mpd("dynamic"))
	if s.index == 0 && len(s.segments) > 1 {
		f.put(ctx, s.list(), f.text(s, len(s.segments)-1, false)) // the first after a cut is as before
	}
	f.put(ctx, s.list(), f.text(s, len(s.segments), false))
}

// open begins the upload of the stream's next segment.
func (f *ChunkFeed) open(ctx context.Context, s *stream) {
	s.up = f.upload(ctx, s.media(s.segment))
	_, _ = s.up.Write(s.styp)
}

// end completes the segment that is open.
func (f *ChunkFeed) end(s *stream) {
	if s.up == nil {
		return
	}
	s.up.end()
	s.up = nil
	if s.next > s.first {
		s.segments = append(s.segments, chunked{s.segment, s.begins(s.first), s.begins(s.next) - s.begins(s.first)})
	}
	s.first = s.next
	s.segment++
}

func (s *stream) media(n int) string { return fmt.Sprintf("chunk-stream%d-%05d.m4s", s.index, n) }
func (s *stream) list() string       { return fmt.Sprintf("media_%d.m3u8", s.index) }

// sleep returns at media time at.
func (f *ChunkFeed) sleep(ctx context.Context, at time.Duration) error {
	err := pause(ctx, time.Until(f.began.Add(at)))
	f.now = max(f.now, at)
	return err
}

// An upload is a PUT whose body is written as it comes.
type upload struct {
	io.Writer
	pipe *io.PipeWriter
}

var errKilled = errors.New("the encoder was killed")

func (u *upload) end() { _ = u.pipe.Close() }
func (u *upload) cut() { _ = u.pipe.CloseWithError(errKilled) }

func (f *ChunkFeed) upload(ctx context.Context, path string) *upload {
	r, w := io.Pipe()
	f.wg.Go(func() {
		err := put(ctx, f.opts.Ingest, f.opts.Channel, f.opts.Key, path, r)
		_ = r.CloseWithError(errors.New("the upload is over"))
		f.failed(err)
	})
	return &upload{w, w}
}

func (f *ChunkFeed) put(ctx context.Context, path string, body []byte) {
	f.failed((&Feed{opts: FeedOptions{Ingest: f.opts.Ingest, Channel: f.opts.Channel, Key: f.opts.Key}}).Put(ctx, path, body))
}

func (f *ChunkFeed) failed(err error) {
	if err == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.errs = append(f.errs, err)
}

func (f *ChunkFeed) failures() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	errs := f.errs
	f.errs = nil
	return errors.Join(errs...)
}
