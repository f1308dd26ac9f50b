package e2e

import (
	"fmt"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator stores the recovery key, which ends the problem, and is later offered another.
func TestAnOperatorStoresTheRecoveryKey(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary, Config: fmt.Sprintf("origin: {backups: {dir: %q, same_disk: true}}", t.TempDir())})
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Click("Backups")
	p.Shows("is not confirmed as stored")
	p.Click("Show the key…")
	p.Shows("Store the recovery key")
	first := p.Value("Recovery key")
	p.Screenshots("key")
	p.Accessible()
	p.Click("I have stored it")
	p.Shows("which you have stored")
	p.Hides("is not confirmed as stored")

	p.Click("Replace the key…")
	p.Shows("Store the recovery key")
	if p.Value("Recovery key") == first {
		t.Error("the page shows the confirmed key again")
	}
}
