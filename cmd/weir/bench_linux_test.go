package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"weir/bench/load/crowd"
	"weir/bench/tier"
)

// measured runs weir bench with args, and returns its report.
func measured[R any](t *testing.T, args string) (r R) {
	t.Helper()
	t.Setenv(asWeir, "1")
	code, out, errs := weir(t, "", strings.Fields("bench "+args+" --json")...)
	if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 {
		t.Fatalf("%s: exit code %d, %v:\n%s%s", args, code, err, out, errs)
	}
	nothingRuns(t)
	return r
}

// Viewers who idle over TLS keep their connections, and each is served again.
func TestIdleViewersOverTLSAreHeldAndServed(t *testing.T) {
	tier.Long(t)
	for protocol, more := range map[crowd.Protocol]string{crowd.HTTP2: "", crowd.TLS: " --one-token"} {
		r := measured[crowd.Report](t, "connections --count 40 --edges 2 --for 1s --protocol "+string(protocol)+more)
		if r.Protocol != protocol || r.Held != 40 || r.Alive != 40 || r.Servers != 2 || r.Origin != 2 {
			t.Errorf("%+v", r)
		}
	}
}

// Every player of a low-latency channel gets every part, also over the end of a segment.
func TestEveryPlayerGetsEveryPart(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	r := measured[crowd.PlayersReport](t, "players --count 10 --for 3s --part 200ms --yield")
	if r.Parts < 4 || r.Arrived.P50 <= 0 || r.Read.Max < r.Arrived.Max || r.Load.Servers <= 0 || r.Load.Clients <= 0 {
		t.Errorf("%+v", r)
	}
	tier.AtMost(t, "age of a part at its last player", r.Read.Max, 10*time.Second)
}

// Viewers who all come back at once resume their sessions at whichever edge on the port gets them, and
// those who watch are served meanwhile.
func TestAStormIsServedBesideThoseWhoWatch(t *testing.T) {
	tier.Long(t)
	for more, resumed := range map[string]int{"": 0, " --resume --edges 2": 30} {
		r := measured[crowd.StormReport](t, "storm --count 30 --watchers 5 --for 1s"+more)
		if r.Resumed != resumed || r.Served.Count != 30 || r.Before.Count < 5 || r.During.Count < 5 || r.Before.P50 <= 0 {
			t.Errorf("%q: %+v", more, r)
		}
	}
}

// The edges get what --set says, and the operator hears why they refuse it.
func TestEdgesOfAMeasurementTakeOtherKeys(t *testing.T) {
	t.Setenv(asWeir, "1")
	if code, _, errs := weir(t, "", "bench", "storm", "--count", "1", "--set", "tls.min_version=0.9"); code != 1 || !strings.Contains(errs, "min_version") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	nothingRuns(t)
}
