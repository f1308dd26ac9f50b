// Package browse serves the operations of the viewers' API by which apps find something to watch.
//
// It promises that no response names a title that the viewer may not watch, that viewers with the same rights share the
// work for a response, and that it goes on with the last lineup and EPG while the origins are away.
package browse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"runtime"
	"sync/atomic"
	"time"

	"weir/edge/internal/apps"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/spill"
	"weir/internal/transport/web"
)

const (
	// shareFor is for how many seconds viewers share a response, which may say what is on now.
	shareFor = 5
	// patience is how long a viewer waits for what a response can do without: a new index, the EPG, and the counts of viewers.
	patience = 500 * time.Millisecond

	maxResponses  = 32 << 20 // bytes
	maxSelections = 32 << 20 // bytes
)

// A Source has the catalogue of the origins. An [apps.Server] is one, and explains the methods.
type Source interface {
	Lineup(context.Context) (*lineup.Lineup, error)
	Listed(context.Context, *lineup.Lineup, *apps.Viewer) ([]bool, error)
	Programmes(ctx context.Context, channel string) ([]lineup.Programme, error)
	ScanGuide(ctx context.Context, known apps.GuideVersion, add func(guideID string, p lineup.Programme)) (apps.GuideVersion, error)
	GuideChanges(ctx context.Context, known apps.GuideVersion) *apps.GuideChanges
	GuideDisk() spill.Disk
}

// Options configures a [Server]. All fields but HasMemory and Neighbours are required.
type Options struct {
	Source  Source
	Service func() viewerapi.Service
	// Watched returns for how many hours each title was watched lately, by its name in package audience.
	Watched func() (map[string]float64, error)
	// Neighbours returns which titles are watched together, or nil.
	Neighbours func(context.Context) *neighbours.Table
	// Admit checks the link or the token of a request, and Limit only the request rate of its address.
	Admit func(context.Context, *web.Request) (*apps.Viewer, error)
	Limit func(*web.Request) error
	Log   *slog.Logger
	// HasMemory reports whether so many bytes are free. nil: there are enough.
	HasMemory func(need int64) bool
}

// A Server responds to viewers' apps. It loads nothing before the first request.
type Server struct {
	opts       Options
	operations map[string]*operation // by path
	takesForm  map[string]bool       // the paths whose parameters may come in a POST
	guide      *refresher[guide]
	watched    *refresher[map[string]float64]

	// These have a slot for each response that is being computed, so that media keep most processors. Searches take
	// longest, and must not delay the others.
	turns, searchTurns chan struct{}

	indexer               indexer
	ranking, kinship      *loadcache.Cache // keep only their latest value
	lastRanking           atomic.Pointer[ranking]
	selections, responses *loadcache.Cache
}

// An operation is a row of the API's table with one of three kinds of handlers.
type operation struct {
	api.Operation
	open   func(context.Context) (*document, error)               // for all
	browse func(*view, query) (any, error)                        // for an admitted viewer
	own    func(context.Context, *view, query) (*document, error) // likewise, but no other shares the response

	needsGuide bool // its response would be wrong without the programmes
}

// New returns a Server.
func New(o Options) *Server {
	s := &Server{
		opts:        o,
		operations:  map[string]*operation{},
		takesForm:   map[string]bool{},
		turns:       make(chan struct{}, max(runtime.GOMAXPROCS(0)/4, 1)),
		searchTurns: make(chan struct{}, max(runtime.GOMAXPROCS(0)/4, 1)),
		indexer:     indexer{build: newIndex},
		ranking:     loadcache.New(loadcache.Options{Bytes: 1}),
		kinship:     loadcache.New(loadcache.Options{Bytes: 1}),
		selections:  loadcache.New(loadcache.Options{Bytes: maxSelections}),
		responses:   loadcache.New(loadcache.Options{Bytes: maxResponses}),
	}
	s.guide = &refresher[guide]{every: 5 * time.Second, load: s.loadGuide, restore: s.restoreGuide, isSlow: guide.isLarge, warn: func(err error) {
		o.Log.Warn("no new EPG: the viewers' app keeps the programmes that it has", "error", err)
	}}
	s.watched = &refresher[map[string]float64]{every: time.Minute, load: s.loadWatched, warn: func(err error) {
		o.Log.Warn("no new totals of viewers: the app's most watched titles stay as they are", "error", err)
	}}
	handlers := map[string]*operation{
		"getOpenAPI":   {open: s.openAPI},
		"getService":   {open: s.service},
		"getHome":      {browse: (*view).home},
		"listTitles":   {browse: (*view).lookUp},
		"listGenres":   {browse: (*view).listGenres},
		"listChannels": {browse: (*view).listChannels},
		"getGrid":      {browse: (*view).grid, needsGuide: true},
		"getProgramme": {browse: (*view).broadcast, needsGuide: true},
		"listMovies":   {browse: (*view).listMovies},
		"listSeries":   {browse: (*view).listSeries},
		"listEpisodes": {browse: (*view).listEpisodes},
		"getTitle":     {browse: (*view).details},
		"listSimilar":  {browse: (*view).similar},
		"search":       {browse: (*view).search},

		"getPersonalHome": {own: s.personalHome},
	}
	for _, section := range viewerapi.Sections() {
		for _, row := range section.Operations {
			if op := handlers[row.ID]; op != nil {
				op.Operation = row
				s.operations[row.Path()] = op
			}
			if _, isForm := row.Body.(viewerapi.Form); isForm {
				s.takesForm[row.Path()] = true
			}
		}
	}
	return s
}

