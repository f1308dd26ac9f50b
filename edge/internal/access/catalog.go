package access

import (
	"context"

	"weir/internal/transport/web"
)

// EndBrowsing checks a viewer who was admitted for the catalogue like any other, since the response is none of it: by
// the token's paths and times, the session and the streams. It may block.
func (a *Control) EndBrowsing(ctx context.Context, req *web.Request, q *Request) error {
	if !q.Browses {
		return nil
	}
	if q.isForImage() { // nothing was checked, so a refusal must not count as open to all
		q.Grant = Grant{}
	}
	q.Browses, req.Counted = false, true
	err := a.authorizeToken(req, q)
	if a.MayAdmitLater(err) {
		err = a.AdmitAfterWait(ctx, req, q, err)
	}
	return err
}
