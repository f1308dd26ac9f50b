package origin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/internal/faultlog"
	"weir/internal/web"
	"weir/origin/internal/advice"
	"weir/origin/internal/coding"
	"weir/origin/internal/dash"
	"weir/origin/internal/pair"
	"weir/origin/internal/paths"
	"weir/origin/internal/publishers"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
)

// A receiver handles the requests of encoders.
type receiver struct {
	*registry
	command    func(pair.Command) (pair.Result, error) // has a channel's leader execute it
	accounts   publishers.Accounts
	publishers publishers.Keyring
	empty      advice.EmptyPlaylists
}

// Ingest serves encoders at /ingest/{channel}/{path} and /ingest/k/{key}/{channel}/{path}, as
// interface 2 of DASH-IF Live Media Ingest 1.2 specifies. PUT and POST both upload a file and
// replace what was pushed to the path before; GET and HEAD return it; for DELETE see
// [channel.deleted], and [channel.applyEnd] if it has the field Media-End.
func (o *Origin) Ingest() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		t, ok := req.Admitted.(target) // BeforeBody accepted the request
		if ok {
			req.Admitted = nil // it admits one request
			return o.receiver.ingest(ctx, t, req, nil)
		}
		t, err := o.receiver.admit(req)
		return o.receiver.ingest(ctx, t, req, err)
	})
}

// LocalIngest is [Origin.Ingest] for callers within this process, such as the one that watches a
// folder. It needs no publisher key and applies no limits of a publisher. No path has a key in it,
// so that a channel may be called "k".
func (o *Origin) LocalIngest() web.Handler { return o.localIngest("folder", false) }

// EncoderIngest is [Origin.LocalIngest] for the encoder that this process runs. It may begin any channel.
func (o *Origin) EncoderIngest() web.Handler { return o.localIngest("encoder", true) }

func (o *Origin) localIngest(publisher string, encoder bool) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		t, err := parseLocal(req.Path)
		t.publisher, t.local, t.encoder = publisher, true, encoder
		if err != nil {
			err = badPath(err)
		} else {
			err = o.receiver.checkRequest(t, req)
		}
		return o.receiver.ingest(ctx, t, req, err)
	})
}

// LastPublished returns when the rendition whose playlist is pushed at path last published a
// segment, be it before a restart of the origin; zero: never.
func (o *Origin) LastPublished(channel, path string) (at time.Time) {
	if c := o.channel(channel); c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if r := c.pub.byPath[path]; r != nil {
			at = r.last
		}
		if s := c.switcher.source(""); s != nil && s.in.pub.byPath[path] != nil {
			at = sequence.Later(at, s.in.pub.byPath[path].last)
		}
	}
	return at
}

// BeforeBody authenticates a request to [Origin.Ingest] and checks its path, method and headers. It
// is for wire.NetOptions.BeforeBody, so that a challenge is sent before the upload (RFC 9110
// 10.1.1). [Origin.Ingest] does not repeat the checks.
func (o *Origin) BeforeBody(req *web.Request) error {
	t, err := o.receiver.admit(req)
	if err != nil {
		return o.receiver.refused(req, t, err)
	}
	req.Admitted = t
	return nil
}

// admit authenticates a request and checks all that can be checked without the body.
func (rcv *receiver) admit(req *web.Request) (target, error) {
	t, err := parseTarget(paths.FromQuery(req.Path, req.Query))
	if err != nil {
		return t, badPath(err)
	}
	who, err := rcv.authorize(req, t)
	if err != nil {
		return t, err
	}
	t.publisher, t.limits = who.Name, who.Limits
	return t, rcv.checkRequest(t, req)
}

// badPath returns "403 auth/permission/path" (DASH-IF Ingest 1.2, receiver status codes).
func badPath(err error) error { return response.Errorf(http.StatusForbidden, reasonPath, "%w", err) }

