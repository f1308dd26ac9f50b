package mpd

import (
	"context"
	"fmt"
	"image"
	"mime"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"weir/internal/format/timedtext"
	"weir/internal/media"
	"weir/internal/transport/web"
)

const (
	thumbnailsFile   = "thumbnails.vtt"
	thumbnailBitRate = 10_000
)

// thumbnails are sheets of equal images, each of which stands for an equal time.
type thumbnails struct {
	template, mimeType string
	number             uint64 // of the first sheet
	tile, grid         image.Point
	lasts              time.Duration // a whole sheet
}

// readThumbnails reads those of a video. DASH has them only if they are as regular as weir's own, and in one period.
func (d *document) readThumbnails(ctx context.Context) error {
	if !d.ended || len(d.periods) > 1 || !d.periods[0].Date.Equal(time.Unix(0, 0)) {
		return nil
	}
	text, err := media.Read(ctx, d.sel.Whole, "", media.Location{Name: thumbnailsFile})
	if web.StatusOf(err) == http.StatusNotFound {
		return nil
	} else if err != nil {
		return fmt.Errorf("read %s/%s: %w", d.sel.Title, thumbnailsFile, err)
	}
	d.thumbnails = thumbnailsOf(timedtext.ReadSegment(string(text), 0, d.edge.Sub(time.Unix(0, 0))).Cues)
	return nil
}

func thumbnailsOf(cues []timedtext.Cue) *thumbnails {
	var t thumbnails
	var sheets []string
	places := make([]image.Point, len(cues))
	for i, c := range cues {
		uri, area, _ := strings.Cut(strings.TrimSpace(c.Text), "#xywh=")
		var size image.Point
		name, err := url.PathUnescape(uri)
		if n, _ := fmt.Sscanf(area, "%d,%d,%d,%d", &places[i].X, &places[i].Y, &size.X, &size.Y); err != nil || n < 4 || size.X <= 0 || size.Y <= 0 || i > 0 && size != t.tile {
			return nil
		}
		t.tile = size
		if i == 0 || name != sheets[len(sheets)-1] {
			sheets = append(sheets, name)
		}
		t.grid = image.Pt(max(t.grid.X, places[i].X/size.X+1), max(t.grid.Y, places[i].Y/size.Y+1))
	}
	if len(cues) == 0 || t.grid.X > len(cues) || t.grid.Y > len(cues) {
		return nil
	}
	each, tiles := cues[0].End, t.grid.X*t.grid.Y
	if n := len(cues) - 1; n > 0 {
		each = cues[n].Start / time.Duration(n)
	}
	for i, c := range cues {
		if places[i] != image.Pt(i%t.grid.X*t.tile.X, i%tiles/t.grid.X*t.tile.Y) || (c.Start-time.Duration(i)*each).Abs() > each/2 {
			return nil
		}
	}
	var fits bool
	t.template, t.number, fits = templateOf(len(sheets), func(i int) string { return sheets[i] })
	t.mimeType, t.lasts = mime.TypeByExtension(path.Ext(sheets[0])), (each * time.Duration(tiles)).Round(time.Millisecond)
	if !fits || t.lasts <= 0 || !strings.HasPrefix(t.mimeType, "image/") {
		return nil
	}
	return &t
}

// writeThumbnails writes them as in section 6.2.6 of the DASH-IF's guidelines, version 4.3.
func (d *document) writeThumbnails(w *writer) {
	t := d.thumbnails
	if t == nil {
		return
	}
	w.open("AdaptationSet").number("id", int64(len(d.tracks)+1)).attr("contentType", "image").attr("mimeType", t.mimeType)
	if w.dvb { // which has no images
		w.attr("profiles", liveProfile)
	}
	w.children()
	w.open("Representation").attr("id", "thumbnails").number("bandwidth", thumbnailBitRate).positive("width", t.grid.X*t.tile.X).positive("height", t.grid.Y*t.tile.Y).children()
	w.descriptor("EssentialProperty", "http://dashif.org/guidelines/thumbnail_tile", fmt.Sprintf("%dx%d", t.grid.X, t.grid.Y))
	w.open("SegmentTemplate").number("timescale", 1000).number("duration", t.lasts.Milliseconds())
	w.attr("media", t.template).number("startNumber", int64(t.number)).end()
	w.close("Representation")
	w.close("AdaptationSet")
}
