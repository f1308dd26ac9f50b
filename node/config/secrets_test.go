package config

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// harmlessKeys look as if they might have a secret, and have none.
const harmlessKeys = `
	admin.origin_ca_file admin.tls.cert_file admin.tls.certificates.cert_file backups.dir backups.s3.ca_file cache.disk.dir cluster.state_dir
	drm.key_server.ca_file encoder.channels_file ingest.watch.dir origin_tls.ca_file origin_tls.cert_file routes.origin_tls.ca_file
	routes.origin_tls.cert_file store.dir store.s3.ca_file tls.acme.ca_file tls.cert_file tls.certificates.cert_file tls.client_ca_file
	tokens.countries_file tokens.key_sets.copy routes.tokens.key_sets.copy tokens.revoked_file viewers.dir vod.library vod.watch
	drm.replaces_secret tokens.keys.public_key routes.tokens.keys.public_key`

// harmlessKinds are those whose checks leave no room for a secret, or whose values are for viewers.
const harmlessKinds = `brand cap cdnhost colour currency date directory dnsname edgehost email encoder fault hedge height host hostpattern
	hostport image keyid ladder language listen name originhost path pathprefix peer port prefix price prose public publickey rendition
	routehost routepath seed shop site text url viewers weborigin`

// eachKey calls f with each key that has a text or header fields, as the table of secrets spells it.
func eachKey(keys []Key, section string, f func(name string, k Key)) {
	for _, k := range keys {
		name := strings.Replace(join(section, k.Name), "channels.defaults", "channels.*", 1)
		if k.Type == "string" && k.Enum == nil || k.Type == "headers" {
			f(name, k)
		}
		eachKey(k.Keys, name, f)
	}
}

// A key that the table lacks is shown by weir check, and goes to every machine that needs its section.
func TestEachKeyThatMayHaveASecretIsInTheTable(t *testing.T) {
	suspicious, exists := regexp.MustCompile(`(key|secret|token|password|passphrase|credentials)$`), map[string]bool{}
	for _, root := range []reflect.Type{reflect.TypeFor[Origin](), reflect.TypeFor[Edge]()} {
		eachKey(Describe(root), "", func(name string, k Key) {
			exists[name] = true
			isPlain := slices.Contains(strings.Fields(harmlessKinds), k.Kind) && !suspicious.MatchString(name)
			if isListed := secret.InKey(name) != nil; !isListed && !isPlain && !slices.Contains(strings.Fields(harmlessKeys), name) {
				t.Errorf("%s (kind %q) needs a row in the table of package secret, or a place among the harmless keys", name, k.Kind)
			}
		})
	}
	for _, s := range secret.All() {
		for _, key := range s.Keys {
			if !exists[key] {
				t.Errorf("%s is in %s, which is no key", s.Name, key)
			}
		}
	}
}

func TestAMachineTakesOverNoKeyWithASecretOfAnotherRole(t *testing.T) {
	if !Needs(api.PartEncoder, "origin.channels.defaults.input") || Needs(api.PartEncoder, "origin.channels.defaults.outputs") {
		t.Error("an encoder should get the inputs, and not the outputs")
	}
}

// Only these settings of edges are sealed, so an edge of 1.2 would not find another.
func TestTheSecretSettingsOfEdges(t *testing.T) {
	if got := SecretSettings(api.OnEdge); !slices.Equal(got, []string{AlertsKey, HeartbeatKey, CDNsKey}) {
		t.Errorf("they are %q", got)
	}
}
