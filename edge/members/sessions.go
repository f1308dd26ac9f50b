package members

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/edge/internal/visits"
	"weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/token"
)

// SessionsPath is where an edge serves its sessions to others, on its peer listener.
const SessionsPath = "/-/sessions"

const (
	sessionsTimeout = 2 * time.Second // for one edge
	maxSessionsText = 4 << 20         // bytes of its response
	maxSearch       = 256             // bytes
)

// A SessionBook knows the sessions through one edge.
type SessionBook interface {
	// List returns at most so many of those that match, the newest first, and how many there are.
	List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int)
}

// A SessionList lists the sessions through all edges of a cluster.
type SessionList struct {
	Edge  string
	Own   SessionBook
	Peers func() []cluster.Peer
	Log   *slog.Logger

	Revoked    *token.Revocations                     // nil: there are no blocks
	Subscriber func(name string) *subscribers.Account // nil: the edge has no subscribers
}

// Sessions returns at most [api.MaxSessions], however many edges there are. Each edge applies the filter, and sends its
// newest sessions up to an equal share of that limit. If some leave room, a second round gives it to those that have more.
func (l *SessionList) Sessions(ctx context.Context, query url.Values) (api.Sessions, error) {
	filter, err := filterOf(query)
	if err != nil {
		return api.Sessions{}, err
	}
	var edges []*edgeSessions
	for _, p := range l.Peers() {
		edges = append(edges, &edgeSessions{peer: p})
	}
	own := &edgeSessions{Sessions: l.ownSessions(filter, api.MaxSessions)}
	first := (api.MaxSessions + len(edges)) / (len(edges) + 1) // rounded up
	l.fetchAll(ctx, edges, filter, func(*edgeSessions) int { return first })

	all := append([]*edgeSessions{own}, edges...)
	shareOut(all, api.MaxSessions)
	short := slices.DeleteFunc(slices.Clone(edges), func(e *edgeSessions) bool { return e.share <= first })
	l.fetchAll(ctx, short, filter, func(e *edgeSessions) int { return e.share })
	return joinSessions(all), nil
}

// edgeSessions is what one edge adds to a list.
type edgeSessions struct {
	api.Sessions

	peer     cluster.Peer // nil: this edge
	share    int          // how many of its sessions the list has room for
	received bool
}

// fetchAll queries some edges at once. One that fails keeps what it has sent before.
func (l *SessionList) fetchAll(ctx context.Context, edges []*edgeSessions, filter *sessionFilter, limit func(*edgeSessions) int) {
	var wg sync.WaitGroup
	for _, e := range edges {
		wg.Go(func() {
			theirs, err := fetchSessions(ctx, e.peer, filter, limit(e))
			if err != nil {
				l.Log.Debug("an edge did not send its sessions", "peer", e.peer.Name(), "error", err)
				return
			}
			e.Sessions, e.received = theirs, true
		})
	}
	wg.Wait()
}

// shareOut divides room equally among edges, and gives none more than it has sessions. It reorders them.
func shareOut(edges []*edgeSessions, room int) {
	slices.SortStableFunc(edges, func(a, b *edgeSessions) int { return cmp.Compare(a.All, b.All) })
	for i, e := range edges {
		e.share = min(e.All, room/(len(edges)-i))
		room -= e.share
	}
}

func joinSessions(edges []*edgeSessions) api.Sessions {
	out := api.Sessions{Sessions: []api.Session{}}
	for _, e := range edges {
		if e.peer != nil && !e.received {
			out.Silent = append(out.Silent, e.peer.Name())
		}
		out.Sessions = append(out.Sessions, newestSessions(e.Sessions.Sessions, e.share)...)
		out.All += e.All
	}
	slices.Sort(out.Silent)
	out.Sessions = newestSessions(out.Sessions, api.MaxSessions)
	return out
}

// newestSessions sorts sessions, and returns a copy of the first ones.
func newestSessions(all []api.Session, most int) []api.Session {
	slices.SortStableFunc(all, func(a, b api.Session) int { return b.Began.Compare(a.Began) })
	return append([]api.Session{}, all[:min(len(all), most)]...)
}

