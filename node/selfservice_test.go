package node

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/viewerapi"
)

const (
	thePassword   = `{"password":"the password"}`
	toOwnPassword = `{"password":"the password","new_password":"my own one"}`
)

// changes posts a change of the login, and returns the app with its new link.
func (a viewerApp) changes(path, body string) viewerApp {
	a.t.Helper()
	var login viewerapi.Login
	if err := json.Unmarshal([]byte(a.gets("200", path, body)), &login); err != nil || login.Link == a.link {
		a.t.Fatal(login, err)
	}
	a.link = login.Link
	return a
}

// logsIn reports whether an IPTV app logs ann in with a password.
func (a viewerApp) logsIn(password string) bool {
	a.link = ""
	return strings.Contains(a.get("/player_api.php?username=ann&password="+url.QueryEscape(password)), `"auth":1`)
}

func openSelfService(t *testing.T, o operator, link string) viewerApp {
	c := profilesEdge(t, o)
	c.Xtream.Serve = true
	return openApp(t, c, link)
}

func TestASubscriberLocksALostPhoneOut(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	tv := openSelfService(t, o, o.linkOf("ann"))
	phone := openSelfService(t, o, tv.link)
	tv.gets("200", "pin", `{"pin":"4711"}`)
	child := viewerApp{t, tv.edge, tv.lastProfile("profiles", `{"name":"Tom","age_limit":6}`).Link}
	for path, body := range map[string]string{"account": "", "account/logout": thePassword, "account/password": toOwnPassword} {
		child.gets("403 child_profile", path, body)
		viewerApp{t, tv.edge, ""}.gets("403 no_subscriber", path, body)
	}
	for _, bad := range []string{"", "7 chars", `two\nlines`, strings.Repeat("x", 129)} {
		tv.gets("400 bad_password", "account/password", `{"password":"the password","new_password":"`+bad+`"}`)
	}
	tv.gets("400 same_password", "account/password", `{"password":"the password","new_password":"the password"}`)
	for i := range 5 {
		phone.gets("403 wrong_password", "account/logout", fmt.Sprintf(`{"password":"a%d"}`, i))
		phone.gets("403 wrong_password", "account/password", fmt.Sprintf(`{"password":"b%d","new_password":"a stolen one"}`, i))
	}
	phone.gets("429 rate_login", "account/logout", thePassword)
	if phone.logsIn("the password") {
		t.Error("the login has guesses of its own")
	}

	tv = tv.changes("account/logout", thePassword)
	tv.gets(`200 {"name":"ann","state":"active"`, "account", "")
	child.gets("403 subscriber_unknown", "profiles", "")
	phone.awaits("account", "403 subscriber_unknown")
	if !tv.logsIn("the password") {
		t.Error("the password has changed")
	}
	tv = tv.changes("account/password", toOwnPassword)
	tv.awaits("profiles", "Tom")
	if tv.logsIn("the password") || !tv.logsIn("my own one") {
		t.Error("the password has not changed")
	}
	s, err := o.Subscriber(t.Context(), http.MethodGet, "ann", nil)
	if err != nil || s.Link != tv.link || s.ChangedPassword.IsZero() || s.LoggedOutOthers.IsZero() {
		t.Error("the operator sees", s, err)
	}
}

// An expired customer logs in to renew, and gets nothing that they have not paid for.
func TestAnExpiredLoginOpensOnlyTheAccount(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	link := o.linkOf("ann")
	o.subscribes("ann", api.SubscriberRequest{Expires: new("2020-03-15")})
	phone := openSelfService(t, o, link)
	logsIn := func(more, want string) {
		t.Helper()
		got := viewerApp{t, phone.edge, ""}.posts("/s/login", "username=ann&password=the+password"+more)
		if !strings.Contains(got, want) {
			t.Errorf("the login with %q: %s, want %s", more, got, want)
		}
	}
	logsIn("", "403 subscriber_expired")
	logsIn("&even_expired=true", link)
	phone.gets(`200 {"name":"ann","state":"expired"`, "account", "")
	phone.gets("403 subscriber_expired", "home", "")
	phone.gets("403 subscriber_expired", "login/confirm", `{"code":"BCDF-GHJK"}`)
	for _, path := range []string{"/live/news/index.m3u8", "/vod/sintel/index.m3u8", "/catalog.json"} {
		if got := phone.get(path); !strings.HasPrefix(got, "403 subscriber_expired") {
			t.Errorf("%s: %s", path, got)
		}
	}
	o.subscribes("ann", api.SubscriberRequest{Suspended: new(true)})
	phone.awaits("account", "suspended")
	logsIn("&even_expired=true", "403 subscriber_suspended")
}

