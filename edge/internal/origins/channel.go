package origins

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Two origins that cannot reach each other publish different segments, and each change between them may
// cost viewers a discontinuity. So a live channel of weir's origins stays with the origin that it has
// moved to. It returns to a preferred one when that lists the same, and leaves one that has stalled
// for stallTargets target durations if another has more.
const (
	stallTargets = 1.5
	compareEvery = 2 * time.Second // also the timeout of a comparison
	maxChannels  = 8192
	maxListers   = 256 // of a channel
)

// A home is the origin that a channel stays with. Stage.mu guards it.
type home struct {
	origin     string
	compared   time.Time         // when another origin's playlist was last requested for comparison
	generation uint64            // in a fleet: that the playlists were requested for last
	listers    map[string]string // by path of a playlist: the origin that sent it last
}

// paceOf returns how the live channel grows that r is for. It reports false for other requests, and if
// there is no origin to change to.
func (o *Stage) paceOf(r *request.Request) (stitch.Pace, bool) {
	if o.opts.Shown == nil || len(o.opts.List()) < 2 {
		return stitch.Pace{}, false
	}
	return o.opts.Shown.Pace(r.Path)
}

// stalled returns when a playlist counts as stalled.
func stalled(p stitch.Pace) time.Time {
	return p.Grew.Add(time.Duration(stallTargets * float64(p.Target)))
}

// stalledFor is stalled, but sooner for a blocking request where there are parts. Its player has a short buffer, the edge
// sees each part as it comes, and an origin replaces a stalled encoder after a second. hls.js gives such a request up
// after 0.8 target durations.
func stalledFor(r *request.Request, p stitch.Pace) time.Time {
	soon := p.Grew.Add(max(p.Target*3/4, p.Part+time.Second+hedgeFloor))
	if r.Blocking && p.ByParts && soon.Before(stalled(p)) {
		return soon
	}
	return stalled(p)
}

// homeFirst moves the origin that the channel of r stays with to the front of the healthy ones, and has
// another one compared with it if that is due.
func (o *Stage) homeFirst(well []request.Origin, r *request.Request, pace stitch.Pace) {
	if len(well) < 2 {
		return
	}
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.homeOf(r.Path)
	i := max(0, slices.IndexFunc(well, func(one request.Origin) bool { return one.Name == h.origin }))
	// If the backoff of another origin is over, this request is the one to try it: else it would not count as healthy
	// when this one fails. It does so in the background, unless that is preferred and the channel has nothing to lose.
	trial, stands := func(one request.Origin) bool { return o.stateOf(one.Name).backoff != nil }, now.After(stalled(pace))
	if i > 0 && trial(well[0]) && stands {
		return
	}
	toFront(well, i)
	for _, other := range well[2:] {
		if trial(other) {
			go o.compare(other, r.Path, false)
		}
	}
	if trial(well[1]) || r.Class == cache.Playlist && !request.IsMPD(r.Path) && now.Sub(h.compared) >= compareEvery && (i > 0 || !r.Blocking && stands) {
		h.compared = now
		go o.compare(well[1], r.Path, i > 0)
	}
}

// toFront moves origin i to the front, and keeps the order of the others.
func toFront(all []request.Origin, i int) {
	first := all[i]
	copy(all[1:i+1], all[:i])
	all[0] = first
}

// homeOf returns the home of the channel that path belongs to. The caller holds mu.
func (o *Stage) homeOf(path string) *home {
	channel := stitch.Channel(path)
	if o.homes[channel] == nil {
		if o.homes == nil || len(o.homes) >= maxChannels {
			o.homes = map[string]*home{} // at worst each channel changes its origin once
		}
		o.homes[channel] = &home{}
	}
	return o.homes[channel]
}

// settle makes the named origin the one that the channel of path stays with.
func (o *Stage) settle(path, origin string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	// The next comparison waits: until all renditions have moved, the origin that stalls lists the same.
	h := o.homeOf(path)
	h.origin, h.compared = origin, time.Now()
}

