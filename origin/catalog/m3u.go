package catalog

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"sync"
	"time"

	"weir/internal/base/ordered"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// hole stands for what the URLs of a list begin with. oneLine leaves none in a text.
const hole = "\x00"

// respondWithList serves the M3U list.
func (v *view) respondWithList(req *web.Request) (*web.Response, error) {
	base, err := v.baseOf(req)
	if err != nil {
		return nil, err
	}
	t, resp := v.template(), newResponse(lineup.M3UType, base)
	var tag string
	if packed, ok := t.gzippedFor(req, base); ok {
		resp.Header.Add("Content-Encoding", "gzip")
		resp.Body, tag = web.Bytes(packed.bytes), packed.hash+"-gzip"
	} else {
		resp.Body, tag = t.fill(base)
	}
	return finish(req, resp, cmp.Or(v.contents.MaxAge, usualMaxAge), staleWhileRevalidate+staleIfError, tag), nil
}

// A listKeeper has the parts of the last M3U list. It does not use the lineup, which would store IDs that nobody needs.
type listKeeper struct {
	mu       sync.Mutex // is held while parts are made, and guards what follows
	channels []ordered.Run[*channel, *listPart]
	films    []ordered.Run[*film, *listPart]
}

// partsOf returns those of a view's list. It renders only the ones with a title that is new.
func (k *listKeeper) partsOf(v *view) []*listPart {
	k.mu.Lock()
	defer k.mu.Unlock()
	head := &lineup.M3U{Base: hole}
	head.Head()
	parts := []*listPart{newListPart(head)}
	k.channels = cutList(v.all.channels, k.channels, func(c *channel) string { return c.Name }, (*channel).inList)
	for _, r := range k.channels {
		parts = append(parts, r.Value)
	}
	k.films = cutList(v.all.films, k.films, func(f *film) string { return f.Name }, (*film).inList)
	for _, r := range k.films {
		parts = append(parts, r.Value)
	}
	return parts
}

func cutList[T comparable](all []T, earlier []ordered.Run[T, *listPart], name func(T) string, entry func(T) *lineup.Entry) []ordered.Run[T, *listPart] {
	return ordered.Cutter[T, *listPart]{Name: name, Make: func(titles []T) *listPart {
		m := &lineup.M3U{Base: hole}
		for _, title := range titles {
			m.Add(entry(title))
		}
		return newListPart(m)
	}}.Cut(all, earlier)
}

// inList returns what an M3U list says of a channel.
func (c *channel) inList() *lineup.Entry {
	return &lineup.Entry{Dir: "/live/" + c.Name + "/", Title: c.Title, Image: c.Image, Groups: c.Tags, Number: c.Number, SubNumber: c.SubNumber,
		Radio: c.Radio, GuideID: c.id, CatchUp: int64(c.CatchUp / time.Second)}
}

// inList returns what an M3U list says of a video.
func (f *film) inList() *lineup.Entry {
	e := &lineup.Entry{Dir: "/vod/" + f.Name + "/", Title: f.Title, Image: f.Image, Groups: f.Tags, Season: f.Season, Episode: f.Episode,
		Duration: float64(f.Duration.Milliseconds()) / 1000}
	if f.series != nil {
		e.Series, e.OwnSeries = f.series.name, f.Series
	}
	return e
}

// A listPart is some entries of the M3U list, with holes.
type listPart struct {
	text  []byte
	holes int
	sum   [sha256.Size]byte

	mu       sync.Mutex                  // is held while it is compressed, and guards deflated
	deflated map[string]*rewrite.Stretch // by base
}

func newListPart(m *lineup.M3U) *listPart {
	text := bytes.Clone(m.Bytes())
	return &listPart{text: text, holes: bytes.Count(text, []byte(hole)), sum: sha256.Sum256(text)}
}

func (p *listPart) fill(base string) []byte {
	return bytes.ReplaceAll(p.text, []byte(hole), []byte(base))
}

func (p *listPart) deflate(base string) *rewrite.Stretch {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.deflated[base] == nil {
		if p.deflated == nil || len(p.deflated) == maxHosts {
			p.deflated = map[string]*rewrite.Stretch{}
		}
		p.deflated[base] = rewrite.Deflate(p.fill(base))
	}
	return p.deflated[base]
}
