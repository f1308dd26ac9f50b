package archive

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// How an Archive reads the disks of its fleet. Each page of a DVR there counts as a pack. This origin's own disk is one of
// them, because it has what the channel published here before it moved away and back.

const (
	// here is the name of this origin among the disks.
	here = ""
	// inventoryPatience is short, since an origin that does not respond may have nothing of the channel.
	inventoryPatience = 2 * time.Second
	// otherCopiesWithin is how long a segment that one origin has waits for the inventories of the others.
	otherCopiesWithin = 100 * time.Millisecond
	// nearMove is within how many numbers before a move live viewers request segments. A 404 lets them skip a lost one.
	nearMove = 100
)

// A holding is what this origin knows of a channel on one disk.
type holding struct {
	inventory
	origin  string
	removed time.Time // what ends by then is of an earlier channel of that name
	failure error     // why the inventory is empty
	settled bool      // a new request would not tell more, or would keep viewers waiting
}

// holdings returns those of all origins, this one's first; none outside a fleet. Once one suffices, it waits only a moment
// for the others. suffices may be nil.
func (a *Archive) holdings(ctx context.Context, c *Channel, suffices func(*holding) bool) ([]*holding, error) {
	if !c.InFleet {
		return nil, nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	origins := append([]string{here}, slices.Sorted(maps.Keys(a.opts.Others()))...)
	return inParallel(origins, func(origin string) (*holding, error) {
		h, err := a.holding(ctx, c, origin)
		if errors.Is(err, errNotAwaited) {
			return &holding{origin: origin}, nil
		}
		if err == nil && suffices != nil && suffices(h) {
			time.AfterFunc(otherCopiesWithin, func() { cancel(errNotAwaited) })
		}
		return h, err
	})
}

var errNotAwaited = errors.New("another origin has responded first")

func (a *Archive) holding(ctx context.Context, c *Channel, origin string) (*holding, error) {
	key := holdingKey(c, origin)
	load := func(ctx context.Context) (*holding, int64, error) { return a.readHolding(ctx, c, origin) }
	h, err := cached(ctx, a, key, listingAge, load)
	if err != nil || h.settled {
		return h, err
	}
	return cached(ctx, a, key, missAge, load)
}

// pageCost is about how many bytes of memory a page of an inventory takes.
const pageCost = 48

func (a *Archive) readHolding(ctx context.Context, c *Channel, origin string) (h *holding, cost int64, err error) {
	h = &holding{origin: origin}
	if h.removed, err = a.removedFromFleet(ctx, c.Name); err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, inventoryPatience)
	defer cancel()
	switch err := a.request(ctx, origin, DiskPath+c.Name, "", decodeInto(&h.inventory)); {
	case errors.Is(err, seglog.ErrGone):
		h.settled = true
	case err != nil:
		h.Pages, h.failure = nil, err
		h.settled = ctx.Err() != nil
	default: // it publishes what this origin does, or nothing
		h.settled = h.FirstOwn == NoneOwn && !h.Writing || h.FirstOwn != NoneOwn && h.FirstOwn == c.FirstOwn()
	}
	for _, pages := range h.Pages {
		cost += int64(len(pages)) * pageCost
	}
	return h, cost, nil
}

// A diskPage is a page of a rendition on one disk.
type diskPage struct {
	dvr.Page
	*holding
	rendition string
}

// pagesOf returns the pages that match, of a rendition, or of all if the name is empty.
func pagesOf(all []*holding, rendition string, matches func(dvr.Page) bool) (list []diskPage) {
	for _, h := range all {
		for _, name := range slices.Sorted(maps.Keys(h.Pages)) {
			if rendition != "" && name != rendition || !plain(name) {
				continue
			}
			for _, p := range h.Pages[name] {
				if matches(p) && time.Unix(0, p.End).After(h.removed) {
					list = append(list, diskPage{p, h, name})
				}
			}
		}
	}
	return list
}

