package admin

import (
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

const logoutPath = "/api/v1/logout"

// A copy of a login is useless once its browser has logged out, and the operator can log in again at once.
func TestLoggingOutEndsALoginByPassword(t *testing.T) {
	h, _ := originWithCarol(t, new(Access))
	first := logInCarol(t, h)
	answers(t, send(h, "POST", logoutPath, first), 200, "carol")
	second := logInCarol(t, h)
	answers(t, send(h, "GET", api.NodePath, first), 401, "logged out")
	answers(t, send(h, "GET", api.NodePath, second), 200, "carol")
	answers(t, send(h, "POST", logoutPath, asAnn), 400, "only a login")
}

func TestALogoutOutlastsARestart(t *testing.T) {
	o := anOrigin(new(Access))
	o.LogoutsFile = filepath.Join(t.TempDir(), "logouts.json")
	logIn := func(h http.Handler, as string) string {
		return bearer(decoded[api.Login](t, post(h, api.LoginPath, "{}", as)).Token)
	}
	h := listener(o).http.Handler
	ended, other := logIn(h, asReader), logIn(h, asAnn)
	answers(t, send(h, "POST", logoutPath, ended), 200, "")
	again := logIn(h, asReader)

	h = listener(o).http.Handler
	answers(t, send(h, "GET", api.NodePath, ended), 401, "logged out")
	for _, valid := range []string{other, again, asReader} {
		answers(t, send(h, "GET", api.NodePath, valid), 200, "")
	}
}

func TestManyLogoutsBringNoLoginBack(t *testing.T) {
	var l logouts
	var all []time.Time
	for range maxLogouts + 2 {
		all = append(all, l.nextExpiry("bob"))
		if err := l.add("bob", all[len(all)-1]); err != nil {
			t.Fatal(err)
		}
	}
	if !l.has("bob", all[0]) || l.has("ann", all[0]) || len(l.ended["bob"]) != maxLogouts {
		t.Errorf("%d logouts are kept, and the first one counts: %v", len(l.ended["bob"]), l.has("bob", all[0]))
	}
}
