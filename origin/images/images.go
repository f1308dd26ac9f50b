// Package images serves the images that lists, EPGs and operators name or upload, and frames of recordings.
//
// It fetches an image when that is first requested, and then keeps it on the disk. It requests only URLs that the
// catalogue has, and serves only what decodes as JPEG or PNG. Uploads are records, so all origins and backups have them.
package images

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/internal/base/faultlog"
	"weir/internal/base/loadcache"
	"weir/internal/base/redact"
	"weir/internal/format/imagefile"
	"weir/internal/media"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	// patience is how long a request waits for a fetch. Edges take an origin for failed that is silent for 10 s.
	patience       = 5 * time.Second
	littlePatience = 100 * time.Millisecond // for a programme's image whose host is silent
	retryAfter     = 15 * time.Minute       // a failed fetch
)

// A Source says where an image is, and who has named it.
type Source struct {
	URL     string
	Foreign bool   // a list or an EPG has named it, and not the operator
	Host    string // of that list or EPG; "": it is a file

	Passing bool   // it is a programme's, and so is needed only for a while
	Frame   string // the recording whose frame stands in if URL is "" or fails, as /vod/NAME/VERSION
}

// Options configures a [Store].
type Options struct {
	// Find returns the source of a path that the catalogue has handed out.
	Find func(path string) (Source, bool)
	// Rules returns the options of the list that has named an image's URL. nil: no list has any.
	Rules func(url string) input.Rules
	// Titles serves /vod/, for the sources that have a path there.
	Titles web.Handler
	// FFmpeg returns the program that decodes frames.
	FFmpeg func() string
	// Sandbox confines it.
	Sandbox ffmpeg.Sandbox
	// Refusals learns from each fetch. nil: nobody asks for them.
	Refusals *Refusals
	// Records keeps the uploads.
	Records records.Store
	// Dir keeps what was fetched. "": only memory does.
	Dir string
	// KeepFree is how many bytes of that disk the images must leave.
	KeepFree int64

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// A Store has an origin's images.
type Store struct {
	opts    Options
	lasting *pool
	passing *pool // has the many images of programmes, so that they neither push logos out nor hold them up
	metrics *metrics
	quiet   faultlog.Log

	framing  chan struct{} // has a slot for the one FFmpeg that runs
	decoding sync.Mutex    // one image at a time: a large one takes a processor and much memory

	running context.Context
	stop    context.CancelFunc
}

// New returns a Store. It sends no request.
func New(o Options) (*Store, error) {
	if o.Find == nil || o.Records == nil {
		return nil, errors.New("images: Find and Records are required")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Refusals = cmp.Or(o.Refusals, &Refusals{})
	s := &Store{opts: o, metrics: newMetrics(o.Registerer), framing: make(chan struct{}, 1),
		lasting: newPool(o, ""), passing: newPool(o, "programmes")}
	s.running, s.stop = context.WithCancel(context.Background())
	return s, nil
}

// Close ends the fetches that are under way.
func (s *Store) Close() error {
	s.stop()
	s.lasting.results.Close()
	s.passing.results.Close()
	return nil
}

// Viewers serves the paths below [lineup.ImageDir] and the posters of recordings, and passes all else to next.
func (s *Store) Viewers(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		switch {
		case req.Method != http.MethodGet && req.Method != http.MethodHead:
		case lineup.IsImage(req.Path):
			file, err := s.Get(ctx, req.Path)
			return respond(req, file, err, "max-age=86400, stale-while-revalidate=86400, stale-if-error=604800")
		case lineup.IsStoredImage(req.Path):
			if from, ok := s.opts.Find(req.Path); ok {
				return s.servePoster(ctx, req, from, next)
			}
		}
		return next.Serve(ctx, req)
	})
}

// servePoster responds with the picture of a recording. Edges refuse a file of an encrypted title that lacks its mark.
func (s *Store) servePoster(ctx context.Context, req *web.Request, from Source, titles web.Handler) (*web.Response, error) {
	index, err := titles.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path.Dir(req.Path) + "/index.m3u8"})
	if err != nil {
		return nil, err
	}
	scheme := index.Get(media.EncryptionField)
	index.Close()
	file, err := s.imageOf(ctx, from)
	resp, err := respond(req, file, err, "max-age=60, stale-if-error=1800") // a later recording may have its name
	if err == nil && scheme != "" {
		resp.Header.Set(media.EncryptionField, scheme)
	}
	return resp, err
}

// respond returns the response for an image, or for the error of finding it.
func respond(req *web.Request, file []byte, err error, cacheControl string) (*web.Response, error) {
	if web.ReasonOf(err) == reasonAbsent { // only operators learn why, since that may describe their network
		keep := 2 * time.Second
		if errors.Is(err, errFailed) {
			keep = time.Minute
		}
		return response.ForPages(response.NotFound(reasonAbsent, "the origin does not have this image", keep)), nil
	}
	if err != nil {
		return nil, response.ErrorForPages(err)
	}
	resp := web.NewResponse(http.StatusOK, web.Bytes(file),
		"Content-Type", http.DetectContentType(file),
		"X-Content-Type-Options", "nosniff",
		"Content-Security-Policy", "sandbox; default-src 'none'",
		"Cache-Control", cacheControl,
		"ETag", `"`+path.Base(lineup.ImagePath(string(file)))+`"`,
		"Weir-Catalog", "1") // without it, edges take it for media
	return response.ForPages(web.Select(req, resp)), nil
}

