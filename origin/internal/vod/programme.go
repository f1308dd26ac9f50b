package vod

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"weir/internal/cmaf"
	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/dvr"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
)

// life is how long caches may keep what never changes, short of its being removed.
const life = time.Hour

// A programme is a finished programme, as it is served. Its segments are read when the first
// viewer comes, and unloaded when others are watched.
type programme struct {
	is    description
	l     *Library
	multi func() *response.Playlist
	dir   string

	mu     sync.Mutex // guards what follows
	loaded *load      // nil: it is not
}

// A load is what was read of a programme's log: on its way, or there.
type load struct {
	done       chan struct{} // closed when what follows is set
	log        *seglog.Reader
	renditions map[string]*rendition
	unread     bool // the disk returned errors, so segments may be missing
	err        error
}

type rendition struct {
	renditionDescription
	index *dvr.Index
}

func (l *Library) newProgramme(dir string, is description) *programme {
	m := is.Multivariant
	return &programme{is: is, l: l, dir: dir, multi: response.Render(m.Append, l.opts.Renderings)}
}

// Serve responds to requests for {asset}/index.m3u8, {asset}/{rendition}/index.m3u8 and the media.
func (l *Library) Serve(ctx context.Context, req *web.Request, file string) (response.Kind, *web.Response, error) {
	name, file, _ := strings.Cut(file, "/")
	list, removed := l.named(name)
	if len(list) == 0 {
		return response.Other, response.NotFound("no_such_asset", "no such asset: "+response.Quote(name), response.Soon), nil
	}
	p := list[0]
	kind, resp, err := p.serve(ctx, req, removed, file)
	// Players may still have a playlist of one that had the name before. Where two have media of one name, these
	// are the same: the name is that of a live segment, or the hash of an init segment.
	for _, former := range list[1:] {
		if resp == nil || resp.Status != http.StatusNotFound || isPlaylist(file) {
			break
		}
		k, other, e := former.serve(ctx, req, true, file)
		if other != nil && other.Status == http.StatusNotFound {
			other.Close()
			continue
		}
		resp.Close()
		p, kind, resp, err = former, k, other, e
	}
	if resp != nil { // so that edges know it, which see nothing of that in its path
		resp.Header.Add("Cache-Tag", "weir-channel-"+p.is.Info.Channel)
	}
	return kind, resp, err
}

func isPlaylist(file string) bool {
	return file == "index.m3u8" || strings.HasSuffix(file, "/index.m3u8")
}

func (p *programme) serve(ctx context.Context, req *web.Request, removed bool, file string) (response.Kind, *web.Response, error) {
	if removed && isPlaylist(file) { // its media stay for players that have it: HLSbis 6.2.2
		return response.MediaPlaylist, response.Status(http.StatusGone, "asset_removed", "the asset was removed", time.Minute), nil
	}
	fresh := response.CacheFor(life, "", "")
	if file == "index.m3u8" {
		return response.Multivariant, p.multi().Response(req, fresh), nil
	}
	name, file, _ := strings.Cut(file, "/")
	is, err := p.load(ctx)
	if err != nil {
		return response.Other, nil, p.unreadable(err)
	}
	r := is.renditions[name]
	if r == nil {
		return response.Other, response.NotFound("no_such_rendition", "no such rendition: "+response.Quote(name), time.Minute), nil
	}
	switch {
	case file == "index.m3u8":
		// It only changes where a segment turns out to be damaged.
		if list := p.l.opts.Playlists.Finished(r.index, p.is.Target, r.Solo, web.AcceptsGzip(&req.Header)); list != nil {
			return response.MediaPlaylist, list.Response(req, fresh), nil
		}
		return response.MediaPlaylist, response.NotFound("expired", "nothing of the rendition is left", time.Minute), nil
	case strings.HasPrefix(file, dvr.InitPrefix):
		if i := r.index.Init(file); i != nil {
			return response.Init, response.Media(req, web.Bytes(i.Raw), i.Header, 24*life), nil
		}
		return response.Init, response.NotFound("no_such_file", "no such file: "+response.Quote(file), time.Minute), nil
	}
	resp, err := p.serveSegment(ctx, req, is, r, file)
	if errors.Is(err, seglog.ErrClosed) { // it was unloaded meanwhile
		if is, err = p.load(ctx); err != nil {
			return response.Segment, nil, p.unreadable(err)
		}
		resp, err = p.serveSegment(ctx, req, is, is.renditions[name], file)
	}
	return response.Segment, resp, err
}

