package secret

import (
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/api"
)

// All returns the table, which callers must not change.
var All = sync.OnceValue(func() []Secret { return append(replaceable(), others()...) })

const (
	origin, edge, encoder = api.OnOrigin, api.OnEdge, api.OnEncoder

	day    = 24 * time.Hour
	settle = 4 * time.Second
)

func replaceable() []Secret {
	both := []string{api.PartOrigin, api.PartEdge}
	all := []string{api.PartOrigin, api.PartEdge, api.PartEncoder}
	return []Secret{{
		Name: api.SecretLinks, Does: "It signs links and tokens. Edges have its public half.",
		Holders: origin, Exposes: "They can sign tokens for everything.",
		Keys: []string{"issue.key.file"}, Files: []string{"keys/links.pem"},
		Replacement: &Replacement{Grace: 30 * day, Ends: "all links and tokens",
			Missing: "use an edge whose issue.key is a key pair"},
	}, {
		Name: api.SecretSubscribers, Does: "Subscribers' links derive from it, and it seals secrets for edges.",
		Holders: origin | edge,
		Exposes: "They can work out the links of the subscribers that they have a copy of. With the pull key, they can read all subscribers, and what is sealed for edges, while port 8080 is open.",
		Keys:    []string{"subscribers.secret_file"}, Files: []string{"keys/subscribers.secret"},
		Replacement: &Replacement{Grace: 30 * day, Least: settle, Needs: both, Ends: "all subscribers' links",
			Missing: "use a node that has subscribers.secret_file"},
	}, {
		Name: api.SecretContent, Does: "The keys of encrypted titles derive from it.",
		Holders: origin, Exposes: "They can derive the keys of encrypted titles.",
		Keys: []string{"drm.secret_file"}, Files: []string{"origin/drm.secret*", "keys/content.secret"},
		Replacement: &Replacement{Grace: day, Least: settle, AtOrigin: true,
			Missing: "use an origin, which has one once it has encrypted a title"},
	}, {
		Name: api.SecretWatermarks, Does: "Viewers' watermarks derive from it. Edges have the half for codes, and encoders that for patterns.",
		Holders: origin | edge | encoder, Exposes: "They can remove or forge a mark of that key. A trace says when it rests on a former key.",
		Files: []string{"edge/rights.json*-watermark.key"}, Records: []string{"watermark"},
		Replacement: &Replacement{Fixed: true, AtOrigin: true, AtRemoval: true, After: api.SecretPull,
			Missing: "use an origin, which has one once it has marked a channel"},
	}, {
		Name: api.SecretPull, Does: "It admits edges and caches to origins.",
		Holders: origin | edge, Exposes: "They can fetch all media while port 8080 is open. The edges' key also opens content keys and the directory.",
		Keys: []string{"access.keys_file", "origin_key_file"}, Files: []string{"keys/pull.key"},
		Replacement: &Replacement{Grace: day, Least: settle, Needs: both, AtRemoval: true,
			Missing: "use an edge that has origin_key_file, or an origin with access.mode pull-key"},
	}, {
		Name: api.SecretCluster, Does: "It admits edges to their cluster.",
		Holders: origin | edge,
		Exposes: "They can join the cluster, and so open port 8091, fetch from its caches, purge, revoke, and learn the successors of their secrets.",
		Keys:    []string{"cluster.secret_file"}, Files: []string{"keys/cluster.key"},
		Replacement: &Replacement{Grace: 10 * time.Minute, Least: 2 * settle, Late: true, AtRemoval: true,
			Missing: "use an edge that has cluster.secret_file"},
	}, {
		Name: api.SecretPair, Does: "It admits the origins of a pair to each other.",
		Holders: origin, Exposes: "They can pose as the other origin while port 8082 is open.",
		Keys: []string{"peer.key_file"}, Files: []string{"keys/peer.key"},
		Replacement: &Replacement{Grace: 10 * time.Minute, Least: settle, Users: []string{api.PartOrigin}, AtOrigin: true,
			Missing: "use an origin that has peer.key_file"},
	}, {
		Name: api.SecretFleet, Does: "It admits the nodes of a fleet to each other.",
		Holders: origin | encoder, Exposes: "They can call the fleet's nodes while port 8083 is open. Change the database's password first, since the database has it.",
		Files: []string{"origin/*.fleet"},
		Replacement: &Replacement{Grace: 10 * time.Minute, Least: settle, Users: []string{api.PartOrigin, api.PartEncoder}, AtOrigin: true,
			Missing: "use an origin that has a database"},
	}, {
		Name: api.SecretService, Does: "It shows joined machines that an origin is theirs.",
		Holders: origin, Exposes: "They can pose as an origin to a machine whose traffic they intercept.",
		Files: []string{"keys/membership.json"},
		Replacement: &Replacement{Fixed: true, Users: all, AtOrigin: true,
			Missing: "use an origin of a service whose machines have joined"},
	}, {
		Name: api.SecretAdmin, Does: "It is a node's admin token. Origins share one, and each edge and encoder has its own.",
		Holders: origin | edge | encoder, Exposes: "They can change everything, if they reach port 9180.",
		Keys: []string{"admin.token_file", "admin.origin_token_file"}, Files: []string{"keys/admin.token", "*/*admin-tokens.json"},
		Replacement: &Replacement{Fixed: true, Shown: true, Least: settle, Late: true, Users: all, Ends: "all logins",
			Missing: "use a node that has admin.token_file"},
	}}
}

