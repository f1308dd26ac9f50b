package e2e

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// An operator runs subscribers by commands, and moves them to a new machine by a backup. No password or link is left
// anywhere.
func TestSubscribersByCommandsAndThroughABackup(t *testing.T) {
	story(t, tier.Origin)
	const readOnly = "reader-token-0123456789"
	keys := filepath.Join(t.TempDir(), "admin.keys")
	if err := os.WriteFile(keys, []byte("grafana "+readOnly+" read-only\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := served.Start(t, served.Options{Weir: weirBinary, Config: "edge: {admin: {tokens_file: " + keys + "}}"})
	run := func(stdin, line string, want ...string) string {
		t.Helper()
		cmd := n.Command(strings.Fields(line)...)
		cmd.Stdin = strings.NewReader(stdin)
		out, err := cmd.CombinedOutput()
		text := strings.Join(strings.Fields(string(out)), " ")
		if err != nil {
			text += " FAILS"
		}
		for _, w := range want {
			if !regexp.MustCompile(w).MatchString(text) || err != nil && !strings.Contains(w, "FAILS") {
				t.Fatalf("weir %s: %s\nlacks %s", line, text, w)
			}
		}
		return text
	}
	added := regexp.MustCompile(`password ([a-z]{10}) link (\S+/s/([a-z]{14})) `).FindStringSubmatch(
		run("", "subscribers add ann --expires 30d --streams 2 --max-bitrate 3M", `link http://`, `packages all streams 2 max bit rate 3 Mbit/s`))
	run("", "subscribers add Ann", `already.* FAILS`)
	run("", "packages add basic --channels news,sport --group Kids", `does not have these channels now`, `channels news, sport groups Kids`)
	run("", "packages drop basic --channels sport", `channels news groups Kids`)
	run("hunter2\r\n", "subscribers add bob --password-stdin --packages basic", `packages basic streams no limit`)
	run("", "packages remove basic", `still has subscribers.* FAILS`)
	run("", "subscribers set bob --packages=", `no package`, `packages - `)
	run("", "subscribers renew ann 30d", `\(in (59d 23h|60d 0h)\)`)
	run("", "subscribers suspend bob", `state suspended`)
	run("", "subscribers suspend bbo", `no subscriber has this name.* FAILS`)
	run("name;password;expires\ncy;hunter2;hunter2\n", "subscribers import -", `line 2: expires: it is not a date.* FAILS`)
	run("name;password;expires\ncy;hunter2;1/2/2030\ndan;;\n", "subscribers import - --date-order dmy", `2 added`, `dan,[a-z]{10},http://[^/]+/s/`)
	run("", "subscribers list --state active --limit 2", `ann active .* cy active 2030-02-01 `, `These are 2 of 3`)
	export, err := n.Command("subscribers", "export").Output()
	run(string(export), "subscribers import -", `0 added, 0 changed, 4 unchanged`)
	if err != nil {
		t.Fatal(err)
	}

	left := n.Log() + string(export)
	for _, path := range []string{api.ChangesPath, api.SubscribersPath, api.SubscribersPath + "/ann", "/metrics", "/debug/config", "/-/ready"} {
		r := send(t, "GET", n.Admin+path, nil, "Authorization", "Bearer "+readOnly)
		if r.status != http.StatusOK {
			t.Fatal(path, r.status, r.body)
		}
		left += r.body
		open := path == "/metrics" || path == "/-/ready"
		if r := send(t, "GET", n.Admin+path, nil); (r.status == http.StatusOK) != open {
			t.Errorf("%s without a token: %d", path, r.status)
		}
	}
	backup, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "state")
	run("", "backup "+backup, `is backed up`)
	n.Stop()
	if err := filepath.WalkDir(n.State, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var text []byte
			text, err = os.ReadFile(name)
			left += string(text)
		}
		return err
	}); err != nil || !strings.Contains(left, "Import subscribers") {
		t.Fatal("the changes are missing", err)
	}
	for _, secret := range []string{"hunter2", added[1], added[3]} {
		if i := strings.Index(left, secret); i >= 0 {
			t.Errorf("%q has %s", left[max(0, i-100):i+len(secret)], secret)
		}
	}

	run("", "restore "+backup+" --state "+restored, `is restored`)
	n = served.Start(t, served.Options{Weir: weirBinary, State: restored})
	run("", "subscribers show ann", `/s/`+added[3])
	run("", "subscribers password ann", `password [a-z]{10} link`)
	run("", "subscribers remove ann", `is removed`)
}