// Has reports whether the Server has an operation at a path, which is without the viewer's link or token.
func (s *Server) Has(path string) bool {
	return s.operations[path] != nil
}

// Respond responds to a GET or HEAD of a path that the Server has. The caller applies the request's conditions.
func (s *Server) Respond(ctx context.Context, req *web.Request, path string) (*web.Response, error) {
	d, err := s.documentFor(ctx, req, s.operations[path], req.Query)
	if err != nil {
		return nil, err
	}
	return d.response(req)
}

// TakesForm reports whether the Server has an operation at a path whose parameters may be the body of a POST. Apps send a
// history that way, since proxies and CDNs log URLs.
func (s *Server) TakesForm(path string) bool { return s.takesForm[path] && s.Has(path) }

// RespondToForm is Respond with the parameters of a form, which may be nil, in the place of those of the request's query.
func (s *Server) RespondToForm(ctx context.Context, req *web.Request, path string, form io.Reader) (*web.Response, error) {
	parameters, err := readForm(form)
	if err != nil {
		return nil, err
	}
	d, err := s.documentFor(ctx, req, s.operations[path], parameters)
	if err != nil {
		return nil, err
	}
	once := *d
	once.hash = ""
	return once.response(req)
}

func (s *Server) documentFor(ctx context.Context, req *web.Request, op *operation, parameters string) (*document, error) {
	if op.open != nil {
		if err := s.opts.Limit(req); err != nil {
			return nil, err
		}
		return op.open(ctx)
	}
	viewer, err := s.opts.Admit(ctx, req)
	if err != nil {
		return nil, err
	}
	q, err := parseQuery(parameters, op.Query)
	if err != nil {
		return nil, err
	}
	l, err := s.opts.Source.Lineup(ctx)
	if err != nil {
		return nil, err
	}
	x, err := s.indexer.of(ctx, l)
	if err != nil {
		return nil, err
	}
	g, err := s.guideFor(ctx, op)
	if err != nil {
		return nil, err
	}
	if op.own != nil {
		v, err := s.viewOf(ctx, l, x, g, viewer)
		if err != nil {
			return nil, err
		}
		return op.own(ctx, v, q)
	}
	key := fmt.Sprintln(op.ID, q.Encode(), l.Version, x.of.Version, g.version.Tag, time.Now().Unix()/shareFor, viewer.Reach)
	return s.shared(ctx, key, func() (*document, error) {
		v, err := s.viewOf(ctx, l, x, g, viewer)
		if err != nil {
			return nil, err
		}
		turns := s.turns
		if op.ID == "search" {
			turns = s.searchTurns
		}
		body, err := inTurn(ctx, turns, func() (any, error) { return op.browse(v, q) })
		if err != nil {
			return nil, err
		}
		s.describe(ctx, body)
		return encode(body)
	})
}

// shared returns the document of a key, which one request makes for all.
func (s *Server) shared(ctx context.Context, key string, build func() (*document, error)) (*document, error) {
	return loadcache.Compute(ctx, s.responses, key, func() (*document, int64, error) {
		d, err := build()
		if err != nil {
			return nil, 0, err
		}
		return d, int64(cap(d.plain) + cap(d.gzipped)), nil
	})
}

// inTurn does work that never waits, once a slot is free.
func inTurn[T any](ctx context.Context, turns chan struct{}, work func() (T, error)) (none T, _ error) {
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return work()
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (s *Server) openAPI(ctx context.Context) (*document, error) {
	return s.shared(ctx, "OpenAPI", func() (*document, error) { return newDocument([]byte(viewerapi.OpenAPI)), nil })
}

func (s *Server) service(context.Context) (*document, error) {
	service := s.opts.Service()
	service.Time = time.Now().Unix()
	return encode(service)
}

// errNoTitle is for both what does not exist and what the viewer may not watch.
var errNoTitle = &web.Error{Status: http.StatusNotFound, Reason: "no_such_title", Err: errors.New("the catalogue has no such title for you")}
