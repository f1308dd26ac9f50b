// Package output publishes the encoded tracks of a channel at its origins: as segments that are
// uploaded while they are made, and the playlists that name them.
//
// It promises that a channel goes on when its source changes: the renditions stay, each starts at
// the same moment behind all that was published, and none waits for media that will not come.
package output

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/internal/format/cmaf"
	"weir/internal/media/tap"
	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Options configures an Output.
type Options struct {
	Channel    string
	Encoder    string        // name of this encoder among those of the channel; "": it has none
	Ingest     []web.Handler // the ingest handler of each origin
	Segment    time.Duration // how long segments are to be; they end at key frames
	PartTarget time.Duration // the longest duration of a part; raised to 343 ms if less
	QuickStart bool          // a viewer may be waiting: a stream's first segment can be a single GOP
	Backlog    *Backlog      // shared with the other channels; nil: it has its own
	Report     func(error)   // gets failed uploads, at most every 10 s for each origin; may be called concurrently
}

// listed is how many segments pushed playlists name.
const listed = 8

// An Output is one channel at its origins.
type Output struct {
	opts    Options
	targets []*target

	mu         sync.Mutex
	ctx        context.Context // of uploads; nil before Run and after it
	uploads    sync.WaitGroup
	renditions map[string]*rendition
	stream     *Stream                  // on air; nil: none
	tap        *tap.Tap                 // of the first stream; nil: it has none
	number     uint64                   // of the segment that the next stream starts with
	streams    uint64                   // how many there have been
	chunks     uint32                   // likewise
	published  time.Time                // when the newest segment was complete
	fault      string                   // what is wrong with the media on air; "": nothing
	marker     splice.Marker            // after the newest segment that is committed
	edge       seam.Edge                // of the segments that are complete, or as an origin has it
	captions   fragment.CaptionChannels // that any stream has used
	asking     bool                     // no origin has told its edge yet, and a stream would wait for that
	placed     bool                     // a stream has taken its place behind it
}

// New returns an Output that has published nothing.
func New(o Options) (*Output, error) {
	if o.Channel == "" || len(o.Ingest) == 0 || o.Segment <= 0 {
		return nil, errors.New("output.Options needs Channel, Ingest and Segment")
	}
	if o.Report == nil {
		o.Report = func(error) {}
	}
	if o.Backlog == nil {
		o.Backlog = new(Backlog)
	}
	o.PartTarget = max(o.PartTarget, minPartTarget)
	// Names are never used twice, also after a restart: there are less than four segments a second.
	x := &Output{opts: o, renditions: map[string]*rendition{}, number: uint64(time.Now().Unix()) * 4}
	dir := "/ingest/" + o.Channel
	if o.Encoder != "" {
		dir += "@" + o.Encoder
	}
	for i, h := range o.Ingest {
		t := &target{ingest: h, dir: dir, report: o.Report, backlog: o.Backlog}
		if len(o.Ingest) > 1 {
			t.name = fmt.Sprintf("origin %d: ", i+1)
		}
		x.targets = append(x.targets, t)
	}
	return x, nil
}

// Successor returns an Output with the same options that has published nothing.
func (o *Output) Successor() *Output {
	next, _ := New(o.opts) // it has accepted them before
	return next
}

// Run uploads until ctx is done, and returns when all uploads have ended. Files queued before Run are uploaded, too.
func (o *Output) Run(ctx context.Context) {
	o.opts.Backlog.outputs.Add(1)
	defer o.opts.Backlog.outputs.Add(-1)
	o.mu.Lock()
	o.ctx, o.asking = ctx, true
	for _, r := range o.renditions {
		o.startPushers(r)
	}
	for _, t := range o.targets {
		o.uploads.Go(func() { o.askForEdge(ctx, t) })
	}
	o.mu.Unlock()
	<-ctx.Done()
	o.mu.Lock()
	o.ctx = nil
	o.mu.Unlock()
	o.uploads.Wait()
}

func (o *Output) startPushers(r *rendition) {
	ctx := o.ctx
	if ctx == nil {
		return
	}
	for _, p := range r.pushers {
		o.uploads.Go(func() { p.run(ctx) })
	}
}

// Published returns when the newest segment was complete.
func (o *Output) Published() time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.published
}

// SetFault has the playlists from now on say what is wrong with the media, as [web.MediaFault]; "": nothing is.
func (o *Output) SetFault(fault string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.fault = fault
	if fault != "" { // an origin may have a better encoder
		o.tap.End()
	}
}

// Begin puts a new stream on air, in the place of the one before. at is the date of its first frame. exact: it
// has a key frame exactly where each segment is to start.
func (o *Output) Begin(h *fragment.Header, list []Rendition, at time.Time, exact bool) *Stream {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.stream != nil {
		o.stream.end()
	}
	s := &Stream{o: o, header: h, tracks: make([][]*rendition, len(h.Tracks)), leader: max(0, h.Video()),
		made: make([]int, len(h.Tracks)), parts: make([]part, len(h.Tracks)), first: o.number, zero: at.Add(-fragment.Zero), exact: exact}
	o.stream, s.breaks.marker, s.clock.followed = s, o.marker, s.zero
	o.streams++
	o.assign(list)
	master := complete("master.m3u8", o.multivariant())
	for _, r := range o.sorted() {
		r.fresh, r.unmarked = true, true
		if r.Kind == cmaf.Text {
			r.needs = []*file{master}
			s.texts.list = append(s.texts.list, r)
			continue
		}
		// Segments go by another name where they need another init segment: an origin takes those that have not been
		// listed yet for more of the same. Another init segment also begins a period in DASH, so only its plain form counts.
		if init := cmaf.Plain(h.Tracks[r.Track].Init); !bytes.Equal(init, r.init) {
			r.init, r.series = init, fmt.Sprintf("%d-%d", o.number, o.streams) // a stream may end without a segment
			r.initName = fmt.Sprintf("init-%s.mp4", r.series)
		}
		s.tracks[r.Track] = append(s.tracks[r.Track], r)
		r.needs = []*file{master, complete(r.Name+"/"+r.initName, r.init)}
	}
	s.alignment = alignment{format: o.format(), nudges: make([]time.Duration, len(h.Tracks)), begun: make([]bool, len(h.Tracks))}
	return s
}

