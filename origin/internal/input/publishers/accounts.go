package publishers

import (
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"weir/origin/internal/response"
)

// What a publisher may cost is bounded in three ways besides the size of a file. Too many
// uploads at once, or channels, are refused. The rate is held otherwise: FFmpeg does not hear
// a 4xx, so that a refusal costs viewers a segment and tells the encoder nothing, whereas a
// body that is read slowly makes TCP slow the encoder down. So bodies of a publisher above its
// rate are paced. Segments come in bursts, at line speed and whole: up to rateBurst of the
// rate passes unpaced. Only who was held back without a pause for rateGrace is refused, with
// 429: an encoder that does not slow down would pile up uploads that come later and later.
const (
	rateBurst = 10 * time.Second
	rateGrace = 30 * time.Second
)

// An Upload is a request of a publisher.
type Upload struct {
	Publisher     string // its name
	Limits        Limits
	Channel, Path string
}

// An account is what a publisher uses now.
type account struct {
	under int           // uploads
	bytes *rate.Limiter // that may come at once; below 0: that are still to be waited for
	at    time.Time     // of its last use
	dry   time.Time     // since when it is held back without a pause; zero: it is not
}

// Accounts are what publishers use now, against their limits. The zero value is ready to use.
type Accounts struct {
	mu     sync.Mutex // guards all of them
	byName map[string]*account
	many   int // how many there may be before those are looked for that are long gone
}

const fewAccounts = 1000

// of returns a publisher's account as it is now. Callers hold a.mu.
func (a *Accounts) of(u *Upload, now time.Time) *account {
	x := a.byName[u.Publisher]
	if x == nil {
		if len(a.byName) >= max(a.many, fewAccounts) {
			for name, old := range a.byName {
				if old.under == 0 && now.Sub(old.at) > time.Minute {
					delete(a.byName, name)
				}
			}
			a.many = 2 * len(a.byName) // so that a new one costs the same among any number
		}
		x = &account{bytes: rate.NewLimiter(rate.Limit(u.Limits.Rate), burstOf(u.Limits.Rate))}
		if a.byName == nil {
			a.byName = map[string]*account{}
		}
		a.byName[u.Publisher] = x
	}
	x.update(u.Limits.Rate, now)
	return x
}

// burstOf returns the bytes that pass unpaced.
func burstOf(perSecond int64) int { return int(float64(perSecond) * rateBurst.Seconds()) }

// update applies the publisher's rate, which may have changed.
func (x *account) update(perSecond int64, now time.Time) {
	x.bytes.SetLimitAt(now, rate.Limit(perSecond))
	x.bytes.SetBurstAt(now, burstOf(perSecond))
	x.at = now
	if perSecond <= 0 || x.bytes.TokensAt(now) >= float64(perSecond) {
		x.dry = time.Time{} // there is a second's worth again
	}
}

// May returns an error where an upload would be refused now.
func (a *Accounts) May(u *Upload, now time.Time) error {
	if u.Limits == (Limits{}) {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.of(u, now).may(u, now)
}

func (x *account) may(u *Upload, now time.Time) error {
	if most := u.Limits.Uploads; most > 0 && x.under >= most {
		e := response.Errorf(http.StatusTooManyRequests, ReasonUploads, "channel %s: %s: publisher %s has %d uploads under way already (uploads in ingest.keys_file)",
			u.Channel, u.Path, u.Publisher, most)
		e.RetryAfter = time.Second
		return e
	}
	if !x.dry.IsZero() && now.Sub(x.dry) >= rateGrace {
		e := response.Errorf(http.StatusTooManyRequests, ReasonRate, "channel %s: %s: publisher %s has been above %d kbit/s for %v (rate in ingest.keys_file)",
			u.Channel, u.Path, u.Publisher, u.Limits.Rate*8/1000, rateGrace)
		perSecond := float64(u.Limits.Rate)
		e.RetryAfter = time.Duration((perSecond - x.bytes.TokensAt(now)) / perSecond * float64(time.Second))
		return e
	}
	return nil
}

// Begin begins an upload; end ends it.
func (a *Accounts) Begin(u *Upload) (end func(), err error) {
	if u.Limits == (Limits{}) {
		return func() {}, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	x := a.of(u, now)
	if err := x.may(u, now); err != nil {
		return nil, err
	}
	x.under++
	return func() {
		a.mu.Lock()
		x.under--
		a.mu.Unlock()
	}, nil
}

// Pacer returns a function that is called with the bytes that arrived, and returns how long
// nothing more may be read; nil: the publisher has no rate.
func (a *Accounts) Pacer(u *Upload) func(n int) time.Duration {
	if u.Limits.Rate <= 0 {
		return nil
	}
	return func(n int) (wait time.Duration) {
		a.mu.Lock()
		defer a.mu.Unlock()
		now := time.Now()
		x := a.of(u, now)
		for burst := x.bytes.Burst(); n > 0; n -= burst { // the limiter grants a burst at most
			wait = x.bytes.ReserveN(now, min(n, burst)).DelayFrom(now)
		}
		if wait > 0 && x.dry.IsZero() {
			x.dry = now
		}
		return wait
	}
}
