package settings

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node/config"
)

// encoderPath is where an origin's ingest listener serves the settings of encoders.
const encoderPath = "/-/settings"

const (
	maxWait  = 20 * time.Second // of a request for a change; proxies take a longer silence for a failure
	askEvery = 2 * time.Second  // at most
	// afterRefusal is the pause after a refusal, as by a proxy that passes on only uploads.
	afterRefusal = time.Minute
)

// IsEncoderRequest reports whether a request to an ingest listener is for settings.
func IsEncoderRequest(req *web.Request) bool {
	return req.Path == encoderPath && req.Method == http.MethodGet
}

// A Publisher is what an origin knows of the sender of a request.
type Publisher struct {
	Known   bool
	Own     bool // it is the service's, and may learn of its providers
	Reports bool // the origin takes its reports
}

// An encoderResponse is what an origin tells a publisher.
type encoderResponse struct {
	document
	Reports bool `json:"reports,omitempty"`
}

// queryAfter returns the query that waits until the response is another than text.
func queryAfter(text []byte) string { return fmt.Sprintf("after=%.12x", sha256.Sum256(text)) }

// An EncoderServer tells publishers their settings, and passes all other requests on to Next.
type EncoderServer struct {
	Keeper   *Keeper
	Identify func(*web.Request) Publisher
	Next     web.Handler

	dismissed atomic.Bool
}

// Dismiss ends the requests that wait, and lets no more wait.
func (s *EncoderServer) Dismiss(context.Context) error {
	s.dismissed.Store(true)
	return nil
}

// Serve implements [web.Handler].
func (s *EncoderServer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if !IsEncoderRequest(req) {
		return s.Next.Serve(ctx, req)
	}
	s.awaitChange(ctx, req)
	p := s.Identify(req)
	if !p.Known { // perhaps not yet, so the encoder retries
		return web.NewResponse(http.StatusConflict, web.String("settings are only for publishers with a stream key\n"), "Cache-Control", "no-store"), nil
	}
	return web.NewResponse(http.StatusOK, web.Bytes(s.textFor(p)), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

func (s *EncoderServer) textFor(p Publisher) []byte {
	d := s.Keeper.share(api.OnEncoder)
	if !p.Own {
		delete(d.Settings, config.ProvidersKey)
	}
	return encode(encoderResponse{*d, p.Reports})
}

// awaitChange holds the request of a publisher that has the current response.
func (s *EncoderServer) awaitChange(ctx context.Context, req *web.Request) {
	d, p := s.Keeper.current.Load(), s.Identify(req)
	if !p.Known || req.Query != queryAfter(s.textFor(p)) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for range loop.Every(ctx, lookEvery) {
		if s.dismissed.Load() || s.Keeper.current.Load() != d || s.Identify(req) != p {
			return
		}
	}
}

// An Ingest is an origin as an encoder sees it.
type Ingest struct {
	Client web.Handler

	takesReports atomic.Bool
	query        string // of the next request
}

// TakesReports reports whether the origin has said that it takes this encoder's reports.
func (in *Ingest) TakesReports() bool { return in.takesReports.Load() }

// next returns the origin's document. After a call that has succeeded, it first waits a while for a change.
func (in *Ingest) next(ctx context.Context) (_ *document, refused bool, _ error) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), maxWait+5*time.Second)
	defer cancel()
	text, status, err := web.Fetch(ctx, in.Client, &web.Request{Method: http.MethodGet, Path: encoderPath, Query: in.query, Blocks: true}, maxDocument)
	var got encoderResponse
	if err == nil {
		err = json.Unmarshal(text, &got)
	}
	in.query = queryAfter(text)
	in.takesReports.Store(got.Reports)
	if err != nil {
		return nil, status/100 == 4 && status != http.StatusConflict, err
	}
	return &document{got.Version, config.Service{Settings: got.Settings.For(api.OnEncoder)}}, false, nil
}

// FollowIngest takes the settings of the origins that an encoder pushes to, until ctx is done.
func (k *Keeper) FollowIngest(ctx context.Context, origins []*Ingest) error {
	var mu sync.Mutex // guards latest
	latest := make([]*document, len(origins))
	var following sync.WaitGroup
	for i, origin := range origins {
		hear := func(d *document) {
			mu.Lock()
			defer mu.Unlock()
			latest[i] = d
			if d != nil {
				all := slices.DeleteFunc(slices.Clone(latest), func(d *document) bool { return d == nil })
				k.report(receiving, k.takeNewest(all))
			}
		}
		following.Go(func() { k.followOne(ctx, origin, hear) })
	}
	<-ctx.Done()
	following.Wait()
	return nil
}

// followOne passes each document of an origin to hear, and nil when it fails to send one.
func (k *Keeper) followOne(ctx context.Context, origin *Ingest, hear func(*document)) {
	var lastRefusal time.Time
	for range loop.Every(ctx, askEvery) {
		if time.Since(lastRefusal) < afterRefusal {
			continue
		}
		d, refused, err := origin.next(ctx)
		if err != nil {
			k.o.Log.Debug("an origin has not sent the service's settings", "error", err) // uploads report an origin that is away
		}
		if refused {
			lastRefusal = time.Now()
		}
		hear(d)
	}
}
