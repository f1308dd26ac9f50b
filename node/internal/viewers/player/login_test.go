package player

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

const annsLogin = `{"name":"Änn <b>;\"","link":"/s/aaaaaaaaaaaaaa","profile":"main"}`

// postLogin sends what the app does to an edge of its own, unless the fields say otherwise.
func postLogin(t *testing.T, action, body string, fields ...string) (resp *web.Response, text string, cookies []*http.Cookie) {
	t.Helper()
	req := &web.Request{Method: http.MethodPost, Host: "tv", Path: loginPath + action, Body: strings.NewReader(body), Header: web.NewHeader(fields...)}
	if !slices.Contains(fields, "Content-Type") {
		req.Header.Add("Content-Type", "application/json")
	}
	resp, err := newHandler(t, Options{}).Serve(t.Context(), req)
	if err != nil {
		resp = web.ErrorResponse(err)
	} else if got := resp.Get("Cache-Control"); got != "private, no-store" {
		t.Errorf("%s has Cache-Control %q", action, got)
	}
	for line := range resp.Header.Values("Set-Cookie") {
		c, err := http.ParseSetCookie(line)
		if err != nil {
			t.Fatal(err)
		}
		cookies = append(cookies, c)
	}
	if resp.Body == nil {
		return resp, "", cookies
	}
	read, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(read), cookies
}

// A viewer whose browser has erased its storage stays logged in, whichever edge they reach.
func TestAnyEdgeRestoresALoginFromItsCookie(t *testing.T) {
	_, _, set := postLogin(t, "keep", annsLogin)
	if len(set) != 2 || set[1].Name != voidCookie || set[1].MaxAge >= 0 {
		t.Fatalf("the cookies are %v", set)
	}
	if c := set[0]; !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.MaxAge < 365*86400 || c.Secure || c.Path+c.Domain != "" {
		t.Errorf("over plain HTTP the cookie is %v", c)
	}
	kept := set[0].Name + "=" + set[0].Value
	f := func(want string, fields ...string) {
		t.Helper()
		if resp, got, _ := postLogin(t, "restore", "{}", fields...); got != want || resp.Status > 204 {
			t.Errorf("with %q: %d %q, want %q", fields, resp.Status, got, want)
		}
	}
	f(annsLogin, "Cookie", kept)
	f(annsLogin, "Cookie", `other="a b`, "Cookie", "a=b; "+kept)
	f("")
	f("", "Cookie", kept+"; "+voidCookie+"=1")
	f("", "Cookie", kept+"; "+kept)
	f("", "Cookie", kept[:len(kept)-9])
	f("", "Cookie", loginCookie+"=%%%")

	if _, _, set := postLogin(t, "keep", annsLogin, "Origin", "https://tv"); !set[0].Secure {
		t.Errorf("behind a proxy with HTTPS the cookie is %v", set[0])
	}
	if _, _, set := postLogin(t, "forget", "{}", "Cookie", kept); set[0].Name != loginCookie || set[0].MaxAge >= 0 || set[0].Value != "" {
		t.Errorf("after a logout the cookie is %v", set[0])
	}
}

// Another site can neither log a viewer out nor in, and no response that a cache might keep has a login.
func TestTheCookieOfALoginRefusesOtherRequests(t *testing.T) {
	f := func(action, body string, fields ...string) {
		t.Helper()
		if resp, text, set := postLogin(t, action, cmp.Or(body, annsLogin), fields...); resp.Status != 400 || set != nil {
			t.Errorf("%s of %.60s with %q: %d %s and %v", action, body, fields, resp.Status, text, set)
		}
	}
	for _, action := range []string{"keep", "restore", "forget"} {
		f(action, "", "Content-Type", "text/plain; application/json")
		f(action, "", "Sec-Fetch-Site", "same-site")
		for _, method := range []string{"GET", "OPTIONS"} {
			if resp, _ := send(t, newHandler(t, Options{}), method+" tv"+loginPath+action); resp.Status != 405 {
				t.Errorf("%s %s has the status %d", method, action, resp.Status)
			}
		}
	}
	for _, body := range []string{"null", "[]", `{"link":"//example.com"}`, `{"Link":"/s/aaaaaaaaaaaaaa"}`, annsLogin + "x", annsLogin + strings.Repeat(" ", maxLogin)} {
		f("keep", body)
	}
}
