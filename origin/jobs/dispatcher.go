package jobs

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"weir/encoder/transcode"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// piecesPath is where an ingest listener hands out pieces. Each request has a publisher key as Bearer token.
//
//	POST PiecesPath             an application; the answer is an offer, or 204
//	POST PiecesPath/ID          a report, which renews the lease or ends it
//	GET  PiecesPath/ID/source   the film's source, by ranges
//	PUT  PiecesPath/ID/result   the piece's files as a tar archive, with Content-Digest
//
// A lease that has ended gets 410.
const piecesPath = "/films/v1/pieces"

const maxMessage = 16 << 10

// An application requests a piece.
type application struct {
	Machine string `json:"machine"`
}

// An offer is a piece with all that is needed to encode it.
type offer struct {
	Lease string          `json:"lease"`
	Film  string          `json:"film"`
	File  string          `json:"file"`
	Piece int             `json:"piece"`
	Plan  *transcode.Plan `json:"plan"`
}

// A report says how a piece stands.
type report struct {
	Progress float64 `json:"progress"`
	Returned bool    `json:"returned,omitempty"` // the machine is stopping
	Error    string  `json:"error,omitempty"`
	BadFile  bool    `json:"bad_file,omitempty"`
}

// reasonNotAllowed is why a publisher gets no pieces.
const reasonNotAllowed = "films_not_allowed"

var errLeaseEnded = api.Errorf(http.StatusGone, "lease_ended", "the piece is no longer this machine's: its lease has expired, or its job has ended")

// A Dispatcher hands the pieces of a queue to other machines.
type Dispatcher struct {
	Queue *Queue
	// Publisher returns the publisher that has a secret, and whether it may see titles. "": none has.
	Publisher func(secret string) (name string, allowed bool)
}

// Handles reports whether a request to the ingest listener is for a Dispatcher.
func (*Dispatcher) Handles(req *web.Request) bool {
	return req.Path == piecesPath || strings.HasPrefix(req.Path, piecesPath+"/")
}

// Admit returns the publisher of a request, if they may see titles. It does not read the body.
func (d *Dispatcher) Admit(req *web.Request) (publisher string, err error) {
	scheme, secret, _ := strings.Cut(req.Header.Get("Authorization"), " ")
	name, allowed := d.Publisher(strings.TrimSpace(secret))
	switch {
	case name == "" || !strings.EqualFold(scheme, "Bearer"):
		return "", api.Errorf(http.StatusForbidden, reasonNotAllowed, "videos are only for publishers of ingest.keys_file that vod.encoders names")
	case !allowed:
		return "", api.Errorf(http.StatusForbidden, reasonNotAllowed, "publisher %s may not see videos: vod.encoders does not name it", name)
	}
	return name, nil
}

// Serve implements [web.Handler].
func (d *Dispatcher) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	publisher, err := d.Admit(req)
	if err != nil {
		return nil, err
	}
	if req.Path == piecesPath && req.Method == http.MethodPost {
		return d.offer(req, publisher)
	}
	id, what, _ := strings.Cut(strings.TrimPrefix(req.Path, piecesPath+"/"), "/")
	q := d.Queue
	q.mu.Lock()
	l := q.workers.leases[id]
	q.mu.Unlock()
	if l == nil || l.publisher != publisher {
		return nil, errLeaseEnded
	}
	switch req.Method + " " + what {
	case "GET source":
		return d.source(req, l)
	case "POST ":
		err = d.report(req, l)
	case "PUT result":
		err = d.result(req, l)
	default:
		err = api.Errorf(http.StatusNotFound, "no_such_path", "there is no such request about a piece")
	}
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusNoContent, nil), nil
}

func readMessage(req *web.Request, v any) error {
	if req.Body == nil {
		return api.BadRequest("the request has no body")
	}
	if err := json.NewDecoder(io.LimitReader(req.Body, maxMessage)).Decode(v); err != nil {
		return api.BadRequest("body: %w", err)
	}
	return nil
}

