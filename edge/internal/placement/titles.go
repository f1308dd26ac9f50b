package placement

import (
	"cmp"
	"context"
	"io/fs"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/watermark"
	"weir/playlist"
	"weir/token"
)

// titleWithin is for how long the first viewer of a title waits for its multivariant playlist.
const titleWithin = 2 * time.Second

// A title is what the offloader knows of a channel or a video from its multivariant playlist. nil is one that is not known.
type title struct {
	dir         string               // of that playlist, with its last slash
	renditions  map[string]rendition // by their directories
	variants    []token.Quality      // with their average bit rates
	lacksSteady bool                 // it is a channel of an origin without the steady form
	watermarked bool
}

type rendition struct {
	bitrate          int64 // on average, with its audio; 0: it is audio or subtitles for other renditions
	isAlone          bool  // no other has its playlist in or below the directory
	hasSeparateAudio bool
}

func (t *title) rendition(dir string) rendition {
	if t == nil {
		return rendition{}
	}
	return t.renditions[dir]
}

// hasDirectory reports whether one of the title's playlists is in a directory.
func (t *title) hasDirectory(dir string) bool {
	if t == nil {
		return false
	}
	_, has := t.renditions[dir]
	return has || dir == t.dir
}

// topBitrate returns the highest bit rate that is declared within a limit; 0: it is not known.
func (t *title) topBitrate(most token.Quality) (top int64) {
	if t == nil {
		return 0
	}
	for _, v := range t.variants {
		if v.Within(most) {
			top = max(top, v.Bitrate)
		}
	}
	return top
}

// hasSteadyForm is true for a channel that is not on air yet, since weir's origins have that form.
func (t *title) hasSteadyForm() bool { return t == nil || !t.lacksSteady }

// A titleReader reads each title once for all viewers.
type titleReader struct {
	live    *live.Stage
	objects Objects
	picker  *picking.Picker
	titles  backgroundCache[string, title] // by the directory of the multivariant playlist
}

// peek returns the title in a directory, and false if the request should wait for it. It does not block.
func (r *titleReader) peek(dir string, q *Decision) (_ *title, isRead bool) {
	l := r.load(dir, q.Time())
	if l == nil {
		return nil, true
	}
	t := l.value.Load()
	return t, t != nil || q.offload.awaited || l.isDone()
}

func (r *titleReader) await(ctx context.Context, dir string) {
	ctx, cancel := context.WithTimeout(ctx, titleWithin)
	defer cancel()
	if l := r.load(dir, time.Now()); l != nil {
		l.await(ctx)
	}
}

// load returns nil for a directory that cannot be a title's.
func (r *titleReader) load(dir string, now time.Time) *backgroundLoad[title] {
	if dir == "" || len(dir) > maxListPath {
		return nil
	}
	if request.IsRecorded(dir) && strings.HasPrefix(dir, "/live/") {
		dir = strings.TrimSuffix(request.WithoutSpan(dir+"/"), "/") // all spans have the channel's renditions
	}
	if l := r.titles.fresh(dir, now); l != nil {
		return l
	}
	kept := strings.Clone(dir)
	return r.titles.start(kept, now, func() *title { return r.read(kept) })
}

func (r *titleReader) read(dir string) *title {
	ctx, cancel := context.WithTimeout(context.Background(), ladderWithin)
	defer cancel()
	text, err := r.live.ReadPlaylist(ctx, dir+"/index.m3u8")
	if text == nil || err != nil { // the fetch has counted and logged an error
		return nil
	}
	t := &title{dir: dir + "/"}
	if list, err := playlist.ParseMultivariant(text); err == nil {
		t = titleOf(list, dir+"/")
		t.watermarked = r.picker.HasKey() && r.leadsToWatermarks(ctx, list, dir+"/")
	}
	if strings.HasPrefix(dir, "/live/") {
		steady, err := r.live.ReadPlaylist(ctx, dir+"/steady.m3u8")
		t.lacksSteady = steady == nil && err == nil
	}
	return t
}

// leadsToWatermarks asks the playlist of the best variant, since all video is marked together.
func (r *titleReader) leadsToWatermarks(ctx context.Context, list *playlist.Multivariant, dir string) bool {
	if len(list.Variants) == 0 {
		return false
	}
	best := slices.MaxFunc(list.Variants, func(a, b playlist.Variant) int { return cmp.Compare(a.Bandwidth, b.Bandwidth) })
	if live.IsOfFilm(dir+best.URI) || !fs.ValidPath(best.URI) || strings.ContainsAny(best.URI, ":?") { // weir marks none of those
		return false
	}
	resp, err := r.objects.FetchWhole(ctx, dir+best.URI)
	if err != nil { // the fetch has counted and logged it
		return false
	}
	defer resp.Close()
	return resp.Get(watermark.ListingField) != ""
}

func titleOf(list *playlist.Multivariant, dir string) *title {
	t := &title{dir: dir, renditions: map[string]rendition{}}
	playlists, audioGroups := map[string]bool{}, map[string]bool{}
	for _, r := range list.Renditions {
		if r.URI != "" {
			playlists[dir+r.URI], t.renditions[dirOf(dir+r.URI)] = true, rendition{}
			audioGroups[r.GroupID] = audioGroups[r.GroupID] || r.Type == "AUDIO"
		}
	}
	for _, v := range list.Variants {
		bitrate := cmp.Or(v.AverageBandwidth, v.Bandwidth)
		t.variants = append(t.variants, token.Quality{Height: v.Height, Bitrate: bitrate})
		if _, isAlternative := t.renditions[dirOf(dir+v.URI)]; !isAlternative || !playlists[dir+v.URI] {
			t.renditions[dirOf(dir+v.URI)] = rendition{bitrate: bitrate, hasSeparateAudio: audioGroups[v.Audio]}
		}
		playlists[dir+v.URI] = true
	}
	below := map[string]int{}
	for path := range playlists {
		for at := dirOf(path); len(at) >= len(dir); at = dirOf(at[:len(at)-1]) {
			below[at]++
		}
	}
	for at, r := range t.renditions {
		r.isAlone = below[at] == 1
		t.renditions[at] = r
	}
	return t
}

// startingRate returns the bits a second that a viewer who starts a title will take; 0: nothing tells.
func (r *titleReader) startingRate(t *title, q *Decision) int64 {
	rates, allowed := r.live.Rates(q.Path), t.topBitrate(q.MaxQuality)
	rate := cmp.Or(rates.Measured, allowed, rates.Declared)
	if !q.MaxQuality.Any() && allowed > 0 {
		rate = min(rate, allowed)
	}
	if rate > 0 && progressive.IsPlaylist(q.Path) {
		return progressive.UsualRate(rate)
	}
	return rate
}
