package encryption

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/drm"
	"weir/origin/policy"
)

// trialPath is where an origin tries a change out for another one of its pair or its fleet.
const trialPath = "/-/encryption-trial"

const (
	// trialTime is how long an origin tries its channels. It exceeds the default of drm.key_server.timeout.
	trialTime     = 6 * time.Second
	trialsAtOnce  = 16
	maxTrialBytes = 16 << 20
)

// Allow implements [policy.Options.Allow]. It refuses a change after which an origin could not serve a channel that is on
// the air there, or no encrypted title at all. An origin that does not respond has no say.
func (s *Service) Allow(ctx context.Context, t policy.Trial) error {
	err := s.try(ctx, t) // it comes first, since it may make the secret that the others need
	if err == nil {
		var calls errgroup.Group
		for name, origin := range s.o.Others() {
			calls.Go(func() error { return s.tryAt(ctx, name, origin, t) })
		}
		err = calls.Wait()
	}
	if err != nil {
		return api.OffAir("encryption", err)
	}
	return nil
}

// CheckConfig is [Service.Allow] for the config that would follow from a change of the service's settings.
func (s *Service) CheckConfig(ctx context.Context, next *config.Origin) error {
	rules := next.EncryptionRules()
	if maps.Equal(rules, s.o.Config().EncryptionRules()) { // a trial judges every title
		return nil
	}
	key := "channels.defaults.encryption"
	if next.Channels.Defaults.Encryption == s.o.Config().Channels.Defaults.Encryption {
		key = "vod.encryption"
	}
	return api.About(key, s.TryConfig(ctx, rules))
}

// try returns this origin's objection.
func (s *Service) try(ctx context.Context, t policy.Trial) error {
	if err := s.o.Keys.Prepare(ctx); err != nil {
		return fmt.Errorf("encrypted titles would not be served: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, trialTime)
	defer cancel()
	trials, ctx := errgroup.WithContext(ctx)
	trials.SetLimit(trialsAtOnce)
	for _, name := range s.o.Running() {
		scheme := t.Scheme(policy.Channel + name)
		if scheme != media.Clear && s.WhyUnserved(name) == "" && ctx.Err() == nil {
			trials.Go(func() error { return s.tryChannel(ctx, name, scheme) })
		}
	}
	return trials.Wait()
}

func (s *Service) tryChannel(ctx context.Context, name string, scheme media.Scheme) error {
	title := policy.Channel + name
	src, _, _ := s.o.Finder().Source(ctx, title+"/") // what is not there is not on the air
	if src == nil {
		return nil
	}
	err := s.o.Encrypter.Try(ctx, title, src, scheme)
	failure := s.o.Keys.EndTrial(title, scheme)
	switch {
	case err == nil:
		return nil
	case failure != nil:
		return fmt.Errorf("channel %s would go off the air, because the key server (drm.key_server) fails: %w", name, failure)
	case ctx.Err() != nil: // a trial that is cut short says nothing
		return nil
	}
	return fmt.Errorf("channel %s would go off the air with this error: %w", name, err)
}

// An objection is the response to a trial.
type objection struct {
	Text string `json:"objection"` // "": there is none
}

// tryAt returns another origin's objection.
func (s *Service) tryAt(ctx context.Context, name string, origin web.Handler, t policy.Trial) error {
	ctx, cancel := context.WithTimeout(ctx, trialTime+2*time.Second)
	defer cancel()
	text, _ := json.Marshal(t) // it has only texts
	text, _, err := web.Fetch(ctx, origin, &web.Request{Method: http.MethodPost, Path: trialPath, Body: bytes.NewReader(text), Blocks: true}, maxTrialBytes)
	var o objection
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		s.o.Log.Info("another origin has not checked a change of encryption: it does not respond", "node", name, "error", err)
	}
	if o.Text != "" {
		return errors.New("on origin " + name + ", " + o.Text)
	}
	return nil
}

// IsPeerPath reports whether [Service.Serve] serves a path.
func IsPeerPath(path string) bool { return path == trialPath || path == drm.SecretPath }

// Serve responds to the other origins of a pair or a fleet. The caller verifies them.
func (s *Service) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Path == drm.SecretPath {
		return s.o.Keys.ServeSecret(ctx, req)
	}
	if req.Path != trialPath || req.Body == nil {
		return nil, web.Errorf(http.StatusNotFound, "this origin does not know the request")
	}
	var t policy.Trial
	if err := json.NewDecoder(io.LimitReader(req.Body, maxTrialBytes)).Decode(&t); err != nil {
		return nil, api.BadRequest("the change of encryption cannot be read: %w", err)
	}
	var o objection
	if err := s.try(ctx, t); err != nil {
		o.Text = err.Error()
	}
	text, _ := json.Marshal(o) // it is a text
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), nil
}
