package api

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
)

// A Forwarded is a request that one node makes to another for an operator.
type Forwarded struct {
	Method string
	Target string // the path and the query, as in a URL
	Header http.Header
	Body   io.Reader // nil: there is none
	Size   int64     // of Body; -1: unknown
}

// Forward sends a request once, and decodes the body into response. Only ctx limits how long that takes.
func (c *Client) Forward(ctx context.Context, f Forwarded, response any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, f.Method, c.base+f.Target, f.Body)
	if err != nil {
		return 0, err
	}
	req.ContentLength = f.Size
	maps.Copy(req.Header, f.Header)
	return c.send(req, response)
}

// Ready returns what the node says at /-/ready, also if it is not ready.
func (c *Client) Ready(ctx context.Context) (*Status, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+"/-/ready", nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.do(req)
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return nil, c.unreachable(ctx, err)
	}
	var s Status
	if json.Unmarshal(text, &s) != nil || s.State == "" {
		return nil, c.notAnAPI(resp.StatusCode, text)
	}
	return &s, nil
}