// fetchSessions requests the newest sessions of an edge.
func fetchSessions(ctx context.Context, p cluster.Peer, filter *sessionFilter, limit int) (s api.Sessions, err error) {
	ctx, cancel := context.WithTimeout(ctx, sessionsTimeout)
	defer cancel()
	query := filter.Values()
	query.Set("limit", strconv.Itoa(limit))
	text, _, err := web.Fetch(ctx, p, &web.Request{Method: http.MethodGet, Path: SessionsPath, Query: query.Encode()}, maxSessionsText)
	if err != nil {
		return s, err
	}
	err = json.Unmarshal(text, &s)
	return s, err
}

// Serve responds to another edge.
func (l *SessionList) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	query, err := url.ParseQuery(req.Query)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "read the filter of sessions: %w", err)
	}
	if query.Has(copyParameter) {
		return jsonResponse(l.ownCopy(query.Get(copyParameter)))
	}
	filter, err := filterOf(query)
	if err != nil {
		return nil, err
	}
	limit, err := strconv.ParseUint(query.Get("limit"), 10, 30)
	if err != nil {
		return nil, web.Errorf(http.StatusBadRequest, "read the limit of sessions: %w", err)
	}
	if query.Has(kindParameter) {
		return jsonResponse(l.ownBlocked(token.Block{Kind: token.BlockKind(query.Get(kindParameter)), Value: query.Get(valueParameter)}, int(limit)))
	}
	return jsonResponse(l.ownSessions(filter, int(limit)))
}

func jsonResponse(v any) (*web.Response, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// ownSessions has the book list [api.MaxSessions] whatever the limit. The book leaves the channels that viewers have left
// out of its count only among those that it lists.
func (l *SessionList) ownSessions(filter *sessionFilter, limit int) api.Sessions {
	some, all := l.Own.List(func(v *visits.Visit) bool {
		return filter.selects(v) && (len(filter.words) == 0 || filter.finds(new(l.sessionOf(&visits.Over{Visit: *v}))))
	}, api.MaxSessions)
	out := api.Sessions{Sessions: []api.Session{}, All: all}
	for i := range min(len(some), limit) {
		s, v, now := l.sessionOf(&some[i]), viewerOf(&some[i].Visit), time.Now()
		s.Device = v.Device().String()
		s.Ended = l.Revoked.MayBlock() && (l.Revoked.BlocksViewer(v, now) || l.Revoked.BlocksAddress(v.Client, now))
		out.Sessions = append(out.Sessions, s)
	}
	return out
}

func (l *SessionList) sessionOf(s *visits.Over) api.Session {
	return api.Session{Edge: l.Edge, Issuer: s.Issuer, Subject: s.Subject, Session: s.Session, Channel: s.Channel,
		Address: s.Client.String(), Player: s.Player, Began: s.Began, Seen: s.Seen}
}

func viewerOf(v *visits.Visit) *token.Viewer {
	return &token.Viewer{Issuer: v.Issuer, Subject: v.Subject, Session: v.Session, Client: v.Client, Player: v.Player}
}

// A sessionFilter is the selection of a request.
type sessionFilter struct {
	api.SessionFilter
	words []string // of Search, in lower case
}

func filterOf(query url.Values) (*sessionFilter, error) {
	f := api.SessionFilter{Subject: query.Get("subject"), Session: query.Get("session"), Channel: query.Get("channel"), Search: query.Get("q")}
	f.Device = query.Get("device")
	if len(f.Search) > maxSearch {
		return nil, api.Invalid("q", "has more than %d bytes", maxSearch)
	}
	return &sessionFilter{SessionFilter: f, words: strings.Fields(strings.ToLower(f.Search))}, nil
}

// selects reports whether a visit has the subject, the session, the channel and the device.
func (f *sessionFilter) selects(v *visits.Visit) bool {
	isSubject := f.Subject == "" || f.Subject == v.Subject || v.Issuer == subscribers.Issuer && strings.EqualFold(f.Subject, v.Subject)
	isSession := f.Session == "" || f.Session == v.Session
	isChannel := f.Channel == "" || f.Channel == v.Channel || "/live/"+f.Channel == v.Channel
	return isSubject && isSession && isChannel && (f.Device == "" || f.Device == viewerOf(v).Device().String())
}

// finds reports whether each word is in one of the texts of a session.
func (f *sessionFilter) finds(s *api.Session) bool {
	if len(f.words) == 0 {
		return true
	}
	text := strings.ToLower(strings.Join([]string{s.Subject, s.Session, s.Channel, s.Address, s.Player, s.Edge}, "\n"))
	return !slices.ContainsFunc(f.words, func(word string) bool { return !strings.Contains(text, word) })
}
