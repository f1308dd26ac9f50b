// Package picking gives each viewer their variant of a watermarked segment.
//
// It promises that the variant follows from who the viewer is and from the segment's pattern, and from nothing else in a
// request. No viewer gets a segment by the path of its variant B.
package picking

import (
	"context"
	"encoding/binary"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/access"
	"weir/edge/internal/request"
	"weir/internal/base/problem"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// A Picker picks variants for the viewers of a route.
type Picker struct {
	key    func() *watermark.CodeKey
	sent   prometheus.Counter
	lacked atomic.Bool // it has had to pick without the key

	anonymous uint32 // the memo of the zero viewer
}

// New returns a Picker. key returns nil for as long as the edge has none.
func New(key func() *watermark.CodeKey, r prometheus.Registerer) *Picker {
	return &Picker{key: key, sent: newSentCounter(r)}
}

// viewerOf returns whose code an admitted request gets. One that needed no credentials has the zero viewer.
func viewerOf(g *access.Grant) watermark.Viewer {
	switch {
	case g.Account != nil:
		return subscriber.ViewerOf(g.Account.Name, g.Account.Created)
	case g.Claims != nil:
		h := g.Claims.Holder()
		return watermark.ViewerOfToken(h.Issuer, h.Subject, h.ID)
	}
	return watermark.Viewer{}
}

// HasKey reports whether the service has ever marked a channel, as far as the edge knows.
func (p *Picker) HasKey() bool { return p.key() != nil }

// ErrUnlisted refuses a viewer who has spelled the path of a marked segment in a way that could choose its variant.
var ErrUnlisted = &web.Error{Status: http.StatusForbidden, Reason: "bad_path",
	Err: errors.New("no playlist lists this segment by this path")}

var errPattern = web.Errorf(http.StatusBadGateway, "the origin's %s is no number from 0 to 255", watermark.Field)

// Pick returns a viewer's variant of the marked segment at a path, given its [watermark.Field]. Without the key that is A.
func (p *Picker) Pick(g *access.Grant, path, field string) (watermark.Variant, error) {
	pattern, ok := watermark.ParsePattern(field)
	key := p.key()
	switch {
	case !isListed(path):
		return 0, ErrUnlisted
	case !ok:
		return 0, errPattern
	case key == nil:
		p.lacked.Store(true)
		return watermark.A, nil
	}
	return variantOf(key, g, p.memoOf(g), pattern), nil
}

func (p *Picker) memoOf(g *access.Grant) *uint32 {
	switch {
	case g.Account != nil:
		return &g.Account.Memo
	case g.Claims != nil:
		return g.Claims.Memo()
	}
	return &p.anonymous
}

// variantOf computes a viewer's code once for eight segments, since its hash would add a tenth to each hit. The lowest byte of
// the memo is one byte of the code. The rest says which, and tells the keys of two routes apart.
func variantOf(key *watermark.CodeKey, g *access.Grant, memo *uint32, p watermark.Pattern) watermark.Variant {
	var code watermark.Code
	about := (binary.BigEndian.Uint32(key[:])<<5|uint32(p/8))<<8 | 1<<31
	if word := atomic.LoadUint32(memo); word&^0xff == about {
		code[p/8] = byte(word)
	} else {
		code = key.Code(viewerOf(g))
		atomic.StoreUint32(memo, about|uint32(code[p/8]))
	}
	return code.Variant(p)
}

// isListed reports whether a path is no spelling of a second path, and has a second path that all servers read alike.
func isListed(path string) bool {
	plain, err := web.PlainPath(path)
	if err != nil {
		return false
	}
	if strings.IndexByte(plain, '~') < 0 {
		return true
	}
	_, variant := watermark.ListedPath(strings.ToLower(plain))
	return variant == watermark.A
}

// Count counts a response with a viewer's variant, or a redirect to it.
func (p *Picker) Count() { p.sent.Inc() }

// Hide keeps a segment's pattern from whoever gets the response.
func Hide(resp *web.Response) { request.HideFields(resp, watermark.Field) }

// Fetch returns the response for a viewer's variant, by a fetch that takes either path.
func (p *Picker) Fetch(ctx context.Context, g *access.Grant, path string, fetch progressive.Fetch) (*web.Response, error) {
	resp, err := fetch(ctx, path)
	if err != nil {
		return nil, err
	}
	field := resp.Get(watermark.Field)
	if field == "" {
		return resp, nil
	}
	variant, err := p.Pick(g, path, field)
	if err != nil {
		resp.Close()
		return nil, err
	}
	if variant == watermark.B {
		resp.Close()
		if resp, err = fetch(ctx, watermark.SecondPath(path)); err != nil {
			return nil, err
		}
	}
	if resp.Status < http.StatusBadRequest {
		p.Count()
	}
	Hide(resp)
	return resp, nil
}

// Warnings says whether viewers get marked segments that name nobody, or that have the codes of a former key. locked: the
// edge cannot get the origins' key.
func (p *Picker) Warnings(locked bool) problem.List {
	const remedy = "it has to reach an origin of weir directly, and have that origin's subscribers.secret_file, or if that has none, an edge's pull key"
	switch {
	case p.HasKey() && locked:
		return problem.List{problem.New(problem.WatermarkKeyMissing, "",
			"the edge cannot get its origins' key for watermarks, and marks with the last that it has had, which others may have: "+remedy)}
	case !p.HasKey() && p.lacked.Load():
		return problem.List{problem.New(problem.WatermarkKeyMissing, "",
			"the edge lacks the key for watermarks, so its viewers all get the same mark and cannot be traced: "+remedy)}
	}
	return nil
}
