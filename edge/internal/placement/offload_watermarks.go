package placement

import (
	"context"
	"math"
	"net/http"
	"strings"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// mayBeWatermarked reports whether the directory of a segment may have watermarked ones. Any segment can come before or after
// those, so the signature of none may open the directory. Films are never marked.
func (o *offloader) mayBeWatermarked(path string) bool {
	return o.picker.HasKey() && !live.IsOfFilm(path)
}

// staysForWatermarks reports whether a viewer needs the edge's bandwidth, since their title's segments would have to be redirected.
func (o *offloader) staysForWatermarks(req *web.Request, q *access.Request) bool {
	if !o.picker.HasKey() || !isApple(req) {
		return false
	}
	var t *title
	if l := o.titles.load(o.titleDir(q), q.Time()); l != nil {
		t = l.value.Load()
	}
	return t != nil && t.watermarked
}

// A patternReader learns the watermark's pattern of each segment that the edge redirects, once for all viewers.
type patternReader struct {
	objects Objects
	live    *live.Stage
	sizes   *sizeTable
	fields  backgroundCache[string, string] // the [watermark.Field] of each path; "": the segment is not marked
}

// peek returns the field of a segment; nil: it is not known. With false, the request should wait for it. It does not block.
func (r *patternReader) peek(q *Decision) (field *string, isRead bool) {
	if len(q.Path) > maxSizedPath {
		return nil, true
	}
	l := r.load(q.Path, q.Time())
	field = l.value.Load()
	return field, field != nil || q.offload.awaitedPattern || l.isDone()
}

func (r *patternReader) await(ctx context.Context, q *Decision) {
	r.load(q.Path, time.Now()).await(ctx)
	q.offload.awaitedPattern = true
}

func (r *patternReader) load(path string, now time.Time) *backgroundLoad[string] {
	if l := r.fields.fresh(path, now); l != nil {
		return l
	}
	kept := strings.Clone(path)
	return r.fields.start(kept, now, func() *string { return r.read(kept) })
}

// read asks as the table of sizes does: for the header of a recorded segment, and for a live one through the cluster's caches.
func (r *patternReader) read(path string) *string {
	ctx, cancel := context.WithTimeout(context.Background(), askWithin)
	defer cancel()
	ask := r.objects.Fetch
	if r.live.Recorded(path) {
		ask = r.objects.Head
	}
	resp, err := ask(ctx, path)
	if err != nil { // the request for the viewer reports it
		return nil
	}
	if resp.Status != http.StatusOK {
		resp.Close()
		return nil
	}
	field := strings.Clone(resp.Get(watermark.Field))
	r.finish(path, resp)
	return &field
}

// finish notes the size of a recorded segment, and keeps the fetch of a live one going until the cache has it.
func (r *patternReader) finish(path string, resp *web.Response) {
	switch {
	case resp.Body == nil:
	case r.live.Recorded(path):
		r.sizes.note(path, resp.Body.Len())
		resp.Close()
	default:
		resp.Body.Watch(math.MaxInt64, func() { go resp.Close() }) // the callback must not call the body
	}
}

// pickVariant returns the path that a viewer is redirected to for a segment that mayBeWatermarked; "": the edge responds.
func (o *offloader) pickVariant(q *Decision, field *string) string {
	if field == nil {
		return ""
	}
	if *field == "" {
		return q.Path
	}
	variant, err := o.picker.Pick(&q.Grant, q.Path, *field)
	if err != nil { // the edge finds the same, and says so
		return ""
	}
	o.picker.Count()
	if variant == watermark.B {
		return watermark.SecondPath(q.Path)
	}
	return q.Path
}

// secondSizes has the sizes of variant B under the listed paths.
type secondSizes struct{ *sizeTable }

// Of implements [audience.Sizes].
func (s secondSizes) Of(path string, now time.Time) audience.Size {
	return s.sizeTable.Of(watermark.SecondPath(path), now)
}
