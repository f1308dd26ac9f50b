package live

import (
	"bytes"
	"context"
	"hash/maphash"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/format/dash"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

const (
	maxTitleDirs    = 16_384
	maxTitlesInDir  = 8
	maxTitleFiles   = 2 << 20 // of all titles together, at 8 bytes each
	templateFiles   = 32      // so many files take the memory of a template
	titleTimeout    = 10 * time.Second
	titleFetches    = 4           // media playlists of one title at once
	rereadLiveTitle = time.Second // after which a file that nothing lists has a live title read again
)

// A title is a multivariant playlist or an MPD whose paths do not say which rendition a file belongs to. Its media
// playlists are read when a token limits the quality. The schedule cannot answer that: it knows only the playlists that viewers
// have requested, and forgets them.
type title struct {
	key     string
	files   *titleFiles   // nil: not read yet
	reading chan struct{} // closed when the running read ends; nil: none runs
}

// titleFiles has the files of a title's variant streams. It never changes.
type titleFiles struct {
	era      uint64 // of the cache's purges, before they were read
	variants []variantFiles
	live     bool
	read     time.Time
	due      time.Time // when it is read again in the background; zero: never
}

type variantFiles struct {
	quality token.Quality
	hashes  []uint64        // of the paths of its playlist, segments and parts, sorted
	names   []dash.Template // of its segments, if it is a representation of an MPD
	iframes bool
	live    bool
	failed  bool
}

func (f *titleFiles) count() (n int) {
	if f != nil {
		for _, v := range f.variants {
			n += len(v.hashes) + templateFiles*len(v.names)
		}
	}
	return n
}

// quality returns the lowest quality of the variant streams that list a file. An I-frame playlist counts only for
// files of its own, since it has a low bit rate and usually lists the segments of another rendition.
func (f *titleFiles) quality(path string, hash uint64) (is token.Quality, found bool) {
	for _, iframes := range [...]bool{false, true} {
		for _, v := range f.variants {
			if v.iframes != iframes || !v.lists(path, hash) {
				continue
			}
			if !found {
				is, found = v.quality, true
			}
			is.Height, is.Bitrate = min(is.Height, v.quality.Height), min(is.Bitrate, v.quality.Bitrate)
		}
		if found {
			break
		}
	}
	return is, found
}

func (v *variantFiles) lists(path string, hash uint64) bool {
	for i := range v.names {
		if _, ok := v.names[i].Match(path); ok {
			return true
		}
	}
	_, listed := slices.BinarySearch(v.hashes, hash)
	return listed
}

// titleTable has the titles by the directory of their multivariant playlist.
type titleTable struct {
	mu    sync.RWMutex // guards the rest, and the fields of all titles
	byDir map[string][]*title
	files int
}

// add records a multivariant playlist, unless it is known.
func (t *titleTable) add(key string) {
	dir := dirOf(plainPath(key))
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.ContainsFunc(t.byDir[dir], func(x *title) bool { return x.key == key }) {
		return
	}
	if t.byDir == nil {
		t.byDir = map[string][]*title{}
	}
	for some, list := range t.byDir {
		if len(t.byDir) < maxTitleDirs {
			break
		}
		t.forgetFiles(list)
		delete(t.byDir, some)
	}
	list := t.byDir[dir]
	if len(list) == maxTitlesInDir {
		t.forgetFiles(list[:1])
		list = list[1:]
	}
	t.byDir[strings.Clone(dir)] = append(slices.Clone(list), &title{key: strings.Clone(key)})
}

func (t *titleTable) forgetFiles(list []*title) {
	for _, x := range list {
		t.files -= x.files.count()
		x.files = nil
	}
}

// above appends copies of the titles in the directories above path, the nearest first.
func (t *titleTable) above(dst []title, path string) []title {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for dir := dirOf(path); dir != ""; dir = dirOf(dir[:len(dir)-1]) {
		for _, x := range t.byDir[dir] {
			dst = append(dst, *x)
		}
	}
	return dst
}

func (t *titleTable) find(key string) *title {
	for _, x := range t.byDir[dirOf(plainPath(key))] {
		if x.key == key {
			return x
		}
	}
	return nil
}

// refresh has read run in the background, unless that runs already for this title. It returns a channel that is
// closed when the read has ended; nil: the title is forgotten.
func (t *titleTable) refresh(key string, read func(key string, old *titleFiles) *titleFiles) <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.find(key)
	if x == nil {
		return nil
	}
	if x.reading == nil {
		x.reading = make(chan struct{})
		go func(old *titleFiles) { t.store(x, read(key, old)) }(x.files)
	}
	return x.reading
}

