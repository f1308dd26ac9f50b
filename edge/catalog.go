package edge

import (
	"context"
	"net/http"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/apps"
	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/token"
)

// A catalogFilter adapts the shared copies of lists, pages and the EPG to what a viewer may watch.
type catalogFilter struct {
	routeID  string
	queryAll bool
	access   *access.Control
	apps     *apps.Server
	writer   *personal.Writer
	reply    *responder
}

// browse adapts a cached response for one of the catalogue's paths to the viewer. If that fails, it closes resp and
// returns what to answer instead.
func (c *catalogFilter) browse(
	ctx context.Context, req *web.Request, q *parsedRequest, resp *web.Response,
) (instead *web.Response, err error) {
	base := resp.Get(request.CatalogField)
	if base == "" && resp.Status < http.StatusBadRequest {
		if err := c.access.EndBrowsing(ctx, req, &q.Request); err != nil {
			resp.Close()
			return c.reply.Refuse(req, q.Class, err), nil
		}
	}
	ownLists := q.FiltersList(q.Grant)
	// The origin's would show which names exist.
	if ownLists && resp.Status == http.StatusNotFound && !c.access.View(req, &q.Request, q.ListsAll()).Opens(q.Path) {
		resp.Close()
		return c.reply.Refuse(req, cache.Other, apps.ErrNoPage), nil
	}
	// The EPG of a viewer without a token stays one that other caches can share.
	needsLogos := q.Path == apps.GuidePath && q.Grant.Claims != nil && resp.Header.Has(request.LogosField)
	if base != "" && (ownLists || needsLogos) && (q.Grant.Account != nil || q.Path != request.ListPath) {
		var own *web.Response
		v, err := appViewer(c.access, req, q, c.access.View(req, &q.Request, q.ListsAll()))
		if err == nil {
			own, err = c.apps.Browse(ctx, req, q.Path, v)
		}
		if own != nil || err != nil {
			resp.Close()
			return c.finish(ctx, req, q, own, err)
		}
	}
	unzips := !q.Gzip && !c.queryAll && resp.Get("Content-Encoding") != ""
	if base != "" && q.Path == request.ListPath && resp.Status == http.StatusOK {
		view := c.access.View(req, &q.Request, false)
		list := personal.List{Base: base, Opens: view.Opens, Reach: view.Reach, Gzip: q.Gzip}
		if list.Site, err = c.access.Site(req, &q.Request); err != nil {
			resp.Close()
			return c.reply.Refuse(req, q.Class, err), nil
		}
		list.Prefix, list.Query = tokenInList(req, q)
		q.HandsDownToken, q.MaxQuality = false, token.Quality{} // it is no playlist of HLS
		err = c.writer.Relist(ctx, req, resp, &list)
	} else if unzips {
		err = c.writer.Gunzip(ctx, resp, q.Path)
	}
	if err == nil {
		return nil, nil
	}
	resp.Close()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return c.reply.Fail(req, q.Class, q.Path, err), nil
}

// listBelowPrefix returns a list of a route that strips a prefix, without the titles that are not for the viewer's country.
// It closes resp unless it returns neither a response nor an error.
func (c *catalogFilter) listBelowPrefix(
	ctx context.Context, req *web.Request, q *parsedRequest, resp *web.Response,
) (instead *web.Response, err error) {
	base := resp.Get(request.CatalogField)
	if base == "" {
		return nil, nil
	}
	view, path := c.access.ViewBelowPrefix(req, &q.Request)
	own, err := c.apps.Browse(ctx, req, path, &apps.Viewer{Site: base, Opens: view.Opens,
		Reach: c.routeID + view.Reach})
	if own == nil && err == nil {
		return nil, nil
	}
	resp.Close()
	return c.finish(ctx, req, q, own, err)
}

// finish completes a viewer's own copy of a document.
func (c *catalogFilter) finish(
	ctx context.Context, req *web.Request, q *parsedRequest, own *web.Response, err error,
) (*web.Response, error) {
	own, err = c.reply.finish(ctx, req, own, err)
	c.access.GiveWay(req, own, access.LaneOf(q.Path))
	return own, err
}
