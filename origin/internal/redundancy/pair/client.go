package pair

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// Paths of the protocol. One that changes incompatibly gets another version.
const (
	root        = "/peer/v1/"
	reportPath  = root + "report"
	startsPath  = root + "starts"
	commandPath = root + "command"
	greetPath   = root + "greet/"  // and the channel
	updatePath  = root + "update/" // and the channel
	sharedPath  = root + "shared/" // and the collection's name and path
	viewPath    = root + "view"    // and the viewer's path
)

const (
	maxMessage   = 64 << 20 // bytes of JSON
	maxForwarded = 4096     // requests of viewers at once
	// callTimeout bounds a request to a peer that still responds to reports. It leaves room for a large segment on a
	// crowded link.
	callTimeout = time.Minute
)

// A report is what an origin tells its peer about itself.
type report struct {
	ID       string              `json:"id"`
	Clock    time.Time           `json:"clock"`
	Store    string              `json:"store,omitempty"` // see [recording.Owners]
	Peers    []string            `json:"peers,omitempty"`
	Disk     recording.State     `json:"disk"`
	Lacked   time.Duration       `json:"lacked,omitempty"` // see [Origin.LackedRoom]
	Full     bool                `json:"full,omitempty"`   // it cannot create channels
	Deaf     bool                `json:"deaf,omitempty"`   // it is queried, and gets no responses
	Channels map[string]Standing `json:"channels"`
	Shared   map[string]string   `json:"shared,omitempty"` // digests by name
}

// A refusal is an error of the peer.
type refusal struct {
	Reason string `json:"reason"`
	Text   string `json:"text"`
}

// A client makes the requests whose responses are JSON.
type client struct{ web.Handler }

// call sends a request to the peer and decodes the JSON of its response into out, unless that is nil. A refusal
// is returned as a [web.Error].
func (c client) call(ctx context.Context, path string, body io.Reader, size int64, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	req := &web.Request{Method: http.MethodGet, Path: path}
	if body != nil {
		req.Method, req.Body, req.Header = http.MethodPost, body, web.NewHeader("Content-Length", strconv.FormatInt(size, 10))
	}
	resp, err := c.Serve(ctx, req)
	if err != nil {
		return unreachable{err}
	}
	defer resp.Close()
	var text []byte
	if resp.Body != nil {
		if text, err = web.ReadAll(ctx, resp.Body, maxMessage); err != nil {
			return unreachable{err}
		}
	}
	if resp.Status != http.StatusOK {
		var x refusal
		if json.Unmarshal(text, &x) != nil {
			x.Text = fmt.Sprintf("status %d: %s", resp.Status, response.Quote(string(text)))
		}
		if x.Reason == reasonFollows {
			return ErrFollows
		}
		return response.Errorf(resp.Status, x.Reason, "%s", x.Text)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(text, out)
}

// unreachable is the error of a request that got no response. It hides the status of its cause, which is not the
// peer's.
type unreachable struct{ cause error }

func (e unreachable) Error() string { return e.cause.Error() }

// Refusal returns why the peer refused a request and will go on doing so; "" for any other error.
func Refusal(err error) string {
	if e, ok := errors.AsType[*web.Error](err); ok && e.Status != http.StatusConflict {
		return e.Error()
	}
	return ""
}

// post is call with a request of JSON.
func (c client) post(ctx context.Context, path string, in, out any) error {
	text, err := json.Marshal(in)
	if err != nil {
		return err
	}
	return c.call(ctx, path, bytes.NewReader(text), int64(len(text)), out)
}

// PeerStarts asks the peer where the recordings on its disk begin.
func (l *Link) PeerStarts(ctx context.Context) (starts dvr.Starts, err error) {
	err = l.client.call(ctx, startsPath, nil, 0, &starts)
	return starts, err
}

// fetchReport requests the peer's report. own is the ID of this process.
func (c client) fetchReport(ctx context.Context, own string) (*report, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, awayAfter, errors.New("no response within "+awayAfter.String()))
	defer cancel()
	var r report
	switch err := c.call(ctx, reportPath, nil, 0, &r); {
	case err != nil:
		return nil, err
	case r.ID == own:
		return nil, errors.New("the address is that of this origin")
	case r.ID == "" || r.Disk >= recording.States:
		return nil, errors.New("the response is not an origin's report")
	}
	return &r, nil
}

// A sender runs the session of a channel. Link.mu guards it.
type sender struct {
	cancel  context.CancelFunc
	session string
	opened  time.Time // zero: the peer has not responded to the greeting yet
}

// startSending starts a session for a channel, unless it has one. One that fails is started again at the next
// report. It cancels a session that the peer has left, since an update that hangs would prolong a split.
func (l *Link) startSending(ctx context.Context, name string, c Channel, n News, depose bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sending[c]; s != nil {
		if !s.opened.IsZero() && n.Asked.After(s.opened) && n.Peer.Session != s.session {
			s.cancel()
		}
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	l.sending[c] = &sender{cancel: cancel}
	l.tasks.Go(func() {
		defer cancel()
		if err := l.send(ctx, name, c, depose); Refusal(err) != "" {
			l.faults.Of("send", name).Warn(l.opts.Log, "the other origin does not take the channel", "channel", name, "error", err)
		} else if ctx.Err() == nil && !errors.Is(err, ErrFollows) {
			l.faults.Of("send", name).Info(l.opts.Log, "sending the channel to the other origin failed, and begins again", "channel", name, "error", err)
		}
		l.mu.Lock()
		delete(l.sending, c)
		l.mu.Unlock()
	})
}

// send sends a channel's updates one at a time: changes made meanwhile go into the next.
func (l *Link) send(ctx context.Context, name string, c Channel, depose bool) (err error) {
	g, h := c.Greet(), &Holding{}
	g.Depose = depose
	if err := l.client.post(ctx, greetPath+name, g, h); err != nil {
		c.Fail(err)
		return err
	}
	l.mu.Lock()
	l.sending[c].session, l.sending[c].opened = h.Session, time.Now()
	l.mu.Unlock()
	s, err := c.Begin(h)
	if err != nil {
		return err
	}
	defer func() { c.Fail(err) }()
	for {
		u, err := s.Next(ctx)
		if err != nil {
			return err
		}
		u.Session = h.Session
		if err := l.sendUpdate(ctx, name, u); err != nil {
			return err
		}
		s.Ack(u)
	}
}

func (l *Link) sendUpdate(ctx context.Context, name string, u *Update) error {
	defer u.Close()
	if u.loads() { // or all channels would have a batch in memory, and uploads would find no room
		select {
		case l.loading <- struct{}{}:
			defer func() { u.Close(); <-l.loading }()
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	body, size, err := u.encode(ctx)
	if err != nil {
		return err
	}
	if err := l.client.call(ctx, updatePath+name, body, size, nil); err != nil {
		return err
	}
	l.opts.Metrics.sent.Add(float64(size))
	return nil
}
