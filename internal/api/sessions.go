package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// SessionsPath is the path of the API about viewers' sessions, on edges.
const SessionsPath = "/api/v1/sessions"

// MaxSessions is how many are listed of each edge.
const MaxSessions = 1000

// A SessionFilter selects sessions. Empty fields match all.
type SessionFilter struct{ Subject, Session, Channel string }

// Values returns f as a query.
func (f *SessionFilter) Values() url.Values {
	v := url.Values{}
	for name, s := range map[string]string{"subject": f.Subject, "session": f.Session, "channel": f.Channel} {
		if s != "" {
			v.Set(name, s)
		}
	}
	return v
}

// A Session is a viewer and the channel that they watch through an edge.
type Session struct {
	Edge    string    `json:"edge"`
	Issuer  string    `json:"issuer,omitempty"`
	Subject string    `json:"subject,omitempty"`
	Session string    `json:"session,omitempty"`
	Channel string    `json:"channel"`
	Address string    `json:"address"`
	Player  string    `json:"player,omitempty"`
	Began   time.Time `json:"began"`
	Seen    time.Time `json:"seen"` // its last request
}

// Sessions are those of all edges that answered, the latest first.
type Sessions struct {
	Sessions []Session `json:"sessions"`
	All      int       `json:"all"`              // how many there are
	Silent   []string  `json:"silent,omitempty"` // edges that did not answer, or do not track sessions
}

// Sessions lists those that f selects.
func (c *Client) Sessions(ctx context.Context, f SessionFilter) (all Sessions, err error) {
	path := SessionsPath
	if q := f.Values().Encode(); q != "" {
		path += "?" + q
	}
	_, err = c.request(ctx, http.MethodGet, path, nil, &all)
	return all, err
}