// An operator makes a package and a subscriber in the page, renews and suspends them, and imports and exports a file.
func TestSubscribersInChromium(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary, Config: `origin: {encoder: {hardware: 'off'}, channels: {
		news: {input: ['rtsp://127.0.0.1:9/1'], on_demand: true, dvr: 0s, title: News 24, tags: [World]}}}`})
	get := func(name string) api.Subscriber {
		s, err := n.API.Subscriber(t.Context(), http.MethodGet, name, nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Click("Subscribers")
	p.Shows("There are no subscribers")
	p.Screenshots("empty")
	p.Click("Packages")
	p.Click("Add a package")
	p.Fill("Name", "Basic")
	p.Click("News 24")
	p.Click("World")
	p.Screenshots("package")
	p.Accessible()
	p.Click("Add package")
	p.Shows("1 group, 1 channel")
	p.Screenshots("packages")

	p.Go(n.Admin + "/#/subscribers")
	p.Click("Add a subscriber")
	p.Fill("Name", "Zoë +1")
	p.Click("basic")
	p.Fill("Highest quality", "720p")
	p.Screenshots("add")
	p.Accessible()
	p.Click("Add subscriber")
	password, link := p.Value("Password"), p.Value("Link")
	p.Screenshots("added")
	s := get("zoë +1")
	if same, err := n.API.Subscriber(t.Context(), http.MethodPatch, s.Name, api.SubscriberRequest{Password: &password}); err != nil || same.Version != s.Version ||
		link != n.Viewers+s.Link || s.MaxHeight != 720 || s.Streams != 1 || strings.Join(s.Packages, "") != "basic" {
		t.Errorf("%s: %+v, %v", link, s, err)
	}
	p.Click("Done")
	p.Click("Renew…")
	p.Fill("Add", "12 months")
	p.Screenshots("renew")
	p.ClickIn("Last day", "Renew")
	p.ShowsIn(".facts", strconv.Itoa(s.Expires.Local().Year()+1))
	p.Click("Edit")
	p.Fill("Concurrent streams", "3")
	p.Click("Save")
	p.Shows("is saved")
	p.Click("Suspend…")
	p.ClickIn("Their streams end", "Suspend")
	p.Shows("Resume")
	p.Screenshots("subscriber")
	p.Accessible()
	if now := get(s.Name); (now.Expires.Sub(s.Expires)-365*24*time.Hour).Abs() > 25*time.Hour || !now.Suspended || now.Streams != 3 || now.Link != s.Link {
		t.Errorf("%+v", now)
	}
	p.Click("New link…")
	p.Click("Replace link")
	p.Click("Done")
	if get(s.Name).Link == s.Link {
		t.Error("the link is the same")
	}
	p.Click("New password…")
	p.Click("Generate password")
	if p.Value("Password") == password {
		t.Error("the password is the same")
	}

	file := filepath.Join(t.TempDir(), "customers.csv")
	if err := os.WriteFile(file, []byte("Username;Expires;Package;Note;City\nJos\xe9;01/02/2020;basic;;\nbob;;;"+pageMarkup+";\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	p.Go(n.Admin + "/#/subscribers")
	p.Holds(`(URL.createObjectURL = blob => (blob.text().then(text => window.saved = text), ''), HTMLAnchorElement.prototype.click = () => {}, true)`)
	p.Click("Import…")
	p.Choose("CSV file", file)
	p.Click("Check the file")
	p.Shows("line 2: Expires: 01/02/2020 is ambiguous")
	p.Screenshots("refused")
	p.Fill("Order of dates", "Day first (dmy)")
	p.Click("Check the file")
	p.Shows("2 added", "not read: City")
	p.Screenshots("checked")
	p.ClickIn("CSV file", "Import")
	p.Click("Download passwords")
	p.Holds(`window.saved?.includes(` + strconv.Quote(get("josé").Link) + `)`)
	p.Click("Done")
	p.Click("Export")
	p.Holds(`saved.includes('José,,basic,2020-02-0')`)
	p.Shows("José")
	p.Screenshots("list")
	p.Accessible()
	p.Fill("State", "Expired")
	p.Hides("Zoë")
	p.Fill("State", "No playback for 30 days")
	p.Shows("nobody counts as idle", "No subscribers match")
	p.Screenshots("idle")
	p.Go(n.Admin + "/#/subscribers?q=img")
	p.Hides("José")
	p.Click("bob")
	p.Shows(pageMarkup, "They have no package")
	p.Click("Delete…")
	p.Click("Delete subscriber")
	p.Shows("bob is deleted")
}
