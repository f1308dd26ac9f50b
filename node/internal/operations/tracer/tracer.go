// Package tracer runs the traces of an origin: FFmpeg decodes a capture or a restream, and package trace says whose
// watermark it has.
//
// It promises that few traces run at once, that each is bounded in time and memory and stores nothing of its capture, and
// that it asks only for those pieces of a file that it reads.
package tracer

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/ffmpeg"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
)

const (
	maxRunning = 2
	maxKept    = 50
	nextWish   = time.Second // how long the response to a piece waits for the next wish
)

// Options configures a [Tracer].
type Options struct {
	// Keys returns the generations of the service's key, the newest first; none: no channel has ever been marked.
	Keys        func(context.Context) ([]watermark.Key, error)
	Subscribers Subscribers
	// Removed calls take with the removed subscribers whom snapshots have, also more than once. Its error says which
	// snapshots it has not read.
	Removed func(ctx context.Context, take func(watermark.Viewer)) error

	Program string // FFmpeg
	Sandbox ffmpeg.Sandbox
	Limits  func() *ffmpeg.Limits // nil: there are none

	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Subscribers are those who exist.
type Subscribers interface {
	Viewers(context.Context) (iter.Seq[watermark.Viewer], error)
	NameOf(watermark.Viewer) (name string, exists bool)
}

// A Tracer has the traces of one origin.
type Tracer struct {
	o       Options
	metrics metrics
	workers sync.WaitGroup

	mu     sync.Mutex // guards what follows
	jobs   []*job     // the newest first
	closed bool
}

// New returns a Tracer without traces.
func New(o Options) *Tracer { return &Tracer{o: o, metrics: newMetrics(o.Registerer)} }

var (
	errCancelled = errors.New("it was cancelled")
	errClosed    = errors.New("the origin has stopped")
)

// Start starts a trace for an operator. It outlives ctx.
func (t *Tracer) Start(ctx context.Context, r api.TraceRequest, by string) (api.Trace, error) {
	src, err := sourceOf(&r)
	if err != nil {
		return api.Trace{}, err
	}
	keys, err := t.o.Keys(ctx)
	if err != nil {
		return api.Trace{}, err
	}
	if len(keys) == 0 {
		return api.Trace{}, api.Errorf(http.StatusConflict, "no_watermarks",
			"no channel of this service has ever been marked, so no capture has a watermark: mark the channel, and capture the restream after that")
	}
	all, err := newCandidates(ctx, t.o.Subscribers, &r)
	if err != nil {
		return api.Trace{}, err
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	j := &job{capture: src.capture, cancel: cancel, ended: make(chan struct{}), shown: api.Trace{
		ID: strings.ToLower(rand.Text()[:10]), Source: src.name, State: api.TraceRunning, Text: "It opens the video.", By: by,
		Started: time.Now().UTC(), Limit: api.Seconds(src.limit), Suspects: []api.TraceSuspect{}}}
	if err := t.admit(j); err != nil {
		cancel(err)
		return api.Trace{}, err
	}
	go t.work(ctx, newSearch(&t.o, j, src, keys, all))
	return j.describe(), nil
}

// admit lists a job, and counts its worker.
func (t *Tracer) admit(j *job) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return api.Errorf(http.StatusServiceUnavailable, "closing", "the origin is stopping")
	}
	if running := slices.DeleteFunc(slices.Clone(t.jobs), (*job).hasEnded); len(running) >= maxRunning {
		return api.Errorf(http.StatusConflict, "busy", "%d traces run already: wait until one has ended, or cancel one under Piracy in the page", maxRunning)
	}
	for i, old := range slices.Backward(t.jobs) {
		if len(t.jobs) == maxKept && old.hasEnded() {
			t.jobs = slices.Delete(t.jobs, i, i+1)
			break
		}
	}
	t.jobs = slices.Insert(t.jobs, 0, j)
	t.workers.Add(1)
	t.metrics.running.Inc()
	return nil
}

func (t *Tracer) work(ctx context.Context, s *search) {
	defer t.workers.Done()
	defer s.job.end()
	s.run(ctx)
	ended := s.job.describe()
	t.metrics.running.Dec()
	t.metrics.ended.WithLabelValues(string(ended.State)).Inc()
	t.o.Log.Info("a trace has ended", "id", ended.ID, "state", ended.State, "segments", ended.Segments, "took", ended.Ended.Sub(ended.Started))
}

func (t *Tracer) all() []*job {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.jobs)
}

func (t *Tracer) find(id string) (*job, error) {
	for _, j := range t.all() {
		if j.describe().ID == id {
			return j, nil
		}
	}
	return nil, api.Errorf(http.StatusNotFound, "no_such_trace", "this origin has no trace %.40q: a trace is known only where it was started, until that origin stops", id)
}

// List returns all traces, without their suspects' segments.
func (t *Tracer) List() api.Traces {
	out := api.Traces{Traces: []api.Trace{}}
	for _, j := range t.all() {
		one := j.describe()
		one.Suspects = slices.Clone(one.Suspects)
		for i := range one.Suspects {
			one.Suspects[i].Segments = []api.TraceSegment{}
		}
		out.Traces = append(out.Traces, one)
	}
	return out
}

// Get returns one.
func (t *Tracer) Get(id string) (api.Trace, error) {
	j, err := t.find(id)
	if err != nil {
		return api.Trace{}, err
	}
	return j.describe(), nil
}

// Receive takes a piece of a trace's file, and waits a moment for the next wish.
func (t *Tracer) Receive(ctx context.Context, id string, offset int64, piece []byte) (api.Trace, error) {
	j, err := t.find(id)
	if err != nil {
		return api.Trace{}, err
	}
	if j.capture == nil {
		return api.Trace{}, api.BadRequest("this trace reads a URL, and takes no file")
	}
	if err := j.capture.put(offset, piece); err != nil {
		return api.Trace{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, nextWish)
	defer cancel()
	j.capture.awaitWish(ctx)
	return j.describe(), nil
}

// Cancel ends a trace, and returns it with what it has found.
func (t *Tracer) Cancel(ctx context.Context, id string) (api.Trace, error) {
	j, err := t.find(id)
	if err != nil {
		return api.Trace{}, err
	}
	j.cancel(errCancelled)
	select {
	case <-j.ended:
	case <-ctx.Done():
	}
	return j.describe(), nil
}

// Close ends all traces.
func (t *Tracer) Close(context.Context) error {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	for _, j := range t.all() {
		j.cancel(errClosed)
	}
	t.workers.Wait()
	return nil
}

// A job is what the API has of one trace.
type job struct {
	capture *capture // nil: it reads a URL
	cancel  context.CancelCauseFunc
	ended   chan struct{}

	mu    sync.Mutex
	shown api.Trace // its lists are replaced, and never changed
}

func (j *job) hasEnded() bool { return j.describe().State != api.TraceRunning }

func (j *job) end() {
	j.cancel(nil)
	if j.capture != nil {
		j.capture.close()
	}
	close(j.ended)
}

func (j *job) update(change func(*api.Trace)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change(&j.shown)
}

func (j *job) describe() api.Trace {
	j.mu.Lock()
	out := j.shown
	j.mu.Unlock()
	if j.capture != nil {
		out.Wanted, out.Received = j.capture.status()
	}
	if out.State != api.TraceRunning {
		out.Wanted = nil
	}
	return out
}
