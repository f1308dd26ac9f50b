// Package drm has the content keys of an origin: weir's own, which are derived from one secret, or those that a DRM
// vendor's key server sends.
//
// It promises that a date keeps its key for as long as its secret counts, on every origin that shares the records and
// whatever the settings become; that no key is made under another secret than the recorded one, unless an operator says
// so; and that a title which has had a vendor's key keeps one while the key server is away.
package drm

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/media"
	"weir/internal/protocol/contentkey"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const (
	// tick is how often the secret's file is read, and keys that are due are fetched.
	tick = 2 * time.Second
	// lead is how long before its first segment a new key is in the records, so that all origins have it by then.
	lead = 5 * time.Second
	// peerWait is how long after its start an origin waits for the records of its peer before it fetches keys ahead.
	peerWait = 30 * time.Second
	// formerFor is how long viewers can go on watching a video with the key that other settings gave it.
	formerFor = 24 * time.Hour
)

// Settings are the section drm of the config.
type Settings struct {
	Secret SecretFile
	Rotate time.Duration // of channels; 0: never
	Layout Layout
	Server *Server // nil: all keys are weir's own

	Guarded bool // the viewer listener admits only edges and CDNs
	Public  bool // all that it admits may have weir's own keys
}

// Options configures [Keys]. All fields but Others and Registerer are required.
type Options struct {
	Settings func() *Settings // returns another pointer after each change
	Records  records.Store
	// Sync fetches what other origins have written to Records.
	Sync func(context.Context) error
	// HasMetPeer reports false until the origin has heard the other one of its pair. A write to empty Records would then
	// make them foreign to the peer's.
	HasMetPeer func() bool
	// Others returns the other origins of the pair or the fleet, which serve [SecretPath], by their names.
	Others func() map[string]web.Handler
	// Channels returns the settings of the running channels that are encrypted, by their titles.
	Channels func(context.Context) map[string]media.Scheme
	// Keeps returns for how long a channel's media are kept.
	Keeps func(title string) time.Duration

	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Keys are the keys of all titles. They implement [media.Keys].
type Keys struct {
	o       Options
	metrics metrics
	quiet   faultlog.Log
	vendor  *vendor
	started time.Time

	plans  *records.Feed
	plan   atomic.Pointer[plan]   // nil: nothing was encrypted yet
	secret atomic.Pointer[secret] // the last one that fitted the plan
	fault  atomic.Pointer[error]  // about the secret; nil: there is none
	listed atomic.Int64           // the latest date that a key was requested for, in Unix seconds
	own    contentkey.Cache[ownName, *media.Key]

	unserved atomic.Pointer[map[string]string] // why running channels have no key, by their titles

	settling sync.Mutex // is held while the secret or the plan is changed, and guards the rest
	settled  time.Time
	needed   time.Time // when a title last lacked the secret
	applied  era       // the settings that this origin has last put into the plan, or found there
}

// New returns Keys that know all that the records have.
func New(o Options) (*Keys, error) {
	k := &Keys{o: o, started: time.Now()}
	k.plans, k.vendor = records.NewFeed(o.Records, planKind, k.readPlan), newVendor(k)
	k.metrics = newMetrics(o.Registerer, k)
	return k, k.read(context.Background())
}

func (k *Keys) read(ctx context.Context) error {
	if err := k.plans.Sync(ctx); err != nil {
		return err
	}
	return k.vendor.feed.Sync(ctx)
}

// sync reads what all origins have written. An origin that cannot be reached must not keep this one from going on.
func (k *Keys) sync(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, tick)
	defer cancel()
	if err := k.o.Sync(bounded); err != nil && ctx.Err() == nil {
		k.quiet.Any("sync").Warn(k.o.Log, "the content keys of other origins cannot be read", "error", err)
	}
	return k.read(ctx)
}