func (d *Dispatcher) offer(req *web.Request, publisher string) (*web.Response, error) {
	var a application
	if err := readMessage(req, &a); err != nil {
		return nil, err
	}
	q := d.Queue
	q.mu.Lock()
	l := q.workers.take(publisher+"@"+printable(a.Machine, 64), publisher)
	q.mu.Unlock()
	if l == nil {
		return web.NewResponse(http.StatusNoContent, nil), nil
	}
	e := l.encoding
	text, err := json.Marshal(offer{Lease: l.id, Film: e.film, File: e.source.Name, Piece: l.n, Plan: e.plan})
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// while calls f under Queue.mu if a lease still holds.
func (w *workers) while(l *lease, f func()) error {
	w.q.mu.Lock()
	defer w.q.mu.Unlock()
	if w.leases[l.id] != l {
		return errLeaseEnded
	}
	f()
	return nil
}

func (d *Dispatcher) report(req *web.Request, l *lease) error {
	var r report
	if err := readMessage(req, &r); err != nil {
		return err
	}
	q := d.Queue
	switch {
	case r.Returned:
		return q.workers.while(l, func() { q.workers.release(l, false) })
	case r.Error != "":
		q.workers.failedElsewhere(l, reported{printable(r.Error, 1000), r.BadFile})
		return nil
	}
	return q.workers.while(l, func() {
		l.progress, l.expires = min(max(r.Progress, 0), 1), time.Now().Add(leaseTime)
		q.workers.machines[l.machine] = time.Now()
	})
}

// reported is an error of another machine.
type reported struct {
	text    string
	badFile bool
}

// Error implements error.
func (r reported) Error() string { return r.text }

// Is is for [errors.Is].
func (r reported) Is(target error) bool { return r.badFile && target == transcode.ErrBadFile }

func (d *Dispatcher) source(req *web.Request, l *lease) (*web.Response, error) {
	ranges, ok := web.ParseRange(req.Header.Get("Range"))
	if !req.Header.Has("Range") {
		ranges, ok = []web.Range{{First: 0, Last: -1}}, true
	}
	if !ok || len(ranges) != 1 || ranges[0].First < 0 {
		return nil, api.BadRequest("Range: must be one range, with its first byte")
	}
	f, err := os.Open(l.encoding.source.Path)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	first, last := ranges[0].First, info.Size()-1
	if ranges[0].Last >= 0 {
		last = min(last, ranges[0].Last)
	}
	if first > last {
		_ = f.Close()
		return web.NewResponse(http.StatusRequestedRangeNotSatisfiable, nil, "Content-Range", fmt.Sprint("bytes */", info.Size())), nil
	}
	body := &sourceBody{f, first, last - first + 1, func() error { return d.Queue.workers.while(l, func() {}) }}
	resp := web.NewResponse(http.StatusOK, body, "Content-Type", "application/octet-stream", "Cache-Control", "no-store", "Accept-Ranges", "bytes")
	if req.Header.Has("Range") {
		resp.Status = http.StatusPartialContent
		resp.Header.Set("Content-Range", web.ContentRange(first, last, info.Size()))
	}
	return resp, nil
}

// A sourceBody is a range of a source, as a [web.Drainer] that can only be drained. It ends with its lease.
type sourceBody struct {
	file      *os.File
	offset, n int64
	leased    func() error
}

// Drain implements [web.Drainer].
func (b *sourceBody) Drain(ctx context.Context, w io.Writer) (sent int64, err error) {
	from := io.NewSectionReader(b.file, b.offset, b.n)
	for sent < b.n && err == nil {
		if err = errors.Join(ctx.Err(), b.leased()); err == nil {
			var n int64
			n, err = io.CopyN(w, from, min(b.n-sent, 1<<20))
			sent += n
		}
	}
	return sent, err
}

// Len implements [web.Body].
func (b *sourceBody) Len() int64 { return b.n }

// View implements [web.Body].
func (*sourceBody) View(int64) ([]byte, web.State) { return nil, web.Aborted }

// File implements [web.Body].
func (*sourceBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [web.Body].
func (*sourceBody) Watch(_ int64, wake func()) (stop func()) { wake(); return func() {} }

// Close implements [web.Body].
func (b *sourceBody) Close() { _ = b.file.Close() }

// result takes in a piece. It counts only when all of it is checked and durable.
func (d *Dispatcher) result(req *web.Request, l *lease) error {
	q, e := d.Queue, l.encoding
	var second bool
	if err := q.workers.while(l, func() { second, l.uploading = l.uploading, true }); err != nil {
		return err
	}
	if second {
		return api.Errorf(http.StatusConflict, "upload_busy", "a lease has one upload")
	}
	incoming := q.dir("incoming." + l.id) // beside the job's directory, which may go meanwhile
	defer q.remove(incoming)
	err := d.unpack(req, incoming)
	if err == nil {
		if err = q.o.Transcoder.CheckPiece(e.plan, l.n, incoming); err != nil {
			err = api.BadRequest("%v", err) // no fault of the title's file, whatever it says
		}
	}
	if err != nil {
		err = fmt.Errorf("%s: receive %s: %w", e.source.Name, e.plan.Pieces[l.n].Name, err)
		if isDiskFull(err) {
			_ = q.workers.while(l, func() { e.finish(err) })
		} else {
			q.workers.failedElsewhere(l, err)
		}
		return err
	}
	// From here on the lease cannot expire, and the job's directory stays.
	if err := q.workers.while(l, func() { delete(q.workers.leases, l.id); e.writing.Add(1) }); err != nil {
		return err
	}
	defer e.writing.Done()
	dir := q.pieceDir(e.id, l.n)
	if err = os.RemoveAll(dir); err == nil {
		err = q.o.Room.FS.Rename(incoming, dir)
	}
	if err == nil {
		err = q.o.Room.FS.SyncDir(q.dir(e.id))
	}
	if err != nil {
		err = fmt.Errorf("%s: receive %s: %w", e.source.Name, e.plan.Pieces[l.n].Name, err)
	}
	q.workers.encoded(l, pieceElsewhere, err)
	return err
}

var pieceFile = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,99}$`)

// contentDigest returns the value of a Content-Digest field (RFC 9530 section 2).
func contentDigest(sum []byte) string {
	return "sha-256=:" + base64.StdEncoding.EncodeToString(sum) + ":"
}

// unpack writes the files of an uploaded piece into a new directory.
func (d *Dispatcher) unpack(req *web.Request, dir string) error {
	if req.Body == nil {
		return api.BadRequest("the request has no body")
	}
	if err := d.Queue.o.Room.FS.MkdirAll(dir); err != nil {
		return err
	}
	sum, limit := sha256.New(), d.Queue.o.Settings().MaxSize
	body := io.TeeReader(io.LimitReader(req.Body, limit), sum)
	for r, files := tar.NewReader(body), 0; ; files++ {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		switch {
		case err != nil:
			return api.BadRequest("tar archive: %w", err)
		case h.Typeflag != tar.TypeReg || !pieceFile.MatchString(h.Name):
			return api.BadRequest("%.100q is not a plain file with a plain name", h.Name)
		case files == maxFiles:
			return api.BadRequest("it has more than %d files", maxFiles)
		case h.Size > limit:
			return tooLarge(limit)
		}
		limit -= h.Size // a sparse file is larger than what is sent of it
		if err := d.Queue.o.Room.writeFile(filepath.Join(dir, h.Name), r); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, body); err != nil {
		return api.BadRequest("tar archive: %w", err)
	}
	if req.Header.Get("Content-Digest") != contentDigest(sum.Sum(nil)) {
		return api.BadRequest("its bytes do not have the SHA-256 of Content-Digest")
	}
	return d.Queue.o.Room.FS.SyncDir(dir)
}
