package player

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// loginPath is followed by keep, restore or forget. With those the app has a cookie hold a copy of the device's login,
// which outlasts the page's storage in Safari (docs/internals/decisions/player.md). The cookie has only what the app
// has sent, so any edge reads it, and it opens nothing: the edge checks the link in it when the app uses that.
const loginPath = "/play/login/"

const (
	loginCookie = "weir-login"
	// voidCookie is set by the page's script at each change of the login, and removed with the next change of loginCookie.
	voidCookie = "weir-login-void"

	loginLifetime = 400 * 24 * 3600 // seconds; browsers allow no more
	maxLogin      = 2900            // bytes, whose Base64 fits a cookie
)

// serveLogin takes only POST, whose responses no cache keeps or shares whatever its settings.
func serveLogin(req *web.Request) (*web.Response, error) {
	if err := checkLoginRequest(req); err != nil {
		return nil, err
	}
	value, lifetime := "", -1
	switch strings.TrimPrefix(req.Path, loginPath) {
	case "restore":
		return restoreLogin(req), nil
	case "keep":
		login, err := readLogin(req.Body)
		if err != nil {
			return nil, &web.Error{Status: http.StatusBadRequest, Reason: "bad_request", Err: err}
		}
		value, lifetime = base64.RawURLEncoding.EncodeToString(login), loginLifetime
	}
	return web.NewResponse(http.StatusNoContent, nil, "Cache-Control", "private, no-store",
		"Set-Cookie", setCookie(req, loginCookie, value, lifetime), "Set-Cookie", setCookie(req, voidCookie, "", -1)), nil
}

func isLoginPath(path string) bool {
	action, ok := strings.CutPrefix(path, loginPath)
	return ok && (action == "keep" || action == "restore" || action == "forget")
}

// checkLoginRequest refuses other sites, which could log a viewer out, or in as somebody else. Their forms cannot send
// JSON, and their scripts need a preflight for it, which fails.
func checkLoginRequest(req *web.Request) error {
	if req.Method != http.MethodPost {
		return &web.Error{Status: http.StatusMethodNotAllowed, Reason: "method", Header: web.NewHeader("Allow", "POST"),
			Err: errors.New("the cookie of a login takes only POST")}
	}
	mediaType, _, _ := mime.ParseMediaType(req.Header.Get("Content-Type")) // "" if it is malformed
	site := req.Header.Get("Sec-Fetch-Site")
	if mediaType != "application/json" || site != "" && site != "same-origin" {
		return &web.Error{Status: http.StatusBadRequest, Reason: "bad_request",
			Err: errors.New("the cookie of a login takes only JSON from the app's own pages")}
	}
	return nil
}

// readLogin returns the JSON of a login.
func readLogin(body io.Reader) ([]byte, error) {
	if body == nil {
		return nil, errors.New("the login is missing")
	}
	text, err := io.ReadAll(io.LimitReader(body, maxLogin+1))
	if err != nil || len(text) > maxLogin {
		return nil, fmt.Errorf("the login is damaged, or has more than %d bytes", maxLogin)
	}
	var login map[string]any // a struct would also take "Link", which the app does not
	err = json.Unmarshal(text, &login)
	link, _ := login["link"].(string)
	code, isLink := strings.CutPrefix(link, subscriber.LinkPrefix)
	if err != nil || !isLink || !subscriber.IsCode(code) {
		return nil, errors.New("the login is no JSON object with a subscriber's link")
	}
	return text, nil
}

// restoreLogin responds with the login of the request's cookie, or else with no content.
func restoreLogin(req *web.Request) *web.Response {
	cookies := http.Request{Header: http.Header{"Cookie": slices.Collect(req.Header.Values("Cookie"))}}
	// Of two cookies, one was set by another site of the domain.
	if kept := cookies.CookiesNamed(loginCookie); len(kept) == 1 && len(cookies.CookiesNamed(voidCookie)) == 0 {
		login, err := readLogin(base64.NewDecoder(base64.RawURLEncoding, strings.NewReader(kept[0].Value)))
		if err == nil { // the viewer logs in again otherwise
			return web.NewResponse(http.StatusOK, web.Bytes(login), "Cache-Control", "private, no-store",
				"Content-Type", "application/json", "X-Content-Type-Options", "nosniff")
		}
	}
	return web.NewResponse(http.StatusNoContent, nil, "Cache-Control", "private, no-store")
}

// setCookie names no path, so the browser takes the directory of the URL as it knows it, with a proxy's path (RFC 6265
// section 5.1.4). Requests for pages and media therefore never have the cookie.
func setCookie(req *web.Request, name, value string, lifetime int) string {
	secure := req.TLS || strings.HasPrefix(req.Header.Get("Origin"), "https:") || req.Header.Get("X-Forwarded-Proto") == "https"
	c := http.Cookie{Name: name, Value: value, MaxAge: lifetime, Secure: secure, HttpOnly: true, SameSite: http.SameSiteStrictMode}
	return c.String()
}
