package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A linkPeer is an edge that counts the links which it sends.
type linkPeer struct {
	name  string
	links *Links
	sent  *atomic.Int64
}

func (p *linkPeer) Name() string { return p.name }

func (p *linkPeer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	text, status, err := web.Fetch(ctx, PeerHistory(p.name, nil, p.links), req, maxHistoryText)
	if err != nil {
		return nil, err
	}
	var own rows[struct{}]
	err = json.Unmarshal(text, &own)
	p.sent.Add(int64(len(own.Rows)))
	return web.NewResponse(status, web.Bytes(text)), err
}

// A shop makes a link for each customer, through a load balancer or at one edge.
func TestALargeClusterSendsFewMoreLinksThanAreListed(t *testing.T) {
	const edges, links = 156, 4000
	f := func(name string, at func(age int) (edges []int)) {
		t.Helper()
		var sent atomic.Int64
		var peers []cluster.Peer
		var books []*Links // the first is that of the edge which gathers
		for i := range edges {
			books = append(books, NewLinks(nil, nil))
			if i > 0 {
				peers = append(peers, &linkPeer{fmt.Sprint("edge", i), books[i], &sent})
			}
		}
		now := time.Now()
		for age := links - 1; age >= 0; age-- {
			link := api.Link{ID: fmt.Sprint(age), Made: now.Add(-time.Duration(age) * time.Second), Expires: now.Add(time.Hour)}
			for _, edge := range at(age) {
				if err := books[edge].Add(storedLink{Link: link}); err != nil {
					t.Fatal(err)
				}
			}
		}
		a := linkAPI{Linking: &Linking{Links: books[0]}, o: &Options{Peers: func() []cluster.Peer { return peers }}}
		got := a.gather(t.Context(), selection{paging{offset: 50, limit: 25}, url.Values{}})
		if got.Total != links || len(got.Rows) != 25 || len(got.Missing) > 0 || sent.Load() > 1500 {
			t.Fatalf("%s: %d of %d links, for which %d were sent; missing: %v", name, len(got.Rows), got.Total, sent.Load(), got.Missing)
		}
		for i, link := range got.Rows {
			if link.ID != fmt.Sprint(50+i) {
				t.Fatalf("%s: row %d is link %s", name, i, link.ID)
			}
		}
	}
	f("at all edges", func(age int) []int { return []int{age % edges} })
	f("the newest at one edge", func(age int) []int {
		if age < 200 {
			return []int{7}
		}
		return []int{age % edges}
	})
	f("older ones at this edge and its copy", func(age int) []int {
		if age < 500 {
			return []int{2 + age%(edges-2)}
		}
		return []int{0, 1}
	})
}
