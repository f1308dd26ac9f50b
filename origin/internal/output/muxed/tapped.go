package muxed

import (
	"context"
	"encoding/json"
	"net/http"
	"path"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/media/tap"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/response"
)

// ServeTapOffer is [ServeStreamOffer] for a stream that starts with the first batch of a tap. It returns no response and no
// error if the tap lacks that or the selected track.
func ServeTapOffer(t *tap.Tap, sel media.Selection) (*web.Response, error) {
	first := t.First()
	if first == nil {
		return nil, nil
	}
	variants, err := frames.Variants(t.Presentation)
	if err != nil {
		return nil, err
	}
	var list []progressive.Variant
	at := frames.PositionOfBatch(first)
	for _, v := range variants {
		if sel.Track != "" && sel.Track != v.Track {
			continue
		}
		entry := progressive.Variant{Path: sel.Title + "/" + v.Track + "/" + progressive.ChunkName(at.Number, at.Time),
			Height: v.Height, Bitrate: v.Bandwidth, Live: true}
		if v.Bandwidth == 0 || t.Copied && v.Track == t.Key.Track {
			entry.Estimated, entry.AtLeast = true, v.Bandwidth
			entry.Bitrate = max(v.Bandwidth, bitrateOf(first))
		}
		list = append(list, entry)
	}
	if len(list) == 0 {
		return nil, nil
	}
	text, err := json.Marshal(list)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", progressive.OfferType, "Cache-Control", "max-age=1"), nil
}

// bitrateOf returns that of all tracks of a batch. A key frame makes it higher than that of a segment.
func bitrateOf(b *tap.Batch) int64 {
	bytes := 0
	for _, f := range b.Fragments {
		bytes += f.Size()
	}
	return int64(float64(8*bytes) / b.End.Sub(b.Start).Seconds())
}

// ServeBatch is [Chunks.Serve] for a batch of a tap. It returns no response and no error if the tap lacks that. The time in
// its name then leads Serve to the nearest segment.
func (c *Chunks) ServeBatch(ctx context.Context, req *web.Request, t *tap.Tap, track string, renderings response.Counter) (*web.Response, media.Caching, error) {
	var at frames.Position
	at.Number, at.Time, _ = progressive.ParseChunk(path.Base(req.Path))
	since := time.Now()
	b := t.Await(ctx, at.Number)
	if b == nil || frames.PositionOfBatch(b) != at || t.Inits[track] == nil {
		return nil, media.Caching{}, context.Cause(ctx)
	}
	made, err := c.get(ctx, track+"/"+progressive.ChunkName(at.Number, at.Time), func(context.Context) (chunk, error) {
		renderings.Inc()
		return renderBatch(t, b, track)
	})
	if err != nil {
		return nil, media.Caching{}, err
	}
	return response.Media(req, web.Bytes(made.packets), made.header, keepFor), media.Caching{Held: time.Since(since)}, nil
}

func renderBatch(t *tap.Tap, b *tap.Batch, track string) (chunk, error) {
	x, err := frames.ReadBatch(t, b, track)
	if err != nil {
		t.End() // the next attempt goes by the segments
		return chunk{}, err
	}
	packets, key := mpegts.NewMuxer(x.Streams).Chunk(x.Frames, x.At.Time, x.Next.Time)
	c := newChunk(packets, key, x.Next)
	c.header.Add(progressive.FormatField, string(formatOf(x)))
	return c, nil
}
