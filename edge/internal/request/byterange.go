package request

import (
	"errors"
	"fmt"
	"net/http"

	"weir/internal/transport/web"
)

// ByteRange is a range of one version of an object.
type ByteRange struct {
	ETag        string // strong; "": unknown, and ranges cannot be combined
	First, Last int64  // Last is inclusive; -1: to the end
	Total       int64  // length of the whole object; -1: unknown
}

// Length returns the length of the range in bytes, -1 if unknown.
func (p *ByteRange) Length() int64 {
	if p.Last >= 0 {
		return p.Last - p.First + 1
	}
	return p.Total
}

// ContentRange returns the value that names the range in a request between edges; If-Range names
// the version.
func (p *ByteRange) ContentRange() string { return web.ContentRange(p.First, p.Last, p.Total) }

// Matches reports whether resp is the 206 with exactly this range of this version. A nil range
// matches every response.
func (p *ByteRange) Matches(resp *web.Response) bool {
	if p == nil {
		return true
	}
	r, total, ok := web.ParseContentRange(resp.Get("Content-Range"))
	return ok && resp.Status == http.StatusPartialContent && resp.Body != nil && r == (web.Range{First: p.First, Last: p.Last}) && total == p.Total &&
		resp.Get("ETag") == p.ETag && (resp.Body.Len() < 0 || resp.Body.Len() == p.Length())
}

// MismatchError returns the error for a response that is not the requested range.
func (p *ByteRange) MismatchError(resp *web.Response) error {
	err := &web.Error{Status: http.StatusBadGateway, Reason: ReasonBad, Err: ErrChanged}
	switch {
	case resp.Status >= http.StatusInternalServerError || resp.Status == http.StatusTooManyRequests:
		err.Err = fmt.Errorf("upstream answered a request for a slice with %d", resp.Status)
	case resp.Status == http.StatusOK && resp.Get("ETag") == p.ETag:
		err.Err = ErrRangesUnsupported
	}
	return err
}

var (
	ErrChanged           = errors.New("upstream has another version of the object now")
	ErrRangesUnsupported = errors.New("upstream does not support ranges for the object")
)

// IsRangeUnavailable reports whether an error says that no more ranges of this version can be
// fetched, now or later.
func IsRangeUnavailable(err error) bool {
	return errors.Is(err, ErrChanged) || errors.Is(err, ErrRangesUnsupported)
}
