package ingest

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"path"
	"time"

	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/coding"
	"weir/origin/internal/input/mpdingest"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/publishers"
	"weir/origin/internal/response"
)

// A Receiver handles the requests of encoders. Its exported fields configure it.
type Receiver struct {
	*packager.Env
	Channels   Channels
	Memory     Memory
	Publishers func() []publishers.Publisher // who may push; it may be nil
	OpenIngest bool                          // everybody may, while there are no Publishers
	MaxUpload  int64                         // bytes of one pushed file
	Log        *slog.Logger

	Event func(channel string) (start, end time.Time) // when a channel takes uploads; it may be nil, and either time zero

	accounts publishers.Accounts
	keyring  publishers.Keyring
	empty    advice.EmptyPlaylists
}

// A Channels has the channels of an origin.
type Channels interface {
	// Has reports whether there is a channel of that name.
	Has(name string) bool
	// CheckOpen returns an error if the operator has ended or removed the channel.
	CheckOpen(name string) error
	// CheckNew returns an error if t's publisher may not create the channel.
	CheckNew(t Target) error
	// Find returns what takes in t's uploads. Where there is nothing it returns nil, unless it is to create that.
	Find(t Target, create bool) (*Channel, error)
	// Finish ends a channel that has several encoders, for an event that ended then.
	Finish(name string, end time.Time) error
}

// Serve implements [web.Handler] for encoders on the network.
func (rcv *Receiver) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	t, ok := req.Admitted.(Target) // BeforeBody accepted the request
	if ok {
		req.Admitted = nil // it admits one request
		return rcv.ingest(ctx, t, req, nil)
	}
	t, err := rcv.admit(req)
	return rcv.ingest(ctx, t, req, err)
}

// Local returns the handler for a publisher within this process. encoder: it may create any channel.
func (rcv *Receiver) Local(publisher string, encoder bool) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		t, err := parseLocal(req.Path)
		t.Publisher, t.local, t.Encoder = publisher, true, encoder
		t.path = t.masked(t.path)
		if err != nil {
			err = badPath(err)
		} else {
			err = rcv.checkRequest(t, req)
		}
		return rcv.ingest(ctx, t, req, err)
	})
}

// BeforeBody admits or refuses a request before its body is read.
func (rcv *Receiver) BeforeBody(req *web.Request) error {
	t, err := rcv.admit(req)
	if err != nil {
		return rcv.refused(req, t, err)
	}
	req.Admitted = t
	return nil
}

// admit authenticates a request and checks all that can be checked without the body.
func (rcv *Receiver) admit(req *web.Request) (Target, error) {
	t, err := parseTarget(paths.FromQuery(req.Path, req.Query))
	if err != nil {
		return t, badPath(err)
	}
	who, err := rcv.authorize(req, t)
	if err != nil {
		return t, err
	}
	t.Publisher, t.Limits = who.Name, who.Limits
	if who.Secret != "" || who.Digest != "" { // an open origin takes any word for a key
		t.secret = publishers.Sent(req, t.key)
	}
	t.path = t.masked(t.path)
	return t, rcv.checkRequest(t, req)
}

// authorize returns the publisher that sent a request to t.
func (rcv *Receiver) authorize(req *web.Request, t Target) (*publishers.Publisher, error) {
	var all []publishers.Publisher
	if rcv.Publishers != nil {
		all = rcv.Publishers()
	}
	if len(all) > 0 {
		return rcv.keyring.Find(all, req, t.key, t.keyed, t.Channel)
	}
	if rcv.OpenIngest {
		return &publishers.Publisher{Name: "anybody"}, nil
	}
	return nil, response.Errorf(http.StatusForbidden, publishers.ReasonClosed, "publishing is closed: no publisher key is configured (ingest.keys_file)")
}

// badPath returns "403 auth/permission/path" (DASH-IF Ingest 1.2, receiver status codes).
func badPath(err error) error { return response.Errorf(http.StatusForbidden, reasonPath, "%w", err) }

