package admin

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/base/redact"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/internal/operations/journal"
)

// maxChanges is how many changes an edge keeps, and the origins of a pair or a fleet together.
const maxChanges = 10_000

// Actions that [objectWithout] knows. Stored entries have these texts.
const (
	actionPassOn      = "Pass a change on to an origin"
	actionLiftBlock   = "Lift a block"
	actionEndSessions = "End the sessions of a device or an account"
	actionRevoke      = "Revoke tokens"
	actionLiftRevoked = "Lift a revocation"
	actionRemoveMany  = "Remove many subscribers"
)

// Changes are the requests by which operators changed something.
type Changes = journal.Journal[api.Change]

// NewChanges returns the changes in a store; nil: they are only in memory.
func NewChanges(s journal.Store, log *slog.Logger) *Changes {
	return journal.New(journal.Options[api.Change]{Store: s, Time: timeOfChange, Log: log,
		Unwanted: func(newer int, _ *api.Change) bool { return newer >= maxChanges }})
}

func timeOfChange(c *api.Change) time.Time { return c.Time }

func matchesChange(s selection, c *api.Change) bool {
	return s.finds(c.By, c.Address, c.Node, c.Action, c.Object, c.Reason)
}

// listChanges merges the changes of this node, of the other edges, and of the origin.
func (a *Server) listChanges(r *http.Request) (int, any, error) {
	s, err := selectionOf(r)
	if err != nil {
		return 0, nil, err
	}
	var sources []func() rows[api.Change]
	for _, o := range a.parts(r) {
		if p := o.Part; p.Changes != nil {
			sources = append(sources, func() rows[api.Change] { return rowsOf(p.Changes, s, p.Node, matchesChange) })
		}
		if o.Peers != nil {
			sources = append(sources, func() rows[api.Change] { return joinRows(peerRows(r.Context(), o.Peers(), "changes", s, timeOfChange)) })
		}
	}
	if a.passesOn(r) {
		sources = append(sources, func() rows[api.Change] {
			var theirs api.Changes
			if _, err := a.origins.get(r, api.ChangesPath+"?"+s.fromTop().Encode(), &theirs); err != nil {
				return rows[api.Change]{Missing: []string{"the origin: " + abridge.Text(err.Error(), 200)}}
			}
			return rows[api.Change]{theirs.Changes, theirs.Total, theirs.Missing}
		})
	}
	all := merged(s, timeOfChange, sources)
	return http.StatusOK, api.Changes{Changes: all.Rows, Total: all.Total, Missing: all.Missing}, nil
}

// noted returns the routes of a part, with calls that note their changes. Requests that the guard refuses do not get
// that far, so they cannot push others out of the list.
func (a *Server) noted(p *Part, routes []Route) []Route {
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		if op.Audit != api.Listed && op.Audit != api.ListedUnlessDryRun {
			return call
		}
		return func(r *http.Request) (int, any, error) {
			var body bytes.Buffer
			if b, ok := r.Body.(*boundedBody); ok { // an upload passes by this
				b.ReadCloser = io.NopCloser(io.TeeReader(b.ReadCloser, &body))
			}
			by := a.guard.caller(r) // before a reload or time ends their token
			status, response, err := call(r)
			if same, is := response.(unchanged); is {
				return status, same.response, err
			}
			if _, dry := response.(dryRun); !dry || op.Audit == api.Listed {
				a.note(p, by, actionOf(op, response), objectOf(r, body.Bytes(), response), status, err)
			}
			return status, response, err
		}
	})
}

// A dryRun is the response to a request that only asks what would happen.
type dryRun struct{ response any }

// MarshalJSON implements [json.Marshaler].
func (d dryRun) MarshalJSON() ([]byte, error) { return json.Marshal(d.response) }

// markDry returns a response, as that of a dry run if it is one.
func markDry(dry bool, response any) any {
	if dry {
		return dryRun{response}
	}
	return response
}