// maxMarksField is how many bytes of marks an upload has in its header. Longer ones come only with the playlist.
const maxMarksField = 2 << 10

// open starts a segment of a rendition, but not its upload.
func (o *Output) open(r *rendition, at time.Duration, zero time.Time, marks []string, mark string) {
	n := r.next()
	r.open = &segment{number: n, start: at, file: &file{path: r.Name + "/" + r.file(n), body: newBody(), made: time.Now(), needs: r.needs}}
	r.open.file.header.Set(web.MediaDate, zero.Add(at).UTC().Format(time.RFC3339Nano))
	r.open.file.header.Set(web.MediaSeam, mark)
	if field := strings.Join(marks, " "); field != "" && len(field) <= maxMarksField {
		r.open.file.header.Set(web.MediaMarks, field)
	}
}

// upload starts the upload of a rendition's open segment, if it has one that is not under way.
func (o *Output) upload(r *rendition) {
	if r.open == nil || r.open.pushed {
		return
	}
	r.open.pushed = true
	r.push(r.open.file)
	o.bound()
}

// close ends a rendition's segment, and lists it.
func (o *Output) close(r *rendition, zero time.Time, marks []string) {
	g := r.open
	r.open = nil
	r.list(playlist.Segment{URI: r.file(g.number), Map: &playlist.Map{URI: r.initName}, Duration: g.end - g.start, ProgramDateTime: zero.Add(g.start), Marks: marks})
	o.published = time.Now()
	g.file.list = o.playlist(r, false)
	g.file.body.end()
}

// miss lists a gap in the place of a segment.
func (o *Output) miss(r *rendition, at time.Time, length time.Duration, marks []string) {
	if len(r.segments) == 0 { // it starts later
		r.first++
		return
	}
	r.list(playlist.Segment{URI: r.file(r.next()), Map: &playlist.Map{URI: r.initName}, Gap: true, Duration: max(length, time.Millisecond), ProgramDateTime: at, Marks: marks})
	r.push(&file{list: o.playlist(r, false)})
}

// playlist is what is pushed of a rendition.
func (o *Output) playlist(r *rendition, over bool) *file {
	m := playlist.Media{MediaSequence: r.first, DiscontinuitySequence: r.dropped, EmitDiscontinuitySequence: true, IndependentSegments: true,
		Segments: r.segments, EndList: over, TargetDuration: int((o.opts.Segment + time.Second - 1) / time.Second)}
	for i := range r.segments {
		m.TargetDuration = max(m.TargetDuration, int(r.segments[i].Duration.Round(time.Second)/time.Second))
	}
	f := complete(r.Name+"/index.m3u8", m.Append(nil))
	f.header.Set(web.MediaBitRate, strconv.FormatInt(r.Rate, 10))
	f.header.Set(web.MediaPartTarget, o.opts.PartTarget.String())
	if o.fault != "" {
		f.header.Set(web.MediaFault, o.fault)
	}
	if over {
		f.header.Set(web.MediaEnd, "?1")
	}
	return f
}

// Finish ends the channel for viewers: all playlists get EXT-X-ENDLIST. Where this encoder has published nothing, it
// ends what an earlier one published up to the time end, and waits until the origins have responded or ctx is done.
func (o *Output) Finish(ctx context.Context, end time.Time) {
	if o.finishRenditions() {
		return
	}
	var all sync.WaitGroup
	for _, t := range o.targets {
		all.Go(func() { newPusher(t).endChannel(ctx, end) })
	}
	all.Wait()
}

// finishRenditions queues the last playlist of each rendition, and reports whether there is any.
func (o *Output) finishRenditions() (queued bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.stream != nil {
		o.stream.end()
		o.stream = nil
	}
	for _, r := range o.renditions {
		if len(r.segments) > 0 {
			r.push(&file{list: o.playlist(r, true)})
			queued = true
		}
	}
	return queued
}

// How long Flush waits: in all, and for the other origins once one has everything.
const (
	flushWithin = 2 * time.Second
	flushOthers = 300 * time.Millisecond
)

// Flush waits until all queued uploads are done, for flushWithin at most. The channel's successor starts only then, so an
// origin that is away must not keep the viewers of another one waiting.
func (o *Output) Flush() {
	for end := time.Now().Add(flushWithin); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		done := 0
		for i, t := range o.targets {
			if !o.idle(i) {
				continue
			}
			done++
			if t.accepts.Load() && time.Until(end) > flushOthers {
				end = time.Now().Add(flushOthers)
			}
		}
		if done == len(o.targets) {
			return
		}
	}
}

// idle reports whether no upload to an origin waits or is under way.
func (o *Output) idle(origin int) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.renditions {
		if p := r.pushers[origin]; p.media.busy() || p.lists.busy() {
			return false
		}
	}
	return true
}