// store ends the read of a title. Any other titles make room, and are read again when they are needed.
func (t *titleTable) store(x *title, files *titleFiles) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(x.reading)
	x.reading = nil
	if t.find(x.key) != x {
		return
	}
	t.forgetFiles([]*title{x})
	t.files += files.count()
	for _, list := range t.byDir {
		if t.files <= maxTitleFiles {
			break
		}
		t.forgetFiles(list)
	}
	x.files = files
}

// readTitle reads the playlists of all variant streams of a title. If that fails, what was read of a finished title
// before stays in force.
func (a *Stage) readTitle(key string, old *titleFiles) *titleFiles {
	ctx, cancel := context.WithTimeout(context.Background(), titleTimeout)
	defer cancel()
	files := &titleFiles{era: a.opts.Cache.Era()}
	l, err := a.readMultivariant(ctx, key)
	if l != nil && l.MPD != nil {
		files.variants = a.representationFiles(key, l)
	} else if l != nil {
		keyOf := a.renditionKeys(new(a.opts.Parser.Own(key)))
		variants := slices.DeleteFunc(l.Variants, func(v schedule.Variant) bool { return v.Bandwidth == 0 || keyOf(v.URI) == "" })
		files.variants = make([]variantFiles, len(variants))
		var fetches sync.WaitGroup
		turns := make(chan struct{}, titleFetches)
		for i, v := range variants {
			turns <- struct{}{}
			fetches.Go(func() {
				files.variants[i] = a.readVariant(ctx, keyOf(v.URI), token.Quality{Height: v.Height, Bitrate: v.Bandwidth})
				<-turns
			})
		}
		fetches.Wait()
	}
	failed := err != nil
	for _, v := range files.variants {
		failed, files.live = failed || v.failed, files.live || v.live
	}
	if failed && old != nil && !old.live && old.count() > files.count() {
		files.variants = old.variants
	}
	files.read = time.Now()
	switch {
	case failed:
		files.due = files.read.Add(retryUnavailable)
	case filmVersionOf(key) == "":
		files.due = files.read.Add(recheckUnnamed)
	}
	return files
}

// readVariant lists the files of a media playlist.
func (a *Stage) readVariant(ctx context.Context, key string, quality token.Quality) variantFiles {
	text, _ := a.readPlaylist(ctx, key, playlist.MaxPushed) // the fetch has counted and logged its error
	v := variantFiles{quality: quality, hashes: []uint64{a.hashOf(key)}, failed: text == nil,
		iframes: bytes.Contains(text, []byte("#EXT-X-I-FRAMES-ONLY")), live: text != nil && !bytes.Contains(text, []byte("#EXT-X-ENDLIST"))}
	if h, _ := playlistsOf(key); v.failed && h.media == key { // the directory stands for its segments, as in weir's own films
		v.hashes = append(v.hashes, a.hashOf(dirOf(key)))
	}
	target := a.opts.Parser.Own(key)
	for uri := range schedule.MediaURIs(text) {
		if len(v.hashes) == maxTitleFiles/16 {
			break
		}
		v.hashes = append(v.hashes, a.hashOf(a.opts.Parser.Resolve(&target, uri)))
	}
	slices.Sort(v.hashes)
	v.hashes = slices.Clone(slices.Compact(v.hashes))
	return v
}

// hashOf is the same for all spellings of a path, for all queries, and for all keys that encrypt the file.
func (a *Stage) hashOf(key string) uint64 {
	path, _, _ := media.CutMark(plainPath(key))
	return maphash.String(a.requested.seed, path)
}

// plainPath returns the path of a cache key, as tokens name it.
func plainPath(key string) string {
	path, _, _ := strings.Cut(key, request.KeySeparator)
	plain, _ := web.PlainPath(path) // "" is no path that a viewer with a token can request
	return plain
}

func dirOf(path string) string { return path[:strings.LastIndexByte(path, '/')+1] }
