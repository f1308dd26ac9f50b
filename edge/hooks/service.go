package hooks

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"time"

	"weir/internal/transport/retryafter"
	"weir/internal/transport/web"
)

// maxResponse is how many bytes of a refusal are read.
const maxResponse = 64 << 10

// A Service is an HTTP endpoint of the operator's.
type Service struct {
	Client web.Handler // sends requests to its host
	Path   string
	Query  string
	Secret string // shown as a bearer token; "": none
}

// post sends v as JSON, and returns the status, how a 4xx response starts, and the pause that it asks for. The status counts
// even if the body cannot be read: a refusal with a long page is a refusal.
func (s *Service) post(ctx context.Context, v any) (status int, text []byte, pause time.Duration, err error) {
	body, err := json.Marshal(v)
	if err != nil {
		return 0, nil, 0, err
	}
	req := &web.Request{Method: http.MethodPost, Path: s.Path, Query: s.Query, Body: bytes.NewReader(body),
		Header: web.NewHeader("Content-Type", "application/json", "Content-Length", strconv.Itoa(len(body)), "User-Agent", "weir")}
	if s.Secret != "" {
		req.Header.Add("Authorization", "Bearer "+s.Secret)
	}
	resp, err := s.Client.Serve(ctx, req)
	if err != nil {
		return 0, nil, 0, err
	}
	defer resp.Close()
	if resp.Body != nil && resp.Status/100 == 4 {
		text, _ = web.ReadAll(ctx, resp.Body, maxResponse)
	}
	return resp.Status, text, retryafter.Parse(resp.Get("Retry-After"), time.Now()), nil
}