func TestEdgesRefuseSelfServiceThatIsOff(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	c := profilesEdge(t, o)
	c.Profiles.SelfService = false
	tv := openApp(t, c, o.linkOf("ann"))
	tv.gets("403 self_service_off", "account/logout", thePassword)
	tv.gets("403 self_service_off", "account/password", toOwnPassword)
	tv.gets("200", "account", "")
}

func TestAChangeOfALoginOutlastsFaultyOrigins(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	o := newOperator(t, profilesOrigin(t))
	origin := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: o.Addrs().Viewers})
	origin.FlushInterval, origin.ErrorLog = -1, log.New(io.Discard, "", 0)
	var confirmsNothing atomic.Bool
	faulty := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != profile.Path:
			origin.ServeHTTP(w, r)
		case confirmsNothing.Load():
			w.Header().Set("Content-Type", "application/vnd.weir.profiles+json")
			fmt.Fprint(w, "{}")
		default: // the response is lost
			origin.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	t.Cleanup(faulty.Close)
	c := profilesEdge(t, o)
	c.Origins, c.Xtream.Serve = []string{faulty.URL}, true
	tv := openApp(t, c, o.linkOf("ann")).changes("account/logout", thePassword)

	confirmsNothing.Store(true)
	tv.gets("503 change_unconfirmed", "account/password", toOwnPassword)
	confirmsNothing.Store(false)
	o.end(t)
	tv.gets("503 change_unconfirmed", "account/password", toOwnPassword)
	tv.gets("200", "account", "")
	if !tv.logsIn("the password") {
		t.Error("the password is lost")
	}
}

func TestEitherOriginOfAPairChangesALogin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	for _, s := range []*pairSite{a, b} {
		s.write("subscribers.secret", originsSecret)
		s.startWithStore("subscribers: {secret_file: subscribers.secret}")
	}
	both := profilesEdge(t, a.operator)
	both.Origins = append(both.Origins, "http://"+b.Addrs().Viewers)
	tv := openApp(t, both, a.linkOf("ann"))
	phone := openApp(t, profilesEdge(t, b.operator), tv.link)
	tv = tv.changes("account/logout", thePassword)
	phone.awaits("account", "403 subscriber_unknown")
	a.end(t)
	phone.link = tv.changes("account/password", toOwnPassword).link
	phone.awaits("account", `"active"`)
}

func TestAnyOriginOfAFleetChangesALogin(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	pg := pgserver.Start(t)
	var origins []operator
	for range 2 {
		c := profilesOrigin(t)
		c.Database, c.Fleet.Listen = pg.URL, "127.0.0.1:0"
		origins = append(origins, newOperator(t, c))
	}
	tv := openSelfService(t, origins[0], origins[1].linkOf("ann"))
	phone := openSelfService(t, origins[1], tv.link)
	tv = tv.changes("account/password", toOwnPassword)
	phone.awaits("account", "403 subscriber_unknown")
	if s := origins[1].subscribes("ann", api.SubscriberRequest{Password: new("the password")}); s.Link != tv.link {
		t.Error("the billing system has undone the change")
	}
	pg.Stop()
	tv.gets("503 change_unconfirmed", "account/logout", `{"password":"my own one"}`)
	tv.gets("200", "account", "")
	pg.Restart()
}
