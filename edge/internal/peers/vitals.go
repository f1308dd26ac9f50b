package peers

import (
	"context"
	"net/http"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// An edge returns its vitals in VitalsField when it gets OPTIONS with the query VitalsQuery.
const (
	VitalsField = "Weir-Vitals"
	VitalsQuery = "vitals"
	maxVitals   = 1 << 10 // bytes
)

// AskVitals returns the vitals of a peer: what its Options.Vitals returns, or "" if it does not have
// any. An error means that the peer does not respond as an edge of this cluster.
func AskVitals(ctx context.Context, peer Peer) (string, error) {
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodOptions, Path: "/", Query: VitalsQuery})
	if err != nil {
		return "", err
	}
	defer resp.Close()
	said := resp.Get(VitalsField)
	if resp.Get(request.NodeField) == "" || resp.Get(request.RefusedField) != "" || len(said) > maxVitals {
		return "", ErrNotPeer
	}
	return said, nil
}
