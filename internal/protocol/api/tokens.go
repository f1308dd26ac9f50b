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

// A TokenRequest has the claims of a new token, or a token to renew. Only ttl may accompany refresh.
type TokenRequest struct {
	Path []string `json:"path,omitempty"` // The paths that it opens, each with everything below it, spelled as in URLs. A new token needs one.
	// How long it is valid. The default is the client's maximum, or the lifetime of the token that is renewed.
	TTL      *Seconds  `json:"ttl,omitempty"`
	Subject  string    `json:"subject,omitempty"`     // The viewer (sub).
	Session  string    `json:"session,omitempty"`     // The viewer's session (sid).
	IP       []string  `json:"ip,omitempty"`          // The addresses and networks from which it may be used. The default is all.
	Country  []string  `json:"country,omitempty"`     // The countries in which it may be used, such as DE. The default is all.
	Height   int       `json:"max_height,omitempty"`  // The height of the best rendition that it opens. The default is any.
	Bitrate  int64     `json:"max_bitrate,omitempty"` // The bit rate of the best rendition that it opens. The default is any.
	Streams  int       `json:"streams,omitempty"`     // How many concurrent streams the subject may have. It needs subject.
	From     time.Time `json:"from,omitzero"`         // It opens no video from before this time.
	Until    time.Time `json:"until,omitzero"`        // It opens no video from after this time.
	Audience []string  `json:"audience,omitempty"`    // Its audience (aud). The default is tokens.audience.
	// A valid token of this key to renew. Revocations by session, subject or issuer that reach it also reach the new token, and those by its ID do not.
	Refresh string `json:"refresh,omitempty"`
}

// A Token is a viewer's token that an edge has signed.
type Token struct {
	Token   string    `json:"token"`   // The JWT.
	Expires time.Time `json:"expires"` // When it expires.
	ID      string    `json:"id"`      // Its ID (jti), by which it can be revoked.
}

// Token requests one. [Options.Token] is then a key of the edge's issue.clients_file.
func (c *Client) Token(ctx context.Context, r TokenRequest) (t Token, err error) {
	_, err = c.request(ctx, http.MethodPost, TokensPath, r, &t)
	return t, err
}
