package pair

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// Await waits until the origin knows whether its peer has shown more than it has.
func (l *Link) Await(ctx context.Context) error {
	_, err := l.await(ctx)
	return err
}

// PeerRecords reports whether the peer is there and its disk takes what is published.
func (l *Link) PeerRecords() bool {
	r := l.current().report
	return r != nil && r.Disk == recording.StateOK
}

// PeerKeepsMore reports whether this origin has lacked room for its recordings within dvr, and the peer has not. If both
// have, the operator bounds the DVR by size.
func (l *Link) PeerKeepsMore(dvr time.Duration) bool {
	r := l.current().report
	return r != nil && within(l.opts.Origin.LackedRoom(), dvr) && !within(r.Lacked, dvr)
}

// within reports whether something happened less than d ago. An age of 0 is never.
func within(age, d time.Duration) bool { return 0 < age && age < d }

// viewerFields are the fields of a viewer's request that an origin's response depends on.
var viewerFields = [...]string{"Accept-Encoding", "Range", "If-Range", "If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since"}

// Forward has the peer respond to a viewer. It returns nil if the peer is away, fails, or has too many requests.
// A 503 for a channel that is off the air is no failure.
func (l *Link) Forward(ctx context.Context, req *web.Request) *web.Response {
	coming, h := l.coming.Load(), l.current()
	if h.report == nil && h.known && coming != nil { // a channel may have yielded to the peer that has just responded
		h = coming
	}
	if h.report == nil {
		return nil
	}
	select {
	case l.slots <- struct{}{}:
		defer func() { <-l.slots }()
	default:
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.contact, cancel)()
	out := &web.Request{Method: req.Method, Path: viewPath + req.Path, Query: req.Query, Blocks: true}
	for _, name := range viewerFields {
		if v := req.Header.Get(name); v != "" {
			out.Header.Set(name, v)
		}
	}
	if media.IsInternal(ctx) {
		out.Header.Set(media.InternalField, "1")
	}
	l.opts.Metrics.forwarded.Inc()
	resp, err := l.opts.Client.Serve(ctx, out)
	if err == nil && req.Method == http.MethodGet {
		err = complete(ctx, resp)
	}
	if err == nil && resp.Status >= http.StatusInternalServerError && resp.Get(web.OffAirField) == "" {
		resp.Close()
		return nil
	}
	if err != nil {
		if ctx.Err() == nil {
			l.faults.Any("forward").Warn(l.opts.Log, "the other origin did not respond to a viewer's request", "error", err)
		}
		return nil
	}
	return resp
}

// complete waits for the whole body of a response, and closes it if that fails.
func complete(ctx context.Context, resp *web.Response) error {
	for off := int64(0); resp.Body != nil; {
		v, state, err := web.Await(ctx, resp.Body, off)
		if err == nil && len(v) == 0 && state == web.Aborted {
			err = web.AbortReason(resp.Body)
		}
		if err != nil {
			resp.Close()
			return err
		}
		off += int64(len(v))
		if len(v) == 0 {
			break
		}
	}
	return nil
}

// A Command is an operator's change of a channel.
type Command struct {
	Verb    Verb                `json:"verb"`
	Channel string              `json:"channel"`
	Encoder string              `json:"encoder,omitempty"` // of Switch
	Range   *playlist.DateRange `json:"range,omitempty"`   // of AddRange
	At      time.Time           `json:"at,omitzero"`       // of Finish: when the event ended
}

// A Verb is the kind of a [Command].
type Verb string

// The verbs.
const (
	End      Verb = "end"
	Resume   Verb = "resume"
	Remove   Verb = "remove"
	Switch   Verb = "switch"
	AddRange Verb = "add_range"
	Finish   Verb = "finish" // an encoder says that its event is over
)

// A Result is what AddRange returns.
type Result struct {
	Range   playlist.DateRange `json:"range,omitzero"`
	Created bool               `json:"created,omitempty"`
}

// commandWait is how long a command waits for its channel to have a leader.
const commandWait = 5 * time.Second

// Do has the channel's leader execute a command. An error of the peer has the status, reason and text of the
// original.
func (l *Link) Do(cmd Command) (Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), commandWait)
	defer cancel()
	for {
		h, err := l.await(ctx)
		if err != nil {
			break
		}
		if res, err := l.tryBoth(ctx, h, cmd); !errors.Is(err, ErrFollows) {
			return res, err
		}
		time.Sleep(askEvery / 4)
		if ctx.Err() != nil {
			break
		}
	}
	return Result{}, response.Errorf(http.StatusServiceUnavailable, "no_leader", "channel %s: the origins have not settled which of them leads it: try again", cmd.Channel)
}

func (l *Link) tryBoth(ctx context.Context, h *hearing, cmd Command) (Result, error) {
	res, own := l.opts.Origin.Execute(cmd)
	if h.report == nil || !errors.Is(own, ErrFollows) && (web.StatusOf(own) != http.StatusNotFound || l.opts.Origin.Channel(cmd.Channel) != nil) {
		return res, own
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(h.contact, cancel)()
	err := l.client.post(ctx, commandPath, cmd, &res)
	// Commands may be repeated. A peer that lacks the channel leaves it to this origin.
	if _, failed := errors.AsType[unreachable](err); failed || web.ReasonOf(err) == "no_such_channel" && errors.Is(own, ErrFollows) {
		return res, ErrFollows
	}
	return res, err
}
