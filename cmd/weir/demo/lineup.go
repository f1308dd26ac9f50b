package demo

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"weir/internal/api"
	"weir/internal/web"
)

// partsPath is where the page reads the lineup. A POST to partsPath/NAME/stop or /start changes it.
const partsPath = "/player/parts"

// A lineup says what the origins and encoders of a pair are doing.
type lineup struct {
	Origins  []role `json:"origins"`
	Encoders []role `json:"encoders"`
	Why      string `json:"why,omitempty"` // the encoder on air is
}

// A role is what one part is doing.
type role struct {
	Name  string `json:"name"`
	State string `json:"state"`
}

// The states of a role. An encoder may also be faulty or stalled.
const (
	stopped  = "stopped"
	waits    = "waits" // an origin for its channel, an encoder for an origin to take its first segment
	catches  = "catches up"
	leads    = "leads"
	follows  = "follows"
	onAir    = "on air"
	standsBy = "stands by"
)

// lineup asks the origins. One that does not answer is starting or stopping.
func (s *stage) lineup(ctx context.Context) (l lineup) {
	var leader api.Failover
	for _, x := range s.origins {
		state := stopped
		if x.running.Load() {
			state = waits
			switch c, err := x.channel(ctx); {
			case x.metric("weir_origin_peer_behind") > 0:
				state = catches
			case err != nil:
			case c.Role == api.Follower:
				state = follows
			case c.Role == api.Leader && c.Failover != nil:
				state, leader = leads, *c.Failover
			}
		}
		l.Origins = append(l.Origins, role{x.name, state})
	}
	for _, e := range s.encoders {
		l.Encoders = append(l.Encoders, role{e.name, e.state(leader.Encoders)})
	}
	l.Why = leader.Why
	return l
}

// state returns the best state of the encoder's pushes.
func (e *encoder) state(all []api.Push) string {
	own := slices.DeleteFunc(slices.Clone(all), func(p api.Push) bool { return p.Name != e.name })
	switch {
	case !e.running.Load():
		return stopped
	case len(own) == 0:
		return waits
	case slices.ContainsFunc(own, func(p api.Push) bool { return p.OnAir }):
		return onAir
	case slices.ContainsFunc(own, func(p api.Push) bool { return p.Health == api.Healthy }):
		return standsBy
	}
	return own[0].Health
}

// String returns all roles: "origin1 leads, origin2 follows | a on air, b stands by".
func (l lineup) String() string {
	list := func(roles []role) string {
		var words []string
		for _, r := range roles {
			words = append(words, r.Name+" "+r.State)
		}
		return strings.Join(words, ", ")
	}
	return list(l.Origins) + " | " + list(l.Encoders)
}

// serveParts answers the requests below partsPath.
func (s *stage) serveParts(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Path != partsPath {
		if err := s.obey(ctx, req); err != nil {
			return nil, err
		}
	}
	body, err := json.Marshal(s.lineup(ctx))
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(append(body, '\n')), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// obey stops or starts a part.
func (s *stage) obey(ctx context.Context, req *web.Request) error {
	name, verb, _ := strings.Cut(strings.TrimPrefix(req.Path, partsPath+"/"), "/")
	parts := s.parts()
	i := slices.IndexFunc(parts, func(p *part) bool { return p.name == name })
	switch {
	case i < 0 || verb != "stop" && verb != "start":
		return web.Errorf(http.StatusNotFound, "there is only %s/NAME/stop and /start, for origin1, origin2, a and b", partsPath)
	case req.Method != http.MethodPost:
		return web.Errorf(http.StatusMethodNotAllowed, "%s is only for POST", req.Path)
	case !isLocal(req):
		return web.Errorf(http.StatusForbidden, "only the demo's own page at 127.0.0.1 or localhost may %s %s", verb, name)
	}
	if err := parts[i].set(ctx, verb == "start"); err != nil {
		return web.Errorf(http.StatusConflict, "%s %s: %v", verb, name, err)
	}
	return nil
}

// isLocal reports whether a request is from the demo's page or from a program such as curl. The listener is on
// loopback, but any site can have a visitor's browser post there: with the site in Origin, or, if its
// name resolves to 127.0.0.1, in Host.
func isLocal(req *web.Request) bool {
	host, _, _ := net.SplitHostPort(req.Host)
	addr, _ := netip.ParseAddr(host) // a name gives the zero address, which is not loopback
	from := req.Header.Get("Origin")
	return (host == "localhost" || addr.IsLoopback()) && (from == "" || from == "http://"+req.Host)
}
