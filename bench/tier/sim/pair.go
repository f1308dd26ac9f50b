package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"weir/edge"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// pairUp lays the wires between the two origins, before they start.
func (w *world) pairUp() error {
	if len(w.origins) != 2 {
		return errors.New("pair: want origins=2")
	}
	for _, n := range w.origins {
		n.peer = newLink(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if o := n.running.Load(); o != nil {
				return o.PeerHandler().Serve(ctx, req)
			}
			return nil, errUnreachable
		}), w.slab)
	}
	return nil
}

// peerOf returns the other origin of a pair; nil if n is in none.
func (w *world) peerOf(n *originNode) *origin.Peer {
	if n.peer == nil {
		return nil
	}
	return &origin.Peer{Client: w.origins[1-slices.Index(w.origins, n)].peer}
}

// pushedAs returns where an encoder command pushes at origin i. With names=a,b each origin has an encoder
// of its own; names=a,a is one that pushes to both.
func pushedAs(l line, i int) string {
	if names := strings.Split(l.opts["names"], ","); i < len(names) && names[i] != "" {
		return l.word(1) + "@" + names[i]
	}
	return l.word(1)
}

// leader: from now on o1 is the origin that leads. Chance decides which one that is when an encoder begins
// at both at once. It comes before the first viewer.
func (w *world) leader(line) (string, error) { return w.placeLeader(0) }

// follower: like leader, but o1, which edges try first, is the origin that does not lead.
func (w *world) follower(line) (string, error) { return w.placeLeader(1) }

// placeLeader orders the origins of a pair so that the leader has that index.
func (w *world) placeLeader(index int) (string, error) {
	if len(w.origins) != 2 || w.origins[0].counter("weir_origin_leader") == w.origins[1].counter("weir_origin_leader") {
		return "", errors.New("no origin leads alone")
	}
	if w.origins[index].counter("weir_origin_leader") == 0 {
		slices.Reverse(w.origins)
		w.origins[0].name, w.origins[1].name = "o1", "o2"
		for _, feeds := range w.feeds {
			slices.Reverse(feeds)
		}
		for _, encoders := range w.encoders {
			slices.Reverse(encoders)
		}
	}
	for _, e := range w.edges {
		e.fronts.Store(&[]edge.Origin{{Name: "o1", Handler: w.origins[0].link}, {Name: "o2", Handler: w.origins[1].link}})
	}
	return "", nil
}

// renamedHint matches what the rulebook says of a part that has another name than the hint at it.
var renamedHint = regexp.MustCompile(`^LL-07: part \d+ of segment \d+ is \w+-(\S+), and \w+-(\S+) was hinted at$`)

// excuseNewEpochs removes from broken rules the hints that came under another epoch: a new leader of a pair
// never uses a name of the one before.
func (w *world) excuseNewEpochs(broken map[string]int64) {
	maps.DeleteFunc(broken, func(rule string, _ int64) bool {
		m := renamedHint.FindStringSubmatch(rule)
		return w.origins[0].peer != nil && m != nil && m[1] == m[2]
	})
}

// sever: the origins of a pair no longer hear each other. Edges and encoders reach both.
func (w *world) sever(line) (string, error) { return "", w.silencePeers(true) }

// relink is link: they hear each other again.
func (w *world) relink(line) (string, error) { return "", w.silencePeers(false) }

func (w *world) silencePeers(on bool) error {
	for _, n := range w.origins {
		if n.peer == nil {
			return errors.New("the origins are no pair")
		}
		n.peer.silence(on)
	}
	return nil
}

// mute NODE: what edges send to it is lost, and so are its responses. No connection breaks.
func (w *world) mute(l line) (string, error) { return w.silence(l, true) }

// unmute NODE: that ends.
func (w *world) unmute(l line) (string, error) { return w.silence(l, false) }

func (w *world) silence(l line, on bool) (string, error) {
	k, err := w.link(l.word(1))
	if err == nil {
		k.silence(on)
	}
	return "", err
}

// crash ORIGIN: one of a pair is gone for edges, its peer and its encoders, and all connections break.
func (w *world) crash(l line) (string, error) {
	if _, err := w.lag(l); err != nil {
		return "", err
	}
	for _, n := range w.origins {
		if n.peer != nil {
			n.peer.cut()
		}
	}
	return w.kill(l)
}

// stitched: how often edges have changed to a playlist that contradicted what they had shown, and how often
// they had to refuse or restart one.
func (w *world) stitched(line) (string, error) {
	sum, err := w.countedBy("weir_edge_stitched_total", "weir_edge_playlists_total")
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("stitched: continued %v, discontinuity %v; refused %v, restarted %v", sum["continued"], sum["discontinuity"], sum["behind"], sum["restarted"]), nil
}

// listed CHANNEL/RENDITION: the discontinuity number of the newest segment at each edge, and at each origin
// that gets pushes.
func (w *world) listed(l line) (string, error) {
	var out []string
	tell := func(name string, h web.Handler) error {
		resp, err := h.Serve(w.ctx, &web.Request{Method: http.MethodGet, Path: "/live/" + l.word(1) + "/index.m3u8", Host: "sim"})
		if err != nil {
			return err
		}
		defer resp.Close()
		text, err := web.ReadAll(w.ctx, resp.Body, playlist.MaxBytes)
		if err != nil {
			return err
		}
		m, err := playlist.ParseMedia(text)
		if err != nil {
			return fmt.Errorf("%s: %d: %w", name, resp.Status, err)
		}
		timeline := m.DiscontinuitySequence
		for _, s := range m.Segments {
			if s.Discontinuity {
				timeline++
			}
		}
		out = append(out, fmt.Sprintf("%s %d", name, timeline))
		return nil
	}
	var errs []error
	for _, e := range w.edges {
		if !e.dead {
			errs = append(errs, tell(e.name, seat{w.seat(), e.viewers}))
		}
	}
	for _, o := range w.origins {
		if !o.lags {
			errs = append(errs, tell(o.name, o.origin.Viewers()))
		}
	}
	return l.word(1) + " is in timeline: " + strings.Join(out, ", "), errors.Join(errs...)
}