// onDisks returns the packs that the disks have between two dates. It leaves out the origins that sent no inventory.
func (a *Archive) onDisks(ctx context.Context, c *Channel, rendition string, from, to time.Time) ([]*pack, error) {
	if !from.Before(to) {
		return nil, nil
	}
	all, err := a.holdings(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	pages := pagesOf(all, rendition, func(p dvr.Page) bool { return time.Unix(0, p.Start).Before(to) && time.Unix(0, p.End).After(from) })
	packs, err := inParallel(pages, func(p diskPage) (*pack, error) { return a.page(ctx, c, p) })
	return slices.DeleteFunc(packs, func(p *pack) bool { return p == nil }), err
}

// page returns a page as a pack; nil: its origin no longer has it. After a failure the next request reads that origin's
// inventory again, and so does without an origin that has died.
func (a *Archive) page(ctx context.Context, c *Channel, p diskPage) (*pack, error) {
	dir := DiskPath + c.Name + "/" + p.rendition
	x, err := cached(ctx, a, fmt.Sprint(p.origin, dir, p.Page, p.removed.UnixMilli()), loadcache.Forever, func(ctx context.Context) (*pack, int64, error) {
		var x index
		if err := a.request(ctx, p.origin, fmt.Sprint(dir, "/page/", p.First), "", decodeInto(&x)); err != nil {
			return nil, 0, err
		}
		if err := x.check(); err != nil {
			return nil, 0, a.diskFailed(p.origin, fmt.Errorf("its index of channel %s: %w", c.Name, err))
		}
		result, cost := newPack(c.Name, packID{start: p.Start / 1e6, end: p.End / 1e6}, &x)
		on := &diskFolder{a, p.origin, dir + "/file/"}
		for _, r := range result.renditions {
			for len(r.entries) > 1 && !r.entries[0].End().After(p.removed) {
				r.entries = r.entries[1:]
			}
			for i := range r.entries {
				r.entries[i].disk = on
				r.entries[i].at.Offset = 0
			}
		}
		return result, cost, nil
	})
	if errors.Is(err, seglog.ErrGone) {
		return nil, nil
	}
	if web.ReasonOf(err) == Reason {
		a.cache.Forget(holdingKey(c, p.origin))
	}
	return x, err
}

func holdingKey(c *Channel, origin string) string {
	return fmt.Sprint(origin, DiskPath, c.Name, " ", c.FirstOwn(), c.Arrived) // a move outdates it
}

// copies returns the segment of that name as each disk has it. The error is that of an origin which may have it too.
func (a *Archive) copies(ctx context.Context, c *Channel, rendition, name string) (list []*entry, failure error) {
	number, _ := dvr.NumberIn(name)
	epoch, _, _ := strings.Cut(name, "-")
	has := func(p dvr.Page) bool { return p.First <= number && number <= p.Last }
	all, failure := a.holdings(ctx, c, func(h *holding) bool {
		return slices.ContainsFunc(h.Pages[rendition], func(p dvr.Page) bool { return has(p) && p.Whole() })
	})
	for _, page := range pagesOf(all, rendition, has) {
		p, err := a.page(ctx, c, page)
		failure = cmp.Or(failure, err)
		if p == nil {
			continue
		}
		if e := p.find(rendition, epoch, number); e != nil && e.Name() == name {
			list = append(list, e)
		}
	}
	if len(list) == 0 && number < c.Arrived && c.Arrived-number > nearMove {
		for _, h := range all {
			failure = cmp.Or(failure, h.failure)
		}
	}
	return list, failure
}

// initOnDisks returns the init segment of that name; nil: no disk has it.
func (a *Archive) initOnDisks(ctx context.Context, c *Channel, rendition, name string) (*media.Init, error) {
	all, failure := a.holdings(ctx, c, nil)
	path := DiskPath + c.Name + "/" + rendition + "/file/" + name
	for _, h := range all {
		if len(h.Pages[rendition]) == 0 {
			continue
		}
		init, err := cached(ctx, a, h.origin+path, loadcache.Forever, func(ctx context.Context) (*media.Init, int64, error) {
			var raw []byte
			err := a.request(ctx, h.origin, path, "", func(r io.Reader) (err error) {
				raw, err = io.ReadAll(io.LimitReader(r, seglog.MaxBlob+1))
				if len(raw) > seglog.MaxBlob {
					return web.ErrTooLarge
				}
				return err
			})
			if err != nil {
				return nil, 0, err
			}
			return dvr.ParseInit(name, raw), int64(len(raw)) + 1024, nil
		})
		if err == nil {
			return init, nil
		}
		if !errors.Is(err, seglog.ErrGone) {
			failure = err
		}
	}
	return nil, failure
}

// A diskFolder is where an origin offers the files of a rendition.
type diskFolder struct {
	a            *Archive
	origin, path string
}

// A diskFile is a segment on an origin's disk as a [recording.Source].
type diskFile struct {
	diskFolder
	name string
}

// ReadBody implements [recording.Source].
func (f diskFile) ReadBody(at seglog.Ref, w io.Writer) error {
	c := &checker{}
	err := f.a.request(f.a.ctx, f.origin, f.path+f.name, fmt.Sprintf("bytes=%d-%d", at.Offset, at.Offset+at.Size-1), func(r io.Reader) error {
		_, err := io.CopyN(io.MultiWriter(c, w), r, at.Size)
		return err
	})
	return cmp.Or(err, c.check(f.name, at))
}

func decodeInto(v any) func(io.Reader) error {
	return func(r io.Reader) error { return json.NewDecoder(io.LimitReader(r, maxIndex)).Decode(v) }
}

// request has read read an origin's response. The error is [seglog.ErrGone] for what that origin does not have.
func (a *Archive) request(ctx context.Context, origin, path, byteRange string, read func(io.Reader) error) error {
	client := a.opts.Own
	if origin != here {
		client = a.opts.Others()[origin]
	}
	if client == nil {
		return a.diskFailed(origin, errors.New("it is down"))
	}
	err := get(ctx, client, path, byteRange, read)
	if err == nil {
		return nil
	}
	if web.StatusOf(err) == http.StatusNotFound {
		return fmt.Errorf("%s: %w", path, seglog.ErrGone)
	}
	return a.diskFailed(origin, err)
}

// get sends a request to an origin, and passes the body of a good response to read.
func get(ctx context.Context, client web.Handler, path, byteRange string, read func(io.Reader) error) error {
	req := &web.Request{Method: http.MethodGet, Path: path}
	if byteRange != "" {
		req.Header.Set("Range", byteRange)
	}
	return watched(ctx, "it", readPatience, func(ctx context.Context, progress func()) error {
		resp, err := client.Serve(ctx, req)
		if err != nil {
			return err
		}
		defer resp.Close()
		if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent || resp.Body == nil {
			return web.Errorf(resp.Status, "it responds with %d", resp.Status)
		}
		return read(progressReader{web.NewReader(ctx, resp.Body, 0), progress})
	})
}

// diskFailed logs why an origin's disk cannot be read, and returns the error for viewers.
func (a *Archive) diskFailed(origin string, cause error) error {
	a.opts.Metrics.diskFailures.Inc()
	a.faults.Of("disk", origin).Warn(a.opts.Log, "cannot read the DVR of an origin: catch-up lacks what only that one has", "origin", origin, "error", cause)
	e := response.Errorf(http.StatusServiceUnavailable, Reason, "the DVR on the disk of %s cannot be read", cmp.Or(origin, "this origin"))
	e.RetryAfter = missAge
	return e
}
