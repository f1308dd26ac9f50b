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

// maxFormerParts is how many parts that the EPG no longer has are still served. An edge's cache may have an outline that
// is some changes old, and without them the edge would read the whole EPG.
const maxFormerParts = 128

// An epgText is one version of the EPG in all its forms. It never changes.
type epgText struct {
	set      *epgSet
	sections []sectionText // as the groups of the set
	size     int64         // of the plain text
	hash     string
	outlined []*epgPart // in the order of the text
	former   []*epgPart // the latest that earlier versions had besides

	// These are made at the first call.
	plain, gzipped func() *io.SectionReader
	outline        func() (plain, gzipped []byte)
}

// An epgPart is a section of the outline.
type epgPart struct {
	sum  lineup.Run
	path string
	text lineup.RunText
}

func newEPGPart(sum lineup.Run, text lineup.RunText) *epgPart { return &epgPart{sum, sum.Path(), text} }

var headPart, footPart = partOf(xmltvHead), partOf(xmltvFoot)

func partOf(lines string) *epgPart {
	var sum lineup.Run
	sum.Add([]byte(lines))
	return newEPGPart(sum, lineup.RunText{XMLTV: lines})
}

// hashOfSections returns what stands for the bytes of a text, both plain and gzipped.
func hashOfSections(sections []sectionRun) string {
	text := []byte(xmltvHead + xmltvFoot)
	for _, r := range sections {
		text = append(text, r.Value.digest...)
	}
	return hashOf(text)
}

// newEPGText returns the text that follows last, which may be nil.
func newEPGText(set *epgSet, sections []sectionRun, last *epgText) *epgText {
	t := &epgText{set: set, hash: hashOfSections(sections)}
	var lines, programmes []*epgPart
	for _, r := range sections {
		t.sections, lines = append(t.sections, r.Value.sectionText), append(lines, r.Value.lines)
		if r.Value.programmes.sum.Size > 0 {
			programmes = append(programmes, r.Value.programmes)
		}
	}
	t.outlined = slices.Concat([]*epgPart{headPart}, lines, programmes, []*epgPart{footPart})
	has := make(map[lineup.Run]bool, len(t.outlined))
	for _, p := range t.outlined {
		t.size += p.sum.Size
		has[p.sum] = true
	}
	if last != nil {
		former := slices.DeleteFunc(slices.Concat(last.former, last.outlined), func(p *epgPart) bool { return has[p.sum] })
		t.former = slices.Clone(former[max(len(former)-maxFormerParts, 0):])
	}
	t.plain = sync.OnceValue(func() *io.SectionReader { return pieces.Text(t.inOrder()) })
	t.gzipped = sync.OnceValue(func() *io.SectionReader { return pieces.Gzip(t.inOrder()) })
	t.outline = sync.OnceValues(t.writeOutline)
	return t
}

// inOrder returns all pieces as the text has them.
func (t *epgText) inOrder() []*pieces.Piece {
	var lines, programmes []*pieces.Piece
	for i, s := range t.sections {
		all := t.set.Groups[i].Pieces
		lines, programmes = append(lines, all[:s.linePieces]...), append(programmes, all[s.linePieces:]...)
	}
	frame := t.set.Groups[len(t.sections)].Pieces
	return slices.Concat(frame[:1], lines, programmes, frame[1:])
}

// runAt returns the pieces of the run with a path, or nil.
func (t *epgText) runAt(path string) []*pieces.Piece {
	for i, s := range t.sections {
		if r, ok := s.runs[path]; ok {
			return t.set.Groups[i].Pieces[r.from:r.to]
		}
	}
	return nil
}

// programmesOf returns the pieces of the channel with an ID, or nil.
func (t *epgText) programmesOf(id string) []*pieces.Piece {
	for _, s := range t.sections {
		for _, run := range s.programmes.text.Runs {
			if run.GuideID == id {
				return t.runAt(run.Path())
			}
		}
	}
	return nil
}

// partAt returns what a path below [lineup.PartsDir] has, or nil.
func (t *epgText) partAt(path string) (*lineup.RunText, error) {
	for _, p := range slices.Concat(t.outlined, t.former) {
		if p.path == path {
			return &p.text, nil
		}
	}
	run := t.runAt(path)
	if run == nil {
		return nil, nil
	}
	lines, err := io.ReadAll(pieces.Text(run))
	if err != nil {
		return nil, fmt.Errorf("read the EPG from store.dir: %w", err)
	}
	return &lineup.RunText{XMLTV: string(lines)}, nil
}

func (t *epgText) writeOutline() (plain, gzipped []byte) {
	var outline lineup.Outline
	for _, p := range t.outlined {
		outline.Sections = append(outline.Sections, p.sum)
	}
	plain = jsonWithMarkup(outline)
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed) // the level is valid, and a bytes.Buffer does not fail
	_, _ = z.Write(plain)
	_ = z.Close()
	return plain, b.Bytes()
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
		plain, gzipped := text.outline()
		resp.Body = web.Bytes(plain)
		if zip {
			resp.Body = web.Bytes(gzipped)
		}
	default:
		part, err := text.partAt(req.Path)
		if err != nil {
			return nil, err
		}
		if part == nil {
			return response.NotFound("no_such_page", "the EPG has changed: "+lineup.OutlinePath+" leads to its parts", time.Second), nil
		}
		body := jsonWithMarkup(part)
		resp.Body, tag, zip = web.Bytes(body), hashOf(body), false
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
		resp.Body = bodyOf(t.gzipped())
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
	lines, err := io.ReadAll(pieces.Text(text.programmesOf(ch.id)))
	if err != nil {
		return nil, fmt.Errorf("read the EPG from store.dir: %w", err)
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
	if !c.running.Load() || c.epg.hadSources.Load() || !v.loading || !v.guide.IsEmpty() {
		return false
	}
	c.epg.awaited.CompareAndSwap(nil, new(time.Now()))
	return time.Since(*c.epg.awaited.Load()) < maxAwaited
}
