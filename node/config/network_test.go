package config

import (
	"strings"
	"testing"
)

// weir check finds the edge that would send its pull key across the internet. It connects to nothing.
func TestPlainHTTPAcrossTheInternetNeedsTrust(t *testing.T) {
	const key, cluster = "origin_key_file: pull.key\n", "origins: [http://o1]\ncluster: {secret_file: pull.key, "
	f := func(text, refused string) {
		t.Helper()
		_, _, err := loadRoutes(t, text)
		switch {
		case refused == "" && err != nil:
			t.Errorf("%s: %v", text, err)
		case refused != "" && (err == nil || !strings.Contains(err.Error(), refused) || !strings.Contains(err.Error(), "fetch.trust_network")):
			t.Errorf("%s: %v, want a refusal of %s", text, err, refused)
		}
		if _, _, err := loadRoutes(t, text+"\nfetch: {trust_network: true}"); err != nil {
			t.Errorf("%s, with trust: %v", text, err)
		}
	}
	f(key+"origins: [http://10.0.0.1:8080, http://11.0.0.1:8080]", "origins: 11.0.0.1")
	f(key+`origins: ["http://[2a00::1]:8080"]`, "origins: 2a00::1")
	f("origin_headers: {Authorization: x}\norigins: [http://11.0.0.1]", "origins: 11.0.0.1")
	f("routes: [{name: a, origin_key_file: pull.key, origins: [http://11.0.0.1]}]", "routes[0].origins: 11.0.0.1")
	f("origins: [http://o1]\nadmin: {origins: [http://11.0.0.1:9180]}", "admin.origins: 11.0.0.1")
	f("origins: [http://o1]\nhooks: {authorize: 'http://11.0.0.1/may'}", "hooks.authorize: 11.0.0.1")
	f("origins: [http://o1]\nhooks: {events: 'http://11.0.0.1/log'}", "hooks.events: 11.0.0.1")
	f(cluster+"join: [11.0.0.2:7946]}", "cluster.join: 11.0.0.2")
	f(cluster+"advertise: 11.0.0.2:7946}", "cluster.advertise: 11.0.0.2")
	f(cluster+"advertise_peers: 11.0.0.2:8091}", "cluster.advertise_peers: 11.0.0.2")

	f(key+"origins: [https://11.0.0.1, http://100.64.0.1, http://192.168.0.1, http://127.0.0.1]", "")
	f("origins: [http://11.0.0.1]", "")
	f(cluster+"join: [11.0.0.2:7946], advertise_peers: 10.0.0.2:8091}", "")
}

func TestADatabaseOnTheInternetNeedsAnSSLMode(t *testing.T) {
	f := func(url string, refused bool) {
		t.Helper()
		got := openness(t, KindOrigin, onLoopback+"store: {dir: d}\ndatabase: "+url)
		if (got != "") != refused || refused && !strings.Contains(got, "sslmode=verify-full") {
			t.Errorf("%s: %q", url, got)
		}
	}
	f("postgres://weir@11.0.0.1/weir", true)
	f("postgres://weir@10.0.0.1,11.0.0.1/weir", true)
	f("postgres://weir@11.0.0.1/weir?sslmode=prefer", false)
	f("postgres://weir@10.0.0.1/weir", false)
}

func TestAnEncoderAcrossTheInternetNeedsTrust(t *testing.T) {
	const text = onLoopback + "encoder: {origins: [http://11.0.0.1:8081]"
	if got := openness(t, KindOrigin, text+"}"); !strings.Contains(got, "encoder.origins: 11.0.0.1") || !strings.Contains(got, "encoder.trust_network") {
		t.Errorf("it is refused by %q", got)
	}
	if got := openness(t, KindOrigin, text+", trust_network: true}"); got != "" {
		t.Error(got)
	}
}

// The package would restart a joined machine whose hook or database is then refused at each call.
func TestAJoinedMachineChecksTheAddressesOfItsOwnFile(t *testing.T) {
	edge, origin := DefaultEdge(), DefaultOrigin()
	edge.Hooks.Authorize = "http://11.0.0.1/may"
	origin.Database = "postgres://weir@11.0.0.1/weir"
	f := func(key string, check func(*source)) {
		t.Helper()
		for line, want := range map[int]bool{1: true, inheritedLayer: false} {
			s := newSource("")
			s.from = &inputs{member: &memberLayers{membership: atKey("listen", nodeOfJSON(":8080"))}}
			s.lines[key] = line
			check(s)
			if refused := s.err() != nil; refused != want {
				t.Errorf("%s in line %d: %v", key, line, s.err())
			}
		}
	}
	f("hooks.authorize", edge.checkNetwork)
	f("database", origin.checkNetwork)
}
