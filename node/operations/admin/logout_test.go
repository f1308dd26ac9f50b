package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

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

// A node that is full takes no logout of another node for a month.
func TestAReadOnlyTokenCannotFillANodeWithLogouts(t *testing.T) {
	other := listener(anOrigin(new(Access))).http.Handler
	login := bearer(decoded[api.Login](t, post(other, api.LoginPath, "{}", asAnn)).Token)
	answers(t, send(other, "POST", logoutPath, login), 200, "")
	passed := send(other, "GET", api.LogoutsPath, asAnn).Body.String()

	many := make([]api.Logout, 2000)
	for i := range many {
		many[i] = api.Logout{Key: fmt.Sprint(i), Expires: loginEnd().Unix()}
	}
	text, _ := json.Marshal(many)
	o := anOrigin(new(Access))
	o.LogoutsFile = filepath.Join(t.TempDir(), "logouts.json")
	if err := os.WriteFile(o.LogoutsFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
	h := listener(o).http.Handler
	answers(t, post(h, api.LogoutsPath, passed, asReader), 400, "too many")
	answers(t, post(h, api.LogoutsPath, passed, asAnn), 200, "")
	answers(t, send(h, "GET", api.NodePath, login), 401, "logged out")
}

// The logins that have logged out before an upgrade stay ended.
func TestTheLogoutsOfRelease12Hold(t *testing.T) {
	access := new(Access)
	_, accounts := originWithCarol(t, access)
	o := anOrigin(access)
	o.Accounts = accounts
	o.LogoutsFile = filepath.Join(t.TempDir(), "logouts.json")
	h := listener(o).http.Handler
	byPassword := logInCarol(t, h)
	byToken := decoded[api.Login](t, post(h, api.LoginPath, "{}", asReader))
	kept := decoded[api.Login](t, post(h, api.LoginPath, "{}", asAnn))
	expires, _ := loginExpiry(byPassword[strings.Index(byPassword, loginPrefix):])
	text := fmt.Sprintf(`{"carol":[%d],"token %s":[1,%d],"token gone":[%[3]d]}`, expires.Unix(), byToken.Caller.Name, byToken.Caller.Expires.Unix())
	if err := os.WriteFile(o.LogoutsFile, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	h = listener(o).http.Handler
	answers(t, send(h, "POST", logoutPath, bearer(kept.Token)), 200, "") // which rewrites the file

	for _, h := range []http.Handler{h, listener(o).http.Handler} {
		answers(t, send(h, "GET", api.NodePath, byPassword), 401, "logged out")
		answers(t, send(h, "GET", api.NodePath, bearer(byToken.Token)), 401, "logged out")
	}
}

func TestALogoutThatIsNotStoredSaysSo(t *testing.T) {
	f := func(file string, status int, text string) {
		t.Helper()
		o := anOrigin(new(Access))
		o.LogoutsFile = file
		h := listener(o).http.Handler
		login := bearer(decoded[api.Login](t, post(h, api.LoginPath, "{}", asAnn)).Token)
		answers(t, send(h, "POST", logoutPath, login), status, text)
		answers(t, send(h, "GET", api.NodePath, login), 401, "logged out")
	}
	f("", 200, "works again after a restart of the node, which has no directory")
	f("/dev/null/logouts.json", 500, "works again after a restart of the node (")
}
