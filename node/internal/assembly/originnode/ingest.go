package originnode

import (
	"context"
	"net/http"
	"strings"

	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/reports"
	"weir/node/control/settings"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/transcoding"
	"weir/node/system/listen"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
	"weir/origin/jobs"
	"weir/origin/playout"
)

// An ingestChain is what the ingest listener serves. Each with method returns it with one more step in front.
type ingestChain struct {
	handler    web.Handler
	beforeBody func(*web.Request) error // refuses a request before its upload
}

// withPieces hands pieces of videos to encoders.
func (in ingestChain) withPieces(d *jobs.Dispatcher) ingestChain {
	return ingestChain{
		handler: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if d.Handles(req) {
				return d.Serve(ctx, req)
			}
			return in.handler.Serve(ctx, req)
		}),
		beforeBody: func(req *web.Request) error {
			if d.Handles(req) {
				_, err := d.Admit(req)
				return err
			}
			return in.beforeBody(req)
		},
	}
}

// withScheduleCheck refuses a push to a scheduled channel.
func (in ingestChain) withScheduleCheck(p *playout.Playout) ingestChain {
	return ingestChain{handler: in.handler, beforeBody: func(req *web.Request) error {
		if err := in.beforeBody(req); err != nil {
			return err
		}
		if name := pushedChannel(req.Path); p.Has(name) {
			return channels.ErrScheduled(name)
		}
		return nil
	}}
}

// withSettings sends encoders their settings. The caller dismisses the requests that wait in the returned server.
func (in ingestChain) withSettings(k *settings.Keeper, auth *encoderAuth) (ingestChain, *settings.EncoderServer) {
	s := &settings.EncoderServer{Keeper: k, Identify: auth.identify, Next: in.handler}
	return ingestChain{handler: s, beforeBody: func(req *web.Request) error {
		if settings.IsEncoderRequest(req) {
			return nil
		}
		return in.beforeBody(req)
	}}, s
}

// withReports takes the reports of encoders.
func (in ingestChain) withReports(p *core.Reports, auth *encoderAuth) ingestChain {
	return ingestChain{handler: p.Receiver(in.handler, auth.trust), beforeBody: func(req *web.Request) error {
		if req.Path == reports.OriginPath && (auth.isEncoder(req) || reports.AsksLogouts(req)) {
			return nil
		}
		return in.beforeBody(req)
	}}
}

// serve serves the listener that encoders push to, and returns its address.
func (in ingestChain) serve(env *partEnv, cfg *config.Ingest) (addr string, _ error) {
	ln, err := listeners.OpenPort(env.life, listen.Options{Key: "ingest.listen", Address: cfg.Address(), Sockets: env.sockets, Log: env.log}, listeners.TunnelOf(env.transport, membership.Ingest))
	if err != nil {
		return "", err
	}
	o := wire.NetOptions{
		Handler:         in.handler,
		Log:             env.log.With("listener", "ingest"),
		Registerer:      env.registry,
		Name:            "ingest",
		MaxBody:         1 << 62, // limited by the origin: a body may have no end, its segments have
		IdleTimeout:     transcoding.IngestIdle,
		ProgressTimeout: cfg.StallTimeout,
		MaxConns:        cfg.Connections,
		BadPath:         http.StatusForbidden,
		BeforeBody:      in.beforeBody,
		Vital:           true,
	}
	if err := ln.Replace(func(bool) (listen.Server, error) { return wire.NewNet(o) }); err != nil {
		return "", err
	}
	env.life.Serve("ingest listener", ln)
	return ln.Addr(), nil
}

// pushedChannel returns the channel of a request that the origin has admitted for ingest; "": it is for something else.
func pushedChannel(path string) string {
	rest, ok := strings.CutPrefix(path, "/ingest/")
	if !ok {
		return ""
	}
	if keyed, ok := strings.CutPrefix(rest, "k/"); ok {
		_, rest, _ = strings.Cut(keyed, "/")
	}
	name, _, _ := strings.Cut(rest, "/")
	name, _, _ = strings.Cut(name, "@")
	return name
}

// withPictureKey sends encoders their half of the key for watermarks.
func (in ingestChain) withPictureKey(keys *watermarks.Keys, auth *encoderAuth) ingestChain {
	serve := func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !watermarks.AsksPictureKey(req) {
			return in.handler.Serve(ctx, req)
		}
		return watermarks.ServePictureKey(ctx, keys, auth.identify(req).Own)
	}
	return ingestChain{handler: web.HandlerFunc(serve), beforeBody: func(req *web.Request) error {
		if watermarks.AsksPictureKey(req) {
			return nil
		}
		return in.beforeBody(req)
	}}
}
