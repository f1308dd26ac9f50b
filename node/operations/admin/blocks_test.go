package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/token"
)

// A fakeCluster has the edges e1 and e2, which acknowledge all, and the subscriber Ann. Bob watches with a token.
type fakeCluster struct {
	set     token.Revocations
	lost    []string
	playing []api.Session // whom any block would hit
}

func (c *fakeCluster) Revoke(_ context.Context, x token.Revocation) (_ token.Revocation, _ []cluster.Ack, unsaved, err error) {
	if x, err = c.set.Next(x, time.Now()); err == nil {
		_, err = c.set.Keep(x, time.Now())
	}
	return x, []cluster.Ack{{Member: "e1", Done: true}, {Member: "e2", Done: true}}, nil, err
}

func (c *fakeCluster) All() []token.Revocation { return c.set.All(time.Now()) }

func (c *fakeCluster) Sessions(_ context.Context, q url.Values) (api.Sessions, error) {
	if q.Get("subject") != "bob" && q.Get("device") != "00000000000000b0" {
		return api.Sessions{}, nil
	}
	return api.Sessions{All: 1, Sessions: []api.Session{{Subject: "bob", Device: "00000000000000b0"}}}, nil
}

func (c *fakeCluster) linking() *Linking {
	return &Linking{Revocations: c, Revoked: &c.set, Sessions: c, Links: NewLinks(nil, nil),
		NeedsToken: func() bool { return true }, OnlyLinks: func() bool { return true }, Blocking: Blocking{
			Subscriber: func(name string) string { return map[string]string{"ann": "Ann"}[strings.ToLower(name)] },
			Blocked:    func(context.Context, token.Block) api.Sessions { return api.Sessions{Sessions: c.playing} },
			Lost:       func() []string { return c.lost },
			Shared: func() (_, _ []netip.Prefix) {
				return []netip.Prefix{netip.MustParsePrefix("10.1.2.0/24")}, []netip.Prefix{netip.MustParsePrefix("100.64.0.0/10")}
			}}}
}

func TestNoBlockSucceedsWithoutEffectOrByMistake(t *testing.T) {
	c := &fakeCluster{}
	a, query := blockAPI{c.linking()}, ""
	f := func(call Call, body string, wantStatus int, want string) {
		t.Helper()
		status, out, err := call(httptest.NewRequest(http.MethodPost, "/"+query, strings.NewReader(body)))
		text, _ := json.Marshal(out)
		if err != nil {
			status, text = web.StatusOf(err), []byte(web.ReasonOf(err)+" "+err.Error())
		}
		if status != wantStatus || !strings.Contains(string(text), want) {
			t.Errorf("%s: %d %s, want %d %s", body, status, text, wantStatus, want)
		}
	}
	for address, want := range map[string]string{"192.0.2.7": "192.0.2.7/32", "::ffff:192.0.2.8": "192.0.2.8/32", "192.0.2.7/24": "192.0.2.0/24",
		"2001:db8::1%eth0": "2001:db8::/64", "2001:db8::1/48": "2001:db8::/48"} {
		f(a.block, `{"address": "`+address+`"}`, 200, `"value":"`+want+`"`)
	}
	for _, address := range []string{"", "ann", "192.0.2.7/33", "0.0.0.0/0", "::/0", "::ffff:0:0/96", "10.1.2.3"} {
		f(a.block, `{"address": "`+address+`", "force": true}`, 400, "address")
	}
	for _, address := range []string{"192.0.0.0/15", "2001::/31", "10.1.0.0/16", "100.64.0.1"} {
		f(a.block, `{"address": "`+address+`"}`, 409, "wide_block")
		f(a.block, `{"address": "`+address+`", "force": true}`, 200, `"done":true,"edges":2`)
	}
	f(a.block, `{"address": "192.0.2.9", "for": 0}`, 400, "30 days")
	f(a.block, `{"address": "192.0.2.9", "for": 2592001}`, 400, "30 days")
	f(a.block, `{"address": "192.0.2.9", "lift": true}`, 404, "no_such_block") // its network stays blocked
	f(a.block, `{"address": "192.0.2.7", "lift": true}`, 200, `"done":true`)

	f(a.end, `{}`, 400, "exactly one")
	f(a.end, `{"subject": "nobody"}`, 404, "no_such_session")
	f(a.end, `{"device": "00000000000000b1"}`, 404, "no_such_session")
	f(a.end, `{"device": "00000000000000B0"}`, 200, `"subject":"bob"`)
	f(a.end, `{"device": "00000000000000b0", "lift": true}`, 200, `"done":true`)
	f(a.end, `{"subject": "ANN"}`, 200, `"value":"Ann"`)
	f(a.list, ``, 200, `"total":9`)

	tokens := revocationAPI{linkAPI{Linking: a.Linking, o: &Options{Peers: func() []cluster.Peer { return nil }}}}
	f(tokens.list, ``, 200, `"all":0`)
	f(tokens.revoke, `{"subject": "ann"}`, 409, "is_subscriber")
	f(tokens.revoke, `{"subject": "nobody", "lift": true}`, 404, "no_such_revocation")
	f(tokens.revoke, `{"token": "weir:block:address:0.0.0.0/0"}`, 400, "block")

	c.lost = []string{"e3"}
	f(a.end, `{"subject": "bob"}`, 409, "shuts_out_several this shuts out 0 accounts, and perhaps more at the edges that do not respond (e3)")
	query = "?confirm=true"
	f(a.end, `{"subject": "bob"}`, 202, `"done":false,"edges":2,"unconfirmed":["e3"]`)

	c.lost, c.playing, query = nil, []api.Session{{Issuer: "shop", Subject: "Ann"}}, ""
	f(a.block, `{"address": "198.51.100.1"}`, 200, `"done":true`)
	f(a.end, `{"subject": "ann"}`, 409, "this shuts out 2 accounts: confirm") // the subscriber, who does not play, and the shop's customer
	c.playing = append(c.playing, api.Session{Issuer: "shop", Subject: "bob"})
	f(a.block, `{"address": "198.51.100.2", "force": true}`, 409, "this shuts out 2 accounts: confirm")
	if c.set.BlocksAddress(netip.MustParseAddr("198.51.100.2"), time.Now()) {
		t.Error("a block that was refused is in force")
	}
	f(a.end, `{"device": "00000000000000b0"}`, 200, `"done":true`)
	f(a.block, `{"address": "198.51.100.1", "lift": true}`, 200, `"done":true`)
	query = "?confirm=true"
	f(a.block, `{"address": "198.51.100.2"}`, 200, `"done":true`)
}
