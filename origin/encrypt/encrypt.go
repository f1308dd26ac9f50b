// Package encrypt encrypts the media of protected titles as they leave an origin.
//
// Its source wraps any other. It lists segments, parts and init segments under names that contain their scheme and key
// ID, opens those names with encrypted bytes, and refuses the clear ones. A name is served only with the key that its
// segment is listed with, and its bytes depend on nothing but the stored media and that key, so they are the same on all
// origins. Subtitles, images and chapters stay clear, and so do init segments under aes-128.
package encrypt

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/semaphore"

	"weir/internal/base/faultlog"
	"weir/internal/base/loadcache"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
)

// The reasons of refusals. Their status is 403: after a 404 an origin looks elsewhere, and after a 5xx an edge responds
// with what it had before.
const (
	reasonClear  = "encrypted"
	reasonCannot = "cannot_encrypt"
)

// An Encrypter encrypts the titles that a policy protects. All mounts of an origin share one.
type Encrypter struct {
	Log *slog.Logger // of titles that cannot be encrypted; it may be replaced before the first request

	policy  media.Policy
	keys    media.Keys
	metrics metrics
	faults  faultlog.Log
	files   *loadcache.Cache    // that were encrypted lately, for the other edges
	inits   *loadcache.Cache    // init segments in the clear, and track types: sources may read them from storage
	reading *semaphore.Weighted // bytes that come from storage to be encrypted
	sending response.InFlight[string]
}

// New returns an Encrypter, and registers its metrics unless reg is nil.
func New(policy media.Policy, keys media.Keys, reg prometheus.Registerer) *Encrypter {
	return &Encrypter{Log: slog.New(slog.DiscardHandler), policy: policy, keys: keys, metrics: newMetrics(reg),
		files: loadcache.New(loadcache.Options{Bytes: 32 << 20}), inits: loadcache.New(loadcache.Options{Bytes: 4 << 20}),
		reading: semaphore.NewWeighted(maxFile)}
}

// Protect returns the selection as viewers of HLS receive it. A nil Encrypter protects nothing.
func (e *Encrypter) Protect(ctx context.Context, sel media.Selection) (media.Selection, error) {
	return e.ProtectFile(ctx, sel, hls.Index)
}

// ProtectFile is [Encrypter.Protect] for a viewer who requests a file, whose name decides between a title's two schemes.
func (e *Encrypter) ProtectFile(ctx context.Context, sel media.Selection, file string) (media.Selection, error) {
	if e == nil || media.IsInternal(ctx) {
		return sel, nil
	}
	// The path of a video's source goes on with its version.
	elements := strings.SplitN(sel.Title, "/", 4)
	title := strings.Join(elements[:min(3, len(elements))], "/")
	setting, err := e.policy(ctx, title)
	if err != nil || setting == media.Clear {
		return sel, err
	}
	if sel.Scheme, err = schemeOf(title, setting, file); err != nil {
		return sel, err
	}
	s := source{Encrypter: e, title: title, dir: sel.Title + twins.Mark(sel.Whole), setting: setting, scheme: sel.Scheme, clear: sel.Whole, whole: sel.Whole}
	_, s.stored = sel.Whole.(hls.Stored)
	if s.stored {
		sel.Source = folder{&s}
		sel.Whole = sel.Source
		return sel, nil
	}
	span := s
	span.clear = sel.Source
	sel.Source, sel.Whole = &span, &s
	if _, ok := s.whole.(media.Recorded); ok {
		sel.Whole = recorded{&s}
	}
	return sel, nil
}

// schemeOf returns the scheme in which a title with a setting serves a file.
func schemeOf(title string, setting media.Scheme, file string) (media.Scheme, error) {
	switch setting {
	case media.CBCS, media.CENC, media.AES128:
		return setting, nil
	case media.Both:
		if _, named, _ := media.CutMark(file); named == media.CENC || path.Ext(file) == ".mpd" {
			return media.CENC, nil
		}
		return media.CBCS, nil
	}
	return setting, refusal(reasonCannot, "%s is not served, because this origin does not know its encryption %s: upgrade the origin, or set another", title, response.Quote(string(setting)))
}

