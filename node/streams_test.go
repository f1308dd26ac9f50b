package node

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node/config"
	"weir/token"
)

// A link that may be used at one place is passed on: wherever in the cluster the second viewer
// comes, one of the two is refused within seconds, and nobody else.
func TestStreamLimitAppliesAcrossEdges(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	media, _ := webServer(t, "media")
	key, signer := tokenKey(t, "k1")
	signed := func(subject string, streams int) string {
		t.Helper()
		raw, err := token.Sign(signer, token.Claims{Subject: subject, Streams: streams, Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	for _, policy := range []string{config.StreamsEndOldest, config.StreamsRefuseNewest} {
		t.Run(policy, func(t *testing.T) {
			var edges []*running
			for i := range 2 {
				c := edgeConfig(media)
				c.Name, c.Cluster.Secret, c.Tokens.Streams = fmt.Sprintf("edge%d", i), "cluster-secret-16", policy
				c.Tokens.Keys = []config.TokenKey{key}
				c.Clients.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
				if i > 0 {
					c.Cluster.Join = []string{edges[0].Addrs().Gossip}
				}
				edges = append(edges, startEdge(t, c))
			}
			for _, e := range edges {
				eventually(t, "the edges find each other", func() bool {
					code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
					return err == nil && code == 200 && strings.Contains(body, `"members": 2`)
				})
			}
			plays := func(e *running, raw, at string) bool {
				t.Helper()
				status, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+raw+"/live/a.ts", "X-Forwarded-For", at)
				if status == 403 && !strings.HasPrefix(text, "token_streams:") || status != 403 && status != 200 {
					t.Errorf("%s: %d %s", e.Name(), status, text)
				}
				return status == 200
			}
			// Several customers: some are counted here, some there.
			for i := range 4 {
				link, two := signed(fmt.Sprint("ann", i), 1), signed(fmt.Sprint("bob", i), 2)
				if !plays(edges[0], link, "192.0.2.1") || !plays(edges[0], two, "192.0.2.1") {
					t.Fatal("refused alone")
				}
				time.Sleep(2 * time.Millisecond) // which of them began first is told by the millisecond
				first, second := true, true
				eventually(t, "one of them is refused", func() bool {
					first, second = plays(edges[0], link, "192.0.2.1"), plays(edges[1], link, "198.51.100.7")
					if !plays(edges[0], two, "192.0.2.1") || !plays(edges[1], two, "192.0.2.2") {
						t.Fatal("who may watch at two places is refused at the second")
					}
					return !first || !second
				})
				if first != (policy == config.StreamsRefuseNewest) || second == first {
					t.Errorf("the first goes on: %v, the second: %v", first, second)
				}
			}
		})
	}
}
