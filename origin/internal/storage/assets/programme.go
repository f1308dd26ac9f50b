package assets

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// mediaLife is how long caches may keep a programme's media.
const mediaLife = 24 * time.Hour

// playlistLife is how long they may keep a programme's playlists, which end when it is removed or cut again.
const playlistLife = 10 * time.Second

// A programme is a finished programme, as it is served. Its segments are read when the first
// viewer comes, and unloaded when others are watched.
type programme struct {
	is      description
	l       *Library
	model   *media.Presentation
	caching media.Caching // of its playlists
	dir     string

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
	ofPlaylists := response.CacheFor(playlistLife, "", ", stale-if-error=3600")
	// The tag is for edges, which see nothing of the channel in the path.
	return &programme{is: is, l: l, dir: dir, model: hls.Presentation(&is.Multivariant),
		caching: media.Caching{Life: ofPlaylists, Fields: []string{"Cache-Tag", "weir-channel-" + is.Info.Channel}}}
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
		go p.read(is) // detached: the first caller may leave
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
	is.renditions, is.err = renditions, err
	if err == nil {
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
	inits := map[string]*media.Init{}
	for name, raw := range log.Inits {
		inits[name] = dvr.ParseInit(name, raw)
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
			r.index.Add(&media.Segment{Number: s.Number, Timeline: s.Timeline, Epoch: cmp.Or(s.Epoch, p.is.Epoch), Ext: s.Ext, Date: s.Date, Slew: s.Slew, Duration: s.Duration, Gap: body.IsZero(), Init: init, Tags: s.Tags}, body, s.Date)
		}
	}
	return log, renditions, nil
}
