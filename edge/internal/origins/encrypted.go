package origins

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/base/loop"
	"weir/internal/media"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
)

// Encrypted keeps the clear media of encrypted titles out of the cache, at no cost for a hit. It purges a title when the
// origins' directories show that its scheme or the secret of its keys has changed, and from then on takes only responses
// that an origin has marked as encrypted. So a peer that has not learned of the change cannot bring clear ones back.
//
// An edge whose origins have no directory, such as other edges, reads the scheme from each title's index instead.
type Encrypted struct {
	Purge func(cache.Purge) error
	Strip string // the prefix of paths that origins do not get
	File  string // says over a restart what the cache's disk has been purged of; "": there is no disk
	Log   *slog.Logger

	titles atomic.Pointer[directory.Encrypted] // nil: no directory has been read, in this run or an earlier one
	mu     sync.Mutex                          // is held through a change; guards the rest
	said   []directory.Encrypted               // what titles follows from
	saved  bool
}

const (
	// maxPurges is for how many titles a change purges each. Beyond that it purges all channels and videos.
	maxPurges = 10_000
	// maxLearned is how many encrypted titles an edge notes from responses.
	maxLearned = 10_000
	// channelTag begins the tag that origins give to the assets of a channel.
	channelTag = "weir-channel-"
)

func (e *Encrypted) stateFile() *disk.StateFile[directory.Encrypted] {
	return &disk.StateFile[directory.Encrypted]{Name: e.File}
}

// load reads File, and reports whether an earlier run has left one.
func (e *Encrypted) load() bool {
	var titles directory.Encrypted
	found, err := e.stateFile().Load(&titles)
	if !found && err == nil {
		return false
	}
	e.saved = err == nil
	if e.saved {
		e.titles.Store(&titles)
	} else {
		e.Log.Warn("cannot read which titles were encrypted, so all encrypted titles are purged", "file", e.File, "error", err)
	}
	return true
}

// known returns the titles that are encrypted, as far as the edge knows.
func (e *Encrypted) known() directory.Encrypted {
	if titles := e.titles.Load(); titles != nil {
		return *titles
	}
	return nil
}

func isTitle(path string) bool {
	return strings.HasPrefix(path, "/live/") || strings.HasPrefix(path, "/vod/")
}

// follow puts in force what the origins that respond say now. A title is encrypted if any of them says so.
func (e *Encrypted) follow(said func() []directory.Encrypted) {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := said()
	if len(all) == 0 || (e.saved || e.File == "") && slices.EqualFunc(all, e.said, maps.Equal) {
		return
	}
	e.said = all
	next := directory.Encrypted{}
	for _, one := range all {
		for title := range one {
			for _, other := range all {
				next[title] = max(next[title], other.Of(title))
			}
		}
	}
	was := e.known()
	e.titles.Store(new(next)) // before the purges, which reach the fetches that have passed Guard
	changed := map[string]bool{}
	for _, titles := range []directory.Encrypted{was, next} {
		for title := range titles {
			if was.Of(title) != next.Of(title) && isTitle(title) {
				changed[title] = true
			}
		}
	}
	if len(changed) > maxPurges || changed["/live/"] {
		changed = map[string]bool{"/live/": true, "/vod/": true}
	}
	var err error
	for title := range changed {
		err = cmp.Or(e.Purge(cache.Purge{Scope: cache.Prefix, Value: e.Strip + title}), err)
		// A channel's removed assets are in no list.
		if channel, ok := strings.CutPrefix(title, "/live/"); ok && channel != "" {
			err = cmp.Or(e.Purge(cache.Purge{Scope: cache.Tag, Value: channelTag + channel}), err)
		}
	}
	if len(changed) > 0 {
		e.Log.Info("purged the titles whose encryption has changed")
	}
	if e.File == "" || e.saved && maps.Equal(was, next) {
		return
	}
	if err != nil {
		next = directory.Encrypted{} // the next start purges again
	}
	if err = errors.Join(err, e.stateFile().Save(next)); err != nil {
		e.Log.Warn("cannot save which titles are encrypted, so a restart purges them again", "file", e.File, "error", err)
	}
	e.saved = err == nil
}

var errClear = &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBad, RetryAfter: time.Second,
	Err: errors.New("the title is encrypted, and an origin or an edge that does not know that has sent it in the clear")}

