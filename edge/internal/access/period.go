package access

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/cache"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/token"
)

// periodLead is how much older than its period a token's segments may be, since a player starts behind live.
const periodLead = 2 * time.Minute

// HasPeriod reports whether an admitted viewer's token opens only what is broadcast between two times.
func (q *Request) HasPeriod() bool {
	c := q.Grant.Claims
	return c != nil && (!c.From.IsZero() || !c.Until.IsZero()) && !q.Grant.IsFree() && !strings.HasPrefix(q.Path, "/vod/")
}

// CheckPeriod refuses a segment that was broadcast outside the period of a token. One that does not tell its time counts as
// live.
func (q *Request) CheckPeriod(resp *web.Response) error {
	if q.Class != cache.Segment || !q.HasPeriod() || resp.Status >= http.StatusBadRequest {
		return nil
	}
	c, now := q.Grant.Claims, q.Time()
	from, until := now, now
	if aired, err := strconv.ParseInt(resp.Get(media.AiredField), 10, 64); err == nil {
		until = time.Unix(aired, 0)
		from = until.Add(periodLead)
	}
	if now.Before(c.From) || from.Before(c.From) || !c.Until.IsZero() && until.After(c.Until) {
		return Forbidden(token.ErrTime)
	}
	return nil
}
