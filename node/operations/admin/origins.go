package admin

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// OriginsPath is where an edge shows and changes the channels of its origins.
const OriginsPath = "/api/v1/origins"

// Limits of requests to origins. [api.Client] bounds the size of their responses.
const (
	originTimeout = 4 * time.Second
	originsFresh  = time.Second // for so long all pages get the same list
	probeTimeout  = 2 * time.Second
)

// reasonOrigins is the reason of an error that is not the origin's own response.
const reasonOrigins = "origins"

// Origins says how an edge reaches the admin listeners of its origins.
type Origins struct {
	URLs  []string
	Token string         // of their admin.token_file; "": none is sent
	Roots *x509.CertPool // who may sign their certificates; nil: the system's CAs

	TrustNetwork bool // plain HTTP may cross the internet
}

// originsAPI is how an edge uses the admin listeners of its origins.
type originsAPI struct {
	config func() Origins // in force
	guard  *guard
	last   atomic.Pointer[string] // the origin that was picked last

	mu   sync.Mutex // guards list
	list *originList
}

// An originList is one round of requests to all origins, which concurrent requests share.
type originList struct {
	done    chan struct{} // closed when the fields below are set
	at      time.Time
	reports api.OriginReports
}

// routes returns the API about the channels of all origins.
func (a *originsAPI) routes() []Route {
	return []Route{
		{"listOrigins", func(*http.Request) (int, any, error) { return http.StatusOK, a.current(), nil }},
		{"endChannelOnOrigins", a.change("end")},
		{"resumeChannelOnOrigins", a.change("resume")},
	}
}

