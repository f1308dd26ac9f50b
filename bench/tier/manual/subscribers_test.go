package manual

import (
	"net"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/maxmind/mmdbwriter"
	"github.com/maxmind/mmdbwriter/mmdbtype"
)

// printedLogin returns the password and the link in the output of weir subscribers add.
func printedLogin(m *Machine, out string) (password, link string) {
	m.Helper()
	found := regexp.MustCompile(`(?m)^password +(\S+)\nlink +(\S+)`).FindStringSubmatch(out)
	if found == nil {
		m.Fatalf("no password and link in:\n%s", out)
	}
	return found[1], found[2]
}

func TestSellingSubscriptions(t *testing.T) {
	On(t, "docs/subscribers.md", func(m *Machine) {
		m.Serve(m.Studio())
		m.Channel("news")
		password, link := printedLogin(m, m.Run(m.Block("sh", "Add a subscriber")))
		m.Get(link+"/live/news/index.m3u8", "#EXTM3U")
		m.Contains(m.Sh("curl -fsS http://tv.example.com:8090/s/login -d username=ann -d password="+password), `"link"`)
		m.Run(m.Block("sh", "subscribers renew"))
		m.Contains(m.Run(m.Block("sh", "--idle")), "No subscribers")
		m.Contains(m.Run(Read(m, "docs/passes.md").Block(m, "sh", "--pass final")), "final until")
		m.Run(Read(m, "docs/billing.md").Block(m, "sh", "brand.renew_url"))
		m.Get("http://tv.example.com:8090/catalog/viewer/v1/service", "https://shop.example.com/renew?name={subscriber}")
		m.Contains(m.Run(Read(m, "docs/concurrent-streams.md").Block(m, "sh", "tokens.streams")), "refuse-newest")
		m.Save(Read(m, "docs/import-subscribers.md").Block(m, "text", "exp_date"), "customers.csv")
		m.Run(Read(m, "docs/import-subscribers.md").Block(m, "sh", "subscribers import"))
		m.Contains(m.Sh("weir subscribers export"), "bob,,basic,2030-01-31T23:59:59Z,1,")
		m.Contains(m.Run(Read(m, "docs/support.md").Block(m, "sh", "subscribers show")), "active", "refusals")
		m.Contains(m.Run(Read(m, "docs/sharing.md").Block(m, "sh", "subscribers shared")), "No account looks shared")
		m.Run(Read(m, "docs/support.md").Block(m, "sh", "activity.keep"))
		m.Contains(m.Sh("weir subscribers show ann"), "not kept")
	})
}

func TestABillingSystemsRequest(t *testing.T) {
	On(t, "docs/billing.md", func(m *Machine) {
		m.Start("weir serve")
		m.Contains(m.Run(m.Block("sh", "curl")), `"password"`)
		m.Contains(m.getAs("/var/lib/weir/keys/admin.token", "http://127.0.0.1:9180/api/v1/subscribers?external_id=1017"), `"ann"`)
	})
}

// placeInGermany writes a database of countries that has only the machine's network.
func placeInGermany(m *Machine, file string) {
	m.Helper()
	db, err := mmdbwriter.New(mmdbwriter.Options{DatabaseType: "Test", IncludeReservedNetworks: true})
	m.Must(err)
	_, network, err := net.ParseCIDR("10.0.0.0/24")
	m.Must(err)
	m.Must(db.Insert(network, mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String("DE")}}))
	var content strings.Builder
	_, err = db.WriteTo(&content)
	m.Must(err)
	m.Write(file, content.String())
}

func TestSetTheRightsOfTitles(t *testing.T) {
	On(t, "docs/geo-blocking.md", func(m *Machine) {
		node := m.Serve(m.Studio(), "public: true")
		m.Channel("news")
		m.Sh("weir packages add basic --all")
		said, _ := m.Try("weir rights set --channel news --countries DE")
		m.Contains(said, "set edge.tokens.countries_file")
		const inGermany, nowhere = "http://10.0.0.1:8090/live/news/index.m3u8", "http://127.0.0.1:8090/live/news/index.m3u8"
		m.answers(inGermany, 403, "territory")

		placeInGermany(m, "/etc/weir/countries.mmdb")
		m.Configure(m.Studio(), "public: true", m.Block("yaml", "countries_file"))
		m.Must(syscall.Kill(node.PID, syscall.SIGHUP))
		m.Run(Read(m, "docs/subscribers.md").Block(m, "sh", "--free"))
		m.Contains(m.Run(m.Block("sh", "weir rights list")), "AT,CH,DE", "trailer", "countries")
		m.Get(inGermany, "#EXTM3U")
		m.answers(nowhere, 403, "territory")
		m.Sh("weir rights reset --channel news")
		m.Get(nowhere, "#EXTM3U")
	})
}
