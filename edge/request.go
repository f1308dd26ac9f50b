package edge

import (
	"context"
	"strings"
	"sync/atomic"

	"weir/edge/internal/access"
	"weir/internal/transport/web"
	"weir/token"
)

// A parsedRequest is a request of a viewer or of another edge, with what Cache-Status says about it.
type parsedRequest struct {
	access.Request
	fwd      forwardReason // why it was forwarded, for Cache-Status
	ordinary bool          // a step that may block has been taken: for an offer of the origin, a substitute or a ladder
	guarded  bool          // the response has to break off when the right to it ends
	switches bool          // it is a stream that follows a change of the viewer's limit of quality
	lowered  bool          // the response may be a list of renditions that has a ceiling
	trusted  bool          // it is such a list for a player that obeys CMSD, so it stays whole and states the ceiling
	steered  bool          // it is such a list for a player whose quality is steered
	fileRate int32         // bytes a second of the video, if the response is guarded; 0: not known
	upstream int32         // status of the upstream response; 0: not known

	offload offloading
	pulled  *atomic.Int64 // counts the bytes for the CDN whose request it is; nil: it is a viewer's
}

// steering reports whether the request is for a steering manifest.
func (q *parsedRequest) steering() bool { return strings.HasSuffix(q.Path, "/"+steeringName) }

// withQueryToken adds the viewer's token to a URL, if they have sent it in the query.
func (q *parsedRequest) withQueryToken(target string) string {
	if q.Carrier != token.Query && q.Carrier != token.SignedQuery {
		return target
	}
	target, query, _ := strings.Cut(target, "?")
	return target + "?" + withParameter(query, q.Parameter(), q.Token)
}

// admit reads a request, and returns why its viewer is refused. It may block.
func admit(ctx context.Context, control *access.Control, req *web.Request, q *parsedRequest) error {
	if err := control.Parse(req, &q.Request); err != nil {
		return err
	}
	err := control.Enter(req, &q.Request)
	if err != nil {
		err = control.AdmitAfterWait(ctx, req, &q.Request, err)
	}
	return err
}
