package assets

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// Source returns the asset of that name. A nil Library has none.
func (l *Library) Source(name string) (media.Source, error) {
	if l != nil {
		if list, removed := l.named(name); len(list) > 0 {
			return &asset{list[0], list[1:], removed}, nil
		}
	}
	return nil, response.Absent("no_such_asset", "no such asset: "+response.Quote(name), response.Soon)
}

// An asset is the [media.Source] of a name.
type asset struct {
	*programme
	former  []*programme // that had the name before, the newest first
	removed bool         // its media stay for players that have a playlist: HLSbis 6.2.2
}

func (a *asset) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	if a.removed {
		return nil, a.caching, a.gone()
	}
	return a.model, a.caching, nil
}

func (a *asset) List(ctx context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	if a.removed {
		return nil, a.caching, a.gone()
	}
	_, r, err := a.rendition(ctx, track)
	if err == nil {
		if l := a.l.opts.Playlists.Finished(r.index, track, a.is.Target, r.Solo); l != nil {
			return l, a.caching, nil
		}
		err = response.Absent("expired", "nothing of the rendition is left", time.Minute)
	}
	return nil, a.caching, a.tagged(err)
}

// Open looks in former programmes too, of which players may still have a playlist. Where two have media of one name,
// these are the same: the name is that of a live segment, or the hash of an init segment.
func (a *asset) Open(ctx context.Context, track, name string) (media.File, error) {
	isPlaylist := strings.HasSuffix("/"+name, "/"+hls.Index)
	if a.removed && isPlaylist {
		return media.File{}, a.gone()
	}
	f, err := a.open(ctx, track, name)
	if web.StatusOf(err) == http.StatusNotFound && !isPlaylist {
		for _, p := range a.former {
			if f, err := p.open(ctx, track, name); web.StatusOf(err) != http.StatusNotFound {
				return f, err
			}
		}
	}
	return f, a.tagged(err)
}

// Size implements [media.Sized].
func (a *asset) Size(ctx context.Context, track, name string) (int64, error) {
	_, r, err := a.rendition(ctx, track)
	if err != nil {
		return 0, err
	}
	number, _ := dvr.NumberIn(name)
	if s, found := r.index.Find(number); found {
		return s.Body.Size, nil
	}
	return 0, response.NoFile(name, time.Minute)
}

func (p *programme) gone() error {
	return p.tagged(response.CountedAs(response.MediaPlaylist, response.Gone("asset_removed", "the asset was removed", time.Minute)))
}

// tagged adds the programme's header fields to a refusal.
func (p *programme) tagged(err error) error {
	if r, ok := errors.AsType[*response.Refusal](err); ok {
		r.Fields = p.caching.Fields
	}
	return err
}

func (p *programme) rendition(ctx context.Context, name string) (*load, *rendition, error) {
	is, err := p.load(ctx)
	if err != nil {
		return nil, nil, response.CountedAs(response.Other, p.unreadable(err))
	}
	if r := is.renditions[name]; r != nil {
		return is, r, nil
	}
	return nil, nil, response.NoRendition(name, time.Minute)
}

func (p *programme) open(ctx context.Context, track, name string) (f media.File, err error) {
	is, r, err := p.rendition(ctx, track)
	switch {
	case err != nil:
	case !strings.HasPrefix(name, media.InitPrefix):
		if f, err = p.openSegment(ctx, is, r, name); errors.Is(err, seglog.ErrClosed) { // it was unloaded meanwhile
			if is, r, err = p.rendition(ctx, track); err == nil {
				f, err = p.openSegment(ctx, is, r, name)
			}
		}
		err = response.CountedAs(response.Segment, err)
	case r.index.Init(name) != nil:
		f = r.index.Init(name).File(mediaLife)
	default:
		err = response.NoFile(name, time.Minute)
	}
	f.Fields = p.caching.Fields
	return f, err
}

func (p *programme) openSegment(ctx context.Context, is *load, r *rendition, name string) (f media.File, err error) {
	number, ok := dvr.NumberIn(name)
	s, found := r.index.Find(number)
	switch {
	case !ok || !found || s.Name() != name:
		return f, response.NoFile(name, time.Minute)
	case s.Gap:
		return media.File{Segment: s.Segment}, response.Gap(name, time.Minute)
	}
	buf, err := p.l.opts.Reader.Get(ctx, is.log, s.Body)
	switch {
	case errors.Is(err, seglog.ErrDamaged):
		r.index.MarkDamaged(number) // its playlist says so from now on
		p.l.faults.Of("damaged asset", p.is.Info.Asset).Error(p.l.opts.Log, "a segment of an asset is damaged on disk: it is a gap from now on", "asset", p.is.Info.Asset, "rendition", r.Name, "segment", number, "error", err)
		return f, response.Gap(name, time.Minute)
	case errors.Is(err, recording.ErrBusy):
		return f, err
	case err != nil:
		return f, p.unreadable(err)
	}
	return media.File{Body: buf, Segment: s.Segment, Header: response.SegmentHeader(&s.Segment, name), Left: mediaLife}, nil
}