// checkRequest is the part of admit that comes after authentication.
func (rcv *Receiver) checkRequest(t Target, req *web.Request) error {
	switch req.Method {
	case http.MethodPut, http.MethodPost:
		if err := rcv.Channels.CheckOpen(t.Channel); err != nil {
			return err
		}
		return rcv.checkUpload(t, req)
	case http.MethodGet, http.MethodHead, http.MethodDelete:
		return nil
	}
	e := response.Errorf(http.StatusMethodNotAllowed, "method", "channel %s: %s is not for ingest", t.Channel, response.Quote(req.Method))
	e.Header = web.NewHeader("Allow", "PUT, POST, DELETE, GET, HEAD")
	return e
}

func (rcv *Receiver) checkUpload(t Target, req *web.Request) error {
	if !rcv.Channels.Has(t.Channel) {
		if err := rcv.Channels.CheckNew(t); err != nil {
			return err
		}
	}
	if !paths.IsPlaylist(t.path) && !paths.IsMPD(t.path) && !paths.IsMedia(t.path) {
		return response.Errorf(http.StatusUnsupportedMediaType, reasonType, "channel %s: %s: files of type %s are not taken", t.Channel, t.path, response.Quote(path.Ext(t.path)))
	}
	if err := checkCoding(t, req); err != nil {
		return err
	}
	n := coding.Length(req)
	if n > rcv.limit(t) {
		return rcv.tooLarge(t)
	}
	if err := rcv.accounts.May(t.upload(), time.Now()); err != nil {
		return err
	}
	if c := rcv.received(t); c != nil && !paths.IsPlaylist(t.path) && !paths.IsMPD(t.path) {
		if c.Pub.Store.Exceeds(n) {
			return c.overBudget(t)
		}
		if n < 0 && !paths.IsStream(t.path) {
			if err := rcv.oversized(c, t, time.Now()); err != nil {
				return err
			}
		}
		return c.checkInit(t, time.Now())
	}
	return nil
}

// ingest handles a request that was admitted, or was refused with err.
func (rcv *Receiver) ingest(ctx context.Context, t Target, req *web.Request, err error) (*web.Response, error) {
	if err != nil {
		return nil, rcv.refused(req, t, err)
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead:
		if t.path == seam.EdgeFile {
			return rcv.edge(t)
		}
		return rcv.readBack(ctx, t, req) // a 404 is not counted as a refusal
	case http.MethodDelete:
		if req.Header.Get(web.MediaEnd) != "?1" {
			rcv.delete(t)
		} else if err := rcv.endEvent(t, req); err != nil {
			return nil, err
		}
	default:
		if err := rcv.push(ctx, t, req); err != nil {
			return nil, rcv.refused(req, t, err)
		}
	}
	return web.NewResponse(http.StatusOK, nil, "Cache-Control", "no-store"), nil
}

// endEvent handles a DELETE with the field Media-End.
func (rcv *Receiver) endEvent(t Target, req *web.Request) error {
	end, _ := time.Parse(time.RFC3339Nano, req.Header.Get(web.MediaDate)) // without one nothing ends
	return rcv.finish(t, end)
}

// push handles one upload.
func (rcv *Receiver) push(ctx context.Context, t Target, req *web.Request) error {
	if err := rcv.checkEvent(t, time.Now()); err != nil {
		return err
	}
	leave, err := rcv.accounts.Begin(t.upload())
	if err != nil {
		return err
	}
	defer leave()
	if paths.IsMPD(t.path) {
		return rcv.pushMPD(ctx, t, req)
	}
	if paths.IsPlaylist(t.path) {
		return rcv.pushPlaylist(ctx, t, req)
	}
	c, err := rcv.Channels.Find(t, true)
	if err != nil {
		return err
	}
	t.path = c.resolvePath(t.path)
	u, err := rcv.receive(ctx, c, t, req)
	if err != nil || u == nil {
		return err
	}
	res := c.stored(u)
	if res == resultStale {
		if err := rcv.Channels.CheckOpen(t.Channel); err != nil { // the operator may have closed the channel meanwhile
			return err
		}
	}
	rcv.count(res)
	return nil
}

// received returns the channel that takes in t's uploads; nil: there is none.
func (rcv *Receiver) received(t Target) *Channel {
	c, _ := rcv.Channels.Find(t, false) // only creating one fails
	return c
}