func (p *programme) serveSegment(ctx context.Context, req *web.Request, is *load, r *rendition, name string) (*web.Response, error) {
	number, ok := dvr.NumberIn(name)
	s, found := r.index.Find(number)
	switch {
	case !ok || !found || s.Name() != name:
		return response.NotFound("no_such_file", "no such file: "+response.Quote(name), time.Minute), nil
	case s.Gap:
		return response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), time.Minute), nil
	}
	buf, err := p.l.opts.Reader.Get(ctx, is.log, s.Body)
	switch {
	case errors.Is(err, seglog.ErrDamaged):
		r.index.MarkDamaged(number) // its playlist says so from now on
		p.l.faults.Of("damaged asset", p.is.Info.Asset).Error(p.l.opts.Log, "a segment of an asset is damaged on disk: it is a gap from now on", "asset", p.is.Info.Asset, "rendition", r.Name, "segment", number, "error", err)
		return response.NotFound("gap", "there are no media for this segment: "+response.Quote(name), time.Minute), nil
	case errors.Is(err, recording.ErrBusy):
		return nil, err
	case err != nil:
		return nil, p.unreadable(err)
	}
	return response.Media(req, buf, response.MediaHeader(response.ContentType(s.Ext, s.Init == nil || s.Init.Video), name), 24*life), nil
}

func (p *programme) unreadable(err error) error {
	e := response.Errorf(http.StatusServiceUnavailable, "disk", "asset %s cannot be read from disk (store.dir): %w", p.is.Info.Asset, err)
	e.RetryAfter = 2 * time.Second
	return e
}

// load returns what the programme's log says, and reads it if need be, once for all concurrent requests.
func (p *programme) load(ctx context.Context) (*load, error) {
	p.mu.Lock()
	is := p.loaded
	if is == nil {
		is = &load{done: make(chan struct{})}
		p.loaded = is
		go p.read(is) // detached: the first to ask may leave
	}
	p.mu.Unlock()
	select {
	case <-is.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if is.err != nil {
		return nil, is.err
	}
	if idle := p.l.touch(p); idle != nil {
		idle.unload()
	}
	return is, nil
}

func (p *programme) read(is *load) {
	p.l.slots <- struct{}{}
	log, renditions, err := p.readLog()
	<-p.l.slots
	p.mu.Lock()
	defer p.mu.Unlock()
	if is.renditions, is.err = renditions, err; err == nil {
		is.log, is.unread = log.Log, log.Unread
	}
	switch {
	case p.loaded != is && err == nil: // it was unloaded meanwhile
		_ = is.log.Close()
	case p.loaded == is && err != nil:
		p.loaded = nil // the next request tries again
	}
	close(is.done)
}

// unload forgets what was read. Requests that read on get [seglog.ErrClosed].
func (p *programme) unload() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if is := p.loaded; is != nil && is.log != nil {
		_ = is.log.Close() // it was only read
	}
	p.loaded = nil
}

func (p *programme) readLog() (*recording.Programme, map[string]*rendition, error) {
	log, err := recording.ReadProgramme(seglog.Options{FS: p.l.fs, Dir: p.dir, VerifyBytes: -1})
	if err != nil {
		return nil, nil, err
	}
	inits := map[string]*dvr.Init{}
	for name, raw := range log.Inits {
		var tracks []cmaf.Track
		if init, err := cmaf.ParseInit(raw); err == nil {
			tracks = init.Tracks
		}
		inits[name] = dvr.NewInit(name, raw, tracks)
	}
	renditions := map[string]*rendition{}
	for _, is := range p.is.Renditions {
		r := &rendition{is, dvr.NewIndex()}
		renditions[is.Name] = r
		for _, s := range log.Segments(is.Name, is.Last) {
			if s.Number < is.First {
				continue
			}
			init, body := inits[s.Init], s.Body
			if s.Init != "" && init == nil {
				body = seglog.Ref{} // nothing plays it without
			}
			r.index.Add(&dvr.Segment{Number: s.Number, Timeline: s.Timeline, Epoch: cmp.Or(s.Epoch, p.is.Epoch), Ext: s.Ext, Date: s.Date, Duration: s.Duration, Gap: body.IsZero(), Init: init, Tags: s.Tags}, body, s.Date)
		}
	}
	return log, renditions, nil
}
