package ingest

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
	"weir/origin/internal/input/coding"
	"weir/origin/internal/input/mpdingest"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/publishers"
	"weir/origin/internal/response"
	"weir/playlist"
)

var (
	errTooLarge = errors.New("too many bytes")
	errBudget   = errors.New("the channel's memory is spent")
	errRepeated = errors.New("it was sent before")
	errClosed   = errors.New("the channel takes nothing more")
	errNoInit   = errors.New("its init segment never came")
)

// The reasons for which an upload is refused, as clients, logs and metrics see them.
const (
	reasonPath     = "bad_path"
	ReasonChannels = "too_many_channels"
	reasonBusy     = "too_many_uploads"
	reasonMemory   = "memory_full"
	reasonTooLarge = "too_large"
	reasonCut      = "upload_cut"
	reasonStalled  = "upload_stalled"
	reasonEmpty    = "empty"
	reasonType     = "bad_type"
	reasonNoInit   = "no_init"
	reasonNoEvent  = "outside_event"
	reasonBudget   = "channel_memory"
)

// Refusals are the reasons for which a [Receiver] itself refuses encoders.
var Refusals = []string{reasonPath, publishers.ReasonNoKey, publishers.ReasonKey, publishers.ReasonClosed, publishers.ReasonPattern, ReasonChannels, reasonBusy, reasonMemory, reasonTooLarge,
	reasonCut, reasonStalled, reasonEmpty, reasonType, response.BadPlaylist, response.URIOutside, response.Unsupported, reasonNoInit, reasonNoEvent, reasonBudget,
	ReasonRefused, publishers.ReasonRate, publishers.ReasonUploads, "other"}

// refused logs and counts a refusal, and returns it. The log line contains no secret.
func (rcv *Receiver) refused(req *web.Request, t Target, err error) error {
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
		rcv.Log.Debug("ingest request without a publisher key is challenged", "channel", t.Channel, "path", maskedPath(req.Path, t), "remote", req.Remote.Addr())
		return err
	}
	rcv.Metrics.Refusals.WithLabelValues(reason).Inc()
	if m := req.Method; m == http.MethodPut || m == http.MethodPost {
		if reason == reasonCut || reason == reasonStalled {
			rcv.count(resultCut)
		} else {
			rcv.count(resultRefused)
		}
	}
	if reason == ReasonRefused {
		return err // the channel logs that once
	}
	if line := rcv.refusalLine(reason, t.Channel); line != nil {
		channel, file, why := t.Channel, maskedPath(req.Path, t), err.Error()
		if reason == reasonPath && t.Channel == "" { // the error quotes what stands in the place of a channel
			why = errPath.Error() + ", and a channel's name is a-z, 0-9, - and _"
		}
		if rcv.hasMisplacedKey(req.Path, t) {
			channel, file, why = "", "***", "a publisher key stands at a wrong place of the path: it is /ingest/k/KEY/CHANNEL/FILE"
		}
		from := req.Remote.Addr().String()
		if t.local {
			from = t.Publisher
		}
		line.Among(channel).Warn(rcv.Log, "ingest refused", "channel", channel, "path", file, "method", req.Method,
			"publisher", t.Publisher, "remote", from, "status", web.StatusOf(err), "reason", reason, "error", why)
	}
	return err
}

// refusalLine returns the rate-limited log line of a refusal. Channels that do not exist share one,
// since clients can invent any number of names.
func (rcv *Receiver) refusalLine(reason, channel string) *faultlog.Line {
	if !rcv.Channels.Has(channel) {
		return rcv.Faults.Any("refused " + reason)
	}
	return rcv.Faults.Of("refused "+reason, channel)
}

// hasMisplacedKey reports whether a publisher's key stands at a wrong place in the path: what looks
// like a channel or a file is a secret then, and must not be logged.
func (rcv *Receiver) hasMisplacedKey(p string, t Target) bool {
	if rcv.Publishers == nil {
		return false
	}
	if t.keyed {
		p = strings.TrimPrefix(p, "/ingest/k/"+t.key+"/")
	}
	return rcv.keyring.Within(rcv.Publishers(), p)
}

// maskedPath returns a request's path for the log. Only that of an authorized publisher is known to name a file.
func maskedPath(p string, t Target) string {
	if t.Channel == "" || t.Publisher == "" {
		return redact.Path(p)
	}
	return t.path[:min(len(t.path), paths.MaxLength)]
}

// checkCoding refuses a body whose content coding is not supported. "An origin server MAY respond
// with a status code of 415 [...] if a representation in the request message has a content coding
// that is not acceptable" (RFC 9110 8.4).
func checkCoding(t Target, req *web.Request) error {
	if name := coding.Of(req); name != "" && name != "gzip" {
		e := response.Errorf(http.StatusUnsupportedMediaType, reasonType, "channel %s: %s: Content-Encoding %s is not taken: push it as it is, or with gzip", t.Channel, t.path, response.Quote(name))
		e.Header = web.NewHeader("Accept-Encoding", "gzip")
		return e
	}
	return nil
}

