package subscribers

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// Issuer stands for subscribers where a token has its issuer: in sessions and hooks.
const Issuer = "weir:subscribers"

// Why a subscriber is refused.
var (
	ErrUnknown   = refusal("subscriber_unknown", "the name, the password or the link is wrong")
	ErrSuspended = refusal("subscriber_suspended", "the subscription is suspended")
	ErrExpired   = refusal("subscriber_expired", "the subscription has expired")
	ErrPackage   = refusal("subscriber_package", "the subscription does not include this")
	ErrPassEnded = refusal("subscriber_pass_ended", "the pass for this has ended")
	ErrAge       = refusal("age_limit", "the age limit of this profile does not allow this")
	ErrStreams   = refusal("subscriber_streams", "more streams are playing than the subscription allows")
	ErrLoading   = &web.Error{Status: http.StatusServiceUnavailable, Reason: "subscribers_loading", RetryAfter: 2 * time.Second,
		Err: errors.New("this edge has not received the subscribers yet")}
	ErrReading = &web.Error{Status: http.StatusServiceUnavailable, Reason: "subscribers_reading", RetryAfter: time.Second,
		Err: errors.New("this edge is still reading its saved subscribers")}
)

// IsEarly reports whether a request was refused because the edge has no subscribers yet.
func IsEarly(err error) bool { return errors.Is(err, ErrLoading) || errors.Is(err, ErrReading) }

// ReasonGuessing is the reason code for an attempt that is refused after too many wrong ones.
const ReasonGuessing = "rate_login"

func refusal(reason, text string) *web.Error {
	return &web.Error{Status: http.StatusForbidden, Reason: reason, Err: errors.New(text)}
}

// Reasons returns the reason codes of all refusals.
func Reasons() []string {
	return []string{ErrUnknown.Reason, ErrSuspended.Reason, ErrExpired.Reason, ErrPackage.Reason, ErrPassEnded.Reason, ErrAge.Reason, ErrStreams.Reason,
		ErrLoading.Reason, ErrReading.Reason, ReasonGuessing}
}

// An Account is a subscriber as they were at one moment. It is shared and must not be changed.
type Account struct {
	subscriber.Subscriber
	Code   string            // of their link
	Claims token.Claims      // what a token would say of their name, quality and streams
	Child  *subscriber.Child // not nil: Code is that of a child's link
	Memo   uint32            // as [token.Claims.Memo]; that of Claims is not used, since children copy them

	code     subscriber.Code // the subscriber's own
	link     *childLink      // nil unless it is a child's
	contents []*contents     // of their packages and their running passes
	passes   *passes         // nil: they have none
	lineup   func() *lineup.Lineup
	opened   atomic.Pointer[opened] // the last title that a group or a series has opened
	children atomic.Pointer[[]*childLink]
}

type opened struct {
	dir, country string
	by           *lineup.Lineup
}

// Active returns nil, [ErrSuspended] or [ErrExpired].
func (a *Account) Active(now time.Time) error {
	switch {
	case a.Suspended:
		return ErrSuspended
	case a.Expired(now):
		return ErrExpired
	}
	return nil
}

// HasCountries reports whether one of the subscriber's packages is limited to countries.
func (a *Account) HasCountries() bool {
	return slices.ContainsFunc(a.contents, (*contents).hasCountries)
}

// HasCountries reports whether any package is limited to countries.
func (c *Copy) HasCountries() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, p := range c.packages {
		if p.hasCountries() {
			return true
		}
	}
	return false
}

// anyCountry stands for a viewer who is where each package holds.
const anyCountry = "*"

// Opens reports whether a normalised path belongs to a channel or a video of the subscriber's packages, in any country.
func (a *Account) Opens(path string) bool { return a.OpensIn(path, anyCountry) }

// OpensIn is [Account.Opens] by the packages that hold in a country; "": it is not known.
func (a *Account) OpensIn(path, country string) bool {
	dir := lineup.DirOf(path)
	if dir == "" {
		return false
	}
	sets := false
	for _, c := range a.contents {
		if !c.holdsIn(country) {
			continue
		}
		if c.all || c.dirs[dir] {
			return true
		}
		sets = sets || len(c.groups)+len(c.series) > 0
	}
	if !sets {
		return false
	}
	l := a.lineup()
	if last := a.opened.Load(); last != nil && last.by == l && last.dir == dir && last.country == country {
		return true
	}
	e := l.Find(dir)
	if e == nil || !slices.ContainsFunc(a.contents, func(c *contents) bool { return c.holdsIn(country) && c.has(e) }) {
		return false
	}
	a.opened.Store(&opened{strings.Clone(dir), country, l})
	return true
}

// Reach returns a text that is equal for two accounts only if they open the same paths of one lineup in one country.
func (a *Account) Reach() string {
	sums := make([]string, len(a.contents))
	for i, c := range a.contents {
		sums[i] = c.sum
	}
	slices.Sort(sums)
	return "packages " + strings.Join(sums, " ")
}

// contents are a package, ready for lookups.
type contents struct {
	source               subscriber.Package
	all                  bool
	dirs, groups, series map[string]bool
	sum                  string
}

func contentsOf(p subscriber.Package) *contents {
	sum := sha256.Sum256(fmt.Appendf(nil, "%t %q %q %q %q %q", p.All, p.Channels, p.Videos, p.Groups, p.Series, p.Countries))
	c := &contents{source: p, all: p.All, dirs: map[string]bool{}, groups: map[string]bool{}, series: map[string]bool{}, sum: fmt.Sprintf("%x", sum[:12])}
	for _, name := range p.Channels {
		c.dirs["/live/"+name+"/"] = true
	}
	for _, name := range p.Videos {
		c.dirs["/vod/"+name+"/"] = true
	}
	for _, name := range p.Groups {
		c.groups[lineup.FoldGroup(name)] = true
		c.groups[lineup.GroupDigest(name)] = true
	}
	for _, name := range p.Series {
		c.series[lineup.FoldSeries(name)] = true
		c.series[lineup.SeriesDigest(name)] = true
	}
	return c
}

func (c *contents) hasCountries() bool { return len(c.source.Countries) > 0 }

func (c *contents) holdsIn(country string) bool {
	return !c.hasCountries() || country == anyCountry || c.source.Countries.Has(country)
}

func (c *contents) has(e *lineup.Entry) bool {
	isNamed := func(series string) bool { return c.series[lineup.FoldSeries(series)] }
	return e.Series != "" && isNamed(e.Series) || slices.ContainsFunc(e.Former, isNamed) || slices.ContainsFunc(e.SeriesDigests, isNamed) ||
		slices.ContainsFunc(e.Groups, func(g string) bool { return c.groups[lineup.FoldGroup(g)] })
}