// Run watches the secret, puts changed settings in force and fetches a vendor's keys ahead, until ctx is done.
func (k *Keys) Run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	report := func(err error) { k.reportRecords(ctx, err) }
	all.Go(func() { k.plans.Run(ctx, report) })
	all.Go(func() { k.vendor.feed.Run(ctx, report) })
	for ok := true; ok; ok = backoff.Sleep(ctx, tick) {
		var channels map[string]media.Scheme
		if k.mayWrite() {
			channels = k.o.Channels(ctx)
		}
		k.settle(ctx, len(channels) > 0)
		unserved := map[string]string{}
		if p, s := k.current(); s != nil {
			report(k.applySettings(ctx, p, s, channels))
			k.vendor.fetchAhead(ctx, k.plan.Load(), s, channels)
			report(k.vendor.dropOld(ctx, s))
			now, _ := k.plan.Load().at(time.Now().Unix())
			for title, setting := range channels {
				for _, scheme := range setting.Each() {
					if k.isVendors(k.plan.Load(), now, scheme) && len(k.vendor.setsOf(stream{s.id, title, scheme})) == 0 {
						unserved[title] = "the key server (drm.key_server) has not sent its first key for " + string(scheme)
					}
				}
			}
		} else if fault := k.fault.Load(); fault != nil {
			for title := range channels {
				k.logUnserved(title, *fault)
				unserved[title] = "this origin lacks the secret of its keys (drm.secret_file)"
			}
		}
		k.unserved.Store(&unserved)
	}
	return nil
}

// WhyUnserved returns why a running channel has no key, or "".
func (k *Keys) WhyUnserved(title string) string {
	if all := k.unserved.Load(); all != nil {
		return (*all)[title]
	}
	return ""
}

// mayWrite reports whether the records may be changed. Those that have the plan are not empty, so a write cannot make them
// foreign, and keys go on rotating on an origin that has started while its peer is down.
func (k *Keys) mayWrite() bool {
	p := k.plan.Load()
	return k.o.HasMetPeer() || p != nil && p.version != 0 && time.Since(k.started) > peerWait
}

func (k *Keys) reportRecords(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && !errors.Is(err, records.ErrChanged) {
		k.quiet.Any("records").Error(k.o.Log, "the records of content keys cannot be read or changed", "error", err)
	}
}

// current returns the plan and its secret, or no secret if the origin lacks one of them.
func (k *Keys) current() (*plan, *secret) {
	p, s := k.plan.Load(), k.secret.Load()
	if p == nil || s == nil || !s.follows(p.Secret) {
		return p, nil
	}
	return p, s
}

// ready is current for a title that needs keys now.
func (k *Keys) ready(ctx context.Context, title string) (*plan, *secret, error) {
	p, s := k.current()
	if s == nil {
		err := k.settle(context.WithoutCancel(ctx), true)
		p, s = k.current()
		if s == nil {
			k.logUnserved(title, err)
			return nil, nil, contentkey.Refusal(http.StatusServiceUnavailable, "%s is encrypted, and this origin lacks the secret of its keys (drm.secret_file)", describe(title))
		}
	}
	return p, s, nil
}

func (k *Keys) logUnserved(title string, err error) {
	if line := k.quiet.Of("unserved", title); line != nil {
		line.Error(k.logOf(title), "an encrypted title is not served, because it has no key", "error", err)
	}
}

// unreadable logs why the record of a key cannot be read, and returns what viewers receive.
func (k *Keys) unreadable(title string, err error) error {
	k.logUnserved(title, err)
	return contentkey.Refusal(http.StatusServiceUnavailable, "%s: its key cannot be read", describe(title))
}

// InUse implements [media.Keys].
func (k *Keys) InUse(ctx context.Context, title string, scheme media.Scheme, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	p, s, err := k.ready(ctx, title)
	if err != nil {
		return nil, time.Time{}, err
	}
	now, at := time.Now().Unix(), date.Unix()
	if date.IsZero() {
		at = now
	}
	s, to := s.at(at, now)
	key, until, err := k.bySecret(ctx, p, s, title, scheme, kind, date)
	if until.Unix() > to {
		until = time.Unix(to, 0)
	}
	return key, until, err
}

// bySecret is InUse for one secret.
func (k *Keys) bySecret(ctx context.Context, p *plan, s *secret, title string, scheme media.Scheme, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	t, now := stream{s.id, strings.Clone(title), scheme}, time.Now().Unix()
	if date.IsZero() {
		key, err := k.ofVideo(ctx, s, t, kind, p.ofVideos(now), true)
		return key, time.Time{}, err
	}
	at := date.Unix()
	for listed := k.listed.Load(); at > listed && at < now+int64(time.Hour/time.Second) && !k.listed.CompareAndSwap(listed, at); {
		listed = k.listed.Load()
	}
	key, next, err := k.ofChannel(ctx, p, s, t, kind, at)
	return key, time.Unix(min(next, max(at, now)+1), 0), err // new settings and keys may still come for later dates
}

