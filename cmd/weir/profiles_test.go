package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
	"weir/node/config"
)

// A profile of weir serve goes through a backup, into a database, and through a backup of that.
func TestProfilesOutlastRestoresAndAMove(t *testing.T) {
	tier.Long(t)
	file := filepath.Join(t.TempDir(), "weir.yaml")
	if err := os.WriteFile(file, []byte(`origin: {fleet: {listen: "127.0.0.1:0"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	pg, m := pgserver.Start(t), newMember(t).start("serve", "--config", file)
	var ann struct{ Link string }
	m.must(json.Unmarshal([]byte(m.do("subscribers", "add", "ann", "--json")), &ann))
	_, code, _ := strings.Cut(ann.Link, "/s/")
	profiles := "/s/" + code + viewerapi.Root + "profiles"
	m.serves(profiles, `"name":"ann"`)
	resp, err := http.Post("http://"+m.address("viewers")+profiles, "application/json", strings.NewReader(`{"name":"Tom"}`))
	m.must(err)
	m.must(resp.Body.Close())
	replaceMachine := func(meanwhile func()) {
		backup := t.TempDir()
		m.do("backup", backup)
		m.kill()
		meanwhile()
		m = newMember(t)
		m.do("restore", backup)
		m.start("serve", "--config", file).serves(profiles, "Tom")
	}

	replaceMachine(func() {})
	m.do("store", "move", "--database", pg.URL)
	m.until("no such file", func() string {
		return fmt.Sprint(os.Stat(filepath.Join(m.state, config.OriginDir, records.ProfilesFile)))
	})
	m.serves(profiles, "Tom")
	replaceMachine(func() { pg.Exec(pg.URL, "TRUNCATE weir_profiles") })

	m.do("settings", "set", "profiles.serve=false")
	m.serves(profiles, "profiles_off")
	m.serves(viewerapi.Root+"service", `"profiles":false`)
}
