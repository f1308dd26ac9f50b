package muxed

import (
	"context"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/response"
)

// A segment of HLS in MPEG-TS is named after the one that it is made from: EPOCH-7.m4s becomes weir-ts-m4s-EPOCH-7.ts, and
// that of a stored playlist weir-ts-7.ts. So it is as hard to guess, unlike a chunk, whose time anybody can name.
//
// A gap has a name of its own, as weir-ts-gap-7.ts. Many players do not know EXT-X-GAP and stop at a 404, so it is a file
// without media, and another origin may have the segment itself.
const gapWord = "gap-"

// rename makes of a listed segment the one of MPEG-TS.
func rename(s *media.Segment) {
	stem, mark := progressive.SegmentPrefix, ""
	if s.Protection != nil {
		mark = s.Protection.Mark()
	}
	if s.Gap {
		stem += gapWord
	}
	if ext := strings.TrimPrefix(s.Ext, mark); ext != "" {
		stem += ext[len("."):] + "-" + s.Epoch + "-"
	}
	s.Epoch, s.Ext, s.Init, s.Location = strings.TrimSuffix(stem, "-"), mark+".ts", nil, nil
}

// original is the inverse of rename, for a name without a mark. Each segment has one spelling.
func original(name string) (s media.Segment, ok bool) {
	rest := strings.TrimSuffix(strings.TrimPrefix(name, progressive.SegmentPrefix), ".ts")
	rest, s.Gap = strings.CutPrefix(rest, gapWord)
	words := strings.Split(rest, "-")
	if len(words) == 3 {
		s.Ext, s.Epoch = "."+words[0], words[1]
	}
	s.Number, _ = strconv.ParseUint(words[len(words)-1], 10, 64) // after an error the names differ
	listed := s
	rename(&listed)
	return s, listed.Name() == name && !strings.Contains(rest, ".") // a dot would lead to a part
}

// ServeSegment responds with a segment of HLS in MPEG-TS, which is encrypted if the title is.
func (c *Chunks) ServeSegment(ctx context.Context, req *web.Request, sel media.Selection, renderings response.Counter) (*web.Response, media.Caching, error) {
	name := path.Base(req.Path)
	clear, scheme, _ := media.CutMark(name)
	want, ok := original(clear)
	if !ok || sel.Scheme == media.Clear && scheme != media.Clear {
		return nil, media.Caching{}, response.NoFile(name, response.Soon)
	}
	if scheme != sel.Scheme { // before the kept segments, which may be from before the title was encrypted
		return encrypt.RefuseOutput(ctx, req, sel, renderings)
	}
	key := sel.Title + "/" + sel.Track + "/" + name
	if _, variant := watermark.ListedPath(req.Path); variant == watermark.B {
		key = watermark.SecondPath(key)
	}
	made, err := c.get(ctx, key, func(ctx context.Context) (chunk, error) {
		return c.renderSegment(ctx, sel, name, want, renderings)
	})
	if err != nil {
		return nil, media.Caching{}, err
	}
	return response.Media(req, web.Bytes(made.packets), made.header, made.left), media.Caching{Fields: made.fields}, nil
}

func (c *Chunks) renderSegment(ctx context.Context, sel media.Selection, name string, want media.Segment, renderings response.Counter) (made chunk, _ error) {
	src, seal := sel.Whole, func(p []byte) []byte { return p }
	var sealer encrypt.Sealer
	if sel.Scheme != media.Clear {
		sealer = sel.Whole.(encrypt.Sealer)
		src = sealer.Clear()
	}
	f, err := frames.Lookup(ctx, src, sel.Track, want)
	if err != nil {
		return made, err
	}
	from := f.Segment()
	if from.Gap && !want.Gap {
		return made, response.Gap(name, response.Soon)
	}
	if sealer != nil {
		if seal, err = sealer.Seal(ctx, sel.Track, name, &from); err != nil {
			return made, err
		}
	}
	if want.Gap {
		made.packets, made.left = mpegts.Gap(), keepFor
	} else {
		renderings.Inc()
		scratch := c.scratch.NewArena()
		defer scratch.Free()
		x, err := f.Read(ctx, scratch)
		if err != nil {
			return made, err
		}
		made.packets, made.left, made.fields = mpegts.NewMuxer(x.Streams).Segment(x.Frames, x.At.Time, x.Next.Time), x.Left, x.Fields
	}
	if !from.Date.IsZero() && strings.HasPrefix(sel.Title, "/live/") {
		made.fields = append(slices.Clip(made.fields), media.AiredField, strconv.FormatInt(from.Date.Unix(), 10))
	}
	made.packets = seal(made.packets)
	made.header = response.MediaHeader("video/mp2t", fmt.Sprintf("%x-%x", len(made.packets), crc32.ChecksumIEEE(made.packets)))
	return made, nil
}
