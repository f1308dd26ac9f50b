package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
)

// buffered is how much a steered player has in store.
const buffered = 2 * bench.ClipSegment

// A steeredPlayer follows Content Steering, and reports its stalls by CMCD. It computes the names of
// segments and reads no playlist, so that it does the same in every run.
type steeredPlayer struct {
	world   *world
	id      uint64
	address netip.AddrPort
	network netip.Prefix

	// Guarded by the mutex of the steeredWorld.
	edge            string // that it plays from
	stalled         time.Time
	moves, failures int
}

// steered N CHANNEL/RENDITION from=NETWORK: N players with addresses in an IPv4 network of 16 bits
// come in at the edges in turn, and play where they are told to. The encoder must step from now on.
func (w *world) steeredPlayers(l line) (string, error) {
	if w.steered == nil {
		return "", errUnsteered
	}
	n, bad := strconv.Atoi(l.word(1))
	network, worse := netip.ParsePrefix(l.opts["from"])
	segment, err := w.target(line{words: []string{"viewers", "1", "get", l.word(2), "segment", "last"}})
	if err := errors.Join(bad, worse, err); err != nil {
		return "", err
	}
	for i := range n {
		w.seats++
		ip := network.Addr().As4()
		ip[2], ip[3] = byte(w.seats>>8), byte(w.seats)
		p := &steeredPlayer{world: w, id: uint64(w.seats), address: netip.AddrPortFrom(netip.AddrFrom4(ip), 4711), network: network,
			edge: w.edges[i%len(w.edges)].name}
		w.steered.players = append(w.steered.players, p)
		phase := time.Duration(i)*steeringTTL/time.Duration(n) + time.Duration(w.seats)*time.Microsecond
		w.run(func(ctx context.Context) error { return p.follow(ctx, path.Dir(path.Dir(segment)), phase) })
		w.run(func(ctx context.Context) error { return p.play(ctx, segment, phase) })
	}
	return "", nil
}

// follow asks for the steering manifest of a channel, first after a pause, and goes where that says.
func (p *steeredPlayer) follow(ctx context.Context, channel string, pause time.Duration) error {
	dice, entry := rand.New(rand.NewPCG(p.id, 1)), p.at()
	next, pathway := &url.URL{Scheme: "http", Host: entry, Path: channel + "/weir-steering.json"}, ""
	for ; travel(ctx, pause) == nil; pause = steeringTTL {
		var m struct {
			Reload   string   `json:"RELOAD-URI"`
			Priority []string `json:"PATHWAY-PRIORITY"`
			Clones   []struct {
				ID          string
				Replacement struct{ Host string } `json:"URI-REPLACEMENT"`
			} `json:"PATHWAY-CLONES"`
		}
		resp := p.get(ctx, dice, next.Host, next.Path, next.RawQuery+"&_HLS_pathway="+pathway)
		if resp == nil {
			continue
		}
		text, err := web.ReadAll(ctx, resp.Body, 1<<16)
		resp.Close()
		if err := errors.Join(err, json.Unmarshal(text, &m)); err != nil {
			return err
		}
		if next, err = next.Parse(m.Reload); err != nil {
			return err
		}
		host := entry
		for _, c := range m.Clones {
			if c.ID == m.Priority[0] {
				host = c.Replacement.Host
			}
		}
		p.note(func() {
			if host != p.edge && pathway != "" {
				p.moves++
			}
			p.edge, pathway = host, m.Priority[0]
		})
	}
	return nil
}

// play fetches each segment after first as it appears, from a moment after phase on. If its buffer runs
// out it goes on with the newest one, and says so in the next request.
func (p *steeredPlayer) play(ctx context.Context, first string, phase time.Duration) error {
	dice := rand.New(rand.NewPCG(p.id, 2))
	began := time.Now().Add(phase%bench.ClipSegment + time.Millisecond)
	dir, name := path.Split(first)
	starved := ""
	for n := phase / bench.ClipSegment; ctx.Err() == nil; n++ {
		due := began.Add(n * bench.ClipSegment)
		if err := travel(ctx, time.Until(due)); err != nil {
			return err
		}
		query := "CMCD=" + url.QueryEscape(fmt.Sprintf(`%sot=v,sid="player-%d"`, starved, p.id))
		if resp := p.get(ctx, dice, p.at(), dir+nameAhead(name, uint64(n)), query); resp != nil {
			resp.Close()
		}
		starved = ""
		if time.Since(due) > buffered {
			p.note(func() { p.stalled = time.Now() })
			starved, n = "bs,", time.Since(began)/bench.ClipSegment-1
		}
	}
	return nil
}

// get returns an edge's response, or nil if the request failed. A response that gets lost is sent again
// after a second, then after two and so on, as TCP would (RFC 6298), up to eight.
func (p *steeredPlayer) get(ctx context.Context, dice *rand.Rand, edge, path, query string) *web.Response {
	resp, err := p.world.edge(edge).edge.Serve(ctx, &web.Request{Method: http.MethodGet, Host: edge, Path: path, Query: query, Remote: p.address})
	if err != nil {
		p.note(func() { p.failures++ })
		return nil
	}
	var loss int
	p.note(func() { loss = p.world.steered.loss[route{edge, p.network}] })
	for timeout := time.Second; err == nil && dice.IntN(100) < loss; timeout = min(2*timeout, 8*time.Second) {
		err = travel(ctx, timeout)
	}
	if err != nil || resp.Status != http.StatusOK {
		resp.Close()
		p.note(func() { p.failures++ })
		return nil
	}
	return resp
}

func (p *steeredPlayer) at() (edge string) {
	p.note(func() { edge = p.edge })
	return edge
}

// note calls f under the mutex that guards what the player says of itself.
func (p *steeredPlayer) note(f func()) {
	p.world.steered.mu.Lock()
	defer p.world.steered.mu.Unlock()
	f()
}