// settleIfMoved is settle after another origin than the channel's has sent a live playlist. Was is the
// channel's origin when the request began: a late response of that one does not bring the channel back.
// Lister is the origin that had sent this playlist last.
func (o *Stage) settleIfMoved(r *request.Request, resp *web.Response, from, was, lister string) {
	if r.Class != cache.Playlist || from == was && from == lister || resp.Status >= http.StatusBadRequest || resp.Get(request.PublishingField) == "" || request.IsRecorded(r.Path) {
		return
	}
	if from != was {
		o.settle(r.Path, from)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	h := o.homeOf(r.Path)
	if h.listers == nil || len(h.listers) >= maxListers {
		h.listers = map[string]string{}
	}
	h.listers[strings.Clone(r.Path)] = from
}

// listerOf returns the origin that has sent the playlist of r last; "" if none has, or r is for something else.
func (o *Stage) listerOf(r *request.Request) string {
	if r.Class != cache.Playlist {
		return ""
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if h := o.homes[stitch.Channel(r.Path)]; h != nil {
		return h.listers[r.Path]
	}
	return ""
}

// look asks an origin for the playlist that it has now, before a blocking request goes there for the first time.
// If its numbers are behind, it would hold that request for segments although it has new media. Look returns
// neither response nor error if the origin numbers as the edge does.
func (o *Stage) look(ctx context.Context, one request.Origin, r *request.Request, pace stitch.Pace) (*web.Response, error) {
	now := *r
	now.Query, now.Blocking = "", false
	resp, err := o.send(ctx, one, &now, now.Upstream(nil, o.opts.Loop.Add(r.CDNLoop)), nil)
	if err != nil {
		return nil, err
	}
	if is := resp.Get(request.PublishingField); resp.Status == http.StatusOK && is != "" && (is != pace.Publishing || pace.Renumbered) {
		return resp, nil
	}
	resp.Close()
	return nil, nil
}

// overtaken reports whether resp is a playlist of another publishing than the one that is shown, from
// an origin that the channel has left since the request began. A follower that is cut off from its leader
// holds requests until it begins to publish alone.
func (o *Stage) overtaken(r *request.Request, resp *web.Response, from, was string) bool {
	if resp.Status != http.StatusOK || from != was || o.homeName(r.Path) == was {
		return false
	}
	pace, live := o.paceOf(r)
	return live && resp.Get(request.PublishingField) != pace.Publishing
}

// homeName returns the origin that the channel of path stays with; "" if there is none.
func (o *Stage) homeName(path string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if h := o.homes[stitch.Channel(path)]; h != nil {
		return h.origin
	}
	return ""
}

// compare requests a playlist from another origin than the channel's, and moves the channel there if
// that is preferred and lists the same, or has more than a playlist that stalls.
func (o *Stage) compare(other request.Origin, path string, preferred bool) {
	ctx, cancel := context.WithTimeout(context.Background(), compareEvery)
	defer cancel()
	header := web.NewHeader("Accept-Encoding", "identity")
	r := &request.Request{Target: request.Target{Class: request.ClassOf(path), Path: path, Header: &header}}
	// HEAD comes first: when a split heals, the origins count who has asked them for playlists by GET.
	head := r.Upstream(nil, o.opts.Loop.Add(""))
	head.Method = http.MethodHead
	resp, err := o.send(ctx, other, r, head, nil)
	if err != nil {
		return // send has recorded it
	}
	publishing := resp.Get(request.PublishingField)
	resp.Close()
	if pace, live := o.opts.Shown.Pace(path); !live || publishing == "" || publishing != pace.Publishing && !time.Now().After(stalled(pace)) {
		return
	}
	if resp, err = o.send(ctx, other, r, r.Upstream(nil, o.opts.Loop.Add("")), nil); err != nil {
		return
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return
	}
	text, err := web.ReadAll(ctx, resp.Body, playlist.MaxBytes)
	if err != nil {
		return // the channel stays, and the next comparison follows
	}
	agrees, ahead := o.opts.Shown.Compare(stitch.Version{Path: path, Publishing: resp.Get(request.PublishingField), Text: text})
	if pace, live := o.opts.Shown.Pace(path); preferred && agrees || live && ahead && time.Now().After(stalled(pace)) {
		o.settle(path, other.Name)
	}
}

// overdue returns how long a blocking request waits for one origin before the next is asked as well: an
// origin that is cut off from its peer and has no encoder of its own responds, but publishes nothing.
func overdue(r *request.Request, p stitch.Pace, now time.Time) time.Duration {
	usual := p.Target
	if p.Part > 0 && (r.Class != cache.Playlist || r.Directives.Part >= 0) {
		usual = p.Part
	}
	return max(hedgeFloor, usual+min(usual, minSilence)-now.Sub(r.Started))
}

// patience returns how long a second origin's playlist waits for that of the first, if it may contradict what viewers
// have seen.
func patience(r *request.Request, p stitch.Pace) time.Duration {
	return max(time.Until(stalledFor(r, p)), time.Until(r.Started.Add(p.Target/2)))
}

// trailing is how long after the video the audio may resume: the origin's own limit, and a margin for the network.
const trailing = 250 * time.Millisecond

// grace returns how much longer than [patience] the second origin's playlist waits, because the channel has just
// grown at the first. Else video and audio would come from different sides of a split.
func (o *Stage) grace(r *request.Request, second request.Origin) time.Duration {
	if o.opts.Shown == nil {
		return 0
	}
	// Another rendition moves the channel before its playlist grows. In this order, that growth is not taken for the first's.
	grew := o.opts.Shown.Grew(r.Path)
	if o.homeName(r.Path) == second.Name {
		return 0
	}
	return time.Until(grew.Add(trailing))
}