const reasonAbsent = "no_such_image"

// absent returns a 404. A 5xx would have edges and alerts blame the origin for another host.
func absent(format string, args ...any) error {
	return response.Errorf(http.StatusNotFound, reasonAbsent, format, args...)
}

// Get returns the image at a path.
func (s *Store) Get(ctx context.Context, at string) ([]byte, error) {
	if !lineup.IsImage(at) {
		return nil, absent("%s is not the path of an image", response.Quote(at))
	}
	if file, err := s.uploaded(ctx, path.Base(at)); file != nil || err != nil {
		return file, err
	}
	from, ok := s.opts.Find(at)
	if !ok {
		return nil, absent("no listing names this image, or catalog.fetch_images is false")
	}
	return s.imageOf(ctx, from)
}

// imageOf returns the image of a source. Its frame stands in for one that fails or is slow.
func (s *Store) imageOf(ctx context.Context, from Source) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	frame := Source{Frame: from.Frame}
	if from.URL == "" {
		return s.kept(ctx, frame)
	}
	from.Frame = ""
	file, err := s.named(ctx, from)
	if err != nil && frame.Frame != "" {
		return s.kept(ctx, frame)
	}
	return file, err
}

// named returns the image at the URL or the path of a source.
func (s *Store) named(ctx context.Context, from Source) ([]byte, error) {
	switch {
	case from.Foreign:
	case lineup.IsImage(from.URL):
		return s.Get(ctx, from.URL)
	case lineup.IsStoredImage(from.URL):
		file, err := s.readTitle(ctx, from.URL, nil)
		if err != nil {
			return nil, absent("%w", err)
		}
		return file, nil
	}
	return s.kept(ctx, from)
}

// kept returns an image that is fetched, or a frame that is taken, only once. Programmes that name one URL share it.
func (s *Store) kept(ctx context.Context, from Source) ([]byte, error) {
	id := path.Base(lineup.ImagePath(from.URL + from.Frame))
	file, err := s.poolOf(from).folder.read(id)
	s.warnOfDisk(err)
	if file != nil {
		return file, nil
	}
	// A view has dozens of programmes, and a browser whose six connections wait for a dead host can load nothing else.
	if from.Passing && s.passing.laneOf(from.URL).isSilent() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, littlePatience)
		defer cancel()
	}
	return s.await(ctx, id, from)
}

func (s *Store) poolOf(from Source) *pool {
	if from.Passing {
		return s.passing
	}
	return s.lasting
}

// A result is what a fetch has brought.
type result struct {
	file []byte
	err  error
	from Source
	at   time.Time
}

// await returns the result of an image's fetch. That goes on after ctx has ended.
func (s *Store) await(ctx context.Context, id string, from Source) ([]byte, error) {
	load := func(context.Context) (result, int64, error) {
		r, err := s.load(id, from)
		return r, int64(cap(r.file) + len(from.URL)), err
	}
	results := s.poolOf(from).results
	r, err := loadcache.Load(ctx, results, id, loadcache.Forever, load)
	if r.err != nil && (time.Since(r.at) >= retryAfter || r.from != from) {
		r, err = loadcache.Load(ctx, results, id, max(time.Since(r.at), 1), load) // only a later result will do
	}
	switch {
	case err != nil:
		return nil, absent("the image has not been fetched yet, because its host is slow")
	case r.err != nil:
		return nil, absent("%w: %w", errFailed, r.err)
	}
	return r.file, nil
}

// load fetches an image and keeps it. An error says that it was not tried to the end.
func (s *Store) load(id string, from Source) (result, error) {
	if from.Frame != "" {
		return s.loadFrame(id, from)
	}
	file, err := s.fetch(s.running, from)
	if errors.Is(err, errNoTurn) || s.running.Err() != nil {
		return result{}, errNoTurn
	}
	s.metrics.fetched(err)
	if !from.Passing { // no list names the image of a programme
		s.opts.Refusals.learn(from, err)
	}
	if err == nil {
		s.warnOfDisk(s.poolOf(from).folder.write(id, file))
	} else {
		s.quiet.Logger(s.opts.Log, "fetch", "", time.Minute).Warn("a logo or poster cannot be fetched", "url", redact.URL(from.URL), "error", err, "retry_in", retryAfter)
	}
	return result{file, err, from, time.Now()}, nil
}

func (s *Store) warnOfDisk(err error) {
	if err != nil {
		s.quiet.Logger(s.opts.Log, "disk", "", time.Hour).Warn("store.dir cannot keep logos and posters, so they will be fetched again", "error", err)
	}
}

// check returns a file as it is served.
func (s *Store) check(file []byte) ([]byte, error) {
	s.decoding.Lock()
	defer s.decoding.Unlock()
	return imagefile.JPEGOrPNG(file)
}
