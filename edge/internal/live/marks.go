package live

import (
	"time"

	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// peerProgress is how far a playlist has got at the peer that sent a response.
//
// Edges tell each other how far each playlist has got, in every request for one and in every
// response, because viewers move between edges and must not see a playlist go back. An edge only
// passes on what it has read itself, never what a peer reported, so an edge that is wrong misleads only
// its direct peers. These fields are never sent to viewers or origins, nor accepted from them.
type peerProgress struct {
	mark   schedule.HighWaterMark
	node   string // name of the peer
	behind bool   // all of its upstreams are behind what was served
}

// parseProgress parses what a peer's response says.
func parseProgress(p request.Progress) (t peerProgress) {
	t.mark, _ = schedule.ParseMark(p.Mark)
	t.node, t.behind = p.Node, p.Behind
	return t
}

// SetMark adds to a response without a playlist how far the playlist q has got here.
func (a *Stage) SetMark(h *web.Header, q *request.Target) {
	if text := a.currentMark(q).String(); text != "" {
		h.Set(request.MarkField, text)
	}
}

// SetMarkOfVersion does the same for a response that contains that version of the playlist, if no
// newer one has arrived meanwhile: with a newer mark, the peer would discard the response as
// outdated.
func (a *Stage) SetMarkOfVersion(h *web.Header, q *request.Target, version uint16) {
	if m := a.currentMark(q); m.Of(version) && m.String() != "" {
		h.Set(request.MarkField, m.String())
	}
}

// currentMark returns how far the playlist q has got here.
func (a *Stage) currentMark(q *request.Target) schedule.HighWaterMark {
	if a.Playlists == nil || !q.MayBePlaylist() {
		return schedule.HighWaterMark{}
	}
	id := a.rendition(q.Key)
	a.forgetPurged(id) // else a restarted playlist would count as behind
	return a.schedule.Mark(id)
}

// ReadPeerMark records how far the playlist q has got at the peer that sent req. If the peer blocks for its
// next version by higher numbers than this edge has, q gets this edge's: the peer has renumbered the playlist
// or got it so from a former owner, and does not know yet that this one has not.
func (a *Stage) ReadPeerMark(req *web.Request, q *request.Target) {
	if a.Playlists == nil || !q.MayBePlaylist() {
		return
	}
	if m, ok := schedule.ParseMark(req.Header.Get(request.MarkField)); ok {
		if node := req.Header.Get(request.NodeField); request.IsNodeName(node) {
			a.recordPeerMark(a.rendition(q.Key), m, node)
		}
		if by := a.opts.Stitcher.Excess(q.Path, m.Publishing); by > 0 && q.Blocking && !a.opts.QueryAll && q.Directives.MSN >= max(by, int64(m.Next)) {
			d := q.Directives
			d.MSN -= by
			q.SetDirectives(d)
		}
	}
}

// recordPeerMark records how far a playlist has got at another edge. If that is farther than here,
// cached versions are no longer served: see EvictIfPeerAhead.
func (a *Stage) recordPeerMark(id string, m schedule.HighWaterMark, node string) {
	if !m.Known() {
		return
	}
	how := a.schedule.RecordPeerMark(id, m, node, time.Now())
	if how == schedule.Nothing {
		return // the usual case
	}
	a.metrics.marks.WithLabelValues(how.String()).Inc()
	if how == schedule.Raised {
		return // from now on cached versions are not served: see EvictIfPeerAhead
	}
	if ok, before := a.quiet.Allow("mark "+how.String(), time.Second); ok {
		a.opts.Log.Warn("peer reports a newer playlist than can exist, ignoring it",
			"peer", node, "path", redact.Path(id), "value", m.String(), "reason", how.String(), "suppressed", before)
	}
}
