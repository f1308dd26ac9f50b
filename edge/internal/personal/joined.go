package personal

import (
	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
)

// Join returns the private response with a viewer's choice of the pieces of a document. It reads them while they are
// sent, so it keeps nothing and takes no turn.
func Join(req *web.Request, contentType string, chosen []*pieces.Piece) *web.Response {
	zip := web.AcceptsGzip(&req.Header)
	resp := newPrivateResponse(contentType, `"`+pieces.Digest(chosen)+`"`, zip)
	join := pieces.Text
	if zip {
		join = pieces.Gzip
	}
	resp.Body = spooled{web.Bytes(nil), join(chosen)}
	return resp
}
