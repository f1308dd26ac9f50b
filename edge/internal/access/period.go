package access

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/subscribers"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/token"
)

// periodLead is how much older than its period a token's segments may be, since a player starts behind live.
const periodLead = 2 * time.Minute

// IsLimitedInTime reports whether an admitted viewer may have only some of what a channel broadcasts.
func (q *Request) IsLimitedInTime() bool {
	return q.hasPeriod() || q.isChild() && !q.Grant.Account.MayPlayAllTimes(q.TokenPath())
}

// hasPeriod reports whether their token opens only what is broadcast between two times.
func (q *Request) hasPeriod() bool {
	c := q.Grant.Claims
	return c != nil && (!c.From.IsZero() || !c.Until.IsZero()) && !q.Grant.IsFree() && !strings.HasPrefix(q.Path, "/vod/")
}

func (q *Request) isChild() bool { return q.Grant.Account != nil && q.Grant.Account.Child != nil }

// CheckAired refuses a segment that was broadcast outside the period of a token, or in a programme above a child's age limit.
func (q *Request) CheckAired(resp *web.Response) error {
	if q.Class != cache.Segment || !q.hasPeriod() && !q.isChild() || resp.Status >= http.StatusBadRequest {
		return nil
	}
	seconds, err := strconv.ParseInt(resp.Get(media.AiredField), 10, 64)
	aired, isDated := time.Unix(seconds, 0), err == nil
	if q.isChild() {
		if isDated && !q.Grant.Account.MayPlayAired(q.TokenPath(), aired) {
			return subscribers.ErrAge
		}
		return nil
	}
	c, now := q.Grant.Claims, q.Time()
	from, until := now, now // a segment without a date counts as live
	if isDated {
		from, until = aired.Add(periodLead), aired
	}
	if now.Before(c.From) || from.Before(c.From) || !c.Until.IsZero() && until.After(c.Until) {
		return Forbidden(token.ErrTime)
	}
	return nil
}