// An unchanged is the response to a request that has found all as it wants it. A billing system may send one for each
// customer every night, which would push all real changes out of the list.
type unchanged struct{ response any }

// MarshalJSON implements [json.Marshaler].
func (u unchanged) MarshalJSON() ([]byte, error) { return json.Marshal(u.response) }

// A specified is a response with what the list of changes says, where that is more than the operation's summary.
type specified struct {
	response       any
	action, detail string
}

// MarshalJSON implements [json.Marshaler].
func (s specified) MarshalJSON() ([]byte, error) { return json.Marshal(s.response) }

// note adds a change to the list of a part.
func (a *Server) note(p *Part, c caller, action, object string, status int, err error) {
	result := "done"
	change := api.Change{Time: time.Now().UTC(), By: c.Name, Via: c.via, Address: c.address, Node: p.Node,
		Action: action, Object: abridge.Text(object, 200), Status: status}
	if err != nil { // without its text, which may quote a secret of the request
		change.Status, change.Reason, result = web.StatusOf(err), cmp.Or(web.ReasonOf(err), "internal"), "failed"
	}
	a.guard.metrics.changes.WithLabelValues(result).Inc()
	if p.Changes != nil {
		_ = p.Changes.Add(change) // the journal logs why it is not saved, and tries again
	}
}

// actionOf says what a request for an operation does.
func actionOf(op *api.Operation, response any) string {
	if s, ok := response.(specified); ok {
		return s.action
	}
	if x, ok := response.(api.Revocation); ok && op.ID == "revoke" {
		if x.By != "" && x.Before.IsZero() {
			return actionLiftRevoked
		}
		return actionRevoke
	}
	if b, ok := response.(api.BlockResult); ok && b.Until.IsZero() {
		return actionLiftBlock
	} else if ok && op.ID == "block" {
		return "Block an address or a network"
	}
	return op.Summary
}

var (
	wildcards = regexp.MustCompile(`\{(\w+)`)
	// A JWT that an operator has pasted in the place of an ID, or as part of a URL.
	viewerToken = regexp.MustCompile(`eyJ[\w-]+\.[\w.-]+`)
)

// objectOf says what a request is about, by its response, its path, or the names in its body.
func objectOf(r *http.Request, body []byte, response any) string {
	var words []string
	switch x := response.(type) {
	case specified:
		words = []string{x.detail}
	case api.Revocation:
		words = []string{x.By, x.Value}
	case api.BlockResult:
		words = []string{x.Kind, x.Value, x.Subject}
	case api.ServiceSettings:
		words = keysOfSettings(body, x)
	case api.Trace:
		words = []string{x.Source, "(" + x.ID + ")"}
	case api.Snapshot:
		words = []string{x.ID}
	case api.SubscribersRemoval:
		words = []string{"(" + strconv.Itoa(len(x.Removed)) + ")"}
	case api.Purge:
		words = []string{x.Scope, shownOfPurge(x)}
	case api.Link:
		words = []string{titleOf(&x)}
		if x.ID != "" {
			words = append(words, "("+x.ID+")")
		}
	}
	if strings.Join(words, "") == "" {
		for _, name := range wildcards.FindAllStringSubmatch(r.Pattern, -1) {
			words = append(words, r.PathValue(name[1]))
		}
	}
	if strings.Join(words, "") == "" {
		var named struct{ Name, Film, Asset, Channel, Video, Subject string }
		_ = json.Unmarshal(body, &named) // the call has said what is wrong with it
		words = []string{cmp.Or(named.Name, named.Film, named.Asset, named.Channel, named.Video, named.Subject)}
	}
	return viewerToken.ReplaceAllString(strings.TrimSpace(strings.Join(words, " ")), "***")
}

// shownOfPurge returns as much of what a purge names as the log shows.
func shownOfPurge(p api.Purge) string {
	path, _, _ := strings.Cut(p.Value, "?")
	switch p.Scope {
	case "url":
		return redact.Path(path)
	case "prefix":
		return redact.Directory(path)
	}
	return p.Value
}
