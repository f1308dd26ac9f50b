package reports

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"weir/node/config"
	"weir/token"
)

// A Trait is what a node has of one config key: values of a setting, or fingerprints of secrets. Nodes agree if each that
// accepts any value accepts all that are in use. So a secret and its successor agree while both count.
type Trait struct {
	Uses    []string `json:"uses,omitempty"`
	Accepts []string `json:"accepts,omitempty"`
}

// Traits are those of a node, by key. A node is not compared in a key that it leaves out.
// So a release that writes a value differently has to give it another key.
type Traits map[string]Trait

// A rule is a key that must agree.
type rule struct {
	key, effect string
	remedy      string // for a secret; "": the values are shown
}

// rules returns them, the gravest first.
func rules() []rule {
	const (
		tokens  = "some edges refuse tokens that others accept"
		streams = "the limit of concurrent streams depends on the edge"
		pushes  = "some origins refuse publishers that others accept"
		moves   = "a channel changes when it moves"
		orKeys  = " (weir serve has it in its directory keys)"
	)
	return []rule{
		{"tokens", "some edges let all watch", ""},
		{"tokens.keys", "some edges refuse viewers' links", "give all edges the same keys (weir serve has links.pem in its directory keys)"},
		{"subscribers", "some nodes know no subscribers (subscribers.secret_file)", ""},
		{"subscribers.secret_file", "some nodes refuse subscribers", "copy the first machine's file" + orKeys},
		{"access.keys_file", "some origins refuse edges", "give all origins the pull key that edges have in origin_key_file" + orKeys},
		{"drm.secret_file", "some origins could not serve encrypted titles", "give all origins the same file"},
		{"access.mode", "some origins serve clients that others refuse", ""},
		{"xtream.serve", "IPTV apps cannot log in on some edges", ""},
		{"xtream.time_zone", "catch-up in IPTV apps starts at wrong times", ""},
		{"profiles.serve", "subscribers have no profiles on some edges", ""},
		{"profiles.history", "only some edges store what subscribers watch", ""},
		{"player.serve", "links to the player fail on some edges", ""},
		{"tokens.issuers", tokens, ""},
		{"tokens.audience", tokens, ""},
		{"tokens.countries_file", "some edges cannot tell a viewer's country", ""},
		{"tokens.streams", streams, ""},
		{"tokens.streams_per", streams, ""},
		{"hooks.authorize", "some edges admit viewers without your back end", ""},
		{"drm.public", "some edges refuse the keys of encrypted titles", ""},
		{"cors.origins", "some web pages cannot play from all edges", ""},
		{"cache.slice", "edges cannot share the slices of large files", ""},
		{"ingest.keys_file", pushes, "give all origins the same file"},
		{"ingest.require_key", pushes, ""},
		{"ingest.create", pushes, ""},
		{"store.s3", "some origins lack videos and the archive", ""},
		{"channels.defaults.dvr", moves, ""},
		{"channels.defaults.archive", moves, ""},
		{"channels.defaults.window", moves, ""},
		{"channels.defaults.target_duration", moves, ""},
		{"channels.defaults.low_latency", moves, ""},
		{"channels.defaults.ladder", moves, ""},
		{"channels.defaults.codec", moves, ""},
	}
}

// maxKeys bounds the work for fingerprints, and the size of a report. A longer list of keys is not compared.
const maxKeys = 100

func (t Traits) add(key string, uses, accepts []string) {
	t[key] = Trait{distinct(slices.Concat(t[key].Uses, uses)), distinct(slices.Concat(t[key].Accepts, accepts))}
}

// set adds a setting that must be the same wherever it is set.
func (t Traits) set(key string, value any) { t.setIf(true, key, value) }

// setIf adds a setting that other nodes must share only if it is needed here.
func (t Traits) setIf(needed bool, key string, value any) {
	const longest = 80
	text := cmp.Or(fmt.Sprint(value), "not set")
	if len(text) > longest {
		text = fmt.Sprintf("%.60s... (%.4x)", text, sha256.Sum256([]byte(text)))
	}
	t.add(key, nil, []string{text})
	if needed {
		t.add(key, []string{text}, nil)
	}
}

// secret adds a secret that is in use, and then those that count beside it.
func (t Traits) secret(f *Fingerprints, key string, counting ...string) {
	if len(counting) > 0 && counting[0] != "" {
		all := f.of(key, counting...)
		t.add(key, all[:1], all)
	}
}

func onOff(on bool) string { return map[bool]string{true: "on", false: "off"}[on] }

// An Edge is what the traits of an edge follow from.
type Edge struct {
	Config *config.Edge // in force
	// Counting returns the keys that count in the place of one, the one in use first.
	Counting       func(token.Key) []token.Key
	Fetched        []token.Key // from key sets
	HasSubscribers bool
	HasEncrypted   bool // titles, as far as the node knows
	Pulls          bool // from an origin in another process
}

