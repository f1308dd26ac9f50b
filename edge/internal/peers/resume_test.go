package peers

import (
	"strings"
	"testing"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// The header fields that edges exchange do not reach the origin that is asked for the rest of a body.
func TestRangeRequestToOriginHasNoPeerFields(t *testing.T) {
	s := &resumableBody{stage: New(Options{}), request: &request.Request{}, part: request.ByteRange{ETag: `"v1"`, Last: -1, Total: 100},
		peerRequest: &web.Request{Method: "GET", Path: "/l/s.m4s", Header: web.NewHeader(request.ListedField, "1", request.HintedField, "1", request.MarkField, "p1;1;0;0;0", request.NodeField, "e1", request.SliceField, "bytes 0-1/2")}}
	req, _ := s.rangeRequest(50, "origin")
	for f := range req.Header.All() {
		if strings.HasPrefix(f.Name, "Weir-") {
			t.Errorf("an origin is told %s", f.Name)
		}
	}
	if got := req.Header.Get("Range"); got != "bytes=50-" {
		t.Errorf("Range: %s", got)
	}
}
