package personal

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"weir/edge/internal/playlistio"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/base/redact"
	"weir/internal/format/dash"
	"weir/internal/format/m3u8/rewrite"
	"weir/internal/transport/web"
	"weir/token"
)

// DASHParameter is in the query of the steering manifest's URL for DASH players. Its value tells the type of their MPD.
const (
	DASHParameter = "dash"
	DynamicMPD    = "1"
	StaticMPD     = "static"
)

// ObeysCMSD is in the query of a player that keeps to the ceiling in CMSD-Dynamic from its first segment on.
const ObeysCMSD = "weir_cmsd=1"

// maxMPDs is how many bytes the remembered MPDs may take, as they were read and again as they are sent.
const maxMPDs = 64 << 20

// An mpdKey is all that a rewritten MPD depends on, beside the bytes that fill its holes.
type mpdKey struct {
	text    uint64
	changes dash.Changes
	ceiling quality.Ceiling
	fill    int // how many there are; -1: the text is not compressed
}

// An mpdText has one of two forms, or none if the MPD stays as it is.
type mpdText struct {
	gzipped *rewrite.Zipped
	plain   *template
	tag     string
	sited   bool // it may have URLs with the viewer's site
	lowered bool // the ceiling has left out a representation
	depth   int  // as [quality.Ceiling.Limit] returns it
}

// steeringURL returns the relative URL of the steering manifest for a type of MPD.
func (w *Writer) steeringURL(form string) string { return w.server + "?" + DASHParameter + "=" + form }

// personaliseMPD is Personalise for an MPD. One that cannot be read stays as it is, since it may still play, unless
// renditions have to be removed.
func (w *Writer) personaliseMPD(ctx context.Context, resp *web.Response, v *Viewer) (made bool, err error) {
	c := dash.Changes{Height: v.MaxQuality.Height, Bitrate: v.MaxQuality.Bitrate, Query: v.Token != "", Site: v.Site, Path: web.EscapePath(v.Path)}
	c.Clock = v.Clock
	if v.Steered {
		c.Steering, c.Pathway = w.steeringURL(DynamicMPD), w.pathway
		copy(c.Pathways[:], v.Pathways)
		if v.ObeysCMSD {
			c.Path += "?" + ObeysCMSD
		}
	}
	fill := v.Prefix
	if c.Query {
		fill = v.Parameter + "=" + v.Token
	}
	fill = escapeForMPD(fill)
	private := c.Query || !v.MaxQuality.Any()
	t, err := w.reader.Text(ctx, resp, v.Path)
	if err != nil {
		return false, err
	}
	if _, once := t.Body.(*playlistio.PartialBody); once {
		if !private {
			return false, nil
		}
		_, err = t.Whole(ctx, dash.MaxBytes)
		resp.Body = t.Body
		if err != nil {
			return false, unreadableMPD(v, err)
		}
	}
	key := mpdKey{changes: c, ceiling: v.Ceiling, fill: -1}
	key.text, _ = t.Digest(w.gzipped.seed)
	if v.Gzip {
		key.fill = len(fill)
	}
	text, err := w.mpdTexts.get(key, func() (mpdText, int, error) { return w.rewriteMPD(context.WithoutCancel(ctx), &t, key) })
	if v.Ceiling.IsSet() {
		v.Governor.NoteDepth(text.depth)
	}
	switch {
	case errors.Is(err, dash.ErrNothingLeft):
		return false, token.ErrRendition
	case err != nil && !v.MaxQuality.Any():
		return false, unreadableMPD(v, err)
	case text.tag == "": // the stage that fetched it has counted a malformed one
		return false, nil
	}
	resp.Body.Close()
	if v.Gzip {
		resp.Body = gzippedBody(text.gzipped, fill)
	} else {
		resp.Body = newFilled(fill, text.plain)
	}
	setRewrittenHeader(resp, text.tag)
	if private || text.lowered || v.Forwarded && text.sited {
		makePrivate(resp)
	}
	if v.Gzip {
		resp.Header.Set("Content-Encoding", "gzip")
	}
	return true, nil
}

func unreadableMPD(v *Viewer, err error) error {
	return &web.Error{Status: http.StatusBadGateway, Reason: request.ReasonBadMPD,
		Err: fmt.Errorf("%s cannot be rewritten for the viewer's token: %w", redact.Path(v.Path), err)}
}

// rewriteMPD makes the text for all viewers with the same key. Each version is parsed once for all keys.
func (w *Writer) rewriteMPD(ctx context.Context, t *playlistio.Text, key mpdKey) (made mpdText, size int, err error) {
	size = len(key.changes.Site) + len(key.changes.Path)
	source, err := t.Whole(ctx, dash.MaxBytes)
	if err != nil || !key.ceiling.IsSet() && !key.changes.Touch(source) {
		return made, size, err
	}
	m, err := w.mpds.get(key.text, func() (*dash.MPD, int, error) {
		m, err := dash.Read(bytes.Clone(source)) // the cache may use the body's memory again
		return m, 8 * len(source), err
	})
	if err != nil {
		return made, size, err
	}
	changes := key.changes
	if changes.Steering != "" && !m.Dynamic() {
		changes.Steering = w.steeringURL(StaticMPD)
	}
	text, holes, err := m.RewriteWithin(changes, func(p *dash.Period) (int, int64) {
		own := token.Quality{Height: changes.Height, Bitrate: changes.Bitrate}
		limit, depth := key.ceiling.Limit(ladderOfPeriod(p), own)
		made.lowered, made.depth = made.lowered || limit != own, max(made.depth, depth)
		return limit.Height, limit.Bitrate
	})
	if text == nil {
		return made, size, err
	}
	made.sited = changes.UseSite(source)
	marks := make([]rewrite.QuerySlot, len(holes))
	for i, at := range holes {
		marks[i].At = at
	}
	// A viewer whose response may be cached has the bytes for the holes in their URL.
	made.tag = fmt.Sprintf(`"%.12x"`, sha256.Sum256(text))
	if key.fill < 0 {
		made.plain = &template{text, marks}
		return made, size + cap(text) + 16*len(marks), nil
	}
	if key.fill == 0 {
		marks = nil
	}
	w.gzipped.countGzipped(len(text))
	made.gzipped, made.tag = rewrite.Zip(text, marks, key.fill), gzippedTag(made.tag)
	return made, size + made.gzipped.Len(), nil
}

var mpdEscaper = strings.NewReplacer("$", "%24", "&", "%26", "'", "%27", `"`, "%22", "<", "%3C", ">", "%3E")

// escapeForMPD escapes what has a meaning in XML or in a template.
func escapeForMPD(url string) string { return mpdEscaper.Replace(rewrite.EscapeQuery(url)) }
