package directory

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"weir/internal/transport/web"
)

// contentType tells a directory from what another server has at that path.
const contentType = "application/vnd.weir.directory+json"

// maxBytes bounds a directory, compressed or not. It is enough for 50,000 channels.
const maxBytes = 8 << 20

var (
	// ErrNone says that a server has no directory: it is no origin of weir.
	ErrNone = errors.New("the server has no directory of channels")
	// ErrWithheld is the [ErrNone] of an origin of weir that has something for edges, and does not take the client for one.
	ErrWithheld = fmt.Errorf("%w for this client", ErrNone)
	// ErrUnreadable says that a server has sent a directory that is damaged or too large.
	ErrUnreadable = errors.New("the directory of channels cannot be read")
)

// A Reader follows the directory of one origin. The zero Reader has read nothing.
type Reader struct {
	etag string
	last *Directory // that version
}

// ETag returns that of the last response; "": it has failed.
func (r *Reader) ETag() string { return r.etag }

// Next requests the directory. If the last call has succeeded, it waits for another version, and returns nil if there is
// none within [MaxWait]. After an error it requests all of the directory, so no change is ever missed.
func (r *Reader) Next(ctx context.Context, origin web.Handler) (*Directory, error) {
	had := r.etag
	m, etag, err := read(ctx, origin, had)
	r.etag = etag
	switch {
	case m == nil:
		return nil, err
	case m.Since == "":
		r.last = m.Directory
	case m.Since == had:
		r.last = m.after(r.last)
	default:
		r.etag = ""
		return nil, fmt.Errorf("%w: it has the changes since a version that the edge lacks", ErrUnreadable)
	}
	return r.last, nil
}

// read makes the request of a client that has the version with an ETag, or with "" none. It also returns the present ETag.
func read(ctx context.Context, origin web.Handler, etag string) (*message, string, error) {
	req := &web.Request{Method: http.MethodGet, Path: Path, Header: web.NewHeader("Accept-Encoding", "gzip"), Blocks: true}
	if etag != "" {
		req.Header.Add("If-None-Match", etag)
		req.Header.Add("Prefer", prefersWait+", "+prefersLess)
	}
	resp, err := origin.Serve(ctx, req)
	if err != nil && web.StatusOf(err) >= http.StatusInternalServerError {
		return nil, "", err
	} else if err != nil { // a Handler in this process returns an error where one across the network responds with a status
		return nil, "", ErrNone
	}
	defer resp.Close()
	switch {
	case resp.Status == http.StatusNotModified && etag != "":
		return nil, etag, nil
	case resp.Status >= http.StatusInternalServerError:
		return nil, "", fmt.Errorf("it answered %d", resp.Status)
	case resp.Status == http.StatusNotFound && resp.Get(NoAccessField) != "":
		return nil, "", ErrWithheld
	case resp.Status != http.StatusOK || resp.Get("Content-Type") != contentType || resp.Body == nil:
		return nil, "", ErrNone
	}
	m, err := decode(io.LimitReader(web.NewReader(ctx, resp.Body, 0), maxBytes), resp.Get("Content-Encoding") == "gzip")
	if err != nil && ctx.Err() == nil && !errors.Is(err, web.ErrAborted) {
		err = fmt.Errorf("%w, or has more than %d MiB: %w", ErrUnreadable, maxBytes>>20, err)
	}
	if err != nil {
		return nil, "", err
	}
	return m, resp.Get("ETag"), nil
}

func decode(r io.Reader, gzipped bool) (m *message, err error) {
	if gzipped {
		if r, err = gzip.NewReader(r); err != nil {
			return nil, err
		}
	}
	text, err := io.ReadAll(io.LimitReader(r, maxBytes))
	if err != nil {
		return nil, err
	}
	m = &message{Directory: &Directory{}}
	return m, json.Unmarshal(text, m)
}
