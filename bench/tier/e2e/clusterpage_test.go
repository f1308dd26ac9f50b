package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// clusterPage is what /debug/cluster shows in a browser.
type clusterPage struct {
	Agree   string     `json:"agree"`
	Members [][]string `json:"members"` // cells, by row
	Shares  []string   `json:"shares"`  // widths of the bars
	Place   string     `json:"place"`
	Owners  [][]string `json:"owners"`
	Images  int        `json:"images"` // elements that only markup from elsewhere can have made
	Pwned   bool       `json:"pwned"`
	Dark    bool       `json:"dark"` // its style is in force
}

const readClusterPage = `(() => { const rows = id => [...document.querySelectorAll('#' + id + ' tr')].map(r => [...r.cells].map(c => c.textContent));
	return { agree: document.getElementById('agree').textContent, members: rows('members'), owners: rows('owners'),
		shares: [...document.querySelectorAll('#members td:nth-child(5) .bar span')].map(e => e.style.width),
		place: document.getElementById('place').textContent, images: document.querySelectorAll('img, b, iframe').length, pwned: !!window.pwned,
		dark: getComputedStyle(document.body).backgroundColor === 'rgb(16, 22, 29)' } })()`

// An operator opens /debug/cluster in a browser, under its own strict policy:
// the members with their shares are there, change by themselves when an edge is
// drained, and a URL that is typed says who owns it. What is typed stays text.
func TestTheClusterPageInChromium(t *testing.T) {
	story(t, tier.Edge)
	h := build(t, 2)
	b := open(t, h.admin["e1"]+"/debug/cluster")
	look := func() clusterPage {
		t.Helper()
		p, err := chromedp.Run(b.ctx, chromedp.Evaluate[clusterPage](readClusterPage))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	ask := func(url string) {
		t.Helper()
		script := fmt.Sprintf(`document.getElementById('url').value = %q; document.querySelector('#ask button').click(); true`, url)
		if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](script)); err != nil {
			t.Fatal(err)
		}
	}
	becomes := func(what string, ok func(p clusterPage) bool) {
		t.Helper()
		h.eventually(15*time.Second, what, func() error {
			if p := look(); !ok(p) || p.Images > 0 || p.Pwned || !p.Dark {
				return fmt.Errorf("%+v", p)
			}
			return nil
		})
	}
	becomes("the members are there", func(p clusterPage) bool {
		return len(p.Members) == 2 && p.Members[0][0] == "e1 (this edge)" && p.Members[1][0] == "e2" && p.Members[1][1] == "alive" &&
			p.Members[1][4] == "50 %" && p.Shares[1] == "50%" && strings.HasPrefix(p.Agree, "All members of this zone agree")
	})
	ask("/live/a/main/index.m3u8?_HLS_msn=3")
	becomes("the owners are there", func(p clusterPage) bool {
		return len(p.Owners) == 2 && p.Owners[0][0] == "1" && p.Place == "playlist /live/a/main/index.m3u8?_HLS_msn=3: ranked by /live/a/main/index.m3u8 "+
			"(a playlist and its variants for delivery directives have one owner)"
	})
	b.screenshot("members-and-owners")
	h.weir("cluster", "drain", "--admin", h.admin["e2"], "--admin-token", h.dir+"/admin.token")
	becomes("the drained edge is seen, and what it owned is e1's", func(p clusterPage) bool {
		return p.Members[1][1] == "draining" && p.Shares[1] == "0%" && p.Shares[0] == "100%" && p.Owners[0][1] == "e1 (this edge)" && p.Owners[1][0] == "–"
	})
	ask(`<b>x</b><img src=x onerror="window.pwned=1">`)
	becomes("what is no path is told as it was typed", func(p clusterPage) bool { return strings.HasPrefix(p.Place, `"<b>x</b><img`) })
}
