package settings

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/cmd/weir/config"
	"weir/internal/api"
	"weir/internal/loop"
	"weir/internal/upstream"
	"weir/internal/web"
)

// encoderPath is where an origin's ingest listener serves the settings of encoders.
const encoderPath = "/-/settings"

const (
	askEvery = 2 * time.Second
	// An origin of an earlier release logs each request as a refused upload.
	askRefuserEvery = 5 * time.Minute
)

// IsEncoderRequest reports whether a request to an ingest listener is for [Keeper.ToEncoder].
func IsEncoderRequest(req *web.Request) bool {
	return req.Path == encoderPath && req.Method == http.MethodGet
}

// ToEncoder returns the response for a publisher. One that is not the service's own learns nothing of its providers.
func (k *Keeper) ToEncoder(own bool) *web.Response {
	d := k.share(api.OnEncoder)
	if !own {
		delete(d.Settings, config.ProvidersKey)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(d.text()), "Content-Type", "application/json", "Cache-Control", "no-store")
}

// FollowIngest takes the settings of the origins that an encoder pushes to, until ctx is done.
func (k *Keeper) FollowIngest(ctx context.Context, origins []web.Handler) error {
	refused := make([]time.Time, len(origins))
	for range loop.Every(ctx, askEvery) {
		all := make([]*document, len(origins))
		var asking sync.WaitGroup
		for i, origin := range origins {
			if time.Since(refused[i]) >= askRefuserEvery {
				asking.Go(func() { all[i], refused[i] = k.ask(ctx, origin) })
			}
		}
		asking.Wait()
		all = slices.DeleteFunc(all, func(d *document) bool { return d == nil })
		if len(all) > 0 {
			k.report(receiving, k.takeNewest(all))
		}
	}
	return nil
}

// ask returns an origin's document, or nil and perhaps when it has refused the path.
func (k *Keeper) ask(ctx context.Context, origin web.Handler) (d *document, refused time.Time) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), askEvery)
	defer cancel()
	text, status, err := web.Fetch(ctx, origin, &web.Request{Method: http.MethodGet, Path: encoderPath}, maxDocument)
	if err == nil {
		d, err = decode(text, api.OnEncoder)
	}
	if err != nil {
		k.o.Log.Debug("an origin has not sent the service's settings", "error", err) // uploads report an origin that is away
	}
	if status/100 == 4 && status != http.StatusConflict {
		refused = time.Now()
	}
	return d, refused
}

// UnknownPublisher returns the response for a key that the origin does not know, perhaps not yet. The encoder retries.
func UnknownPublisher() *web.Response {
	return web.NewResponse(http.StatusConflict, web.String("settings are only for publishers with a stream key\n"), "Cache-Control", "no-store")
}
