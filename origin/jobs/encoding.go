package jobs

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/encoder/transcode"
	"weir/internal/protocol/api"
)

const (
	leaseTime   = 15 * time.Second // within which a machine must report, or lose its piece
	maxFailures = 3                // of one piece, after which its job fails if no other machine can try
	thisMachine = "origin"
)

// An encoding is a job's pieces while they are encoded. Queue.mu guards what changes.
type encoding struct {
	ctx     context.Context // done when no piece is wanted any more
	id      string          // of the job
	film    string
	source  transcode.Source
	plan    *transcode.Plan
	notes   []string
	result  chan error     // gets nil after the last piece, or the first error
	writing sync.WaitGroup // those who write into the job's directory

	pieces  []piece
	left    int             // pieces that are not done
	shunned map[string]bool // machines that have failed at one of them
	began   time.Time       // when the first piece was taken
	before  float64         // the progress then
}

// A piece waits, has a lease, or is done.
type piece struct {
	done     bool
	lease    *lease
	failures int
}

// A lease is a machine's claim to a piece.
type lease struct {
	id        string
	encoding  *encoding
	n         int
	machine   string
	publisher string    // "": this machine
	expires   time.Time // zero: never
	progress  float64
	uploading bool
}

func newEncoding(ctx context.Context, r *record, source string, plan *transcode.Plan, done func(n int) bool) *encoding {
	e := &encoding{ctx: ctx, id: r.ID, film: r.Film, source: transcode.Source{Name: r.File, Path: source}, plan: plan, notes: plan.Warnings,
		result: make(chan error, 1), pieces: make([]piece, len(plan.Pieces)), shunned: map[string]bool{}}
	for n := range e.pieces {
		e.pieces[n].done = done(n)
		if !e.pieces[n].done {
			e.left++
		}
	}
	e.before = e.progress()
	return e
}

func (p piece) waits() bool { return !p.done && p.lease == nil }

func (e *encoding) hasWaiting() bool { return slices.ContainsFunc(e.pieces, piece.waits) }

// progress returns the share of the work that is done.
func (e *encoding) progress() float64 {
	var done, all float64
	for n, p := range e.pieces {
		weight := e.plan.Pieces[n].Weight
		all += weight
		if p.done {
			done += weight
		} else if p.lease != nil {
			done += weight * p.lease.progress
		}
	}
	if all <= 0 {
		return 0
	}
	return done / all
}

// describe adds to s how the encoding stands.
func (e *encoding) describe(s *api.Job) {
	s.Progress, s.Duration, s.Notes = e.progress(), api.Seconds(e.plan.Duration), e.notes
	s.Pieces, s.PiecesDone = len(e.pieces), len(e.pieces)-e.left
	for _, p := range e.pieces {
		if p.lease != nil && !slices.Contains(s.Machines, p.lease.machine) {
			s.Machines = append(s.Machines, p.lease.machine)
		}
	}
	slices.Sort(s.Machines)
	if gained, took := s.Progress-e.before, time.Since(e.began).Seconds(); gained > 0 && took > 0 && !e.began.IsZero() {
		s.Speed = math.Round(100*gained*e.plan.Duration.Seconds()/took) / 100
		s.Left = api.Seconds(time.Duration(min(math.Ceil((1-s.Progress)*took/gained), 1e8)) * time.Second)
	}
}

// finish ends the encoding, unless it has ended.
func (e *encoding) finish(err error) {
	select {
	case e.result <- err:
	default:
	}
}

func (q *Queue) pieceDir(id string, n int) string {
	return filepath.Join(q.dir(id), "piece-"+strconv.Itoa(n))
}

// workers hands the pieces of a queue's jobs to this machine and to others. Queue.mu guards it.
type workers struct {
	q        *Queue
	encoding []*encoding // oldest first
	leases   map[string]*lease
	machines map[string]time.Time // others that have requested a piece or reported within leaseTime, and when
	slots    chan struct{}        // holds one for each piece that this machine encodes, also for other origins
}

// take returns a lease of the first piece that a machine may have; nil: there is none. An origin that encodes keeps the
// pieces that read the whole file, and those that have failed elsewhere. The caller holds Queue.mu.
func (w *workers) take(machine, publisher string) *lease {
	remote := publisher != ""
	if remote {
		w.machines[machine] = time.Now()
	}
	for _, e := range w.encoding {
		if remote && e.shunned[machine] && w.othersCanTry(e) || len(e.result) > 0 {
			continue
		}
		for n := range e.pieces {
			p := &e.pieces[n]
			if !p.waits() || remote && w.q.o.Workers > 0 && (e.plan.Pieces[n].Whole || p.failures > 0) {
				continue
			}
			p.lease = &lease{id: rand.Text(), encoding: e, n: n, machine: machine, publisher: publisher}
			if remote {
				p.lease.expires = time.Now().Add(leaseTime)
				w.leases[p.lease.id] = p.lease
			}
			if e.began.IsZero() {
				e.began = time.Now()
			}
			if !e.hasWaiting() {
				w.q.wake() // the next job may start
			}
			return p.lease
		}
	}
	return nil
}

