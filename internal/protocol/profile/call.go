package profile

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

	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

const (
	// Path is where origins take calls from edges and from their peer, and edges from each other.
	Path = "/-/profiles"
	// MaxCall is the largest body that the listeners for viewers take.
	MaxCall = 64 << 10

	maxReply  = 16 << 20
	replyType = "application/vnd.weir.profiles+json"
)

// An Op is the kind of a [Call].
type Op string

// The calls, and the fields that they need. Those from Add to SetPIN return the Household, with the memory of Profile alone.
const (
	Store   Op = "store"   // Changes, Notes or Login; returns Receipt for notes, and LoginStored
	Read    Op = "read"    // Owners, perhaps with a Meeting; returns Stored. With Neighbours, it returns only those
	Add     Op = "add"     // Owner, Profile, Fields
	Replace Op = "replace" // likewise
	Remove  Op = "remove"  // Owner, Profile
	SetPIN  Op = "set_pin" // Owner, PIN
	TryPIN  Op = "try_pin" // likewise
	Poll    Op = "poll"    // Meeting; returns Met
	Pull    Op = "pull"    // Cursor; returns Changes and the next Cursor to the other origin of a pair

	PullNotes Op = "pull_notes" // likewise with Notes
)

// A Call is a request of one node to another.
type Call struct {
	Op      Op                       `json:"op"`
	Changes []Change                 `json:"changes,omitempty"`
	Notes   []Note                   `json:"notes,omitempty"`
	Login   *subscriber.LoginChange  `json:"login,omitempty"`
	Owner   subscriber.ID            `json:"owner,omitempty"`
	Profile string                   `json:"profile,omitempty"`
	Fields  viewerapi.ProfileFields  `json:"fields,omitzero"`
	Was     *viewerapi.ProfileFields `json:"was,omitempty"` // as in [viewerapi.ProfileChange]
	PIN     string                   `json:"pin,omitempty"` // its hash
	Cursor  string                   `json:"cursor,omitempty"`

	Owners  []subscriber.ID `json:"owners,omitempty"`
	Meeting *Meeting        `json:"meeting,omitempty"`

	Neighbours *string `json:"neighbours,omitempty"` // the version of the table that the edge has; "": none
}

// A Change is to be merged into a subscriber's household.
type Change struct {
	Owner     subscriber.ID   `json:"owner"`
	Household json.RawMessage `json:"household"`
}

// A Note is to be merged into a subscriber's [Activity].
type Note struct {
	Owner    subscriber.ID `json:"owner"`
	Activity []byte        `json:"activity"` // packed
}

// A Receipt says what an origin does with notes.
type Receipt string

// The receipts.
const (
	Kept    Receipt = "kept"
	NotKept Receipt = "not_kept" // the operator has turned that off
)

// A Reply is the result of a [Call].
type Reply struct {
	Household Household `json:"household,omitzero"`
	Changes   []Change  `json:"changes,omitempty"`
	Notes     []Note    `json:"notes,omitempty"`
	Receipt   Receipt   `json:"receipt,omitempty"`
	Cursor    string    `json:"cursor,omitempty"`

	LastPlaybacks map[string][]byte `json:"last_playbacks,omitempty"` // the rows of a [Pull] that have those, by their keys

	LoginStored bool `json:"login_stored,omitempty"`

	Pause time.Duration `json:"pause,omitempty"` // before the edge's next notes, at most MaxPause

	Neighbours *neighbours.Table `json:"neighbours,omitempty"` // nil: the origin has no other table than the edge

	Stored []Stored `json:"stored,omitempty"` // for each of Owners, or else for the first ones
	Met    *Met     `json:"met,omitempty"`
	// Store is the same for origins that have the same profiles; "": no other is known to. The last page of a [Pull] has
	// the sender's part of that name.
	Store string `json:"store,omitempty"`
}

// An envelope has a reply or an error.
type envelope struct {
	Reply
	Error      string        `json:"error,omitempty"`
	Status     int           `json:"status,omitempty"` // 0 unless the error is a refusal
	Reason     string        `json:"reason,omitempty"`
	RetryAfter time.Duration `json:"retry_after,omitempty"`
}

// Refusals that both origins and edges make.
var (
	ErrNoProfile = Refusal(http.StatusNotFound, "no_such_profile", "the subscription has no such profile")
	ErrNoCode    = Refusal(http.StatusNotFound, "no_such_code", "no device shows this code, or it was confirmed already")
)

// ErrUnknownOp is the error of a node that does not serve a call.
var ErrUnknownOp = errors.New("it does not serve this call")

// Refusal returns an error for the viewer.
func Refusal(status int, reason, format string, args ...any) error {
	return &web.Error{Status: status, Reason: reason, Err: fmt.Errorf(format, args...)}
}

// TooMany returns the refusal of a viewer who has to wait.
func TooMany(reason, what string, wait time.Duration) error {
	return &web.Error{Status: http.StatusTooManyRequests, Reason: reason, RetryAfter: wait, Err: errors.New("too many " + what)}
}

// IsRefusal reports whether an error is for the viewer. After any other, a further node may serve the call.
func IsRefusal(err error) bool { return err != nil && web.StatusOf(err)/100 == 4 }

// Send makes a call. Only an edge that calls an origin needs a credential.
func Send(ctx context.Context, to web.Handler, credential string, c *Call) (Reply, error) {
	e, err := post(ctx, to, credential, encode(c))
	switch {
	case err != nil:
		return Reply{}, errors.New(err.Error()) // its status is not for the viewer
	case e.Status != 0:
		return Reply{}, &web.Error{Status: e.Status, Reason: e.Reason, RetryAfter: e.RetryAfter, Err: errors.New(e.Error)}
	case e.Error != "":
		return Reply{}, errors.New(e.Error)
	}
	return e.Reply, nil
}

func post(ctx context.Context, to web.Handler, credential string, body []byte) (e envelope, err error) {
	header := web.NewHeader("Content-Type", "application/json", "Content-Length", strconv.Itoa(len(body)))
	if credential != "" {
		header.Add(subscriber.CredentialField, credential)
	}
	resp, err := to.Serve(ctx, &web.Request{Method: http.MethodPost, Path: Path, Header: header, Body: bytes.NewReader(body)})
	if err != nil {
		return e, err
	}
	defer resp.Close()
	if resp.Get("Content-Type") != replyType || resp.Body == nil {
		return e, fmt.Errorf("it answered %d: it needs this release of weir, and the same subscribers.secret_file", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxReply)
	if err == nil {
		err = json.Unmarshal(text, &e)
	}
	return e, err
}

// A Handler responds to calls. The caller of Serve has checked who makes them.
type Handler func(context.Context, *Call) (Reply, error)

// Serve implements [web.Handler].
func (h Handler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	var c Call
	if req.Body == nil || json.NewDecoder(io.LimitReader(req.Body, MaxCall)).Decode(&c) != nil {
		return nil, web.Errorf(http.StatusBadRequest, "the call about profiles cannot be read")
	}
	reply, err := h(ctx, &c)
	e := envelope{Reply: reply}
	if err != nil {
		e = envelope{Error: err.Error()}
	}
	if refusal, ok := errors.AsType[*web.Error](err); ok && IsRefusal(err) {
		e.Status, e.Reason, e.RetryAfter = refusal.Status, refusal.Reason, refusal.RetryAfter
	}
	return web.NewResponse(http.StatusOK, web.Bytes(encode(e)), "Content-Type", replyType, "Cache-Control", "no-store"), nil
}
