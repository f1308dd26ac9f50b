package api

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// TracesPath has the traces of an origin.
const TracesPath = "/api/v1/traces"

// Limits of a trace.
const (
	MaxTraceRequest = 64 << 20 // bytes, with its subjects
	TracePiece      = 1 << 20  // bytes; nginx takes this much unless it is told otherwise
)

// A TraceRequest starts a trace. It has either url, or file and size.
type TraceRequest struct {
	URL          string      `json:"url,omitempty"`           // The restream, written like the input of a channel, also with options such as |User-Agent=VLC.
	File         string      `json:"file,omitempty"`          // What messages call the capture. The trace asks for its bytes in wanted.
	Size         int64       `json:"size,omitempty"`          // The size of that file in bytes.
	From         Seconds     `json:"from,omitempty"`          // Where in a file to begin.
	Limit        Seconds     `json:"limit,omitempty"`         // How much video to read at most. The default is 20 minutes, and the limit is 6 hours.
	Subjects     []string    `json:"subjects,omitempty"`      // Further candidates: the sub of tokens, the jti of those without one, the IDs of links, or whole tokens.
	SubjectsFile string      `json:"subjects_file,omitempty"` // A text file with one of those on each line, in any common encoding, as base64.
	Issuers      []string    `json:"issuers,omitempty"`       // The iss of those tokens, or without one the ID of their key, if no edge has it in its config or in a session.
	Known        *TraceKnown `json:"known,omitempty"`         // Leave it out. The first edge that receives the request fills it in.
}

// TraceKnown is whom the edges know by their links and sessions.
type TraceKnown struct {
	Subjects []string          `json:"subjects"`          // Those of sessions.
	Links    map[string]string `json:"links,omitempty"`   // The subjects of links, by their IDs.
	Issuers  []string          `json:"issuers,omitempty"` // Those of the config and of sessions, and the IDs of keys.
	Missing  []string          `json:"missing,omitempty"` // What could not be listed, and why.
}

// A TraceState says whether a trace runs, or how it has ended.
type TraceState string

// The states.
const (
	TraceRunning   TraceState = "running"
	TraceNamed     TraceState = "named"
	TraceNoMark    TraceState = "no_mark"
	TraceTooLittle TraceState = "too_little"
	TraceNoMatch   TraceState = "no_match"
	TraceFailed    TraceState = "failed"
	TraceCancelled TraceState = "cancelled"
)

// A Trace reads the watermark of a capture or a restream.
type Trace struct {
	ID         string         `json:"id"`                 // Only the origin that has started it knows it.
	Source     string         `json:"source"`             // The file's name, or the URL without what may be secret.
	State      TraceState     `json:"state"`              // Only named names somebody.
	Text       string         `json:"text"`               // The progress or the answer, in plain words.
	By         string         `json:"by,omitempty"`       // Who has started it.
	Started    time.Time      `json:"started"`            // When it was started.
	Ended      time.Time      `json:"ended,omitzero"`     // When it has ended.
	Limit      Seconds        `json:"limit"`              // How much video it reads at most.
	Duration   Seconds        `json:"duration,omitempty"` // The length of the capture. A live stream has none.
	Read       Seconds        `json:"read"`               // How much video it has read.
	Segments   int            `json:"segments"`           // In how many segments it has found a mark.
	Candidates int            `json:"candidates"`         // How many accounts and subjects it has compared with those.
	More       Seconds        `json:"more,omitempty"`     // About how much more video it needs. With no_match, that may tell mixed accounts apart.
	Wanted     *TraceWanted   `json:"wanted,omitempty"`   // The piece of the file that it waits for.
	Received   int64          `json:"received,omitempty"` // How many bytes of the file were sent.
	Suspects   []TraceSuspect `json:"suspects"`           // Who is named, the surest first.
	Notes      []string       `json:"notes,omitempty"`    // What limits the answer.
}

// TraceWanted is a piece of a capture.
type TraceWanted struct {
	Offset int64 `json:"offset"` // Where it begins in the file.
	Size   int64 `json:"size"`   // How many bytes it has, which is 1 MiB at most.
}

// The values of [TraceSuspect.Kind].
const (
	SuspectSubscriber = "subscriber"
	SuspectRemoved    = "removed_subscriber"
	SuspectSubject    = "subject"
	SuspectToken      = "token"
)

