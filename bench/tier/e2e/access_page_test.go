package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An import, a renewal and a restore in the page open an account or a title only if the operator chooses that.
func TestThePageWidensNoAccessUnasked(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	weir := func(line string) string {
		t.Helper()
		out, err := n.Command(strings.Fields(line)...).CombinedOutput()
		if err != nil {
			t.Fatalf("weir %s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	ann := func() api.Subscriber {
		t.Helper()
		s, err := n.API.Subscriber(t.Context(), http.MethodGet, "ann", nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	file := filepath.Join(t.TempDir(), "customers.csv")
	if err := os.WriteFile(file, []byte("name,password,Next Due Date,Points\nann,tulips,2099-01-31,3\nbob,roses,,4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Go(n.Admin + "/#/subscribers")
	p.Click("Import…")
	p.Choose("CSV file", file)
	p.Click("Check the file")
	p.Shows("these columns are not read", "it has no date")
	p.Fill("Ignore columns", "Points")
	p.Click("A cell without a date means that the subscription never expires")
	p.Click("Check the file")
	p.Shows("would open 2 accounts, and leave 1 newly without an end")
	p.Accessible()
	p.ClickIn("CSV file", "Import")
	p.Shows("are imported: 2 added")

	weir("packages add basic --channels news,sport")
	weir("snapshots make")
	weir("packages drop basic --channels sport")
	weir("subscribers suspend ann")
	p.Go(n.Admin + "/#/subscribers/ann")
	p.Shows("Resume")
	p.Click("Renew…")
	p.Fill("Last day", "2098-01-31")
	p.ClickIn("Last day", "Renew")
	p.Shows("That day adds no time")
	p.Fill("Last day", "2100-01-31")
	p.ClickIn("Last day", "Renew")
	p.Shows("cannot watch until you choose Resume")

	p.Click("Backups")
	p.Click("Restore…")
	p.Fill("Names", "ann")
	p.Click("Give them their former values")
	p.Click("Preview")
	p.Shows("suspended after the snapshot, and stay so")
	p.Click("Cancel")
	p.Fill("What", "Packages")
	p.Fill("Names", "basic")
	p.Click("Preview")
	p.Shows("There is nothing to restore", "lost titles or countries")
	p.Click("Cancel")
	p.Click("Also lift later limits of titles and countries")
	p.Accessible()
	p.Click("Preview")
	p.Shows("changes 1", "sport")
	p.Click("Cancel")
	p.Fill("What", "Subscribers")
	p.Fill("Names", "ann")
	p.Click("Also lift later suspensions and earlier expiries") // the choice for packages has not ticked it
	p.Click("Preview")
	p.Click("Restore")
	p.Shows("1 changed")
	if s := ann(); s.Suspended || s.Expires.Year() != 2099 {
		t.Errorf("%+v", s)
	}
}