// othersCanTry reports whether a machine is there that has not failed at e. The caller holds Queue.mu.
func (w *workers) othersCanTry(e *encoding) bool {
	for machine := range w.machines {
		if !e.shunned[machine] {
			return true
		}
	}
	return w.q.o.Workers > 0
}

// release ends a lease. Its piece is done, or waits again. The caller holds Queue.mu.
func (w *workers) release(l *lease, done bool) {
	e := l.encoding
	delete(w.leases, l.id)
	e.pieces[l.n].lease, e.pieces[l.n].done = nil, done
	if !done {
		w.q.wake()
	} else {
		e.left--
		if e.left == 0 {
			e.finish(nil)
		}
	}
}

// encodeHere encodes one piece after the other until ctx is done.
func (w *workers) encodeHere(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case w.slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		w.q.mu.Lock()
		l := w.take(thisMachine, "")
		if l != nil {
			l.encoding.writing.Add(1)
		}
		changed := w.q.changed
		w.q.mu.Unlock()
		if l != nil {
			w.encodePiece(l)
		}
		<-w.slots
		if l != nil {
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

func (w *workers) encodePiece(l *lease) {
	e, dir := l.encoding, w.q.pieceDir(l.encoding.id, l.n)
	defer e.writing.Done()
	o := transcode.Options{Room: w.q.o.Room.check, Progress: func(done float64) {
		w.q.mu.Lock()
		defer w.q.mu.Unlock()
		l.progress = done
	}}
	err := twice(e.ctx, func() error {
		if err := os.RemoveAll(dir); err != nil { // what a crash has left
			return fmt.Errorf("%s: encode: %w", e.source.Name, err)
		}
		return w.q.o.Transcoder.EncodePiece(e.ctx, e.plan, l.n, e.source, dir, o)
	})
	w.encoded(l, pieceHere, err)
}

// encoded counts a piece that is in the job's directory, or ends the encoding with why it is not.
func (w *workers) encoded(l *lease, where string, err error) {
	e := l.encoding
	if err == nil {
		w.q.metrics.pieces.WithLabelValues(where).Inc()
		w.q.o.Log.Debug("piece of a video is encoded", "film", e.film, "piece", l.n, "machine", l.machine)
	}
	w.q.mu.Lock()
	defer w.q.mu.Unlock()
	if err != nil {
		e.finish(err) // the lease stays, so that no worker takes the piece
	} else {
		w.release(l, true)
	}
}

// failedElsewhere takes back a piece that another machine could not encode. Its FFmpeg may lack something, so its
// word ends a job only if no other machine can try.
func (w *workers) failedElsewhere(l *lease, err error) {
	e := l.encoding
	w.q.metrics.pieces.WithLabelValues(pieceFailed).Inc()
	w.q.o.Log.Warn("another machine cannot encode a piece of a video", "film", e.film, "piece", l.n, "machine", l.machine, "error", err)
	w.q.mu.Lock()
	defer w.q.mu.Unlock()
	if w.leases[l.id] != l {
		return
	}
	e.pieces[l.n].failures++
	e.shunned[l.machine] = true
	if !w.othersCanTry(e) && (e.pieces[l.n].failures >= maxFailures || isBadFile(err)) {
		e.finish(fmt.Errorf("%w (on %s)", err, l.machine))
	}
	w.release(l, false)
}

// expireLeases takes back the pieces of machines that have fallen silent.
func (w *workers) expireLeases(now time.Time) {
	var expired []*lease
	w.q.mu.Lock()
	maps.DeleteFunc(w.machines, func(_ string, heard time.Time) bool { return now.Sub(heard) > leaseTime })
	for _, l := range w.leases {
		if now.After(l.expires) {
			expired = append(expired, l)
			w.release(l, false)
		}
	}
	w.q.mu.Unlock()
	for _, l := range expired {
		w.q.metrics.pieces.WithLabelValues(pieceExpired).Inc()
		w.q.o.Log.Warn("a machine no longer reports: its piece of a video is encoded again", "film", l.encoding.film, "piece", l.n, "machine", l.machine)
	}
}
