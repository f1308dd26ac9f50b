package health_test

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/node"
	"weir/node/config"
	"weir/node/internal/operations/health"
	"weir/token"
)

// suspect matches the names and labels of counters that may stand for a refusal or a loss.
var suspect = regexp.MustCompile(`refus|reject|_shed|lost|loss|drop|busy|full|limit|overload|crowded|panic|damaged`)

// excuses select the suspect counters that need no cause.
var excuses = []string{
	// The client is wrong, or has no permission.
	"weir_admin_refusals_total",
	"weir_node_joins_refused_total",
	"weir_node_callers_refused_total",
	"weir_hook_decisions_total result=refused",
	"weir_edge_refused_total reason=" + strings.Join(token.Reasons(), "|"),
	"weir_edge_refused_total reason=subscriber_unknown|subscriber_suspended|subscriber_expired",
	"weir_edge_refused_total reason=subscriber_package|subscriber_pass_ended|subscriber_streams|territory|age_limit",
	"weir_edge_refused_total reason=session_refused|method|loop|bad_directive|not_stored|unsteered",
	"weir_edge_refused_total reason=address_blocked|session_ended",
	"weir_edge_refused_total reason=bad_path|bad_host|no_route",
	"weir_edge_refused_total reason=cdn_pull",          // probes find a CDN's own wrong key, and the status names it
	"weir_edge_refused_total reason=segment_signature", // anybody can cause it
	"weir_origin_refusals_total reason=publish_key_missing|publish_key|publish_closed|publish_channel",
	"weir_origin_refusals_total reason=bad_path|empty|bad_type|bad_playlist|uri_outside|unsupported|no_init|other",
	"weir_origin_refusals_total reason=unknown_channel|channel_ended|channel_removed|channel_moved|outside_event",
	"weir_origin_deletes_total result=dropped",
	"weir_publish_refusals_total reason=handshake|key|unauthorized|passphrase|play|format",

	// The client's network is at fault.
	"weir_origin_refusals_total reason=upload_cut|upload_stalled",
	"weir_publish_srt_packets_total result=lost",

	// A cause has another counter of the same events.
	"weir_edge_requests_total outcome=refused",
	"weir_edge_shed_total",
	"weir_restart_streams_total result=refused",
	"weir_edge_refused_total reason=overload_playing|overload_live|overload_joining|overload_rewinding",
	"weir_edge_upstream_requests_total result=busy",
	"weir_player_requests_total kind=refused",
	"weir_origin_uploads_total result=refused",
	"weir_store_reads_total result=busy",
	"weir_films_read_errors_total reason=busy",

	// No viewer is refused.
	"weir_cache_rejected_total reason=policy|queue|size",
	"weir_cache_disk_reads_total outcome=busy",
	"weir_edge_refused_total reason=overload_prefetch|overload_extras",
	"weir_edge_peer_requests_total outcome=refused",
	"weir_edge_hedges_total result=lost",
	"weir_origin_lead_changes_total reason=peer_lost",
	"weir_edge_peers_shed_total",
	"weir_hook_events_lost_total",
	"weir_edge_activity_dropped_total",
	"weir_node_alert_messages_total result=dropped", // the target's failure is a warning
	"weir_edge_autoscaled_lost_total",               // the edge warns of it by itself
	"weir_edge_steered_total why=full",
	"weir_edge_redirects_total why=full",
	"weir_node_reloads_total result=refused",
	"weir_store_scrubbed_total result=busy",
	"weir_vod_jobs_total result=refused",
}

func serveConfig(t *testing.T) *config.Serve {
	t.Helper()
	flags := []config.Flag{{Name: "--state", Key: "state", Values: []string{t.TempDir()}}}
	flags = append(flags, config.Flag{Key: "edge.cache.disk.dir", Values: []string{t.TempDir()}})
	hooks := filepath.Join(t.TempDir(), "weir.yaml")
	if err := os.WriteFile(hooks, []byte("edge: {hooks: {authorize: 'http://127.0.0.1:9/'}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, port := range []string{"http", "rtmp", "srt", "ingest", "admin"} {
		flags = append(flags, config.Flag{Name: "--" + port, Key: "ports." + port, Values: []string{"127.0.0.1:0"}})
	}
	c, _, err := config.CheckServe(hooks, flags...)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// With a reason that the table lacks, weir status would say that all is well while viewers are refused.
func TestEveryRefusalAndLossIsClassified(t *testing.T) {
	reg := prometheus.NewRegistry()
	n, err := node.NewServe(node.Options[config.Serve]{Config: serveConfig(t), Registry: reg})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	found, err := health.Mismatches(reg, suspect, excuses)
	if err != nil || len(found) > 0 {
		t.Errorf("%v\n%s", err, strings.Join(found, "\n"))
	}
}

func TestRemediesNameKeysThatExist(t *testing.T) {
	known := map[string]bool{}
	var add func(section string, keys []config.Key)
	add = func(section string, keys []config.Key) {
		for _, k := range keys {
			known[section+k.Name] = true
			add(section+k.Name+".", k.Keys)
		}
	}
	add("origin.", config.Describe(reflect.TypeFor[config.Origin]()))
	add("edge.", config.Describe(reflect.TypeFor[config.Edge]()))
	add("origin.channels.defaults.", config.Describe(reflect.TypeFor[config.Channel]()))
	for _, key := range health.Keys() {
		if !known[key] {
			t.Errorf("weir serve has no key %s", key)
		}
	}
}
