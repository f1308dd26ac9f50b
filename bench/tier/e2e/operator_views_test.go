package e2e

import (
	"strings"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// A new operator opens the link that weir serve prints. The empty service leads to its first channel, and every
// view fits a phone, and has labels and contrast in both themes.
func TestEveryViewOfANewServiceInChromium(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as", "Put your first channel on air")
	p.Screenshots("empty")
	p.Click("Add a channel")
	p.ShowsIn("dialog, form", "Name")
	p.Accessible()
	p.Click("Transcoding")
	p.Holds(`(scrollTo(0, 0), document.querySelector('[type=submit]').getBoundingClientRect().bottom <= innerHeight)`)
	p.Holds(`[...document.querySelectorAll('.field small')].every(hint => hint.textContent.length < 110)`)
	p.Screenshots("add-channel")
	p.Click("Add channel")

	// Over plain HTTP from another machine, a browser has no navigator.clipboard.
	p.Holds(`delete Navigator.prototype.clipboard && (addEventListener('copy', e => window.copied = e.target.value), true)`)
	p.Click("Copy Stream key")
	p.Shows("Copied")
	if copied, key := chromium.Await[string](p, `window.copied`), p.Value("Stream key"); copied != key {
		t.Errorf("%q was copied, want %q", copied, key)
	}
	p.Accessible()

	for _, view := range chromium.Await[[]string](p, `(all => all.length && all.map(a => a.innerText))([...document.querySelectorAll('.side nav > a')])`) {
		p.ClickIn("Overview", view)
		p.ShowsIn(".side [aria-current]", view)
		p.Hides("Loading…")
		p.Holds(`document.querySelector('main h1') && !document.querySelector('main [role=alert]')`)
		p.Screenshots(strings.ToLower(strings.ReplaceAll(view, " ", "-")))
		p.Accessible()
	}
}
