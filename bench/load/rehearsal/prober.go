package rehearsal

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/bench"
	"weir/bench/load/swarm"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/dns"
)

const (
	// probeTime is how long an edge may take to respond, and for how long it may put a request off.
	probeTime = 30 * time.Second
	// copyTime is how long an edge may take to receive a subscriber.
	copyTime  = 2 * time.Minute
	copyPause = 250 * time.Millisecond
	maxReply  = 64 << 20 // bytes of a list of channels
)

// A prober makes a few requests to edges before viewers do.
type prober struct{ client *http.Client }

func newProber(config *tls.Config) *prober {
	return &prober{&http.Client{Timeout: probeTime,
		// Without a proxy, like the viewers. It keeps no connection, which would count against their limits.
		Transport:     &http.Transport{DialContext: dns.Dial(5 * time.Second), TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
}

// A reply is an edge's response.
type reply struct {
	status     int
	location   string
	retryAfter time.Duration
	body       []byte
}

// String returns the status with the start of the text, which is that of an error.
func (r reply) String() string {
	line, _, _ := strings.Cut(string(r.body[:min(len(r.body), 200)]), "\n")
	return fmt.Sprintf("%d %q", r.status, line)
}

func (r reply) hasReason(prefix string) bool { return strings.HasPrefix(string(r.body), prefix) }

// ask sends a GET, or the POST of a form. It obeys Retry-After for a while.
func (p *prober) ask(ctx context.Context, edge *url.URL, target string, form url.Values) (reply, error) {
	for end := time.Now().Add(probeTime); ; {
		r, err := p.askOnce(ctx, edge, target, form)
		if failed, ok := errors.AsType[*url.Error](err); ok { // which quotes a URL with a password or a link
			err = failed.Err
		}
		if err != nil {
			return r, &unreachableError{edge, err}
		}
		if r.retryAfter == 0 || r.retryAfter > time.Until(end) || !backoff.Sleep(ctx, r.retryAfter) {
			return r, ctx.Err()
		}
	}
}

func (p *prober) askOnce(ctx context.Context, edge *url.URL, target string, form url.Values) (r reply, _ error) {
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(edge.String(), "/")+target, strings.NewReader(form.Encode()))
	if err != nil {
		return r, err
	}
	req.Header.Set("User-Agent", "weir-bench")
	if form != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 20) // edges send no date
	r = reply{status: resp.StatusCode, location: resp.Header.Get("Location"), retryAfter: time.Duration(seconds) * time.Second}
	r.body, err = io.ReadAll(io.LimitReader(resp.Body, maxReply))
	return r, err
}

// An unreachableError says that an edge has not responded.
type unreachableError struct {
	edge *url.URL
	err  error
}

func (e *unreachableError) Error() string {
	return fmt.Sprintf("%s does not respond to this machine: %v (name the viewers' URL after the channel, and its CA by --ca)", e.edge, e.err)
}

func (e *unreachableError) Unwrap() error { return e.err }

// logIn returns a subscriber's link, once the edge has them. Edges do not count a guess that is repeated.
func (p *prober) logIn(ctx context.Context, edge *url.URL, s swarm.Subscriber) (link string, _ error) {
	for end := time.Now().Add(copyTime); ; {
		r, err := p.ask(ctx, edge, "/s/login", url.Values{"username": {s.Name}, "password": {s.Password}})
		var login viewerapi.Login
		switch {
		case err != nil:
			return "", err
		case r.status == http.StatusOK && json.Unmarshal(r.body, &login) == nil && login.Link != "":
			return login.Link, nil
		case !r.hasReason("subscriber_unknown") && !r.hasReason("subscribers_loading"):
			return "", fmt.Errorf("%s refuses the login of a test subscriber with %s: is it the viewers' URL of this service?", edge, r)
		case time.Now().After(end):
			return "", fmt.Errorf("%s has not received the test subscribers within %s: weir status may say why", edge, copyTime)
		case !backoff.Sleep(ctx, copyPause):
			return "", ctx.Err()
		}
	}
}

// checkPlays returns why a link does not play a channel at an edge. Overload is for the viewers to find.
func (p *prober) checkPlays(ctx context.Context, edge *url.URL, link, channel string) error {
	r, err := p.ask(ctx, edge, link+"/live/"+channel+"/index.m3u8", nil)
	if err == nil && r.status != http.StatusOK && r.status != http.StatusFound && !r.hasReason("overload") {
		err = fmt.Errorf("a test subscriber cannot play %s at %s, which responds with %s: choose a channel that is on air, and open in this machine's country", channel, edge, r)
	}
	return err
}

// An offer is what the edges have for viewers.
type offer struct {
	channel  bench.Channel
	others   []bench.Channel // that play
	hasPages bool
}

// survey asks an edge for its offer, as a subscriber who may watch everything.
func (p *prober) survey(ctx context.Context, edge *url.URL, s swarm.Subscriber, c *api.Channel, others []api.Channel) (o offer, _ error) {
	link, err := p.logIn(ctx, edge, s)
	if err == nil {
		err = p.checkPlays(ctx, edge, link, c.Name)
	}
	if err != nil {
		return o, err
	}
	page, err := p.ask(ctx, edge, "/play/", nil)
	if err != nil {
		return o, err
	}
	o.hasPages = page.status == http.StatusOK
	list, err := p.ask(ctx, edge, "/player_api.php", url.Values{"username": {s.Name}, "password": {s.Password}, "action": {"get_live_streams"}})
	if err != nil {
		return o, err
	}
	var listed []listedStream
	_ = json.Unmarshal(list.body, &listed) // it stays empty if the Xtream Codes API is off
	if o.channel, err = p.identify(ctx, edge, s, listed, c); err != nil {
		return o, err
	}
	for _, other := range others {
		if p.checkPlays(ctx, edge, link, other.Name) != nil { // as outside its territory
			continue
		}
		found, err := p.identify(ctx, edge, s, listed, &other)
		if err != nil {
			return o, err
		}
		o.others = append(o.others, found)
	}
	return o, nil
}

// A listedStream is a channel in the Xtream Codes API.
type listedStream struct {
	Title string `json:"name"`
	ID    int    `json:"stream_id"`
}

// identify finds a channel's ID in a list. That has only titles, which need not differ, so the redirect of an ID decides.
func (p *prober) identify(ctx context.Context, edge *url.URL, s swarm.Subscriber, listed []listedStream, c *api.Channel) (bench.Channel, error) {
	for _, stream := range listed {
		if stream.Title != cmp.Or(c.Title, c.Name) {
			continue
		}
		r, err := p.ask(ctx, edge, fmt.Sprintf("/live/%s/%s/%d.m3u8", s.Name, s.Password, stream.ID), nil)
		if err != nil || strings.Contains(r.location, "/live/"+c.Name+"/") {
			return bench.Channel{Name: c.Name, StreamID: stream.ID}, err
		}
	}
	return bench.Channel{Name: c.Name}, nil
}
