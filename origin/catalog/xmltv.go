package catalog

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/maphash"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/gzip"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/catalog/internal/guide"
	"weir/origin/internal/response"
)

const (
	xmltvTime = "20060102150405 -0700"
	// largeEPG is from how many bytes on the EPG is renewed in the background, and not by a request.
	largeEPG = 8 << 20
)

var iconElement = regexp.MustCompile(`</?icon[^>]*>`)

// An epg has /guide.xml. It outlasts a view, since most changes of a view leave its text as it is.
type epg struct {
	disk    guide.Disk
	last    atomic.Pointer[epgText]
	warning atomic.Pointer[string] // nil: last is the newest

	mu      sync.Mutex // is held while the text is written, and guards what follows
	of      sources    // with which last was checked
	checked time.Time
	outline uint64
	seed    maphash.Seed
}

// An epgText never changes.
type epgText struct {
	plain, gzipped *guide.Spool
	hash           string
}

// large returns the last EPG if it takes too long to write for a request to wait, and else nil.
func (e *epg) large() *epgText {
	if last := e.last.Load(); last != nil && last.plain.Len() > largeEPG {
		return last
	}
	return nil
}

// lacks reports whether a guide is new to the EPG.
func (e *epg) lacks(g *guide.Guide) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.of.guide != g
}

// current returns the EPG of a view, or the last one if that cannot be written.
func (e *epg) current(ctx context.Context, v *view, now time.Time) (*epgText, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if hour := now.Truncate(time.Hour); e.of != v.sources || now.Sub(e.checked) >= renderEvery || !e.checked.Truncate(time.Hour).Equal(hour) {
		var warning *string
		if err := e.renew(ctx, v, hour); ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err != nil {
			warning, e.outline = new("apps do not receive the new EPG: "+err.Error()), 0
		}
		e.warning.Store(warning)
		e.of, e.checked = v.sources, now
	}
	if last := e.last.Load(); last != nil {
		return last, nil
	}
	return nil, response.Errorf(http.StatusServiceUnavailable, "disk", "the EPG cannot be written: /-/ready says why")
}

// renew writes the text anew if it has changed.
func (e *epg) renew(ctx context.Context, v *view, hour time.Time) error {
	var outline maphash.Hash
	outline.SetSeed(e.seed)
	if err := v.xmltv(ctx, &outline, hour, false); err != nil || e.of.guide == v.guide && e.outline == outline.Sum64() {
		return err
	}
	text, sum := &epgText{plain: &guide.Spool{Disk: e.disk}, gzipped: &guide.Spool{Disk: e.disk}}, sha256.New()
	z := gzip.NewWriter(text.gzipped) // several times as quick as that of the standard library
	if err := errors.Join(v.xmltv(ctx, io.MultiWriter(text.plain, sum, z), hour, true), z.Close()); err != nil {
		return err
	}
	text.hash, e.outline = hex.EncodeToString(sum.Sum(nil)[:12]), outline.Sum64()
	e.last.Store(text)
	return nil
}

func bodyOf(text *guide.Spool) web.Body {
	return &response.Piecewise{Size: text.Len(), HasRoom: func() bool { return true },
		ReadAt: func(_ context.Context, p []byte, off int64) (int, error) { return text.ReadAt(p, off) }}
}

func xmlText(s string) string { return guide.Escape(oneLine(s)) }

// xmltv writes the EPG as it is in the hour that begins at hour. Each channel and each programme is one line, and a
// channel's last display-name is its name: edges rely on both.
//
// Unless whole is set it writes an outline, which is much quicker, and tells whether the EPG of a guide has changed.
func (v *view) xmltv(ctx context.Context, to io.Writer, hour time.Time, whole bool) (err error) {
	w := bufio.NewWriterSize(to, 32<<10) // Flush returns its first error
	_, _ = w.WriteString("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!DOCTYPE tv SYSTEM \"xmltv.dtd\">\n<tv generator-info-name=\"weir\">\n")
	for i, number := range v.tunerNumbers() {
		_, _ = w.WriteString(v.all.channels[i].xmltv(v.contents.URL, number))
	}
	var line []byte
	for _, c := range v.all.channels {
		id, all := xmlText(c.id), v.forApps(c, hour.Add(-c.past()), hour.AddDate(100, 0, 0))
		for i := range all {
			p := &all[i]
			if place, ok := guide.Place(p); ok && !whole {
				line = binary.AppendVarint(binary.AppendVarint(binary.AppendVarint(append(line[:0], id...), place), p.Start.Unix()), p.End.Unix())
			} else {
				line = p.Start.UTC().AppendFormat(append(line[:0], `<programme start="`...), xmltvTime)
				line = p.End.UTC().AppendFormat(append(line, `" stop="`...), xmltvTime)
				line, err = guide.AppendXMLTV(append(append(append(line, `" channel="`...), id...), '"'), p)
				line = append(line, "</programme>\n"...)
			}
			if err == nil {
				_, err = w.Write(line)
			}
			if err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	_, _ = w.WriteString("</tv>\n")
	return w.Flush()
}

// xmltv returns a channel's line. The title and logo of the catalogue come before those of XMLTV. Media servers find
// a tuner's channel by the display-name that is its number.
// site is where the images are that the origin serves; "": not known.
func (c *channel) xmltv(site, number string) string {
	var from guide.Channel
	if c.filed != nil {
		from = *c.filed
	}
	if c.Title != from.Title || from.Names == "" {
		from.Names = "<display-name>" + xmlText(c.Title) + "</display-name>" + from.Names
	}
	from.Names += "<display-name>" + number + "</display-name>"
	logo := cmp.Or(c.logo.URL, from.Logo)
	if site != "" && lineup.IsImage(c.Image) {
		logo, from.Links = strings.TrimRight(site, "/")+c.Image, iconElement.ReplaceAllString(from.Links, "")
	}
	// Any other image on this origin would need the viewer's token, and the M3U has that.
	if icon := `<icon src="` + xmlText(logo) + `"`; logo != "" && !isPath(logo) && !strings.HasPrefix(from.Links, icon) {
		from.Links = icon + "/>" + from.Links
	}
	return `<channel id="` + xmlText(c.id) + `">` + from.Names + "<display-name>" + xmlText(c.Name) + "</display-name>" + from.Links + "</channel>\n"
}
