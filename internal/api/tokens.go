package api

import (
	"context"
	"net/http"
	"time"
)

// Where an edge signs viewers' tokens, and publishes the key that verifies them. Neither needs
// the admin token: clients that may have tokens signed have keys of their own.
const (
	TokensPath = "/api/v1/tokens"
	KeySetPath = "/.well-known/jwks.json"
)

// A TokenRequest is for a token with these claims, or for one that follows another: then
// only TTL may be given beside Refresh.
type TokenRequest struct {
	Path     []string  `json:"path,omitempty"`        // what it opens, each with all below it, as in URLs
	TTL      *Seconds  `json:"ttl,omitempty"`         // how long it is valid; not given: as long as allowed, or as the one before
	Subject  string    `json:"subject,omitempty"`     // sub
	Session  string    `json:"session,omitempty"`     // sid
	IP       []string  `json:"ip,omitempty"`          // addresses and networks from where it may be used; none: from anywhere
	Country  []string  `json:"country,omitempty"`     // codes of the countries where it may be used, as in DE; none: in all
	Height   int       `json:"max_height,omitempty"`  // lines of the highest rendition that it opens; 0: any
	Bitrate  int64     `json:"max_bitrate,omitempty"` // bits a second of the best rendition; 0: any
	Streams  int       `json:"streams,omitempty"`     // concurrent streams that Subject may have; 0: any number
	From     time.Time `json:"from,omitzero"`         // it opens nothing from before
	Until    time.Time `json:"until,omitzero"`        // it opens nothing from after
	Audience []string  `json:"audience,omitempty"`    // aud; none: the edge's tokens.audience
	Refresh  string    `json:"refresh,omitempty"`     // a token that is still valid
}

// A Token is one that an edge has signed.
type Token struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
	ID      string    `json:"id"` // jti
}

// Token requests one. [Options.Token] is then a key of the edge's issue.clients_file.
func (c *Client) Token(ctx context.Context, r TokenRequest) (t Token, err error) {
	_, err = c.request(ctx, http.MethodPost, TokensPath, r, &t)
	return t, err
}
