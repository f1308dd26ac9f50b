package jobs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/relay"
	"weir/encoder/transcode"
	"weir/internal/base/backoff"
)

const (
	pollEvery        = time.Second      // an origin that has no piece
	retryAfter       = 5 * time.Second  // one that is away or refuses, and any after a piece has failed
	retryUnsupported = 10 * time.Minute // one that knows no pieces, and counts each request as a refused upload
	reportEvery      = time.Second
	responseTimeout  = 10 * time.Second
	maxOffer         = 16 << 20
	workPrefix       = "weir-pieces-"
)

// A Worker encodes pieces of the titles of origins on another machine.
type Worker struct {
	Origins []*url.URL // their ingest listeners
	// Fleet returns the origins of its fleet that have jobs, by the hosts under which Client reaches them. It may be nil.
	Fleet func() []string
	// Beside is the queue of the origin on this machine, whose pieces count in the place of Pieces; nil: there is none.
	Beside     *Queue
	Key        string // a publisher key
	Machine    string // what the origins call this one
	Pieces     int    // at once
	Room       Room   // in whose Dir it works
	Transcoder Transcoder
	Client     *http.Client
	Log        *slog.Logger
}

// Run requests pieces and encodes them until ctx is done. It then returns those that it has.
func (w *Worker) Run(ctx context.Context) error {
	w.sweep()
	var running sync.WaitGroup
	slots := make(chan struct{}, w.Pieces) // holds one for each piece
	if w.Beside != nil {
		slots = w.Beside.workers.slots
	}
	for _, origin := range w.Origins {
		running.Go(func() { w.serve(ctx, origin, func() bool { return true }, slots, &running) })
	}
	for serving := new(sync.Map); w.Fleet != nil && backoff.Sleep(ctx, pollEvery); {
		for _, host := range w.Fleet() {
			if _, known := serving.LoadOrStore(host, true); !known {
				running.Go(func() {
					defer serving.Delete(host)
					w.serve(ctx, &url.URL{Scheme: "http", Host: host, Path: "/"}, func() bool { return slices.Contains(w.Fleet(), host) }, slots, &running)
				})
			}
		}
	}
	running.Wait()
	return nil
}

// serve takes pieces of one origin whenever there is a free slot, while that is busy.
func (w *Worker) serve(ctx context.Context, origin *url.URL, busy func() bool, slots chan struct{}, running *sync.WaitGroup) {
	log := w.Log.With("origin", origin.Host)
	for last := -1; busy(); {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		o, err := w.apply(ctx, origin)
		if o != nil {
			running.Go(func() {
				if err := w.work(ctx, origin, o); err != nil {
					log.Warn("piece of a video cannot be encoded", "film", o.Film, "piece", o.Piece, "error", err)
					backoff.Sleep(ctx, retryAfter) // lest a broken machine take all pieces
				}
				<-slots
			})
		} else {
			<-slots
		}
		wait, status := pollEvery, http.StatusOK
		if r, ok := errors.AsType[*refusal](err); ok {
			wait, status = retryAfter, r.status
			if r.knowsNoPieces() {
				wait = retryUnsupported
			}
		} else if err != nil {
			wait, status = retryAfter, 0
		}
		switch {
		case ctx.Err() != nil:
			return
		case status == last:
		case err == nil:
			log.Info("encoding videos for the origin")
		default:
			log.Info("encoding no videos for the origin", "error", err, "retry_in", wait)
		}
		last = status
		if o == nil {
			backoff.Sleep(ctx, wait)
		}
	}
}

// apply requests a piece; nil: there is none.
func (w *Worker) apply(ctx context.Context, origin *url.URL) (*offer, error) {
	text, err := w.post(ctx, origin.JoinPath(piecesPath), application{w.Machine})
	if err != nil || len(text) == 0 {
		return nil, err
	}
	var o offer
	if err := json.Unmarshal(text, &o); err != nil {
		return nil, fmt.Errorf("the origin's offer: %w", err)
	}
	if o.Plan == nil || o.Piece < 0 || o.Piece >= len(o.Plan.Pieces) || !pieceFile.MatchString(strings.ToLower(o.Lease)) {
		return nil, errors.New("the origin's offer names no piece")
	}
	o.Film, o.File = printable(o.Film, maxName), printable(o.File, 255)
	return &o, nil
}

// work encodes a piece and delivers it, or reports to the origin why not. A piece that is no longer wanted is no error.
func (w *Worker) work(stopping context.Context, origin *url.URL, o *offer) error {
	lease, began := origin.JoinPath(piecesPath, o.Lease), time.Now()
	ctx, cancel := context.WithCancelCause(stopping)
	var progress atomic.Uint64 // the bits of a float64
	var reporting sync.WaitGroup
	reporting.Go(func() { cancel(w.keepLease(ctx, lease, &progress)) })
	err := w.encode(ctx, lease, o, func(done float64) { progress.Store(math.Float64bits(done)) })
	lost := ctx.Err() != nil || isGone(err)
	cancel(nil)
	reporting.Wait()

	last := report{Returned: true}
	switch {
	case err == nil:
		w.Log.Info("piece of a video is encoded", "film", o.Film, "piece", o.Piece, "took", time.Since(began).Round(time.Millisecond))
		return nil
	case lost:
		w.Log.Debug("piece of a video is given up", "film", o.Film, "piece", o.Piece, "error", context.Cause(ctx))
		err = nil
	default:
		last = report{Error: printable(err.Error(), 1000), BadFile: isBadFile(err)}
	}
	ctx, done := context.WithTimeout(context.WithoutCancel(stopping), 2*time.Second)
	defer done()
	_, _ = w.post(ctx, lease, last) // else the lease expires, or has
	return err
}

