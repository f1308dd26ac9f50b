package config

import (
	"strings"
	"testing"
)

func TestCheckSaysWhereOnDemandCannotWork(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, bad, warn := loadPair(t, text); !strings.Contains(bad+warn, want) || want == "" && strings.Contains(bad+warn, "channels.c") {
			t.Errorf("%s\ngot %q, want %q", text, bad+warn, want)
		}
	}
	const channel = "channels: {c: {on_demand: true, input: "
	f(channel+"http://iptv.example/1.ts, linger: 1m}}", "")
	f(channel+"[publish, slate]}}\ningest: {rtmp: '127.0.0.1:0'}", "on_demand: does nothing: weir cannot open an input that connects to it")
	f(channel+"test, dvr: 1h}}\nstore: {dir: .}", "on_demand: does nothing: dvr and archive keep the channel open")
	f(channel+"test}}\nencoder: {origins: ['http://origin1:8081']}", "on_demand: does nothing: weir encode does not see the viewers")
	f("channels: {c: {input: test, linger: 1m}}", "linger: does nothing without on_demand")
	f("encoder: {source_hosts: [{host: iptv.example}]}", "needs host and connections")
	f("encoder: {source_hosts: [{host: iptv.example, connections: 1}, {host: IPTV.example, connections: 2}]}", "is given twice")
}
