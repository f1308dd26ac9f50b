package members

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"sync"

	"weir/edge/cluster"
	"weir/edge/internal/visits"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/token"
)

// The parameters with which an edge asks another whom a block would hit.
const kindParameter, valueParameter = "block", "value"

// maxAccounts is how many accounts all other edges together send for one block, unless that leaves each fewer than
// [api.MaxSessions].
const maxAccounts = 5000

// Blocked returns one session of each account that a block of an address or of an account would hit, at each edge. All is
// larger than the list if an edge has more than it could send.
func (l *SessionList) Blocked(ctx context.Context, b token.Block) api.Sessions {
	peers := l.Peers()
	out := l.ownBlocked(b, maxAccounts)
	var mu sync.Mutex // guards out
	var calls sync.WaitGroup
	for _, p := range peers {
		calls.Go(func() {
			theirs, err := fetchBlocked(ctx, p, b, max(api.MaxSessions, maxAccounts/len(peers)))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				l.Log.Debug("an edge did not send its sessions", "peer", p.Name(), "error", err)
				out.Silent = append(out.Silent, p.Name())
				return
			}
			out.Sessions = append(out.Sessions, theirs.Sessions...)
			out.All += theirs.All
		})
	}
	calls.Wait()
	return out
}

// fetchBlocked has another edge respond with ownBlocked. COMPAT(1.2): such an edge sends any sessions instead.
func fetchBlocked(ctx context.Context, p cluster.Peer, b token.Block, limit int) (out api.Sessions, _ error) {
	ctx, cancel := context.WithTimeout(ctx, sessionsTimeout)
	defer cancel()
	query := url.Values{kindParameter: {string(b.Kind)}, valueParameter: {b.Value}, "limit": {strconv.Itoa(limit)}}
	text, _, err := web.Fetch(ctx, p, &web.Request{Method: http.MethodGet, Path: SessionsPath, Query: query.Encode()}, 2*maxSessionsText)
	if err != nil {
		return out, err
	}
	var theirs api.Sessions
	err = json.Unmarshal(text, &theirs)
	hits := hitBy(b)
	for _, s := range theirs.Sessions {
		client, _ := netip.ParseAddr(s.Address) // no block has the zero address
		if hits(s.Subject, client) {
			out.Sessions = append(out.Sessions, s)
		}
	}
	out.All = len(out.Sessions) + theirs.All - len(theirs.Sessions)
	return out, err
}

// ownBlocked is Blocked for this edge alone. A session has only what tells its account, and its address.
func (l *SessionList) ownBlocked(b token.Block, limit int) (out api.Sessions) {
	hits, seen := hitBy(b), map[api.Account]bool{}
	l.Own.List(func(v *visits.Visit) bool {
		if !hits(v.Subject, v.Client) {
			return false
		}
		s := api.Session{Issuer: v.Issuer, Subject: v.Subject}
		if v.Subject == "" {
			s.Device = viewerOf(v).Device().String()
		}
		if !seen[s.Account()] && len(seen) < limit {
			s.Address = v.Client.String()
			out.Sessions = append(out.Sessions, s)
		}
		seen[s.Account()] = true
		return false // the book would list only the newest
	}, 1)
	out.All = len(seen)
	return out
}

// hitBy returns what reports whether b refuses a viewer. Of an IPv6 client, sessions have only the first 64 bits.
func hitBy(b token.Block) func(subject string, client netip.Addr) bool {
	if b.Kind == token.OfAccount {
		return func(subject string, _ netip.Addr) bool { return subject == b.Value }
	}
	network, _ := netip.ParsePrefix(b.Value) // the zero prefix has no address
	if network.Bits() > 64 {
		network = netip.PrefixFrom(network.Addr(), 64)
	}
	return func(_ string, client netip.Addr) bool { return network.Contains(client.Unmap().WithZone("")) }
}