// limit returns how many bytes the file that t names may have.
func (rcv *Receiver) limit(t Target) int64 {
	if paths.IsPlaylist(t.path) {
		return playlist.MaxPushed
	}
	if paths.IsMPD(t.path) {
		return mpdingest.MaxPushed
	}
	if own := t.Limits.Upload; own > 0 {
		return min(own, rcv.MaxUpload)
	}
	return rcv.MaxUpload
}

func (rcv *Receiver) tooLarge(t Target) *web.Error {
	knob := "ingest.max_upload"
	switch {
	case paths.IsPlaylist(t.path), paths.IsMPD(t.path):
		knob = listOption(t.path)
	case rcv.limit(t) < rcv.MaxUpload:
		knob = "max_upload of publisher " + t.Publisher + " in ingest.keys_file"
	}
	return response.Errorf(http.StatusRequestEntityTooLarge, reasonTooLarge, "channel %s: %s: more than %d bytes (%s)", t.Channel, t.path, rcv.limit(t), knob)
}

// listOption names the option of FFmpeg that makes its playlist or MPD shorter.
func listOption(path string) string {
	if paths.IsMPD(path) {
		return "the encoder's -window_size"
	}
	return "the encoder's -hls_list_size"
}

// bodyError returns the response error for an upload that failed after n bytes. If it was too
// large, c.oversized remembers it.
func (rcv *Receiver) bodyError(c *Channel, t Target, n int64, err error) error {
	spent := errors.Is(err, errBudget)
	if (spent || errors.Is(err, errTooLarge)) && !paths.IsStream(t.path) {
		came := int64(0)
		if spent {
			came = max(1, n)
		}
		c.mu.Lock()
		c.oversized.Note(t.path, rcv.limit(t), came, c.Pub.Store.HasRendition(t.path), time.Now())
		c.mu.Unlock()
	}
	if spent {
		return c.overBudget(t)
	}
	return rcv.uploadError(t, n, err)
}

// textError is uploadError for playlists and MPDs, whose parsers have size limits of their own.
func (rcv *Receiver) textError(t Target, n int64, err error) error {
	if errors.Is(err, playlist.ErrTooLarge) || errors.Is(err, mpdingest.ErrTooLarge) {
		return response.Errorf(http.StatusRequestEntityTooLarge, reasonTooLarge, "channel %s: %s: %w (%s)", t.Channel, t.path, err, listOption(t.path))
	}
	return rcv.uploadError(t, n, err)
}

// uploadError returns the response error for an upload that failed after n bytes. The server has
// errors of its own for a body that is too large, stalled or cut; this one adds the channel, the
// file and the config key.
func (rcv *Receiver) uploadError(t Target, n int64, err error) error {
	switch status := web.StatusOf(err); {
	case web.ReasonOf(err) == reasonEmpty, web.ReasonOf(err) == ReasonRefused:
		return err
	case errors.Is(err, errTooLarge), status == http.StatusRequestEntityTooLarge:
		return rcv.tooLarge(t)
	case errors.Is(err, ErrMemory):
		e := response.Errorf(http.StatusServiceUnavailable, reasonMemory, "channel %s: %s: memory is full (store.memory)", t.Channel, t.path)
		e.RetryAfter = time.Second
		return e
	case status == http.StatusRequestTimeout:
		return response.Errorf(status, reasonStalled, "channel %s: %s: after %d bytes no more came (ingest.stall_timeout): %w", t.Channel, t.path, n, err)
	}
	return response.Errorf(http.StatusBadRequest, reasonCut, "channel %s: %s: the upload ended after %d bytes, before its end: %w", t.Channel, t.path, n, err)
}

// oversized refuses an upload without Content-Length where the one before it was too large.
func (rcv *Receiver) oversized(c *Channel, t Target, now time.Time) error {
	c.mu.Lock()
	skip, came := c.oversized.Skip(t.path, rcv.limit(t), now)
	c.mu.Unlock()
	switch {
	case !skip, came > 0 && !c.Pub.Store.Exceeds(came):
		return nil
	case came > 0:
		return c.overBudget(t)
	}
	e := rcv.tooLarge(t)
	e.Err = fmt.Errorf("%w, as the one before it had: this one was not read. Another is tried soon, or when the encoder begins anew", e.Err)
	return e
}

// checkInit refuses media whose init segment is overdue.
func (c *Channel) checkInit(t Target, now time.Time) error {
	c.mu.Lock()
	mapPath := c.missingInits.Missing(t.path, c.Pub.Store, now)
	c.mu.Unlock()
	if mapPath == "" {
		return nil
	}
	return response.Errorf(http.StatusPreconditionFailed, reasonNoInit, "channel %s: %s: its init segment %s never came: push that first, or start the encoder again", t.Channel, t.path, mapPath)
}

// overBudget is the response to an upload for which the channel has no memory left: "507
// (Insufficient Storage)" (RFC 4918 11.5).
func (c *Channel) overBudget(t Target) *web.Error {
	return response.Errorf(http.StatusInsufficientStorage, reasonBudget, "channel %s: %s: the channel's memory is spent, %d bytes of %d (memory of channels.%s or channels.defaults; a shorter window and retention need less)",
		t.Channel, t.path, c.Pub.Store.Held(), c.Pub.Config.Memory, t.Channel)
}
