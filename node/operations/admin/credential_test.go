package admin

import (
	"net/http/httptest"
	"testing"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

const (
	testCredential = "THEPASS"
	asCommand      = api.CredentialField + ": " + testCredential
)

// A proxy in front of a node without tokens gets nothing. Root's commands read, and their login link opens the page.
func TestANodeWithoutTokensAdmitsOnlyItsCommands(t *testing.T) {
	s := listener(Options{Access: func() Access { return Access{} }, Credential: testCredential, Part: partOf(api.PartOrigin),
		Status: func() Status {
			return Status{State: "ready", Problems: problem.List{problem.New(problem.ChannelUnencodable, "news", "channel news fails")}}
		}})
	h := s.http.Handler
	for _, path := range []string{api.NodePath, api.ChangesPath, "/debug/", "/debug/pprof/heap"} {
		answers(t, send(h, "GET", path), 401, "admin.trust_local")
		answers(t, send(h, "GET", path, asCommand, fromAfar), 401, "")
		answers(t, send(h, "GET", path, bearer(testCredential), fromAfar), 401, "")
		answers(t, send(h, "GET", path, asCommand), 200, "")
	}
	if s := decoded[Status](t, send(h, "GET", "/-/ready")); s.State != "ready" || s.Warnings != nil {
		t.Errorf("a stranger reads %+v", s)
	}
	answers(t, send(h, "GET", "/-/ready", asCommand), 200, "channel news fails")

	answers(t, send(h, "POST", api.LoginCodesPath), 401, "admin_token")
	code := decoded[api.LoginCode](t, send(h, "POST", api.LoginCodesPath, asCommand)).Code
	login := bearer(decoded[api.Login](t, post(h, api.LoginPath, `{"code": "`+code+`"}`)).Token)
	answers(t, send(h, "GET", api.ChangesPath, login, fromAfar), 200, "")
	answers(t, send(h, "POST", "/-/reload", login), 403, "admin.token_file")

	// Alerts ask the node itself what is wrong, and must not quote personal data.
	for path, want := range map[string]int{api.NodePath: 200, api.ChangesPath: 401} {
		resp, err := s.RoundTrip(httptest.NewRequest("GET", "http://localhost"+path, nil))
		if err != nil || resp.StatusCode != want {
			t.Errorf("%s from within: %+v, %v", path, resp, err)
		}
	}
}

// Where there are tokens, the local credential only reads, so that weir login never prints a read-only link unasked.
func TestTheCredentialMakesNoLoginOnANodeWithTokens(t *testing.T) {
	o := anOrigin(new(Access))
	o.Credential = testCredential
	answers(t, send(listener(o).http.Handler, "POST", api.LoginCodesPath, asCommand), 401, "admin_token")
}
