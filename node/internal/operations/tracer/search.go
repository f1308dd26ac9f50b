package tracer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"weir/encoder/trace"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
)

const (
	frameTime = time.Second / trace.Rate
	lookEvery = 10 * time.Second // of video, at first

	// After patience without a mark, a search of a file goes on at the next of its places.
	patience = time.Minute
	places   = 12

	maxSilence    = 2 * time.Minute // without a frame or a piece of the file
	maxBreaks     = 10              // of a live stream
	reconnectIn   = 2 * time.Second
	snapshotsTime = time.Minute
)

var (
	errSilent = errors.New("no video has arrived for two minutes")
	errSlow   = errors.New("the video has arrived too slowly")
)

// A search is the work of one trace. It belongs to one goroutine.
type search struct {
	o          *Options
	job        *job
	source     *source
	keys       []watermark.Key // the newest first
	candidates *candidates

	duration time.Duration // of the source; 0: it is live
	place    place
	visited  int // places

	// These count the video that was read, at all places.
	read, lastLook, lastMark time.Duration

	looks        int // the verdicts so far that could have named somebody
	evidence     trace.Evidence
	verdict      trace.Verdict
	triesFormer  bool // the former keys count too
	triedRemoved bool
}

// A place is a stretch of the source that is read without a jump.
type place struct {
	from, read time.Duration
	detectors  map[watermark.PictureKey]*trace.Detector
	earlier    trace.Evidence // of the places before
}

// evidence returns that of this place and the earlier ones, with the source's times.
func (p *place) evidence() trace.Evidence {
	all := p.earlier
	all.Length += p.read
	all.Readings = slices.Clone(all.Readings)
	for _, d := range p.detectors { // each segment has the patterns of one key
		own := d.Evidence()
		all.Segments += own.Segments
		all.Marked += own.Marked
		for _, r := range own.Readings {
			r.At += p.from
			all.Readings = append(all.Readings, r)
		}
		for pattern, w := range own.Weights {
			all.Weights[pattern] += w
		}
	}
	slices.SortStableFunc(all.Readings, func(a, b trace.Reading) int { return cmp.Compare(a.At, b.At) })
	return all
}

func newSearch(o *Options, j *job, src *source, keys []watermark.Key, c *candidates) *search {
	return &search{o: o, job: j, source: src, keys: keys, candidates: c, verdict: trace.Verdict{Outcome: trace.NoMark}}
}

// moveTo begins a place. It has detectors of its own, since one that has long found nothing searches seldom.
func (s *search) moveTo(position time.Duration) {
	s.place = place{from: position, detectors: map[watermark.PictureKey]*trace.Detector{}, earlier: s.evidence}
	for _, key := range s.keys {
		if s.place.detectors[key.Pictures] == nil {
			s.place.detectors[key.Pictures] = trace.NewDetector(key.Pictures)
		}
	}
	s.visited++
	s.lastMark = s.read
}

// position returns where the search is in the source.
func (s *search) position() time.Duration { return s.place.from + s.place.read }

// run searches, and gives the job its answer.
func (s *search) run(ctx context.Context) {
	reading, cancel := context.WithTimeoutCause(ctx, 2*s.source.limit+5*time.Minute, errSlow)
	defer cancel()
	err := s.follow(reading)
	if s.read > s.lastLook {
		s.look(ctx)
	}
	if s.evidence.Segments > 0 && s.verdict.Outcome != trace.Named && ctx.Err() == nil {
		s.widen(ctx)
	}
	answer := s.answer(cmp.Or(context.Cause(ctx), err))
	s.job.update(func(t *api.Trace) { *t = answer })
}

// isOver reports whether more video would not change the answer, or is not allowed.
func (s *search) isOver() bool {
	isExhausted := s.verdict.Outcome == trace.NoMatch && s.verdict.More == 0
	return s.verdict.Outcome == trace.Named || isExhausted || s.read >= s.source.limit
}

// follow reads the source until the search is over or the source ends. It connects again to a live stream that breaks.
func (s *search) follow(ctx context.Context) error {
	at := s.source.from
	s.moveTo(at)
	for breaks := 0; ; {
		before := s.read
		next, err := s.readFrom(ctx, at)
		isLive := s.source.capture == nil && s.duration == 0
		switch {
		case s.isOver():
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case next > 0:
			at = next
			s.moveTo(at)
			continue
		case s.read == 0 && err == nil && at > 0:
			return fmt.Errorf("it has no video after %s", clock(at))
		case s.read == 0:
			return cmp.Or(err, errNoVideo)
		case !isLive, breaks == maxBreaks, s.read == before && errors.Is(err, errSilent):
			return err
		}
		at = 0
		breaks++
		select {
		case <-time.After(reconnectIn):
		case <-ctx.Done():
		}
	}
}