// ofChannel returns the key of a date, and when it may change as far as that is known now.
func (k *Keys) ofChannel(ctx context.Context, p *plan, s *secret, t stream, kind media.TrackType, date int64) (*media.Key, int64, error) {
	e, end := p.at(date)
	if !k.isVendors(p, e, t.scheme) {
		return k.ownKey(s, t, e.Layout.tracks(kind), e.periodStart(date), e.Rotate), p.next(date), nil
	}
	key, next, err := k.vendor.ofChannel(ctx, p, s, t, kind, date)
	return key, min(end, next), err
}

// byFormerSettings returns the key that a video had before the settings changed within the last day; nil: there is none.
func (k *Keys) byFormerSettings(ctx context.Context, p *plan, s *secret, title string, scheme media.Scheme, kind media.TrackType) *media.Key {
	from := p.ofVideos(time.Now().Unix()).From
	if time.Since(time.Unix(from, 0)) > formerFor {
		return nil
	}
	key, _ := k.ofVideo(ctx, s, stream{s.id, title, scheme}, kind, p.ofVideos(from-1), false) // what cannot be read is no former key
	return key
}

func (k *Keys) ofVideo(ctx context.Context, s *secret, t stream, kind media.TrackType, e era, fetch bool) (*media.Key, error) {
	if !k.isVendors(k.plan.Load(), e, t.scheme) {
		return k.ownKey(s, t, e.Layout.tracks(kind), 0, 0), nil
	}
	return k.vendor.ofVideo(ctx, s, t, kind, e, fetch)
}

// isVendors reports whether a scheme has a vendor's keys in an era. No DRM system plays AES128. Once the operator has given
// up the key server, its licences are gone too, so the past gets weir's own keys.
func (k *Keys) isVendors(p *plan, e era, scheme media.Scheme) bool {
	now, _ := p.at(time.Now().Unix())
	return e.Server != "" && scheme != media.AES128 && (now.Server != "" || e.From > now.From)
}

// soonest returns the earliest date at which keys may change.
func (k *Keys) soonest() int64 {
	return max(time.Now().Unix(), k.listed.Load()) + int64(lead/time.Second)
}

// A stream is a title in one scheme, under one secret.
type stream struct {
	secret, title string
	scheme        media.Scheme
}

type ownName struct {
	stream
	tracks        contentkey.Tracks
	start, rotate int64
}

func (k *Keys) ownKey(s *secret, t stream, tracks contentkey.Tracks, start, rotate int64) *media.Key {
	name := ownName{t, tracks, start, rotate}
	key, ok := k.own.Get(name)
	if !ok {
		key = &media.Key{Protection: s.protection(t, "", tracks, start)}
		key.Secret, key.KeyURI, key.LicenseURL = s.key(key.KeyID), contentkey.Name(key.KeyID), contentkey.LicenseName
		key.Rotation = time.Duration(rotate) * time.Second
		k.own.Put(name, key)
	}
	return key
}

// Warnings returns what operators have to settle.
func (k *Keys) Warnings() (all problem.List) {
	if fault := k.fault.Load(); fault != nil {
		effect := "encrypted channels and videos are not served: "
		if _, s := k.current(); s != nil {
			effect = "encrypted channels and videos play only until this origin restarts: "
		}
		all = append(all, problem.New(problem.ContentKeysFailing, "", effect+(*fault).Error()))
	}
	p, s := k.current()
	if f := &k.o.Settings().Secret; s != nil && s.id == f.Replaces {
		all = append(all, problem.Newf(problem.DRMSecretNotReplaced, "",
			"the secret that drm.replaces_secret names is still in use: delete %s, or put a new secret into it", f.Name))
	}
	if p != nil && !p.last().sameSettings(eraOf(k.o.Settings())) {
		all = append(all, problem.New(problem.DRMSettingsNotApplied, "",
			"drm.rotate, drm.keys or drm.key_server of this origin is not in force: another origin has other values, or the key server has not sent the first keys"))
	}
	return append(all, k.vendor.warnings()...)
}

// describe returns a title as operators know it.
func describe(title string) string {
	if name, ok := strings.CutPrefix(title, "/live/"); ok {
		return "channel " + name
	}
	return "video " + strings.TrimPrefix(title, "/vod/")
}

func (k *Keys) logOf(title string) *slog.Logger {
	if name, ok := strings.CutPrefix(title, "/live/"); ok {
		return k.o.Log.With("channel", name)
	}
	return k.o.Log.With("film", strings.TrimPrefix(title, "/vod/"))
}
