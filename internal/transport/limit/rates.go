package limit

import (
	"math"
	"sync"
	"time"
)

// A Rate is requests a second, of which Burst may come at once. The zero value is no limit.
type Rate struct {
	PerSecond float64
	Burst     int // at least 1
}

func (r Rate) off() bool { return r.PerSecond <= 0 }

// interval returns the time that one request counts for.
func (r Rate) interval() time.Duration { return time.Duration(float64(time.Second) / r.PerSecond) }

// plus returns the rate with a larger burst.
func (r Rate) plus(burst int) Rate { return Rate{r.PerSecond, r.Burst + burst} }

// rates limits the rate of many clients with the generic cell rate algorithm: a token bucket that
// is stored as one number, the time at which it will be full again. Clients whose time has passed
// can be forgotten.
//
// The alternative, golang.org/x/time/rate, takes 72 bytes and a mutex for each client, and a map
// with a list to be bounded; this takes 16 bytes.
type rates struct {
	size  int
	begin sync.Once
	table *table // made when it is first needed
}

// of returns the table, which is made for the first limited client.
func (r *rates) of(now time.Time) *table {
	r.begin.Do(func() { r.table = newTable(r.size, now) })
	return r.table
}

// take counts a request of who. It returns 0, or the time until the next one is allowed.
func (t *table) take(who uint64, rate Rate, now time.Time) time.Duration {
	at := t.at(now)
	each := int64(float64(time.Second) / rate.PerSecond)
	each = min(max(each, 1), math.MaxInt64/4/int64(max(rate.Burst, 1)))
	ahead := each * int64(max(rate.Burst, 1)-1) // how far in the future the bucket may be full
	cell := t.claim(who)
	for {
		full := cell.Load()
		// A time that this rate cannot have set was set under another one: clients must not wait an
		// hour for a limit that was changed.
		from := min(max(full, at), at+ahead+each)
		early, next := from-at-ahead, from+each
		if early > 0 {
			next = from
		}
		if full == next || cell.CompareAndSwap(full, next) {
			return time.Duration(max(early, 0))
		}
	}
}

// wait returns what take would, and counts nothing.
func (t *table) wait(who uint64, rate Rate, now time.Time) time.Duration {
	return max(t.owed(who, now)-time.Duration(rate.Burst-1)*rate.interval(), 0)
}

// owed returns how long it takes until the bucket of who is full again.
func (t *table) owed(who uint64, now time.Time) time.Duration {
	full := t.find(who)
	if full == nil {
		return 0
	}
	return time.Duration(max(full.Load()-t.at(now), 0))
}

// refund takes back a part of what who owes.
func (t *table) refund(who uint64, part time.Duration) {
	if full := t.find(who); full != nil && part > 0 {
		full.Add(-int64(part))
	}
}