// AddEdge adds the traits of an edge.
func (t Traits) AddEdge(f *Fingerprints, e Edge) {
	c := e.Config
	closed := c.Tokens.On() || c.Subscribers.Required()
	t.set("tokens", onOff(closed))
	t.setIf(e.HasSubscribers, "subscribers", onOff(c.Subscribers.On()))
	t.secret(f, "subscribers.secret_file", c.Subscribers.Secrets()...)
	if e.Pulls && c.OriginKey != "" {
		t.add("access.keys_file", f.of("access.keys_file", c.OriginKey), nil)
	}
	if c.Subscribers.On() {
		t.setIf(e.HasSubscribers, "xtream.serve", c.Xtream.Serve)
	}
	if c.Subscribers.On() {
		t.set("profiles.serve", c.Profiles.Serve)
		t.set("profiles.history", c.Profiles.History)
	}
	if c.Xtream.Serve {
		t.set("xtream.time_zone", c.Xtream.Zone())
	}
	if closed {
		t.addTokenKeys(f, e)
		t.set("tokens.streams", c.Tokens.Streams)
	} else {
		t.setIf(e.HasEncrypted && c.DRM.Public, "drm.public", c.DRM.Public)
	}
	if c.Tokens.On() {
		t.set("tokens.issuers", strings.Join(distinct(c.Tokens.Issuers), " "))
		t.set("tokens.audience", c.Tokens.Audience)
		t.set("tokens.streams_per", c.Tokens.StreamsPer)
	}
	if c.Cluster.On() {
		t.set("cache.slice", c.Cache.Slice)
	}
	t.set("tokens.countries_file", onOff(c.Tokens.CountriesFile != ""))
	t.set("hooks.authorize", onOff(c.Hooks.Authorize != ""))
	t.set("player.serve", c.Player.Serve)
	t.set("cors.origins", strings.Join(distinct(c.CORS.Origins), " "))
}

// addTokenKeys has all edges accept the keys in this one's config. Those of key sets change on each edge at its own time.
func (t Traits) addTokenKeys(f *Fingerprints, e Edge) {
	keys := slices.Clone(e.Config.Tokens.DirKeys)
	for _, k := range e.Config.Tokens.Keys {
		keys = append(keys, k.Key)
	}
	if len(keys)+len(e.Fetched) > maxKeys {
		return
	}
	var uses []string
	accepts := []string{"none"} // an edge without keys refuses all tokens
	for _, k := range keys {
		uses = append(uses, f.ofKey(k))
		for _, counting := range e.Counting(k) {
			accepts = append(accepts, f.ofKey(counting))
		}
	}
	for _, k := range e.Fetched {
		accepts = append(accepts, f.ofKey(k))
	}
	t.add("tokens.keys", uses, accepts)
}

// ofKey returns the fingerprint of a key of tokens, with its ID. Both halves of a pair have the same.
func (f *Fingerprints) ofKey(k token.Key) string {
	if _, public := k.PEM(); public != nil {
		return fmt.Sprintf("%.4x", sha256.Sum256(append(public, k.ID...)))
	}
	// A key does not show its secret, so an expired token stands in for it.
	k.Issuer = ""
	signed, _ := token.Sign(k, token.Claims{Paths: []string{"/"}, Expires: time.Unix(1, 0)}) // every secret signs that
	return f.of("tokens.keys", signed)[0]
}

// AddOrigin adds the traits of an origin. content is its secret of content keys, unless the records say which is the right one.
func (t Traits) AddOrigin(f *Fingerprints, c *config.Origin, content string) {
	t.setIf(false, "subscribers", onOff(c.Subscribers.On()))
	t.secret(f, "subscribers.secret_file", c.Subscribers.Secrets()...)
	if c.Access.Mode == config.AccessPullKey && len(c.Access.Keys) <= maxKeys {
		for _, k := range c.Access.Keys {
			t.add("access.keys_file", nil, f.of("access.keys_file", k.Secret))
		}
	}
	if !c.Peer.On() && !c.InFleet() {
		return
	}
	t.secret(f, "drm.secret_file", content)
	t.set("access.mode", c.Access.Mode)
	t.set("ingest.require_key", c.Ingest.Keyed())
	t.set("ingest.create", c.Ingest.Create)
	t.set("store.s3", path.Join(c.Store.S3.Bucket, c.Store.S3.Prefix))
	t.addPublishers(f, c)
	if d := &c.Channels.Defaults; c.InFleet() { // a pair compares the settings of each channel
		t.set("channels.defaults.dvr", d.DVR)
		t.set("channels.defaults.archive", d.Archive)
		t.set("channels.defaults.window", d.Window)
		t.set("channels.defaults.target_duration", d.TargetDuration)
		t.set("channels.defaults.low_latency", d.LowLatency)
		t.AddEncoder(c)
	}
}

// addPublishers adds one fingerprint for all stream keys of the file, which may be thousands.
func (t Traits) addPublishers(f *Fingerprints, c *config.Origin) {
	var keys []string
	for _, p := range c.Ingest.Publishers {
		keys = append(keys, p.Secret)
	}
	t.secret(f, "ingest.keys_file", strings.Join(distinct(keys), "\n"))
	if c.Ingest.Keyed() {
		t.add("ingest.keys_file", nil, []string{"none"})
	}
}

// AddEncoder adds the traits of a node that may encode for a fleet.
func (t Traits) AddEncoder(c *config.Origin) {
	if c.InFleet() && c.Fleet.Encode {
		t.set("channels.defaults.ladder", strings.Join(c.Channels.Defaults.Ladder, " "))
		t.set("channels.defaults.codec", c.Channels.Defaults.Codec)
	}
}