// pushPlaylist handles a pushed playlist. Only a valid one that lists something creates a channel.
func (rcv *Receiver) pushPlaylist(ctx context.Context, t Target, req *web.Request) error {
	text, err := rcv.receivePlaylist(ctx, t, req)
	if err != nil {
		return err
	}
	now := time.Now()
	x, err := parsePushed(t.pushedTo(), t.path, text, now)
	if err != nil {
		return err
	}
	if x.media != nil {
		readEncoderFields(req.Header, x.media)
	}
	if x != (parsedPlaylist{}) {
		c, err := rcv.Channels.Find(t, true)
		if err != nil {
			return err
		}
		if err := cmp.Or(c.applyPlaylist(t.path, text, x, now), rcv.Channels.CheckOpen(t.Channel)); err != nil {
			return err
		}
	} else {
		rcv.logEmptyPlaylist(t, now)
	}
	rcv.count(resultPlaylist)
	return nil
}

// logEmptyPlaylist handles a playlist that lists nothing: if such playlists keep coming to a
// channel that does not exist, it logs that.
func (rcv *Receiver) logEmptyPlaylist(t Target, now time.Time) {
	if rcv.Channels.Has(t.Channel) || !rcv.empty.Note(t.Channel, now) {
		return // an existing channel logs what is missing by itself
	}
	rcv.Log.Warn("channel does not start: its encoder pushes playlists that list nothing", "channel", t.Channel, "path", t.path,
		"do", "see whether the encoder has any input, and writes segments")
}

// pushMPD handles a pushed MPD. One beside HLS playlists is ignored: they describe the same media.
func (rcv *Receiver) pushMPD(ctx context.Context, t Target, req *web.Request) error {
	body := rcv.newBodyReader(ctx, t, req, nil)
	text, err := mpdingest.ReadUntimed(body) // of a long one without its SegmentTimelines
	if err != nil {
		return rcv.textError(t, body.n, err)
	}
	m, err := mpdingest.Parse(t.pushedTo(), t.path, []byte(t.masked(string(text))))
	if err != nil {
		return response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: %w", t.Channel, t.path, err)
	}
	if len(m.Representations) == 0 {
		rcv.count(resultIgnored)
		return nil
	}
	c, err := rcv.Channels.Find(t, true)
	if err != nil {
		return err
	}
	if !c.applyMPD(t.path, m, time.Now()) {
		rcv.count(resultIgnored)
		return rcv.Channels.CheckOpen(t.Channel)
	}
	rcv.count(resultPlaylist)
	return nil
}

// readBack returns a pushed file to its encoder: FFmpeg's append_list fetches its own playlist.
func (rcv *Receiver) readBack(ctx context.Context, t Target, req *web.Request) (*web.Response, error) {
	if c := rcv.received(t); c != nil {
		body, kind, err := c.openPushed(ctx, t.path)
		if err != nil {
			return nil, err
		}
		if body != nil {
			return web.Select(req, web.NewResponse(http.StatusOK, body, "Content-Type", kind, "Cache-Control", "no-store")), nil
		}
	}
	return nil, response.Errorf(http.StatusNotFound, "not_pushed", "channel %s: %s: nothing was pushed there", t.Channel, t.path)
}

// edge tells an encoder that starts where the media that it has pushed before end.
func (rcv *Receiver) edge(t Target) (*web.Response, error) {
	var edge seam.Edge
	if c := rcv.received(t); c != nil {
		c.mu.Lock()
		edge = c.Pub.Edge()
		c.mu.Unlock()
	}
	text, err := json.Marshal(edge)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// delete handles a DELETE. It always succeeds, since "media no longer referenced" by the encoder
// (DASH-IF Ingest 1.2, interface 2) may never have been uploaded here.
func (rcv *Receiver) delete(t Target) {
	was := deletedNot
	if c := rcv.received(t); c != nil {
		was = c.deleted(t.path)
	}
	rcv.Metrics.Deletes.WithLabelValues(string(was)).Inc()
}

func (rcv *Receiver) count(r result) { rcv.Metrics.Uploads.WithLabelValues(string(r)).Inc() }