func others() []Secret {
	// The service's settings are records, and each node has a copy of those that it needs.
	settings := []string{"origin/settings.json", "edge/edge-settings.json"}
	// The first machine passes on its config, with the files that it names.
	shared := []string{"keys/shared", "keys/inherited*", "keys/membership.json"}
	return []Secret{{
		Name: "scripts' tokens", Does: "They admit scripts to the API, and sites to the making of tokens.",
		Holders: origin, Exposes: "They can do what the token may.",
		Keys: []string{"admin.tokens_file", "issue.clients_file"}, Files: shared,
		ByHand: "Change the file, and reload.",
	}, {
		Name: "operators' passwords", Does: "Their hashes admit operators to the page.",
		Holders: origin, Exposes: "They can guess weak passwords.",
		Records: []string{"operator"},
		ByHand:  "Give each operator [a new password](../logins.md).",
	}, {
		Name: "stream keys", Does: "They admit publishers. An encoder has only its own.",
		Holders: origin | encoder, Exposes: "They can push to the key's channels.",
		Keys:  []string{"ingest.keys_file", "ingest.srt.passphrase_file", "encoder.key_file"},
		Files: slices.Concat(shared, []string{"keys/encoder.key"}), Records: []string{"publisher"},
		ByHand: "Withdraw the key, and make another. `weir leave` withdraws that of an encoder.",
	}, {
		Name: "providers' logins", Does: "They are in the URLs of inputs, lists and EPG sources, and of what those name.",
		Holders: origin | encoder, Exposes: "They can use your account at that provider.",
		Keys:    []string{"channels.*.input", "catalog.guide"},
		Files:   slices.Concat(shared, []string{"origin/settings.json", "origin/*channels.json*", "origin/catalog"}),
		Records: []string{"channel", "source", "catalog", "setting"},
		ByHand:  "Get a new login from the provider.",
	}, {
		Name: "outputs' keys", Does: "They are in the URLs to which channels are pushed.",
		Holders: origin, Exposes: "They can push to that target in your name.",
		Keys: []string{"channels.*.outputs"}, Files: shared, Records: []string{"channel"},
		ByHand: "Get a new key from the target.",
	}, {
		Name: "CDNs' keys", Does: "One signs a CDN's URLs, and one admits its fetches. That CDN has them too.",
		Holders: origin | edge, Exposes: "They can fetch all segments, but no playlists or content keys.",
		Keys: []string{"cdn.providers.key", "cdn.providers.pull_key"}, Files: slices.Concat(shared, settings), Records: []string{"setting"},
		ByHand: "Follow [the CDN's recipe](cdn-recipes.md#replace-the-signing-key).",
	}, {
		Name: "alerts' recipients", Does: "Their URLs admit weir to a chat, a mail server or a monitor.",
		Holders: origin | edge, Exposes: "They can send messages there in your name.",
		Keys: []string{"alerts.to", "alerts.heartbeat"}, Files: slices.Concat(shared, settings), Records: []string{"setting"},
		ByHand: "Get a new URL or password, and change the setting.",
	}, {
		Name: "tokens' keys", Does: "They check the tokens of your back end. Of a key pair, edges get the public half.",
		Holders: origin | edge, Exposes: "With a key for HS256, they can sign tokens.",
		Keys:   []string{"tokens.keys.file", "tokens.keys_dir", "tokens.address_key_file", "routes.tokens.keys.file", "routes.tokens.keys_dir"},
		Files:  shared,
		ByHand: "[Change the key](../tokens.md#change-a-key).",
	}, {
		Name: "hooks' secret", Does: "It signs the calls to your back end.",
		Holders: origin | edge, Exposes: "They can pose as an edge to your back end.",
		Keys: []string{"hooks.secret_file"}, Files: shared,
		ByHand: "Change the file and your back end, and restart.",
	}, {
		Name: "certificates' keys", Does: "They are behind HTTPS and RTMPS. Any edge can request that of another edge's own host.",
		Holders: origin | edge, Exposes: "They can pose as your service, or as that edge, to viewers.",
		Keys:   []string{"tls.key_file", "tls.certificates.key_file", "tls.ticket_key_file", "tls.acme.dir", "tls.acme.eab_key_file", "admin.tls.key_file"},
		Files:  slices.Concat(shared, []string{"*/acme"}),
		ByHand: "[Get a new certificate, and revoke the former one](tls.md#when-a-key-has-leaked).",
	}, {
		Name: "other origins' credentials", Does: "They admit edges to the servers and buckets that they cache.",
		Holders: origin | edge, Exposes: "They can fetch from that server or bucket.",
		Keys: []string{"origin_headers", "origin_tls.key_file",
			"routes.origin_headers", "routes.origin_tls.key_file", "routes.origin_key_file", "routes.s3.credentials_file"},
		Files:  shared,
		ByHand: "Change them there and in the config, and reload.",
	}, {
		Name: "buckets' credentials", Does: "They admit origins to the buckets of videos and of snapshots.",
		Holders: origin, Exposes: "They can read and delete what is in the bucket.",
		Keys: []string{"store.s3.credentials_file", "backups.s3.credentials_file"}, Files: shared,
		ByHand: "Make new ones at the provider, and replace the file.",
	}, {
		Name: "database's password", Does: "It admits the nodes of a fleet to PostgreSQL.",
		Holders: origin | encoder, Exposes: "They can read and change all records.",
		Keys: []string{"database", "database_file"}, Files: []string{"keys/database.url", "keys/membership.json"}, Records: []string{"membership"},
		ByHand: "Change it in PostgreSQL, and run `weir store move --database`.",
	}, {
		Name: "DRM vendor's keys", Does: "They are the login to a key server, and the content keys that it has sent.",
		Holders: origin, Exposes: "They can decrypt the titles that have the vendor's keys.",
		Keys: []string{"drm.key_server.url", "drm.key_server.header_file"}, Files: shared, Records: []string{"drm-keys"}, Bulk: true,
		ByHand: "Get a new login from the vendor, and replace `content`.",
	}, {
		Name: "machine's key", Does: "It admits a joined machine to the others.",
		Holders: origin | edge | encoder, Exposes: "They can do nothing once the machine is removed.",
		Files:  []string{"keys/membership.json"},
		ByHand: "Run `weir leave`, and invite the machine again.",
	}, {
		Name: "invitations", Does: "They admit new machines.",
		Holders: origin, Exposes: "With the invitation itself they can join, and get the secrets of its role.",
		Records: []string{"membership"},
		ByHand:  "Withdraw the invitation, and make another.",
	}, {
		Name: "recovery key", Does: "It opens backups and the copies of snapshots. An origin has it only until you have stored it.",
		Holders: origin, Exposes: "They can read the backups and copies that they reach.",
		Files: []string{"origin/snapshots/recovery.key"}, Records: []string{"recovery"},
		ByHand: "[Store a new one](../snapshots.md#store-the-recovery-key).",
	}, {
		Name: "ledger of secrets", Does: "It says which secret has replaced which.",
		Holders: origin | edge | encoder, Exposes: "With a former secret, they can work out those that had replaced it by then.",
		Files:  []string{"*/*secrets.json", "*/secrets.key"},
		ByHand: "Replace those secrets again.",
	}, {
		Name: "customers' data", Does: "These are subscribers with their profiles and playbacks, links, blocks, and the history of viewers.",
		Holders: origin | edge, Exposes: "They can read who has watched what, and guess weak passwords.",
		Files: []string{"origin/profiles.db*", "origin/activity.db*", "origin/import.pending*",
			"edge/subscribers.gz", "edge/profile*", "edge/viewers", "edge/history-keys", "edge/revoked.json", "edge/*.jsonl"},
		Records: []string{"subscriber", "dead-link", "departure", "link", "change"}, Bulk: true,
		ByHand: "Give subscribers new passwords.",
	}, {
		Name: "snapshots", Does: "Each has all of an origin but its media and its viewers' history.",
		Holders: origin, Exposes: "They have all secrets of that time.",
		Files:  []string{"origin/snapshots"},
		ByHand: "Replace each of those.",
	}, {
		Name: "records", Does: "These files have all records, and so each secret that is in one.",
		Holders: origin | encoder, Exposes: "They have those secrets.",
		Files: []string{"origin/records.db*", "origin/*channels.json*"}, Records: []string{"conflict", "offer"}, Bulk: true,
		ByHand: "Replace each of those.",
	}}
}
