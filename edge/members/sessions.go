package members

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/edge/subscribers"
	"weir/edge/visits"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// SessionsPath is where an edge serves its sessions to others, on its peer listener.
const SessionsPath = "/-/sessions"

const (
	sessionsTimeout = 2 * time.Second // for one edge
	maxSessionsText = 4 << 20         // bytes of its response
)

// A SessionBook knows the sessions through one edge.
type SessionBook interface {
	// List returns those that match, at most so many, and how many there are.
	List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int)
}

// A SessionList lists the sessions through all edges of a cluster.
type SessionList struct {
	Edge  string
	Own   SessionBook
	Peers func() []cluster.Peer
	Log   *slog.Logger
}

// Sessions queries all edges at once.
func (l *SessionList) Sessions(ctx context.Context, query url.Values) (api.Sessions, error) {
	out := l.ownSessions(query)
	var mu sync.Mutex // guards out
	var wg sync.WaitGroup
	for _, p := range l.Peers() {
		wg.Go(func() {
			theirs, err := fetchSessions(ctx, p, query.Encode())
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				l.Log.Debug("an edge did not send its sessions", "peer", p.Name(), "error", err)
				out.Silent = append(out.Silent, p.Name())
				return
			}
			out.Sessions, out.All = append(out.Sessions, theirs.Sessions...), out.All+theirs.All
		})
	}
	wg.Wait()
	slices.Sort(out.Silent)
	slices.SortFunc(out.Sessions, func(a, b api.Session) int { return b.Began.Compare(a.Began) })
	return out, nil
}

func fetchSessions(ctx context.Context, p cluster.Peer, query string) (s api.Sessions, err error) {
	ctx, cancel := context.WithTimeout(ctx, sessionsTimeout)
	defer cancel()
	text, _, err := web.Fetch(ctx, p, &web.Request{Method: http.MethodGet, Path: SessionsPath, Query: query}, maxSessionsText)
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(text, &s)
}

// Serve responds to another edge.
func (l *SessionList) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	query, err := url.ParseQuery(req.Query)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "read the filter of sessions: %w", err)
	}
	text, err := json.Marshal(l.ownSessions(query))
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

func (l *SessionList) ownSessions(query url.Values) api.Sessions {
	is := func(name, value string) bool { return query.Get(name) == "" || query.Get(name) == value }
	some, all := l.Own.List(func(v *visits.Visit) bool {
		return (is("subject", v.Subject) || v.Issuer == subscribers.Issuer && strings.EqualFold(query.Get("subject"), v.Subject)) &&
			is("session", v.Session) && (is("channel", v.Channel) || "/live/"+query.Get("channel") == v.Channel)
	}, api.MaxSessions)
	out := api.Sessions{Sessions: []api.Session{}, All: all}
	for _, s := range some {
		out.Sessions = append(out.Sessions, api.Session{Edge: l.Edge, Issuer: s.Issuer, Subject: s.Subject, Session: s.Session, Channel: s.Channel,
			Address: s.Client.String(), Player: s.Player, Began: s.Began, Seen: s.Seen})
	}
	return out
}