// keepLease reports the progress until ctx is done or the lease is lost, and returns which.
func (w *Worker) keepLease(ctx context.Context, lease *url.URL, progress *atomic.Uint64) error {
	for renewed := time.Now(); ; {
		if !backoff.Sleep(ctx, reportEvery) {
			return context.Cause(ctx)
		}
		_, err := w.post(ctx, lease, report{Progress: math.Float64frombits(progress.Load())})
		switch {
		case err == nil:
			renewed = time.Now()
		case isGone(err), time.Since(renewed) > leaseTime:
			return err
		}
	}
}

// encode encodes a piece in a directory of its own, and uploads it.
func (w *Worker) encode(ctx context.Context, lease *url.URL, o *offer, progress func(float64)) error {
	if w.Beside != nil { // an origin makes the directory with its first job
		if err := w.Room.FS.MkdirAll(w.Room.Dir); err != nil {
			return fmt.Errorf("%s: encode: %w", o.File, err)
		}
	}
	work, err := os.MkdirTemp(w.Room.Dir, workPrefix)
	if err != nil {
		return fmt.Errorf("%s: encode: %w (TMPDIR names the directory)", o.File, err)
	}
	unlock, err := w.Room.FS.Lock(filepath.Join(work, "lock"))
	if err != nil {
		return errors.Join(fmt.Errorf("%s: encode: %w", o.File, err), os.RemoveAll(work))
	}
	defer w.removeWork(work, unlock)
	src := transcode.Source{Name: o.File, Remote: relay.File{URL: lease.JoinPath("source").String(), Header: http.Header{"Authorization": {"Bearer " + w.Key}}, Client: w.Client}}
	dir := filepath.Join(work, "piece-"+strconv.Itoa(o.Piece))
	if err := w.Transcoder.EncodePiece(ctx, o.Plan, o.Piece, src, dir, transcode.Options{Room: w.Room.check, Progress: progress}); err != nil {
		return err
	}
	if err := w.deliver(ctx, lease, dir); err != nil {
		return fmt.Errorf("%s: deliver %s: %w", o.File, o.Plan.Pieces[o.Piece].Name, err)
	}
	return nil
}

func (w *Worker) removeWork(dir string, unlock func() error) {
	if err := errors.Join(os.RemoveAll(dir), unlock()); err != nil {
		w.Log.Warn("work on a video cannot be removed: it is tried again after a restart", "error", err)
	}
}

// sweep removes the directories of workers that were killed. Those of others on this machine are locked.
func (w *Worker) sweep() {
	entries, _ := os.ReadDir(w.Room.Dir) // a directory that cannot be used fails the first piece
	for _, e := range entries {
		dir := filepath.Join(w.Room.Dir, e.Name())
		if !e.IsDir() || !strings.HasPrefix(e.Name(), workPrefix) {
			continue
		}
		if info, err := os.Lstat(filepath.Join(dir, "lock")); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if unlock, err := w.Room.FS.Lock(filepath.Join(dir, "lock")); err == nil {
			w.removeWork(dir, unlock)
		}
	}
}

// deliver uploads the files of a piece. The origin bounds how long that may stall, and the lease how long the
// origin may be silent.
func (w *Worker) deliver(ctx context.Context, lease *url.URL, dir string) error {
	files, err := NewSource(dir)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := files.Send(sum, 0); err != nil {
		return err
	}
	body, to := io.Pipe()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer body.Close()
	sending.Go(func() { to.CloseWithError(files.Send(to, 0)) })
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, lease.JoinPath("result").String(), body)
	if err != nil {
		return err
	}
	req.ContentLength = files.Size
	req.Header.Set("Content-Type", "application/x-tar")
	req.Header.Set("Content-Digest", contentDigest(sum.Sum(nil)))
	_, err = w.send(req)
	return err
}

func (w *Worker) post(ctx context.Context, to *url.URL, message any) ([]byte, error) {
	text, err := json.Marshal(message)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	return w.send(req)
}

// send returns the body of a successful response.
func (w *Worker) send(req *http.Request) ([]byte, error) {
	req.Header.Set("Authorization", "Bearer "+w.Key)
	resp, err := w.Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxOffer))
	if resp.StatusCode/100 != 2 {
		return nil, &refusal{resp.StatusCode, strings.TrimSpace(printable(string(text), 500))}
	}
	return text, err
}

// A refusal is an origin's response with an error.
type refusal struct {
	status int
	text   string
}

// Error implements error.
func (r *refusal) Error() string { return fmt.Sprintf("the origin answers %d: %s", r.status, r.text) }

// knowsNoPieces reports whether the response is that of a proxy that passes on only /ingest/.
// An origin's own refusal starts with its reason.
func (r *refusal) knowsNoPieces() bool {
	return r.status == http.StatusNotFound || r.status == http.StatusForbidden && !strings.HasPrefix(r.text, reasonNotAllowed+":")
}

func isGone(err error) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.status == http.StatusGone
}
