package apps

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"weir/edge/subscribers"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// loginPath is where the viewers' page exchanges a name and a password for the subscriber's link.
const loginPath = "/s/login"

const maxForm = 4 << 10

// serveLogin says in response to GET whether there are subscribers, and so whether the page should show its form.
func (s *Server) serveLogin(req *web.Request) (*web.Response, error) {
	if req.Method != http.MethodPost {
		return jsonResponse(object{"subscribers": s.opts.Edge.Subscribers()})
	}
	f, err := formOf(req)
	if err != nil {
		return nil, err
	}
	a, err := s.login(req, f)
	if err != nil {
		return nil, err
	}
	mayRenew := errors.Is(a.Refusal, subscribers.ErrExpired) && f.Get("even_expired") == "true"
	if a.Refusal != nil && !mayRenew {
		return nil, a.Refusal
	}
	return jsonResponse(map[string]string{"link": a.Prefix, "name": a.Name})
}

// A form has the parameters of a request.
type form struct {
	url.Values
	rawPassword string // as the query has it
}

// formOf reads the query and the body. Unlike package url, it takes the semicolons and percent signs that apps do not escape.
func formOf(req *web.Request) (f form, err error) {
	var body []byte
	if req.Method == http.MethodPost && req.Body != nil {
		if body, err = io.ReadAll(io.LimitReader(req.Body, maxForm+1)); err != nil || len(body) > maxForm {
			return f, refusal(http.StatusBadRequest, "bad_request", "the form was cut short, or has more than %d KiB", maxForm>>10)
		}
	}
	f.Values = url.Values{}
	for i, text := range []string{req.Query, strings.TrimSpace(string(body))} {
		for pair := range strings.SplitSeq(text, "&") {
			name, value, _ := strings.Cut(pair, "=")
			if name == "password" && i == 0 {
				f.rawPassword = value
			}
			if name != "username" || !strings.Contains(value, "@") { // in a mail address that is not escaped, + is a plus
				value = strings.ReplaceAll(value, "+", " ")
			}
			f.Set(name, unescape(value))
		}
	}
	return f, nil
}

// unescape returns a text as it is if that is not percent-encoded.
func unescape(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}

// login checks the name and the password of a form, and reports a refusal.
func (s *Server) login(req *web.Request, f form) (*Account, error) {
	a, err := s.tryPasswords(req, f)
	switch {
	case err == nil && a.Refusal != nil:
		s.reportRefusal(req, a, nil, a.Refusal)
	case err != nil && s.opts.LoginFailed != nil:
		s.opts.LoginFailed(req, f.Get("username"), err)
	}
	return a, err
}

// reportRefusal reports why a subscriber who has logged in is refused. The entry may be nil.
func (s *Server) reportRefusal(req *web.Request, a *Account, e *lineup.Entry, why error) {
	if s.opts.Refused == nil {
		return
	}
	path := a.Prefix
	if e != nil {
		path += e.Dir
	}
	if e != nil && web.StatusOf(why) == http.StatusNotFound { // the app is not told that the title exists
		why = subscribers.ErrPackage
	}
	s.opts.Refused(req, path, why)
}

// tryPasswords checks the name and the password of a form. Many apps do not escape them, so a + in the query may be a plus or a
// space. It corrects the form's password.
func (s *Server) tryPasswords(req *web.Request, f form) (*Account, error) {
	if plus := unescape(f.rawPassword); strings.Contains(f.rawPassword, "+") {
		a, err := s.opts.Edge.Login(req, f.Get("username"), plus)
		if status := web.StatusOf(err); status != http.StatusForbidden && status != http.StatusTooManyRequests {
			f.Set("password", plus)
			return a, err
		}
	}
	return s.opts.Edge.Login(req, f.Get("username"), f.Get("password"))
}

const jsonType = "application/json"

// jsonResponse returns a small document that no cache keeps.
func jsonResponse(v any) (*web.Response, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", jsonType, "Cache-Control", "no-store", "X-Content-Type-Options", "nosniff"), nil
}