// A TraceSuspect is a viewer whose code a capture spells.
type TraceSuspect struct {
	Kind        string         `json:"kind" enum:"subscriber,removed_subscriber,subject,token"` // A token is one without a subject.
	Name        string         `json:"name"`                                                    // The subscriber's name, or the token's sub or jti.
	Link        string         `json:"link,omitempty"`                                          // The ID of the link that was made for that subject. Other links for it have other marks.
	Issuer      string         `json:"issuer,omitempty"`                                        // The token's iss, or without one the ID of its key. Marks of release 1.2 have none.
	KeyReplaced time.Time      `json:"key_replaced,omitzero"`                                   // The mark is of a former key, which was replaced then. Whoever has that key could have forged it.
	Created     time.Time      `json:"created,omitzero"`                                        // When the subscriber was added.
	Chance      float64        `json:"chance"`                                                  // A bound on the probability that any innocent candidate fits as well.
	Text        string         `json:"text"`                                                    // All of this in plain words.
	Segments    []TraceSegment `json:"segments"`                                                // Those that have this viewer's variant, in order.
}

// A TraceSegment is a segment of a channel in a capture.
type TraceSegment struct {
	At       Seconds `json:"at"`                 // Where it begins in the file, or in what was received of a live stream.
	Duration Seconds `json:"duration"`           // How long it lasts.
	Pattern  int     `json:"pattern"`            // The number of its pattern, from 0 to 255.
	Variant  string  `json:"variant" enum:"A,B"` // Which of the two it is.
	Strength float64 `json:"strength"`           // How clear that is, in standard deviations of an unmarked picture.
}

// Traces are those that an origin has started since its own start.
type Traces struct {
	Traces []Trace `json:"traces"` // The newest 50, the newest first, without their suspects' segments.
}

// StartTrace starts one.
func (c *Client) StartTrace(ctx context.Context, r TraceRequest) (t Trace, err error) {
	_, err = c.request(ctx, http.MethodPost, TracesPath, r, &t)
	return t, err
}

// Trace returns one.
func (c *Client) Trace(ctx context.Context, id string) (t Trace, err error) {
	_, err = c.request(ctx, http.MethodGet, tracePath(id), nil, &t)
	return t, err
}

// SendTracePiece sends the piece of a capture that a trace wants.
func (c *Client) SendTracePiece(ctx context.Context, id string, offset int64, piece []byte) (t Trace, err error) {
	target := tracePath(id) + "/capture?offset=" + strconv.FormatInt(offset, 10)
	err = c.put(ctx, target, "application/octet-stream", bytes.NewReader(piece), int64(len(piece)), &t)
	return t, err
}

// CancelTrace ends one that runs.
func (c *Client) CancelTrace(ctx context.Context, id string) (t Trace, err error) {
	_, err = c.request(ctx, http.MethodDelete, tracePath(id), nil, &t)
	return t, err
}

func tracePath(id string) string { return TracesPath + "/" + url.PathEscape(id) }

func traceOperations() []Operation {
	const one = TracesPath + "/{trace}"
	return []Operation{
		{ID: "listTraces", Route: "GET " + TracesPath, Summary: "List the traces",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Traces{})},
		{ID: "startTrace", Route: "POST " + TracesPath, Summary: "Trace a capture or a restream",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "Get the trace until its state is no longer running, and send each piece that it wants. Two traces run at once. The body may have 64 MiB.",
			Body:        TraceRequest{}, Responses: []Response{{201, Trace{}, ""}}},
		{ID: "getTrace", Route: "GET " + one, Summary: "Get a trace",
			Allow: Private, Redact: Nothing, Audit: Silent, Forward: Nowhere,
			Responses: ok(Trace{})},
		// The trace stands for its pieces among the changes.
		{ID: "sendTracePiece", Route: "PUT " + one + "/capture", Summary: "Send the piece of a capture that a trace wants",
			Allow: Operators, Redact: Nothing, Audit: Logged, Forward: Nowhere,
			Description: "The response waits up to a second for the next wish. A trace ends if a piece does not arrive for two minutes.",
			Query:       []Parameter{required("offset", int64(0), "The offset of wanted.")},
			Body:        Media("application/octet-stream"), Responses: ok(Trace{})},
		{ID: "cancelTrace", Route: "DELETE " + one, Summary: "Cancel a trace",
			Allow: Operators, Redact: Nothing, Audit: Listed, Forward: Nowhere,
			Description: "One that has ended stays as it is.", Responses: ok(Trace{})},
	}
}
