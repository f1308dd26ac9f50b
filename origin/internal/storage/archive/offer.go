package archive

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// How an origin offers the DVR on its disk to the others of its fleet. They send GET requests for:
//
//	/dvr/                                    where the recording of each channel begins
//	/dvr/{channel}                           an inventory
//	/dvr/{channel}/{rendition}/page/{first}  the index of a page, from that number on
//	/dvr/{channel}/{rendition}/file/{name}   a segment or an init segment, or a range of it
//
// The status is 404 for what the origin does not have. It passes no request on, and sends media as they are stored.

// DiskPath is the prefix of these paths.
const DiskPath = "/dvr/"

// An inventory says what one origin's disk has of a channel.
type inventory struct {
	Pages    map[string][]dvr.Page `json:"pages"`             // by rendition
	FirstOwn uint64                `json:"first_own"`         // see [Channel.FirstOwn]
	Writing  bool                  `json:"writing,omitempty"` // the disk has yet to take further segments
}

var errNotOnDisk = response.Errorf(http.StatusNotFound, "not_on_disk", "this origin's disk does not have it")

// Serve responds to another origin's request for a path below [DiskPath].
func (c *Channel) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if c.Disk == nil || c.removed() {
		return nil, errNotOnDisk
	}
	parts := strings.Split(strings.TrimPrefix(req.Path, DiskPath), "/")
	if len(parts) == 1 {
		return sendJSON(c.inventory())
	}
	r := c.renditions()[parts[1]]
	if len(parts) != 4 || r == nil {
		return nil, errNotOnDisk
	}
	if parts[2] == "file" {
		f, err := c.View.Open(ctx, r.Name, parts[3])
		if err != nil {
			return nil, err
		}
		return response.Media(req, f.Body, f.Header, f.Left), nil
	}
	first, err := strconv.ParseUint(parts[3], 10, 64)
	if parts[2] != "page" || err != nil {
		return nil, errNotOnDisk
	}
	return c.servePage(r, first)
}

func (c *Channel) inventory() *inventory {
	x := &inventory{Pages: map[string][]dvr.Page{}, FirstOwn: c.FirstOwn()}
	for name, r := range c.renditions() {
		pages, next := r.Index.Pages(), uint64(0)
		if n := len(pages); n > 0 {
			next = pages[n-1].Last + 1
		}
		for s, written, ok := r.From(next); ok; s, written, ok = r.From(s.Number + 1) { // those that are still in memory
			if !written {
				x.Writing = true
				break
			}
			pages = dvr.AppendToPages(pages, &s.Segment)
		}
		x.Pages[name] = pages
	}
	return x
}

func (c *Channel) servePage(r *live.Rendition, first uint64) (*web.Response, error) {
	x, listed := newIndex(c.View), newIndexRendition(r)
	for s, written, ok := r.From(first); ok && written && dvr.SamePage(first, s.Number); s, written, ok = r.From(s.Number + 1) {
		listed.Segments = append(listed.Segments, x.segment(&s, s.Gap || lacksInit(&s)))
	}
	if len(listed.Segments) == 0 {
		return nil, errNotOnDisk
	}
	r.Index.ListedElsewhere(grace(c.DVR))
	x.Renditions = []indexRendition{listed}
	return sendJSON(x)
}

func sendJSON(v any) (*web.Response, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text)), nil
}
