package takeover

import (
	"context"
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/storage/records"
	"weir/node/config"
)

// harmless are the keys with an address or a directory by which a copy takes nothing from production, and why.
var harmless = map[string]string{
	"only viewers' players go there": `public_url catalog.url steering.public steering.host steering.host_pattern routes.hosts player.hosts
		drm.key_server.widevine_url drm.key_server.playready_url drm.key_server.fairplay_url drm.key_server.fairplay_certificate_url
		brand.sign_up_url brand.renew_url admin.hosts origin_host routes.origin_host`,
	"it only reads, and takes no connection that is counted": `origins routes.origins routes.s3.bucket routes.s3.endpoint tokens.key_sets.url
		routes.tokens.key_sets.url tokens.keys_dir routes.tokens.keys_dir ingest.watch.dir encoder.source_hosts.host
		origin_tls.server_name routes.origin_tls.server_name`,
	"it goes with a key in the list": `store.s3.endpoint backups.s3.endpoint tls.acme.ca cdn.providers.host cluster.advertise
		cluster.advertise_peers fleet.advertise`,
	"it is the machine's own state":  `store.dir cluster.state_dir viewers.dir cache.disk.dir tls.acme.dir`,
	"no node with a store uses that": `encoder.origins admin.origins`,
}

// plainKinds are the kinds of values that are no address and no directory, unless the key's name says so.
var plainKinds = strings.Fields(`text file name prose listen viewers port brand cap cdnkey colour currency date email encoder fault hedge height
	image keyid ladder language path pathprefix price publickey pullkey rendition routepath weborigin`)

var placeName = regexp.MustCompile(`(dir|url|endpoint|bucket|hosts?|address|server)$`)

// placesOf returns the keys below a type of the config that may name an address or a directory.
func placesOf(t reflect.Type, key, kind string) (all []string) {
	switch t.Kind() {
	case reflect.String:
		if placeName.MatchString(key) || kind != "" && !slices.Contains(plainKinds, kind) {
			return []string{strings.TrimPrefix(key, ".")}
		}
	case reflect.Slice, reflect.Pointer, reflect.Map:
		return placesOf(t.Elem(), key, kind)
	case reflect.Struct:
		for f := range t.Fields() {
			switch name := f.Tag.Get("yaml"); name {
			case "", "-", "defaults":
			case ",embed":
				all = append(all, placesOf(f.Type, key, "")...)
			default:
				all = append(all, placesOf(f.Type, key+"."+strings.Replace(name, ",inline", "*", 1), f.Tag.Get("kind"))...)
			}
		}
	default:
	}
	return all
}

// A key that is added later must not be missing from what an operator confirms. If it names a directory, its part also has to
// ask package outside.
func TestEachKeyWithAnAddressIsListedOrHarmless(t *testing.T) {
	places := slices.Concat(placesOf(reflect.TypeFor[config.Origin](), "", ""), placesOf(reflect.TypeFor[config.Edge](), "", ""))
	var known []string
	for _, keys := range harmless {
		known = append(known, strings.Fields(keys)...)
	}
	for _, key := range known {
		if !slices.Contains(places, key) {
			t.Errorf("%s is no key with an address", key)
		}
	}
	for _, e := range effects() {
		known = append(known, e.keys...)
	}
	for _, key := range places {
		if !slices.Contains(known, key) {
			t.Errorf("%s may name something outside: add it to effects, or say here why it is harmless", key)
		}
	}
}

type stored struct {
	records    []string // a kind, a key and a value each
	membership string
	err        error
}

func (s stored) Records(context.Context, ...string) (all []records.Record, _ error) {
	for _, text := range s.records {
		words := strings.SplitN(text, " ", 3)
		all = append(all, records.Record{Kind: words[0], Key: words[1]})
		if len(words) == 3 {
			all[len(all)-1].Value = []byte(words[2])
		}
	}
	return all, s.err
}

func (s stored) StateFile(context.Context, string) ([]byte, error) {
	if s.membership == "" {
		return nil, nil
	}
	return []byte(s.membership), nil
}

func TestTheListHasNamesAndNoSecrets(t *testing.T) {
	got, err := List(t.Context(), []byte("origin: {channels: {filed: {outputs: [udp://a:1]}}, vod: {watch: ''}}\nedge: {hooks: {events: https://a/SECRET}}"), stored{
		membership: `{"layer": {"origin.peer.origins": ["a:1"]}}`,
		records: []string{`channel news.hd {"input": "https://a/SECRET", "outputs": ["rtmp://a/SECRET"]}`, `channel news.hd/on_air false`, `channel removed`,
			`channel studio {"input": ["publish", "slate"]}`, `setting alerts.to ["https://a/SECRET"]`, `setting cdn.providers []`,
			`source partner {"url": "https://a/SECRET"}`, `source partner/news {"url": "a"}`, `source sent {"file": "a.m3u"}`,
			`membership machine/1 {"name": "edge2", "state": "joined"}`, `membership machine/2 {"name": "gone", "state": "left"}`}})
	want := []string{"pushes to the outputs of channels: filed, news.hd",
		"connects to the inputs of channels, and so uses their providers' connections: news.hd", "fetches partners' lists: partner",
		"sends alerts: alerts.to", "exchanges all changes with the other origin of its pair: peer.origins",
		"takes its place among the joined machines: edge2", "calls your hooks: hooks.events"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v\n%s", err, strings.Join(got, "\n"))
	}
	damaged := errors.New("damaged")
	if got, err := List(t.Context(), []byte("backups: {dir: /a}"), stored{err: damaged}); !errors.Is(err, damaged) || len(got) != 1 {
		t.Errorf("with damaged records: %q, %v", got, err)
	}
}