// current returns the list of a moment ago, or waits for a new one.
func (a *originsAPI) current() api.OriginReports {
	a.mu.Lock()
	l, own := a.list, a.list == nil || a.list.stale()
	if own {
		l = &originList{done: make(chan struct{})}
		a.list = l
	}
	a.mu.Unlock()
	if own {
		o := a.config()
		l.reports = askOrigins(context.Background(), o.URLs, func(ctx context.Context, r *api.OriginReport) error {
			var all api.Channels
			_, err := o.send(ctx, r.Origin, api.Forwarded{Method: http.MethodGet, Target: api.ChannelsPath}, &all)
			r.Channels = all.Channels
			if err == nil {
				r.Status, _ = o.status(ctx, r.Origin) // the report does without it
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

// channelName allows what stays one segment of a path. Each origin checks the rest.
var channelName = regexp.MustCompile(`^[\w-][\w.-]{0,127}$`)

// change answers 200 when all origins have done it, and 207 when only some have.
func (a *originsAPI) change(verb string) Call {
	return func(r *http.Request) (int, any, error) {
		name, o := r.PathValue("channel"), a.config()
		if !channelName.MatchString(name) {
			return 0, nil, api.BadRequest("%.64q is not the name of a channel", name)
		}
		if len(o.URLs) == 0 {
			return 0, nil, api.Errorf(http.StatusConflict, "no_origins", "this edge knows no admin listener of an origin: set admin.origins")
		}
		f := api.Forwarded{Method: http.MethodPost, Target: api.ChannelsPath + "/" + name + "/" + verb, Header: a.guard.caller(r).header()}
		// A client that leaves must not leave the channel ended on some origins only.
		out := askOrigins(context.WithoutCancel(r.Context()), o.URLs, func(ctx context.Context, r *api.OriginReport) error {
			var now api.Channel
			_, err := o.send(ctx, r.Origin, f, &now)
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
			return 0, nil, api.Errorf(http.StatusBadGateway, reasonOrigins, "%s", strings.Join(failed, "; "))
		}
		return http.StatusMultiStatus, out, nil
	}
}

// askOrigins calls ask for all origins at once.
func askOrigins(ctx context.Context, urls []string, ask func(context.Context, *api.OriginReport) error) api.OriginReports {
	ctx, cancel := context.WithTimeoutCause(ctx, originTimeout, errors.New("no answer within "+originTimeout.String()))
	defer cancel()
	out := api.OriginReports{Origins: make([]api.OriginReport, len(urls))}
	var asking sync.WaitGroup
	for i, url := range urls {
		asking.Go(func() {
			r := &out.Origins[i]
			r.Origin = strings.TrimRight(url, "/")
			if err := ask(ctx, r); err != nil {
				r.Error = abridge.Text(err.Error(), 500)
				if !strings.HasPrefix(r.Error, r.Origin) {
					r.Error = r.Origin + ": " + r.Error
				}
			}
			if r.Channels == nil {
				r.Channels = []api.Channel{}
			}
		})
	}
	asking.Wait()
	return out
}

// pick returns an origin that responds, and a ready one if there is one. It stays with the last as long as that is ready,
// since the origins of a pair do not share an upload. So no request has to be tried at one origin and then at another.
func (a *originsAPI) pick(ctx context.Context, o Origins) (string, error) {
	probe := func(urls []string) []api.OriginReport {
		return askOrigins(ctx, urls, func(ctx context.Context, r *api.OriginReport) (err error) {
			r.Status, err = o.status(ctx, r.Origin)
			return err
		}).Origins
	}
	ready := func(r api.OriginReport) bool { return r.Status != nil && len(r.Status.Reasons) == 0 }
	first := 0
	if last := a.last.Load(); last != nil {
		first = max(0, slices.IndexFunc(o.URLs, func(url string) bool { return strings.TrimRight(url, "/") == *last }))
	}
	if len(o.URLs) == 0 {
		return "", api.Errorf(http.StatusBadGateway, reasonOrigins, "a reload has removed admin.origins")
	}
	all := probe(o.URLs[first : first+1])
	if !ready(all[0]) {
		all = append(all, probe(slices.Concat(o.URLs[:first], o.URLs[first+1:]))...)
	}
	for _, usable := range []func(api.OriginReport) bool{ready, func(r api.OriginReport) bool { return r.Status != nil }} {
		if i := slices.IndexFunc(all, usable); i >= 0 {
			a.last.Store(&all[i].Origin)
			return all[i].Origin, nil
		}
	}
	var failures []string
	for _, r := range all {
		failures = append(failures, r.Error)
	}
	return "", api.Errorf(http.StatusBadGateway, reasonOrigins, "no origin of admin.origins responds: %s", strings.Join(failures, "; "))
}

// get requests something from one origin for the sender of r, and returns which origin that is.
func (a *originsAPI) get(r *http.Request, target string, response any) (origin string, err error) {
	o := a.config()
	if origin, err = a.pick(r.Context(), o); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(r.Context(), originTimeout)
	defer cancel()
	_, err = o.send(ctx, origin, api.Forwarded{Method: http.MethodGet, Target: target, Header: a.guard.caller(r).header()}, response)
	return origin, err
}

// send sends a request to an origin. Its error is the origin's own, or a 502: that the origin refuses the edge must not
// look as if the edge refused the operator.
func (o Origins) send(ctx context.Context, origin string, f api.Forwarded, response any) (status int, err error) {
	c, err := api.New(api.Options{URL: origin, Token: o.Token, Roots: o.Roots, Private: !o.TrustNetwork})
	if err == nil {
		status, err = c.Forward(ctx, f, response)
	}
	if err == nil {
		return status, nil
	}
	text := abridge.Text(o.mask(err.Error()), 500)
	if e, ok := errors.AsType[*api.Error](err); ok && (e.Status == http.StatusUnauthorized || e.Reason == reasonToken || e.Reason == reasonReadOnly) {
		text = origin + " refuses this edge: put the token of its admin.token_file into admin.origin_token_file, or one that is not read-only"
	} else if ok && e.Status >= http.StatusBadRequest {
		e.Text, e.Loss = o.mask(e.Text), api.Loss(o.mask(string(e.Loss)))
		return 0, &web.Error{Status: e.Status, Reason: e.Reason, RetryAfter: e.RetryAfter, Err: e}
	} else if _, lost := errors.AsType[*api.UnreachableError](err); lost && f.Method != http.MethodGet {
		text += "; check whether the change was made before you repeat it"
	}
	return 0, api.Errorf(http.StatusBadGateway, reasonOrigins, "%s", text)
}

// mask removes the token from an error: a server that is no origin may quote the request.
func (o Origins) mask(text string) string {
	if o.Token == "" {
		return text
	}
	return strings.ReplaceAll(text, o.Token, "***")
}

// status returns what an origin says at /-/ready.
func (o Origins) status(ctx context.Context, origin string) (*Status, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("no response within %v", probeTimeout))
	defer cancel()
	c, err := api.New(api.Options{URL: origin, Token: o.Token, Roots: o.Roots, Private: !o.TrustNetwork})
	if err != nil {
		return nil, err
	}
	s, err := c.Ready(ctx)
	if err != nil {
		return nil, errors.New(o.mask(err.Error()))
	}
	return s, nil
}