// checkRequest is the part of admit that comes after authentication.
func (rcv *receiver) checkRequest(t target, req *web.Request) error {
	switch req.Method {
	case http.MethodPut, http.MethodPost:
		if err := rcv.checkOpen(t); err != nil {
			return err
		}
		return rcv.checkUpload(t, req)
	case http.MethodGet, http.MethodHead, http.MethodDelete:
		return nil
	}
	e := response.Errorf(http.StatusMethodNotAllowed, "method", "channel %s: %s is not for ingest", t.channel, response.Quote(req.Method))
	e.Header = web.NewHeader("Allow", "PUT, POST, DELETE, GET, HEAD")
	return e
}

func (rcv *receiver) checkUpload(t target, req *web.Request) error {
	c := rcv.channel(t.channel)
	if c == nil {
		if err := rcv.checkNewChannel(t, *rcv.channels.Load()); err != nil {
			return err
		}
	}
	if !paths.IsPlaylist(t.path) && !paths.IsMPD(t.path) && !paths.IsMedia(t.path) {
		return response.Errorf(http.StatusUnsupportedMediaType, reasonType, "channel %s: %s: files of type %s are not taken", t.channel, t.path, response.Quote(path.Ext(t.path)))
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
	if c = rcv.received(t); c != nil && !paths.IsPlaylist(t.path) && !paths.IsMPD(t.path) {
		if c.pub.store.Exceeds(n) {
			return c.pub.overBudget(t)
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
func (rcv *receiver) ingest(ctx context.Context, t target, req *web.Request, err error) (*web.Response, error) {
	if err != nil {
		return nil, rcv.refused(req, t, err)
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead:
		return rcv.readBack(t, req) // a 404 is not counted as a refusal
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
func (rcv *receiver) endEvent(t target, req *web.Request) error {
	end, _ := time.Parse(time.RFC3339Nano, req.Header.Get(web.MediaDate)) // without one nothing ends
	if in := rcv.received(t); in != nil {
		in.applyEnd(end, time.Now())
	}
	if c := rcv.channel(t.channel); c == nil || !c.switched.Load() {
		return nil
	}
	_, err := rcv.command(pair.Command{Verb: pair.Finish, Channel: t.channel, At: end})
	return err
}

// push handles one upload.
func (rcv *receiver) push(ctx context.Context, t target, req *web.Request) error {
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
	c, err := rcv.receiving(t)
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
		if err := rcv.checkOpen(t); err != nil { // the operator may have closed the channel meanwhile
			return err
		}
	}
	rcv.count(res)
	return nil
}

// receiving returns the channel that takes in t's uploads, and creates it if there is none.
func (rcv *receiver) receiving(t target) (*channel, error) {
	c, err := rcv.create(t)
	if err != nil {
		return nil, err
	}
	return rcv.intake(c, t, true)
}

// received is receiving, but returns nil where there is none.
func (rcv *receiver) received(t target) *channel {
	c, _ := rcv.intake(rcv.channel(t.channel), t, false) // only creating one fails
	return c
}

// pushPlaylist handles a pushed playlist. Only a valid one that lists something creates a channel.
func (rcv *receiver) pushPlaylist(ctx context.Context, t target, req *web.Request) error {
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
		c, err := rcv.receiving(t)
		if err != nil {
			return err
		}
		if err := cmp.Or(c.applyPlaylist(t.path, text, x, now), rcv.checkOpen(t)); err != nil {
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
func (rcv *receiver) logEmptyPlaylist(t target, now time.Time) {
	if c := rcv.channel(t.channel); c != nil || !rcv.empty.Note(t.channel, now) {
		return // an existing channel logs what is missing by itself
	}
	rcv.opts.Log.Warn("channel does not begin: its encoder pushes playlists that list nothing", "channel", t.channel, "path", t.path,
		"do", "see whether the encoder has any input, and writes segments")
}

func (rcv *receiver) count(r result) { rcv.metrics.Uploads.WithLabelValues(string(r)).Inc() }

// readBack returns a pushed file to its encoder: FFmpeg's append_list fetches its own playlist.
func (rcv *receiver) readBack(t target, req *web.Request) (*web.Response, error) {
	if c := rcv.received(t); c != nil {
		if body, kind := c.pushedFile(t.path); body != nil {
			return web.Select(req, web.NewResponse(http.StatusOK, body, "Content-Type", kind, "Cache-Control", "no-store")), nil
		}
	}
	return nil, response.Errorf(http.StatusNotFound, "not_pushed", "channel %s: %s: nothing was pushed there", t.channel, t.path)
}

// refused logs and counts a refusal, and returns it. The log line contains no secret.
func (rcv *receiver) refused(req *web.Request, t target, err error) error {
	if err == nil {
		return nil
	}
	reason := web.ReasonOf(err)
	if reason == "" {
		reason = "other"
	}
	if reason == publishers.ReasonNoKey && strings.EqualFold(req.Header.Get("Expect"), "100-continue") {
		// FFmpeg with user:password in its URL sends each upload without them first and repeats it
		// when it is challenged. That is no refusal.
		rcv.opts.Log.Debug("ingest request without a publisher key is challenged", "channel", t.channel, "path", maskedPath(req.Path, t), "remote", req.Remote.Addr())
		return err
	}
	rcv.metrics.Refusals.WithLabelValues(reason).Inc()
	if m := req.Method; m == http.MethodPut || m == http.MethodPost {
		if reason == reasonCut || reason == reasonStalled {
			rcv.count(resultCut)
		} else {
			rcv.count(resultRefused)
		}
	}
	if line := rcv.refusalLine(reason, t.channel); line != nil {
		channel, file, why := t.channel, maskedPath(req.Path, t), err.Error()
		if rcv.hasMisplacedKey(req.Path, t) {
			channel, file, why = "", "***", "a publisher key stands at a wrong place of the path: it is /ingest/k/KEY/CHANNEL/FILE"
		}
		from := req.Remote.Addr().String()
		if t.local {
			from = t.publisher
		}
		line.Among(channel).Warn(rcv.opts.Log, "ingest refused", "channel", channel, "path", file, "method", req.Method,
			"publisher", t.publisher, "remote", from, "status", web.StatusOf(err), "reason", reason, "error", why)
	}
	return err
}

// refusalLine returns the rate-limited log line of a refusal. Channels that do not exist share one,
// since clients can invent any number of names.
func (rcv *receiver) refusalLine(reason, channel string) *faultlog.Line {
	if rcv.channel(channel) == nil {
		return rcv.faults.Any("refused " + reason)
	}
	return rcv.faults.Of("refused "+reason, channel)
}

// hasMisplacedKey reports whether a publisher's key stands at a wrong place in the path: what looks
// like a channel or a file is a secret then, and must not be logged.
func (rcv *receiver) hasMisplacedKey(p string, t target) bool {
	if rcv.opts.Publishers == nil {
		return false
	}
	if t.keyed {
		p = strings.TrimPrefix(p, "/ingest/k/"+t.key+"/")
	}
	return rcv.publishers.Within(rcv.opts.Publishers(), p)
}

// maskedPath returns a request's path for the log, without the publisher key.
func maskedPath(p string, t target) string {
	switch {
	case t.channel != "":
		p = t.path
	case strings.HasPrefix(p, "/ingest/k/"):
		return "/ingest/k/***"
	}
	return p[:min(len(p), paths.MaxLength)]
}

// A target is what an ingest request names.
type target struct {
	key       string // the publisher key in the path, "" without
	keyed     bool   // the path has the form /ingest/k/{key}/...
	channel   string
	source    string // the encoder's name, behind the @; "": none
	path      string // inside the channel, without a leading slash
	publisher string // name of the publisher, once that is known
	limits    Limits // of the publisher
	local     bool   // it came through LocalIngest
	encoder   bool   // or through EncoderIngest
}

var errPath = errors.New("the path must be /ingest/{channel}/{file} or /ingest/k/{key}/{channel}/{file}, without empty, dot or hidden parts")

// parseTarget parses a request's path. The server has applied web.CleanPath to it; paths that are
// still ambiguous are refused here too, for callers without a server.
func parseTarget(p string) (target, error) {
	rest, ok := strings.CutPrefix(p, "/ingest/")
	if !ok {
		return target{}, errPath
	}
	after, keyed := strings.CutPrefix(rest, "k/")
	if !keyed {
		return splitChannel(rest)
	}
	key, rest, ok := strings.Cut(after, "/")
	t := target{key: key, keyed: true}
	if !ok || key == "" {
		return t, errPath
	}
	in, err := splitChannel(rest)
	t.channel, t.source, t.path = in.channel, in.source, in.path
	return t, err
}

// parseLocal is parseTarget for /ingest/{channel}/{file} alone.
func parseLocal(p string) (target, error) {
	rest, ok := strings.CutPrefix(p, "/ingest/")
	if !ok {
		return target{}, errPath
	}
	return splitChannel(rest)
}

// pushedTo returns the channel as the encoder's URL names it.
func (t *target) pushedTo() string { return strings.TrimSuffix(t.channel+"@"+t.source, "@") }

// splitChannel parses {channel}/{file} and {channel}@{encoder}/{file}.
func splitChannel(rest string) (t target, err error) {
	name, file, _ := strings.Cut(rest, "/")
	channel, source, named := strings.Cut(name, "@")
	switch t.channel, t.source, t.path = channel, source, file; {
	case !paths.ValidChannel(t.channel):
		bad := t.channel
		t.channel = ""
		return t, errors.New("channel " + response.Quote(bad) + ": a name is a-z, 0-9, - and _, at most 64 of them, and begins with a letter or digit")
	case named && !paths.ValidEncoder(source):
		return t, errors.New("channel " + channel + ": encoder " + response.Quote(source) + ": a name is a-z, 0-9, - and _, at most 16 of them, and begins with a letter or digit")
	case len(t.path) > paths.MaxLength:
		return t, errors.New("the path is longer than 512 bytes")
	case !paths.Clean(t.path):
		return t, errPath
	}
	return t, nil
}

// upload returns what [publishers.Accounts] needs to know of the request.
func (t *target) upload() *publishers.Upload {
	return &publishers.Upload{Publisher: t.publisher, Limits: t.limits, Channel: t.channel, Path: t.path}
}

// authorize returns the publisher that sent a request to t.
func (rcv *receiver) authorize(req *web.Request, t target) (*publishers.Publisher, error) {
	var all []publishers.Publisher
	if rcv.opts.Publishers != nil {
		all = rcv.opts.Publishers()
	}
	if len(all) > 0 {
		return rcv.publishers.Find(all, req, t.key, t.keyed, t.channel)
	}
	if rcv.opts.OpenIngest {
		return &publishers.Publisher{Name: "anybody"}, nil
	}
	return nil, response.Errorf(http.StatusForbidden, publishers.ReasonClosed, "nobody may publish: no publisher key is configured (ingest.keys_file)")
}

// pushMPD handles a pushed MPD. One beside HLS playlists is ignored: they describe the same media.
func (rcv *receiver) pushMPD(ctx context.Context, t target, req *web.Request) error {
	text, err := rcv.receiveMPD(ctx, t, req)
	if err != nil {
		return err
	}
	m, err := dash.Parse(t.pushedTo(), t.path, text)
	if err != nil {
		return response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: %w", t.channel, t.path, err)
	}
	if len(m.Representations) == 0 {
		rcv.count(resultIgnored)
		return nil
	}
	c, err := rcv.receiving(t)
	if err != nil {
		return err
	}
	if !c.applyMPD(t.path, m, time.Now()) {
		rcv.count(resultIgnored)
		return rcv.checkOpen(t)
	}
	rcv.count(resultPlaylist)
	return nil
}
