package api

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Where an operator gets a link that opens the page logged in, and where the page exchanges the link's code.
const (
	LoginCodesPath = "/api/v1/login-codes"
	LoginPath      = "/api/v1/login"
)

// AdminName is the name of the token in admin.token_file.
const AdminName = "admin"

// LoginFragment is what stands between the URL of an admin listener and a code in a login link.
const LoginFragment = "/#login="

// A LoginCode logs in once, with the rights of the token that requested it.
type LoginCode struct {
	Code    string    `json:"code"`          // The code, which follows /#login= in the page's URL.
	Expires time.Time `json:"expires"`       // When the code stops working if it was not used.
	URL     string    `json:"url,omitempty"` // The whole link, if other machines reach the listener by HTTPS.
	// The whole link with an address of the machine, if other machines reach the listener and url is absent.
	RemoteURL string `json:"remote_url,omitempty"`
}

// A LoginRequest asks for a login, by a code, by a name and a password, or by the lasting admin token in Authorization.
type LoginRequest struct {
	Code     string `json:"code,omitempty"`     // The code of a login link.
	Name     string `json:"name,omitempty"`     // The name of an operator.
	Password string `json:"password,omitempty"` // Their password.
}

// A Login is an admin token of limited life.
type Login struct {
	Token    string    `json:"token"`              // The token to send as Authorization: Bearer.
	Caller   Caller    `json:"caller"`             // Whose rights it has, and until when.
	Operator *Operator `json:"operator,omitempty"` // The operator, if they sent a password.
}

// LoginCode returns a new code, always with a URL. It has a RemoteURL only if that URL is of no use on other machines.
func (c *Client) LoginCode(ctx context.Context) (code LoginCode, err error) {
	if _, err = c.request(ctx, http.MethodPost, LoginCodesPath, nil, &code); err != nil {
		return code, err
	}
	// A command on a server uses the loopback address, which the operator's browser cannot reach.
	if code.URL == "" || !strings.HasPrefix(c.base, "http:") {
		code.URL = c.base + LoginFragment + code.Code
	}
	if u, err := url.Parse(code.URL); err != nil || u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback() {
		code.RemoteURL = ""
	}
	return code, nil
}

// LoginLink returns a URL that opens the node's page logged in, and when it expires.
func (c *Client) LoginLink(ctx context.Context) (link string, expires time.Time, err error) {
	code, err := c.LoginCode(ctx)
	return code.URL, code.Expires, err
}
