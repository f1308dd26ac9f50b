package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"weir/internal/api"
	"weir/internal/dns"
)

// OriginsPath is where an edge shows and changes the channels of its origins.
const OriginsPath = "/api/v1/origins"

// Limits of requests to origins. [api.Client] bounds the size of their responses.
const (
	originTimeout = 4 * time.Second
	originsFresh  = time.Second // for so long all pages get the same list
	maxStatus     = 64 << 10
)

// Origins says how an edge reaches the admin listeners of its origins.
type Origins struct {
	URLs  []string
	Token string // of their admin.token_file; "": none is sent
}

// An OriginReport is what one origin answered.
type OriginReport struct {
	Origin   string        `json:"origin"`           // the URL of its admin listener
	Error    string        `json:"error,omitempty"`  // why it did not list or change its channels
	Status   *Status       `json:"status,omitempty"` // its /-/ready; only in the list
	Channels []api.Channel `json:"channels"`         // all of them, or the one that was changed
}

// OriginReports answers requests at and below [OriginsPath].
type OriginReports struct {
	Origins []OriginReport `json:"origins"`
}

// originsAPI passes a fixed set of requests on to all origins. It builds each request itself: nothing of
// the client's but a channel's name reaches an origin.
type originsAPI struct {
	origins func() Origins // in force

	mu   sync.Mutex // guards list
	list *originList
}

// An originList is one round of requests to all origins, which concurrent requests share.
type originList struct {
	done    chan struct{} // closed when the fields below are set
	at      time.Time
	reports OriginReports
}

// OriginRoutes returns the API of an edge about the channels of its origins.
func OriginRoutes(origins func() Origins) []Route {
	a := &originsAPI{origins: origins}
	change := func(verb string, f changeChannel) Route {
		return Route{OriginsPath + "/channels/{channel}/" + verb, map[string]Call{http.MethodPost: a.change(f)}}
	}
	return []Route{
		{OriginsPath, map[string]Call{http.MethodGet: func(*http.Request) (int, any, error) { return http.StatusOK, a.current(), nil }}},
		change("end", (*api.Client).End), change("resume", (*api.Client).Resume),
	}
}

// current returns the list of a moment ago, or waits for a new one.
func (a *originsAPI) current() OriginReports {
	a.mu.Lock()
	l, own := a.list, a.list == nil || a.list.stale()
	if own {
		l = &originList{done: make(chan struct{})}
		a.list = l
	}
	a.mu.Unlock()
	if own {
		o := a.origins()
		l.reports = askOrigins(context.Background(), o, func(ctx context.Context, c *api.Client, r *OriginReport) (err error) {
			if r.Channels, err = c.Channels(ctx); err == nil {
				r.Status = statusOf(ctx, r.Origin)
			}
			return err
		})
		l.at = time.Now()
		close(l.done)
	}
	<-l.done
	return l.reports
}

func (l *originList) stale() bool {
	select {
	case <-l.done:
		return time.Since(l.at) >= originsFresh
	default:
		return false
	}
}

type changeChannel func(c *api.Client, ctx context.Context, name string) (api.Channel, error)

// channelName allows what stays one segment of a path. Each origin checks the rest.
var channelName = regexp.MustCompile(`^[\w-][\w.-]{0,127}$`)

// change answers 200 when all origins have done f, and 207 when only some have.
func (a *originsAPI) change(f changeChannel) Call {
	return func(r *http.Request) (int, any, error) {
		name, o := r.PathValue("channel"), a.origins()
		if !channelName.MatchString(name) {
			return 0, nil, api.BadRequest("%.64q is not the name of a channel", name)
		}
		if len(o.URLs) == 0 {
			return 0, nil, api.Errorf(http.StatusConflict, "no_origins", "this edge knows no admin listener of an origin: set admin.origins")
		}
		// A client that leaves must not leave the channel ended on some origins only.
		out := askOrigins(context.WithoutCancel(r.Context()), o, func(ctx context.Context, c *api.Client, r *OriginReport) error {
			now, err := f(c, ctx, name)
			if err == nil {
				r.Channels = []api.Channel{now}
			}
			return err
		})
		a.mu.Lock()
		a.list = nil
		a.mu.Unlock()
		var failed []string
		for _, r := range out.Origins {
			if r.Error != "" {
				failed = append(failed, r.Error)
			}
		}
		switch len(failed) {
		case 0:
			return http.StatusOK, out, nil
		case len(out.Origins):
			return 0, nil, api.Errorf(http.StatusBadGateway, "origins", "%s", strings.Join(failed, "; "))
		}
		return http.StatusMultiStatus, out, nil
	}
}

// askOrigins calls ask for all origins at once.
func askOrigins(ctx context.Context, o Origins, ask func(context.Context, *api.Client, *OriginReport) error) OriginReports {
	ctx, cancel := context.WithTimeoutCause(ctx, originTimeout, errors.New("no answer within "+originTimeout.String()))
	defer cancel()
	out := OriginReports{Origins: make([]OriginReport, len(o.URLs))}
	var asking sync.WaitGroup
	for i, url := range o.URLs {
		asking.Go(func() {
			r := &out.Origins[i]
			r.Origin = strings.TrimRight(url, "/")
			c, err := api.New(api.Options{URL: url, Token: o.Token})
			if err == nil {
				err = ask(ctx, c, r)
			}
			if err != nil {
				r.Error = originError(r.Origin, o.Token, err)
			}
			if r.Channels == nil {
				r.Channels = []api.Channel{}
			}
		})
	}
	asking.Wait()
	return out
}

// originError words err for the operator. A server that is no origin may quote the request, token included.
func originError(origin, token string, err error) string {
	text := err.Error()
	if e, ok := errors.AsType[*api.Error](err); ok {
		text = origin + ": " + text
		if e.Status == http.StatusUnauthorized {
			text = origin + " refuses this edge: put the token of its admin.token_file into admin.origin_token_file"
		}
	}
	if token != "" {
		text = strings.ReplaceAll(text, token, "***")
	}
	return strings.ToValidUTF8(text[:min(len(text), 500)], "")
}

// statusOf returns what an origin says at /-/ready, which needs no token; nil: nothing that can be read.
func statusOf(ctx context.Context, origin string) *Status {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, origin+"/-/ready", nil)
	if err != nil {
		return nil
	}
	resp, err := (&http.Transport{DialContext: dns.Dial(originTimeout), DisableKeepAlives: true, MaxResponseHeaderBytes: maxStatus}).RoundTrip(req)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	var s Status
	if json.NewDecoder(io.LimitReader(resp.Body, maxStatus)).Decode(&s) != nil {
		return nil
	}
	return &s
}
