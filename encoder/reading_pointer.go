package encoder

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"weir/encoder/input"
)

// Bounds of the way from an input's URL to its stream.
const (
	maxPointerDepth = 4
	maxOpenings     = 32
)

// An opened is a server's response to an input, of which nothing has been taken.
type opened struct {
	in     input.Input
	client *http.Client   // nil: only FFmpeg can open the input
	resp   *http.Response // its Body starts with head
	head   []byte
}

// close ends the connections, which a provider may count.
func (o *opened) close() {
	if o.resp != nil {
		_ = o.resp.Body.Close()
	}
	if o.client != nil {
		o.client.CloseIdleConnections()
	}
}

// An opener follows pointer files, such as a radio station's .pls, to the first server that responds.
type opener struct {
	turn     int // which of a file's servers is tried first
	requests int
}

// open returns the stream that an input leads to. depth is how many pointer files have led to the input.
func (p *opener) open(ctx context.Context, in input.Input, depth int) (*opened, error) {
	p.requests++
	o := &opened{in: in}
	servers, err := o.request(ctx)
	if err == nil && servers == nil {
		return o, nil
	}
	o.close()
	switch {
	case err != nil:
		return nil, err
	case depth == maxPointerDepth:
		return nil, fmt.Errorf("the server's playlists lead to others more than %d times", maxPointerDepth)
	}
	first := p.turn % len(servers)
	var failure error
	for _, next := range slices.Concat(servers[first:], servers[:first]) {
		if p.requests == maxOpenings || ctx.Err() != nil {
			break
		}
		if o, err = p.open(ctx, next, depth+1); err == nil {
			return o, nil
		}
		failure = cmp.Or(failure, err)
	}
	failure = cmp.Or(failure, context.Cause(ctx), errors.New("there are too many"))
	if depth > 0 {
		return nil, failure
	}
	return nil, fmt.Errorf("no stream of the server's playlist opens: %w", failure)
}

// request sends the input's request. It returns the servers that the response names, if that is a pointer file.
func (o *opened) request(ctx context.Context) (servers []input.Input, err error) {
	in := &o.in
	if in.Address() == nil {
		return nil, nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.URL(), nil)
	if err != nil {
		return nil, in.Explain(err)
	}
	o.client = in.Client()
	resp, err := o.client.Do(req)
	if err != nil {
		return nil, in.Explain(err)
	}
	o.resp = resp
	switch {
	case input.WantsDigest(resp):
		o.close()
		o.client = nil
		return nil, nil
	case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden:
		return nil, fmt.Errorf("the server responded with %s: check the URL, and whether it wants a user_agent or headers", statusOf(resp))
	case resp.StatusCode/100 != 2:
		return nil, fmt.Errorf("the server responded with %s", statusOf(resp))
	}
	if err := o.peek(sniffLength); err != nil || !input.MayPoint(resp, o.head) {
		return nil, err
	}
	switch err := o.peek(input.MaxPointer); {
	case err != nil, bytes.Contains(o.head, []byte("#EXT-X-")): // HLS may have comments first
		return nil, err
	case len(o.head) == input.MaxPointer:
		return nil, input.ErrChannels
	}
	return in.Servers(o.head, resp.Request.URL)
}

// peek makes head the first n bytes of the response, or all if it has fewer.
func (o *opened) peek(n int) (err error) {
	body := bufio.NewReaderSize(o.resp.Body, n)
	o.resp.Body = struct {
		io.Reader
		io.Closer
	}{body, o.resp.Body}
	if o.head, err = body.Peek(n); errors.Is(err, io.EOF) {
		return nil
	}
	return o.in.Explain(err)
}
