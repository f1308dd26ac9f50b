package progressive

import (
	"context"
	"encoding/json"
	"net/http"
	"path"

	"weir/internal/transport/web"
)

// A Position is where a stream goes on after a restart. Releases read each other's, so its fields may be added to, and
// never change their meaning.
type Position struct {
	Variant            // its Path is that of the chunk with the next byte
	Offset      int64  `json:"offset,omitempty"`       // of that byte in the chunk
	Tag         string `json:"tag,omitempty"`          // of the chunk, if there is an offset
	Format      Format `json:"format,omitempty"`       // of what was sent
	FirstHeight int    `json:"first_height,omitempty"` // of the variant with which the stream began
	FirstTime   int64  `json:"first_time,omitempty"`   // of its first chunk
}

// PositionOf returns the position of a request, which has to be within the title of a viewer's path.
func PositionOf(req *web.Request, viewers string) (p Position, _ error) {
	err := json.Unmarshal([]byte(req.Position), &p)
	if err != nil || !IsStream(viewers) && !IsFile(viewers) || !isOfTitle(p.Path, path.Dir(viewers)+"/") || !IsChunk(p.Path) || p.Offset < 0 {
		return p, web.Errorf(http.StatusBadRequest, "the stream cannot go on from the position that the former process has left")
	}
	return p, nil
}

// Resume is [OpenSwitching] for the rest of a stream. It does not wait for the chunk, since the origin may be starting too.
func Resume(life context.Context, fetch Fetch, p Position, s Switcher) *web.Response {
	f := &Follower{fetch: inMemory(fetch), variant: p.Variant, format: p.Format, switcher: s, firstHeight: p.FirstHeight, firstTime: p.FirstTime,
		origin: -p.Offset}
	f.ctx, f.cancel = context.WithCancel(life)
	f.chunk = chunk{name: nameOf(p.Path), tag: p.Tag, variant: p.Variant, format: p.Format}
	go f.load(f.chunk.name, p.Tag, p.Offset, false)
	return f.response()
}

// AllowResuming lets a listener suspend the response to a request, if its body is a [Follower].
func AllowResuming(resp *web.Response, req *web.Request) {
	f, ok := resp.Body.(*Follower)
	if !ok || req.TLS {
		return
	}
	kept := req.Clone()
	resp.Resume = func(off int64) *web.Request {
		p, goesOn := f.position(off)
		text, err := json.Marshal(p)
		if !goesOn || err != nil {
			return nil
		}
		kept.Position = string(text)
		return kept
	}
}

// position returns that of a byte, which is in the chunk that was last viewed or begins the next.
func (f *Follower) position(off int64) (p Position, goesOn bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := &f.chunk
	p = Position{Variant: c.variant, Offset: off - f.origin, Format: c.format, FirstHeight: f.firstHeight, FirstTime: f.firstTime}
	p.Path = c.variant.Dir() + c.name
	if p.Offset > 0 {
		p.Tag = c.tag
	}
	return p, f.state == web.Open && f.ctx.Err() == nil
}
