package access

import (
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/holding"
	"weir/edge/internal/overload"
	"weir/edge/internal/request"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// For how long after its last request a session counts as running.
const (
	sessionWindow = time.Minute      // a few reloads of a live playlist
	replayWindow  = 30 * time.Minute // a pause in a recording
)

var errOverloaded = errors.New("this edge is overloaded and only serves running sessions: try again, or another edge")

var errViewersFirst = errors.New("this edge is busy, and sends EPGs and images only when viewers leave room: try again later")

// shedLoad refuses requests whose priority is too low for the current load. Without overload it costs a
// segment two atomic loads; playlist requests are remembered, so that running sessions are known when
// load has to be shed.
func (a *Control) shedLoad(req *web.Request, q *Request) error {
	shedder := a.opts.Shedder
	if !shedder.Enabled() || q.Class != cache.Playlist && !q.Browses && !shedder.Strained() {
		return nil
	}
	if q.Browses { // that is no session
		if p := a.priorityOf(req, q, false); !shedder.Admit(p) {
			return overloaded(p)
		}
		return nil
	}
	recorded := a.opts.Renditions.Recorded(q.Path)
	crowded := recorded && q.Class == cache.Playlist && a.opts.Videos.Exceeds(holding.Watching)
	if crowded && !a.Continues(req, q) { // the rest is for the pauses of those who watch
		return holding.ErrFull
	}
	if shedder.Strained() && !a.needsNoBandwidth(req, q) {
		p := a.priorityOf(req, q, recorded)
		admitted := p == overload.Joining && a.willHaveRoom(req, q) || shedder.Admit(p)
		if !admitted {
			return overloaded(p)
		}
	}
	switch {
	case recorded && q.Class == cache.Playlist:
		a.MarkReplay(q, q.Time())
	case recorded:
	case q.Class == cache.Playlist, !shedder.Refuses(overload.Joining), a.seen(a.sessions, q):
		// Under load segments count too, because a DASH player may rarely reload its MPD.
		a.sessions.Mark(a.sessionOf(a.sessions, q), q.Time())
	}
	return nil
}

// needsNoBandwidth reports whether the edge lacks only that, and a CDN sends the viewer's segments.
func (a *Control) needsNoBandwidth(req *web.Request, q *Request) bool {
	return a.opts.Offloaded != nil && a.opts.Shedder.LacksOnlyBandwidth() && a.opts.Offloaded(req, *q)
}

// willHaveRoom reports whether the overflow relieves the edge soon enough for a new viewer of a live channel. When a zone is
// lost, all edges are full for the same few seconds, so no redirect finds room.
func (a *Control) willHaveRoom(req *web.Request, q *Request) bool {
	return a.opts.Offloaded != nil && a.opts.Shedder.CanAwaitRelief() && a.opts.Relieves(a.opts.Offloaded(req, *q), q.Time())
}

// overloaded returns the refusal of a priority. Retries are spread out: if all came at once they would be refused again.
func overloaded(p overload.Priority) error {
	seconds, why := 1+rand.IntN(5), errOverloaded
	if p == overload.Extras {
		seconds, why = 15+rand.IntN(46), errViewersFirst
	}
	return &web.Error{Status: http.StatusServiceUnavailable, Reason: ReasonOverload + "_" + p.String(),
		RetryAfter: time.Duration(seconds) * time.Second, Err: why}
}

// IsOverload reports whether an error is a refusal because of the load.
func IsOverload(err error) bool {
	return errors.Is(err, errOverloaded) || errors.Is(err, errViewersFirst)
}

// priorityOf returns the priority of a request.
func (a *Control) priorityOf(req *web.Request, q *Request, recorded bool) overload.Priority {
	switch {
	case q.Browses && LaneOf(q.Path) == overload.Extra:
		return overload.Extras
	case q.Browses, q.ListsBelowPrefix: // lists are slowed instead, since a viewer needs them to find a channel
		return overload.Playing
	case recorded && !a.Continues(req, q):
		return overload.Rewinding
	case !recorded && (StartsPlayback(req, q) || q.Class == cache.Playlist && !a.seen(a.sessions, q)):
		return overload.Joining
	case q.Class == cache.Segment || q.Class == cache.Init:
		return overload.Live
	}
	return overload.Playing // playlists, keys, and files that are no media
}

// MarkReplay notes that an admitted viewer is playing a recording or a large file.
func (a *Control) MarkReplay(q *Request, now time.Time) {
	if a.replays != nil {
		a.replays.Mark(a.sessionOf(a.replays, q), now)
	}
}

// Continues reports whether a request for a recording or a large file belongs to a running session.
func (a *Control) Continues(req *web.Request, q *Request) bool {
	if req.Position != "" {
		return true
	}
	if a.replays == nil || StartsPlayback(req, q) {
		return false
	}
	// A live playlist can end, or share its segments with one of catch-up.
	return a.seen(a.replays, q) || !request.IsRecorded(q.Path) && a.seen(a.sessions, q)
}

// StartsPlayback reports whether a request is one that a player makes only when it starts. That is a new viewer even if
// another one has the same token or address.
func StartsPlayback(req *web.Request, q *Request) bool {
	if q.Class == cache.Playlist {
		rest := q.Path[len(channelOf(q.Path)):]
		return strings.HasPrefix(q.Path, "/vod/") && (strings.HasPrefix(rest, "/index.") || rest == "/"+progressive.Playlist)
	}
	if !progressive.IsStream(q.Path) && !progressive.IsFile(q.Path) && !progressive.IsInternal(q.Path) {
		return false
	}
	from := req.Header.Get("Range")
	return req.Position == "" && (from == "" || from == "bytes=0-")
}

func (a *Control) seen(in *limit.Seen, q *Request) bool {
	return in.Has(a.sessionOf(in, q), q.Time())
}

// sessionOf identifies who plays which channel: by token if there is one, else by address. An anonymous token of
// RFC 9246 does not identify its viewer, because it changes with each renewal.
func (a *Control) sessionOf(in *limit.Seen, q *Request) limit.Sighting {
	if c := q.Grant.Claims; c != nil && (c.Signed.Container == "" || TokenID(c, "") != "") {
		return in.ByToken(TokenID(c, q.Token), channelOf(q.Path))
	}
	return in.ByAddress(q.Grant.client, channelOf(q.Path))
}