// Encryption returns what the origins say of the title of a path. It changes when keys that they have sent stop working.
func (o *Stage) Encryption(path string) string {
	e := o.directories.encryption
	return e.known().Of(strings.TrimPrefix(path, e.Strip))
}

// Guard returns a stage that refuses the clear responses of next for encrypted titles, and those whose rights it lacks.
func (o *Stage) Guard(next request.Fetcher) request.Fetcher { return guard{&o.directories, next} }

type guard struct {
	*directories
	next request.Fetcher
}

// Fetch implements [request.Fetcher].
func (g guard) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	a, err := g.next.Fetch(ctx, r, prior)
	if err != nil {
		return a, err
	}
	if !g.isWeir.Load() && mayEncrypt(a.Response) {
		g.isWeir.Store(true)
		loop.Wake(g.wake)
	}
	if g.isWeir.Load() && g.lacksRights() { // the edge checks the viewer again when the fetch is done
		g.awaitRights(ctx, g.rights.forMedia())
	}
	if err := g.checkRights(strings.TrimPrefix(r.Path, g.encryption.Strip), a); err != nil {
		a.Response.Close()
		return request.Answer{Source: a.Source}, err
	}
	g.learn(strings.TrimPrefix(r.Path, g.encryption.Strip), a.Response)
	// A peer's slice has no mark. It has the ETag of a response that has passed here.
	if titles := g.encryption.known(); len(titles) > 0 && r.Range == nil && a.Response.Status < http.StatusMultipleChoices &&
		a.Response.Get(media.EncryptionField) == "" && titles.Of(strings.TrimPrefix(r.Path, g.encryption.Strip)) != "" {
		a.Response.Close()
		return request.Answer{Source: a.Source}, errClear
	}
	return a, nil
}

// learn takes the scheme of a title from the response for its index, if no origin has a directory. Players start there, and
// caches keep it for seconds, whereas one in between may have old segments for long.
func (d *directories) learn(path string, resp *web.Response) {
	at := strings.LastIndexByte(path, '/')
	title, file := path[:max(at, 0)], path[at+1:]
	isIndex := file == "index.m3u8" || file == "index.mpd" || file == "steady.m3u8" || file == "steady.mpd" || file == progressive.Playlist
	if !isIndex || strings.Count(title, "/") != 2 || !isTitle(title) {
		return
	}
	scheme := resp.Get(media.EncryptionField)
	says := resp.Status == http.StatusOK || resp.Status == http.StatusNotModified && mayEncrypt(resp) // a CDN leaves fields out of a 304
	if !says || d.encryption.known().Of(title) == scheme || !d.noneHasOne() {
		return
	}
	d.encryption.follow(func() []directory.Encrypted {
		next := directory.Encrypted{}
		maps.Copy(next, d.encryption.known())
		if scheme == "" {
			delete(next, title)
		} else if len(next) < maxLearned {
			next[title] = scheme
		}
		return []directory.Encrypted{next}
	})
}

// noneHasOne reports whether all origins have responded that they have no directory.
func (d *directories) noneHasOne() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.reports {
		if !r.none {
			return false
		}
	}
	return len(d.reports) > 0
}

// encrypted returns what the origins that respond say of encryption.
func (d *directories) encrypted() (all []directory.Encrypted) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range d.reports {
		if r.current() && !r.Unsure {
			all = append(all, r.Encrypted)
		} else if r.none && d.encryption.titles.Load() != nil { // another server has taken the origin's place
			all = append(all, nil)
		}
	}
	return all
}

// mayEncrypt reports whether a response is from an origin of weir, which may start to encrypt what it has sent.
func mayEncrypt(resp *web.Response) bool {
	return resp.Get(web.ExposeHeaders) == web.ExposedHeaders || resp.Get(media.EncryptionField) != ""
}

// AreWeir reports whether the origins are known to be weir's.
func (o *Stage) AreWeir() bool { return o.directories.isWeir.Load() }

// AwaitEncryption returns when the cache's disk is purged of the titles that were encrypted while the edge was down, or
// after a second without a response. [Stage.Run] has to run meanwhile.
func (o *Stage) AwaitEncryption() {
	if o.restarted {
		select {
		case <-o.directories.asked:
		case <-time.After(firstReadTime):
		}
	}
}
