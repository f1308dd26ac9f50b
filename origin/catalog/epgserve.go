package catalog

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// An epgText is one version of the EPG in all its forms. It never changes.
type epgText struct {
	set     *pieces.Set
	size    int64 // of the plain text
	hash    string
	head    string // all before the first programme
	runs    []epgRun
	gzipped *io.SectionReader

	// These are made at the first call.
	plain func() *io.SectionReader
	parts func() *epgParts
}

// An epgRun has the programmes of one channel.
type epgRun struct {
	id     string
	pieces []*pieces.Piece
}

// epgParts is what edges find below [lineup.PartsDir].
type epgParts struct {
	outline, gzippedOutline []byte
	runs                    map[string][]*pieces.Piece // by path
}

func newEPGText(set *pieces.Set, all []*pieces.Piece, head string, runs []epgRun) *epgText {
	t := &epgText{set: set, head: head, runs: runs, hash: pieces.Digest(all), gzipped: pieces.Gzip(all)}
	_, t.size = pieces.Sum(all)
	t.plain = sync.OnceValue(func() *io.SectionReader { return pieces.Text(all) })
	t.parts = sync.OnceValue(func() *epgParts { return newEPGParts(head, runs) })
	return t
}

func newEPGParts(head string, runs []epgRun) *epgParts {
	parts := &epgParts{runs: make(map[string][]*pieces.Piece, len(runs))}
	outline := lineup.Outline{Head: head, Foot: xmltvFoot}
	for _, r := range runs {
		run := lineup.Run{GuideID: r.id}
		run.CRC, run.Size = pieces.Sum(r.pieces)
		outline.Runs = append(outline.Runs, run)
		parts.runs[run.Path()] = r.pieces
	}
	parts.outline = jsonWithMarkup(outline)
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid, and a bytes.Buffer does not fail
	_, _ = z.Write(parts.outline)
	_ = z.Close()
	parts.gzippedOutline = b.Bytes()
	return parts
}

// jsonWithMarkup returns JSON in which < and > stand as they are.
func jsonWithMarkup(value any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic("BUG: catalog: " + err.Error())
	}
	return b.Bytes()
}

// respondWithEPG serves /guide.xml and its parts.
func (c *Catalog) respondWithEPG(req *web.Request, v *view) (*web.Response, error) {
	text, err := c.epgFor(req)
	if err != nil {
		return nil, err
	}
	resp, tag, zip := newResponse("application/json", "1"), text.hash, web.AcceptsGzip(&req.Header)
	switch req.Path {
	case guidePath:
		resp = text.whole(v, zip)
	case lineup.OutlinePath:
		resp.Body = web.Bytes(text.parts().outline)
		if zip {
			resp.Body = web.Bytes(text.parts().gzippedOutline)
		}
	default:
		run := text.parts().runs[req.Path]
		if run == nil {
			return response.NotFound("no_such_page", "the EPG has changed: "+lineup.OutlinePath+" leads to its parts", time.Second), nil
		}
		lines, err := io.ReadAll(pieces.Text(run))
		if err != nil {
			return nil, fmt.Errorf("read the EPG from store.dir: %w", err)
		}
		resp.Body = web.Bytes(jsonWithMarkup(lineup.RunText{XMLTV: string(lines)}))
		tag, zip = pieces.Digest(run), false
	}
	if zip {
		resp.Header.Add("Content-Encoding", "gzip")
		tag += "-gzip"
	}
	now := time.Now()
	maxAge := min(cmp.Or(v.contents.MaxAge, usualMaxAge), now.Truncate(time.Hour).Add(time.Hour).Sub(now))
	return finish(req, resp, maxAge, staleWhileRevalidate+staleIfError, tag), nil
}

// whole returns a response with the XMLTV.
func (t *epgText) whole(v *view, zip bool) *web.Response {
	resp := newResponse("application/xml; charset=utf-8", "1")
	if v.contents.URL == "" && slices.ContainsFunc(v.all.channels, func(c *channel) bool { return lineup.IsImage(c.Image) }) {
		resp.Header.Add(logosField, "1")
	}
	if zip {
		resp.Header.Add(plainLengthField, strconv.FormatInt(t.size, 10))
		resp.Body = bodyOf(t.gzipped)
	} else {
		resp.Body = bodyOf(t.plain())
	}
	return resp
}

func bodyOf(text *io.SectionReader) web.Body {
	return &response.Piecewise{Size: text.Size(), HasRoom: func() bool { return true },
		ReadAt: func(_ context.Context, p []byte, off int64) (int, error) { return text.ReadAt(p, off) }}
}

// respondWithSaved serves a path below [lineup.GuideDir] while the saved programmes stand in.
func (c *Catalog) respondWithSaved(req *web.Request, v *view) (*web.Response, error) {
	name, ok := strings.CutSuffix(strings.TrimPrefix(req.Path, lineup.GuideDir), ".json")
	ch := v.channels.Get(name)
	if !ok || ch == nil || ch.Hidden {
		return v.respond(req, "json")
	}
	text, err := c.epgFor(req)
	if err != nil {
		return nil, err
	}
	var lines []byte
	if i := slices.IndexFunc(text.runs, func(r epgRun) bool { return r.id == ch.id }); i >= 0 {
		if lines, err = io.ReadAll(pieces.Text(text.runs[i].pieces)); err != nil {
			return nil, fmt.Errorf("read the EPG from store.dir: %w", err)
		}
	}
	g, until := lineup.Guide{Programmes: []lineup.Programme{}}, v.thisHour().Add(ahead)
	for line := range bytes.Lines(lines) {
		p, ok := lineup.ProgrammeIn(line)
		if ok && p.End.After(p.Start) && p.Start.Before(until) && len(g.Programmes) < maxListed {
			g.Programmes = append(g.Programmes, lineup.Programme{Title: p.Title, Description: lineup.DescriptionIn(line), Start: p.Start.UTC(), End: p.End.UTC()})
		}
	}
	resp, body := newResponse("application/json", "1"), jsonWithMarkup(g)
	resp.Body = web.Bytes(body)
	return finish(req, resp, cmp.Or(v.contents.MaxAge, usualMaxAge), staleWhileRevalidate+staleIfError, hashOf(body)), nil
}

// epgFor returns the EPG for a request.
func (c *Catalog) epgFor(req *web.Request) (*epgText, error) {
	if text := c.epg.large(); text != nil && c.running.Load() {
		return text, nil
	}
	var text *epgText
	var err error
	if !c.inTime(req, func() { text, err = c.writeEPG() }) {
		return nil, errEPGLate
	}
	return text, err
}

// writeEPG returns the EPG as it is now. After a start that has the programmes of the saved EPG, or else waits for those
// of the sources.
func (c *Catalog) writeEPG() (*epgText, error) {
	if !c.epg.isRestored(c.opts.Log) {
		c.guides.Restore(context.Background())
		for began := time.Now(); c.awaitsProgrammes(); time.Sleep(epgPatience / 100) {
			if time.Since(began) >= epgPatience {
				return nil, errEPGLate
			}
		}
	}
	return c.epg.current(context.Background(), c.listedView(), time.Now())
}

// awaitsProgrammes reports whether the sources have no programmes only because none has been read since the start,
// for at most maxAwaited.
func (c *Catalog) awaitsProgrammes() bool {
	v := c.view()
	if !c.running.Load() || c.epg.hadSources.Load() || !v.loading || len(v.guide.Channels) > 0 {
		return false
	}
	c.epg.awaited.CompareAndSwap(nil, new(time.Now()))
	return time.Since(*c.epg.awaited.Load()) < maxAwaited
}