// readFrom reads from a position. It returns another position if the search should go on there.
func (s *search) readFrom(ctx context.Context, at time.Duration) (next time.Duration, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	frames := make(chan struct{}, 1)
	go s.source.guard(ctx, frames, cancel)
	d, err := s.source.decode(ctx, s.o, at)
	if err != nil {
		return 0, cmp.Or(context.Cause(ctx), err)
	}
	for frame := make([]byte, trace.FrameSize); d.next(frame); {
		select {
		case frames <- struct{}{}:
		default:
		}
		if s.read == 0 {
			s.duration = d.duration()
		}
		next = s.take(ctx, frame)
		if next > 0 || s.isOver() {
			d.kill()
			return next, nil
		}
	}
	err = d.wait()
	return 0, cmp.Or(context.Cause(ctx), err)
}

// guard cancels a reading that gets neither frames nor pieces of its file.
func (s *source) guard(ctx context.Context, frames <-chan struct{}, cancel context.CancelCauseFunc) {
	for wait := maxSilence; wait > 0; {
		select {
		case <-ctx.Done():
			return
		case <-frames:
			wait = maxSilence
		case <-time.After(wait):
			wait = 0
			if s.capture != nil {
				wait = maxSilence - s.capture.silence()
			}
		}
	}
	cancel(errSilent)
}

// take reads a frame. It returns a position if the search should go on there.
func (s *search) take(ctx context.Context, frame []byte) (next time.Duration) {
	for _, d := range s.place.detectors {
		_, _ = d.Write(frame) // it never fails
	}
	s.place.read += frameTime
	s.read += frameTime
	if s.read-s.lastLook >= s.lookAfter() {
		s.look(ctx)
		next = s.nextPlace()
	}
	if s.read%time.Second == 0 {
		s.show(s.progress())
	}
	return next
}

// lookAfter returns how much video lies between two looks.
func (s *search) lookAfter() time.Duration {
	if s.evidence.Segments == 0 && s.duration > 0 { // the search for a mark is what costs most, and a file does not wait
		return patience / 2
	}
	return max(lookEvery, s.evidence.Marked/8) // each verdict raises the bar for the later ones
}

// nextPlace returns where to go on in a file that has had no mark for a while; 0: here.
func (s *search) nextPlace() time.Duration {
	stride := s.duration / places
	if s.read-s.lastMark < patience || stride < 2*patience {
		return 0
	}
	here := s.position()
	next := (here/stride + 1) * stride
	switch {
	case here >= s.duration: // it was wrong
		return 0
	case next+patience > s.duration: // the last place is the end
		next = s.duration - patience
	}
	if next-here < patience {
		return 0
	}
	return next
}

// look judges the evidence if it has grown.
func (s *search) look(ctx context.Context) {
	s.lastLook = s.read
	before := s.evidence
	s.evidence = s.place.evidence()
	if s.evidence.Segments > before.Segments {
		s.lastMark = s.read
	}
	if s.evidence.Weights != before.Weights {
		s.judge()
	}
	if s.verdict.Outcome == trace.NoMatch && ctx.Err() == nil {
		s.widen(ctx)
	}
}

func (s *search) judge() {
	if math.Exp2(-float64(s.evidence.Segments)) < trace.Threshold { // fewer segments name nobody, and so give chance no try
		s.looks++
	}
	var codes []watermark.CodeKey
	for i, key := range s.keys {
		if i == 0 || s.triesFormer {
			codes = append(codes, key.Codes)
		}
	}
	s.verdict = trace.Judge(s.evidence, codes, s.candidates.all, max(s.looks, 1))
}

// widen judges again with what a fresh capture does not need: the former keys, and then the removed subscribers.
func (s *search) widen(ctx context.Context) {
	if !s.triesFormer && len(s.keys) > 1 {
		s.triesFormer = true
		s.judge()
	}
	if s.verdict.Outcome != trace.Named {
		s.addRemoved(ctx)
	}
}

// addRemoved judges again with the subscribers whom only snapshots have, once.
func (s *search) addRemoved(ctx context.Context) {
	if s.triedRemoved {
		return
	}
	s.triedRemoved = true
	s.show("It looks for removed subscribers in the snapshots.")
	ctx, cancel := context.WithTimeoutCause(ctx, snapshotsTime, errors.New("a trace reads snapshots for a minute"))
	defer cancel()
	if err := s.o.Removed(ctx, func(v watermark.Viewer) { s.candidates.removed[v] = true }); err != nil {
		gap := fmt.Sprintf("Some removed subscribers were not compared (%v). Restore those whom you suspect from a snapshot, and trace again.", err)
		s.candidates.gaps = append(s.candidates.gaps, gap)
	}
	if len(s.candidates.removed) > 0 {
		s.judge()
	}
}

func (s *search) show(text string) {
	s.job.update(func(t *api.Trace) {
		s.count(t)
		t.Text = text
	})
}

// count gives a trace the figures of the search.
func (s *search) count(t *api.Trace) {
	t.Duration = api.Seconds(s.duration)
	t.Read = api.Seconds(s.read)
	t.Segments = s.evidence.Segments
	t.Candidates = s.candidates.accounts(s.verdict.Candidates)
	t.More = api.Seconds(s.verdict.More)
}
