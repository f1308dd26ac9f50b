// Package encryption applies an origin's policy of encryption to its channels, uploads and outputs, and tells edges and
// operators the result.
//
// It promises that a protected channel leaves by no output unless its settings allow that, and that a running channel
// which cannot be encrypted is reported within about a second.
package encryption

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weir/encoder/added"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/media"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/drm"
	"weir/origin/encrypt"
	"weir/origin/policy"
)

// Options configures a [Service]. Its functions are first called when the origin is assembled.
type Options struct {
	Policy    *policy.Policy
	Pair      *policy.Shared // nil: the origin is in no pair
	Encrypter *encrypt.Encrypter
	Keys      *drm.Keys
	Config    func() *config.Origin // in force
	// Finder returns that of all titles, in the clear.
	Finder func() media.Finder
	// Running returns the names of the channels that run here, scheduled ones too.
	Running func() []string
	// HasVideo reports whether there is a video of a name.
	HasVideo func(name string) bool
	// HasMetOthers reports whether the origin may write records.
	HasMetOthers func() bool
	// Others returns the other origins of the pair or the fleet, which reach [Service.Serve], by their names.
	Others func() map[string]web.Handler
	// FollowFleet brings the policy up to date with the other origins of a fleet.
	FollowFleet func()
	// AbilitiesChanged is called when [Service.Unable] or [Service.Requires] may have other results.
	AbilitiesChanged func()
	Log              *slog.Logger
}

// A Service is safe for concurrent use.
type Service struct {
	*policy.Policy
	o Options

	// Only Watch replaces these.
	problems atomic.Pointer[map[string]string] // by channel
	listed   atomic.Pointer[policy.Rules]
}

// New returns a Service that has looked at no channel yet.
func New(o Options) *Service {
	s := &Service{Policy: o.Policy, o: o}
	s.problems.Store(&map[string]string{})
	s.listed.Store(&policy.Rules{})
	return s
}

// Listed returns the last result of [policy.Policy.Titles]. It is for the catalogue, which the policy reads in turn.
func (s *Service) Listed() *policy.Rules { return s.listed.Load() }

// Unencryptable returns the number of running channels that cannot be encrypted.
func (s *Service) Unencryptable() int { return len(*s.problems.Load()) }

// WhyUnserved returns why a protected channel is not served, or "".
func (s *Service) WhyUnserved(channel string) string {
	return cmp.Or((*s.problems.Load())[channel], s.o.Keys.WhyUnserved(policy.Channel+channel))
}

// AdoptDefinitions sets what definitions say of encryption. Only an edit of encoder.channels_file puts the key there.
func (s *Service) AdoptDefinitions(channels *added.Channels) error {
	ctx := context.Background()
	for _, name := range channels.Names() {
		var d struct{ Encryption string }
		if json.Unmarshal(channels.Definition(name), &d) != nil || d.Encryption == "" { // a broken one is reported as unusable
			continue
		}
		scheme, err := policy.ParseScheme(d.Encryption)
		if own, _, _ := s.Own(ctx, policy.Channel+name); err == nil && own == nil {
			err = s.Set(ctx, policy.Channel+name, "", &scheme)
		}
		if err != nil {
			return fmt.Errorf("encoder.channels_file: channel %s: %w", name, err)
		}
	}
	return nil
}

// ProtectUpload sets the encryption of a video before its job starts. An episode that is replaced without one keeps that
// of its series, which the new file may not name.
func (s *Service) ProtectUpload(ctx context.Context, name, text string) error {
	title := policy.Video + name
	if text == "" {
		verdict, err := s.Verdicts(ctx)
		if err != nil || !s.o.HasVideo(name) {
			return err
		}
		if v := verdict(title); v.Source == api.BySeries && v.Scheme != media.Clear {
			return s.Set(ctx, title, "", &v.Scheme)
		}
		return nil
	}
	scheme, err := policy.ParseScheme(text)
	if err != nil {
		return err
	}
	return s.Change(ctx, title, "", &scheme)
}

// encryptsAlike reports whether two configs are known to encrypt their channels alike. was may be nil.
func encryptsAlike(was, now *config.Origin) bool {
	return was == now || was != nil && was.Channels.SharesEntries(&now.Channels) && was.Channels.Defaults.Encryption == now.Channels.Defaults.Encryption
}

// Watch follows the fleet's config files, remembers this one, and looks for channels that cannot be encrypted.
func (s *Service) Watch(ctx context.Context) error {
	var faults faultlog.Log
	var unable map[string]string
	var remembered *config.Origin
	var seen *policy.Rules
	for first := true; first || backoff.Sleep(ctx, time.Second); first = false {
		s.o.FollowFleet()

		if titles, err := s.Titles(ctx); err == nil && titles != seen { // /-/ready reports an error
			seen = titles
			if !maps.Equal(*titles, *s.listed.Load()) {
				s.listed.Store(titles)
				s.o.AbilitiesChanged()
			}
		}
		if now := s.Unable(); !maps.Equal(now, unable) {
			unable = now
			s.o.AbilitiesChanged()
		}
		if cfg := s.o.Config(); !encryptsAlike(remembered, cfg) && s.o.HasMetOthers() {
			if err := s.Remember(ctx, slices.Collect(cfg.Channels.NamesInFile())); err == nil {
				remembered = cfg
			} else if ctx.Err() == nil {
				faults.Any("remember").Warn(s.o.Log, "cannot store which channels the config file encrypts, retrying", "error", err)
			}
		}
		problems, known := map[string]string{}, *s.problems.Load()
		for _, name := range s.o.Running() {
			if why := s.WhyNotEncrypted(ctx, policy.Channel+name); why != "" {
				problems[name] = why
				if known[name] != why {
					s.o.Log.Error("a channel cannot be encrypted, and is not served", "channel", name, "keys", "channels."+name+".encryption", "error", why)
				}
			}
		}
		s.problems.Store(&problems)
	}
	return nil
}

// WhyNotEncrypted returns why a protected title cannot be served, or "".
func (s *Service) WhyNotEncrypted(ctx context.Context, title string) string {
	if scheme, err := s.Scheme(ctx, title); err != nil || scheme == media.Clear { // viewers receive the error
		return ""
	}
	src, _, _ := s.o.Finder().Source(ctx, title+"/") // what is not there has no fault
	if src == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := s.o.Encrypter.Check(ctx, title, src); err != nil {
		return err.Error()
	}
	return ""
}

// Warnings returns what operators have to settle.
func (s *Service) Warnings() (all problem.List) {
	problems := *s.problems.Load()
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		all = append(all, problem.Newf(problem.ChannelUnencryptable, name,
			"channel %s is not served (channels.%[1]s.encryption): %s", name, problems[name]))
	}
	if _, err := s.Titles(context.Background()); err != nil {
		all = append(all, problem.New(problem.EncryptedTitlesUnknown, "", err.Error()))
	}
	if s.o.Pair != nil {
		if differs := s.o.Pair.Warning(); differs != "" {
			all = append(all, problem.New(problem.PeerEncryptionDiffers, "", differs))
		}
	}
	return append(all, s.Policy.Warnings()...)
}