// Check says why the clear source of a title cannot be encrypted as the policy has it. It returns nil if it can, and if
// the source has nothing to list now.
func (e *Encrypter) Check(ctx context.Context, title string, src media.Source) error {
	setting, err := e.policy(ctx, title)
	if err != nil || setting == media.Clear {
		return err
	}
	scheme, err := schemeOf(title, setting, hls.Index) // what cbcs can encrypt, cenc can
	if err != nil {
		return err
	}
	s := source{Encrypter: e, title: title, dir: title, setting: setting, scheme: scheme, clear: src, whole: src, quiet: true}
	_, s.stored = src.(hls.Stored)
	p, _, err := src.Describe(ctx)
	if err != nil {
		return nil
	}
	for _, track := range p.Tracks() {
		if _, _, err := s.List(ctx, track, media.Query{}); web.ReasonOf(err) == reasonCannot {
			return err
		}
	}
	return nil
}

// Try returns the error that viewers of a live title would receive under another setting, be it for its media or for its
// keys. It returns nil if the source has nothing to list now, or has ended.
func (e *Encrypter) Try(ctx context.Context, title string, src media.Source, setting media.Scheme) error {
	p, _, err := src.Describe(ctx)
	if err != nil {
		return nil
	}
	for _, track := range p.Tracks() {
		l, _, err := src.List(ctx, track, media.Query{})
		if err != nil || l.Ended {
			continue
		}
		for _, scheme := range setting.Each() {
			s := source{Encrypter: e, title: title, dir: title, setting: setting, scheme: scheme, clear: src, whole: src, quiet: true}
			if _, err := s.list(ctx, track, l); err != nil && web.ReasonOf(err) != reasonClear {
				return err
			}
		}
	}
	return nil
}

// SettingOf returns the setting by which a selection is protected.
func SettingOf(sel media.Selection) media.Scheme {
	if s, ok := sel.Whole.(interface{ titleSetting() media.Scheme }); ok {
		return s.titleSetting()
	}
	return sel.Scheme
}

func (s *source) titleSetting() media.Scheme { return s.setting }

// RefuseOutput stands in for an output whose format cannot be encrypted.
func RefuseOutput(_ context.Context, _ *web.Request, sel media.Selection, _ response.Counter) (*web.Response, media.Caching, error) {
	return nil, media.Caching{}, refusal(reasonClear, "%s is encrypted (encryption: %s), and this format cannot be: play index.m3u8", sel.Title, SettingOf(sel))
}

func refusal(reason, format string, args ...any) error {
	return &response.Refusal{Status: http.StatusForbidden, Reason: reason, Text: fmt.Sprintf(format, args...), Keep: response.Soon}
}

// A source is a title, or a span of it, as viewers receive it under a scheme.
type source struct {
	*Encrypter
	title        string       // that keys belong to
	dir          string       // the path of whole and its variant, for caches and IVs
	setting      media.Scheme // of the title
	scheme       media.Scheme // of what this source lists and opens
	clear, whole media.Source // the first describes and lists, and the second has the files
	stored       bool         // they are [hls.Stored]
	quiet        bool         // it is for no viewer
}

// recorded is the source for one that is [media.Recorded].
type recorded struct{ *source }

func (r recorded) Past(text string) (_ media.Source, err error) {
	span := *r.source
	span.clear, err = r.whole.(media.Recorded).Past(text)
	return &span, err
}

// cannot refuses a track that cannot be encrypted, and tells the operator.
func (s *source) cannot(track string, why error) error {
	if !s.quiet {
		s.metrics.failures.Inc()
		s.faults.Of("cannot encrypt", s.title).Error(s.Log, "a title is not served, because it cannot be encrypted", "path", s.title, "rendition", track, "error", why)
	}
	return refusal(reasonCannot, "%s is not served, because its rendition %s cannot be encrypted (encryption: %s): %v", s.title, response.Quote(track), s.setting, why)
}

// key returns the key for a segment of a type and a KeyDate, and until when later segments have it too; zero: for ever.
func (s *source) key(ctx context.Context, kind media.TrackType, date time.Time) (*media.Key, time.Time, error) {
	if !s.rotates() {
		date = time.Time{}
	}
	return s.keys.InUse(ctx, s.title, s.scheme, kind, date)
}

func (s *source) rotates() bool { return strings.HasPrefix(s.title, "/live/") }
