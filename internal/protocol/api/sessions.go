package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// SessionsPath is the path of the API about viewers' sessions, on edges.
const SessionsPath = "/api/v1/sessions"

// MaxSessions is how many are listed, of all edges together.
const MaxSessions = 1000

// A SessionFilter selects sessions. Empty fields match all.
type SessionFilter struct {
	Subject, Session, Channel string
	Device                    string
	Search                    string // words, each of which is in one of a session's texts
}

// Values returns f as a query.
func (f *SessionFilter) Values() url.Values {
	v := url.Values{}
	for name, s := range map[string]string{"subject": f.Subject, "session": f.Session, "channel": f.Channel, "device": f.Device, "q": f.Search} {
		if s != "" {
			v.Set(name, s)
		}
	}
	return v
}

// A Session is a viewer and the channel that they watch through an edge.
type Session struct {
	Edge    string    `json:"edge"`              // The edge that serves the viewer.
	Issuer  string    `json:"issuer,omitempty"`  // The iss of their token, or weir:subscribers for a subscriber.
	Subject string    `json:"subject,omitempty"` // The sub of their token, or the subscriber's name.
	Session string    `json:"session,omitempty"` // The ID of the session.
	Device  string    `json:"device,omitempty"`  // It names their device, to end its sessions by.
	Channel string    `json:"channel"`           // The channel that they watch.
	Address string    `json:"address"`           // Their IP address.
	Player  string    `json:"player,omitempty"`  // The User-Agent of their player.
	Began   time.Time `json:"began"`             // When they made their first request.
	Seen    time.Time `json:"seen"`              // When they made their last request.
	Ended   bool      `json:"ended,omitempty"`   // True if a block refuses them now. The session leaves the list within a minute.
}

// Sessions lists the sessions of all edges that responded.
type Sessions struct {
	Sessions []Session `json:"sessions"`         // At most 1000, the newest first. If there are more, each edge has an equal share for its newest.
	All      int       `json:"all"`              // How many match. If that is more than are listed, a filter finds the others.
	Silent   []string  `json:"silent,omitempty"` // The edges that did not respond.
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
