// Package profiles serves the viewers' API about profiles, and logs televisions in by a code. It also takes
// subscribers' playbacks and refusals, and their own changes of a password or a link, to the origins.
//
// It promises that a link reaches only its own profiles, that a child gets the subscriber's link only for the PIN, and
// that changes to a memory and logins are accepted while no origin responds. Reads, changes and codes travel in batches,
// so a crowd at an edge causes about two calls a second at the origins, and more only with full ones.
package profiles

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/disk"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// Settings say what the operator offers.
type Settings struct{ Serve, History, SelfService bool }

// Options configures a [Service]. The first four are required.
type Options struct {
	Subscribers *subscribers.Copy
	Origins     func() []request.Origin                           // the preferred one first
	Keeper      func(key string) (keeper cluster.Peer, self bool) // as in package cluster
	Settings    func() Settings
	File        string // keeps the changes that no origin has taken over a restart; "": none

	Edge      string                                  // its name
	Playbacks func(stopping bool) []audience.Playback // as [audience.Counter.TakePlaybacks]; nil: none are noted

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Service is one edge's part in profiles. It is safe for concurrent use.
type Service struct {
	o        Options
	routes   []route
	origins  *origins
	queue    *queue
	recent   *recent
	reader   *reader
	sender   *sender
	activity *activity
	meetings *meetings
	learned  *learned

	requests *limit.Keyed // of each subscriber, and apart from that of their children
	starts   *limit.Keyed // of logins, from each address
	polls    *limit.Keyed // of each code
}

// A route is an operation of the API with its handler.
type route struct {
	api.Operation
	handler
}

type handler struct {
	serve    func(context.Context, *call) (any, error)
	children bool // a child's link may call it
	always   bool // it is served while profiles are off
}

// New returns a Service. [Service.Run] makes its calls to other nodes.
func New(o Options) *Service {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Service{o: o, queue: newQueue(), recent: new(recent), learned: newLearned(),
		requests: limit.NewKeyed(limit.Rate{PerSecond: 1, Burst: 120}),
		starts:   limit.NewKeyed(limit.Rate{PerSecond: 1, Burst: 1000}), // a carrier's televisions share an address
		polls:    limit.NewKeyed(limit.Rate{PerSecond: 1, Burst: 30})}
	s.origins = newOrigins(&o, newMetrics(o.Registerer, s.queue))
	s.meetings = newMeetings(&o, s.origins)
	s.reader = newReader(s.origins, s.meetings, s.recent, newTrouble(o.Registerer))
	s.sender = &sender{queue: s.queue, recent: s.recent, origins: s.origins, meetings: s.meetings, reader: s.reader, log: o.Log,
		file: disk.StateFile[[]profile.Change]{Name: o.File, DirMode: 0o750, Shared: true}}
	s.activity = newActivity(&o, s.origins, s.reader, newDroppedEvents(o.Registerer))
	handlers := map[string]handler{
		"listProfiles":  {serve: s.list, children: true},
		"addProfile":    {serve: s.add},
		"changeProfile": {serve: s.replace},
		"removeProfile": {serve: s.remove},
		"setPIN":        {serve: s.setPIN},
		"leaveProfile":  {serve: s.leave, children: true, always: true},
		"getMemory":     {serve: s.getMemory, children: true},
		"changeMemory":  {serve: s.changeMemory, children: true, always: true},
		"startLogin":    {serve: s.startLogin, always: true},
		"pollLogin":     {serve: s.pollLogin, always: true},
		"confirmLogin":  {serve: s.confirmLogin, always: true},

		"getSubscription": {serve: s.subscription, always: true},
		"changePassword":  {serve: s.changePassword, always: true},
		"logOutOthers":    {serve: s.logOutOthers, always: true},
	}
	for _, op := range slices.Concat(viewerapi.ProfileOperations(), viewerapi.LoginOperations(), viewerapi.AccountOperations()) {
		s.routes = append(s.routes, route{op, handlers[op.ID]})
	}
	return s
}

// Run reads profiles, passes changes, activity and codes on, and follows children's limits and the neighbours of
// titles, until ctx is done.
func (s *Service) Run(ctx context.Context) error {
	var following sync.WaitGroup
	for _, run := range []func(context.Context){s.reader.run, s.meetings.run, s.origins.survey, s.followLimits, s.followNeighbours, s.activity.run} {
		following.Go(func() { run(ctx) })
	}
	s.sender.run(ctx)
	following.Wait()
	return nil
}

// Warnings returns why reads fail, and why changes have been waiting for long.
func (s *Service) Warnings() problem.List {
	return slices.Concat(s.reader.trouble.warnings(), s.sender.warnings())
}

// PeerHandler returns what serves the other edges of the cluster.
func (s *Service) PeerHandler() web.Handler { return profile.Handler(s.meetings.logins.Respond) }

// find returns the route of a request, or nil, and the ID in its path.
func (s *Service) find(method, path string) (_ *route, id string) {
	if !strings.HasPrefix(path, viewerapi.Root) {
		return nil, ""
	}
	const one = viewerapi.Root + "profiles/"
	if rest, ok := strings.CutPrefix(path, one); ok {
		id, _, _ = strings.Cut(rest, "/")
		path = one + "{id}" + rest[len(id):]
	}
	for i := range s.routes {
		if r := &s.routes[i]; r.Method() == method && r.Path() == path {
			return r, strings.Clone(id)
		}
	}
	return nil, ""
}

// Serves reports whether a request is for the Service. The path is what follows the viewer's link or token.
func (s *Service) Serves(method, path string) bool {
	r, _ := s.find(method, path)
	return r != nil
}

// A Request is one that the Service [Service.Serves].
type Request struct {
	Method, Path string
	Body         io.Reader // may be nil
	Client       netip.Addr
	Player       string // the User-Agent
	// Account checks the viewer's link. It is nil if they have none.
	Account func() (*subscribers.Account, error)
}

// A call is a request that was admitted.
type call struct {
	Request
	account *subscribers.Account // nil for an operation that is open to anyone
	profile string               // the ID in the path
}

var (
	errNoSubscriber = profile.Refusal(http.StatusForbidden, "no_subscriber", "this needs a subscriber's link")
	errChild        = profile.Refusal(http.StatusForbidden, "child_profile", "a child's profile may not do this")
	errOff          = profile.Refusal(http.StatusNotFound, "profiles_off", "this service has no profiles (profiles.serve)")
)

// Respond responds to a request. It may block.
func (s *Service) Respond(ctx context.Context, req Request) (*web.Response, error) {
	r, id := s.find(req.Method, req.Path)
	c := &call{Request: req, profile: id}
	if r.Allow != api.Anyone {
		if err := s.admit(r, c); err != nil {
			return nil, err
		}
	}
	result, err := r.serve(ctx, c)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(result)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store", "X-Content-Type-Options", "nosniff"), nil
}

// admit sets the call's account, if that may use the route. One that is suspended or has expired still may, so that a
// former customer can delete their history.
func (s *Service) admit(r *route, c *call) (err error) {
	if c.Account == nil {
		return errNoSubscriber
	}
	if c.account, err = c.Account(); err != nil {
		return err
	}
	child, hasID := c.account.Child, strings.Contains(r.Route, "{id}")
	switch {
	case !r.always && !s.o.Settings().Serve:
		return errOff
	case child != nil && (!r.children || hasID && c.profile != idOf(child)):
		return errChild
	case hasID && !isID(c.profile):
		return profile.ErrNoProfile
	}
	if wait := s.requests.Take(fmt.Sprint(child != nil, c.account.ID()), time.Now()); wait > 0 {
		return profile.TooMany(reasonRate, "requests about the profiles of this subscription", wait)
	}
	return nil
}

const reasonRate = "rate_profiles"

func badRequest(format string, args ...any) error {
	return profile.Refusal(http.StatusBadRequest, "bad_request", format, args...)
}

// decode reads the body, whatever its Content-Type, which a page's beacon cannot choose.
func (c *call) decode(into any) error {
	if c.Body == nil {
		return badRequest("the request needs a body of JSON")
	}
	if err := json.NewDecoder(io.LimitReader(c.Body, profile.MaxCall)).Decode(into); err != nil {
		return badRequest("the body must be JSON of at most %d KiB: %.200v", profile.MaxCall>>10, err)
	}
	return nil
}
