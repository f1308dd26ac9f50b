// Package presence lets an edge tell origins whether an on-demand channel still has viewers.
//
// An origin cannot see that from an edge's requests: the cache hides some viewers, and fetches ahead of others. So it marks
// the responses of a channel for whose connection another channel may wait, and each edge that receives one starts to report.
// The requests of an edge that does not report keep counting as viewers.
package presence

import (
	"errors"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const (
	// Field marks the responses of a channel for which the origin wants reports.
	Field = "Weir-Presence"
	// File is the name in a channel's directory that takes a [Report] as its query.
	File = "weir-presence"
	// Every is how often a report is repeated.
	Every = time.Second
	// Unnamed stands for the caches that are too many to name, or whose name is too long.
	Unnamed = "*"

	maxName   = 128 // bytes
	maxCaches = 16  // in a report
	maxIdle   = time.Hour
)

// A Report says what one edge knows of a channel's viewers.
type Report struct {
	ID        string                   // random, so that only its sender can replace a report; edges may have equal names
	Streaming bool                     // a response of endless MPEG-TS is open
	Idle      time.Duration            // since a player's last request
	Caches    map[string]time.Duration // likewise, for each peer or other cache that fetches from the edge
}

// Query returns the report as the query of a URL.
func (r *Report) Query() string {
	q := url.Values{"id": {r.ID}, "streaming": {strconv.FormatBool(r.Streaming)}, "idle": {formatIdle(r.Idle)}}
	for name, idle := range r.Caches {
		q.Add("cache", formatIdle(idle)+":"+name)
	}
	return q.Encode()
}

func formatIdle(d time.Duration) string {
	return strconv.FormatInt(min(max(d, 0), maxIdle).Milliseconds(), 10)
}

func parseIdle(text string) (time.Duration, bool) {
	ms, err := strconv.ParseUint(text, 10, 32)
	return time.Duration(ms) * time.Millisecond, err == nil
}

var errMalformed = errors.New("the report of viewers is malformed")

// Parse is the inverse of [Report.Query].
func Parse(query string) (Report, error) {
	q, err := url.ParseQuery(strings.Clone(query)) // the origin keeps the names
	idle, ok := parseIdle(q.Get("idle"))
	r := Report{ID: q.Get("id"), Streaming: q.Get("streaming") == "true", Idle: idle, Caches: map[string]time.Duration{}}
	if err != nil || !ok || r.ID == "" || len(r.ID) > maxName || len(q["cache"]) > maxCaches {
		return Report{}, errMalformed
	}
	for _, text := range q["cache"] {
		ms, name, _ := strings.Cut(text, ":")
		r.Caches[name], ok = parseIdle(ms)
		if !ok || name == "" || len(name) > maxName {
			return Report{}, errMalformed
		}
	}
	return r, nil
}

// Sender returns the cache that has sent a request with this CDN-Loop (RFC 8586); "": a player has.
func Sender(cdnLoop string) string {
	name := strings.TrimSpace(cdnLoop[strings.LastIndexByte(cdnLoop, ',')+1:])
	if len(name) > maxName {
		return Unnamed
	}
	return name
}
