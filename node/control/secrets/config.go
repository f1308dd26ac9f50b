package secrets

import (
	"os"
	"path/filepath"
	"slices"

	"weir/edge/cluster/auth"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

// Held is a secret as a node's config has it, or another file that the config names.
type Held struct {
	Kind string // such as [api.SecretPull]; "": File is for something else
	Text string // "": the node has none
	File string // "": it is in none
	Key  string // of the config, as [config.NamedFile] has it
}

// keySets is the key of the config by which an edge fetches keys of links. No ledger applies to those.
const keySets = "tokens.key_sets"

// OfOrigin returns the secrets in an origin's config, and that of content keys with its file.
func OfOrigin(c *config.Origin, content, contentFile string) []Held {
	all := []Held{{api.SecretSubscribers, c.Subscribers.Secret, c.Subscribers.SecretFile, "subscribers.secret_file"}}
	for _, k := range c.Access.Keys {
		all = append(all, Held{api.SecretPull, k.Secret, c.Access.KeysFile, "access.keys_file"})
	}
	all = append(all, Held{api.SecretContent, content, contentFile, "drm.secret_file"})
	for _, key := range c.Peer.Keys {
		all = append(all, Held{api.SecretPair, key, c.Peer.KeyFile, "peer.key_file"})
	}
	all = append(all, Held{api.SecretAdmin, c.Admin.Token, c.Admin.TokenFile, "admin.token_file"})
	return withOthers(all, config.NamedFiles(c))
}

// OfEncoder returns the secrets in an encoder's config.
func OfEncoder(c *config.Origin) []Held {
	return withOthers([]Held{{api.SecretAdmin, c.Admin.Token, c.Admin.TokenFile, "admin.token_file"}}, config.NamedFiles(c))
}

// OfEdge returns the secrets in an edge's config, and the keys that it has fetched from key sets. Of each kind, the one that
// a command replaces comes first.
func OfEdge(c *config.Edge, fetched []token.Key) []Held {
	all := []Held{
		{api.SecretLinks, textOf(c.Issue.Key.Key), c.Issue.Key.File, "issue.key.file"},
		{api.SecretSubscribers, c.Subscribers.Secret, c.Subscribers.SecretFile, "subscribers.secret_file"},
		{api.SecretPull, c.OriginKey, c.OriginKeyFile, "origin_key_file"},
		{api.SecretCluster, c.Cluster.Secret, c.Cluster.SecretFile, "cluster.secret_file"},
		{api.SecretAdmin, c.Admin.Token, c.Admin.TokenFile, "admin.token_file"},
		{api.SecretAdmin, c.Admin.OriginToken, c.Admin.OriginTokenFile, "admin.origin_token_file"},
	}
	all = append(all, ofTokens("tokens", c.Tokens.Keys, c.Tokens.KeysDir, c.Tokens.DirKeys)...)
	for i := range c.Routes {
		r := &c.Routes[i]
		all = append(all, Held{api.SecretPull, r.OriginKey, r.OriginKeyFile, "routes.origin_key_file"})
		all = append(all, ofTokens("routes.tokens", r.Tokens.Keys, r.Tokens.KeysDir, r.Tokens.DirKeys)...)
	}
	for _, k := range fetched {
		all = append(all, Held{api.SecretLinks, textOf(k), "", keySets})
	}
	return withOthers(all, config.NamedFiles(c))
}

func ofTokens(section string, listed []config.TokenKey, dir string, inDir []token.Key) (all []Held) {
	for _, k := range listed {
		all = append(all, Held{api.SecretLinks, textOf(k.Key), k.File, section + ".keys.file"})
	}
	for _, k := range inDir {
		for _, file := range filesOf(dir, k.ID) {
			all = append(all, Held{api.SecretLinks, textOf(k), file, section + ".keys_dir"})
		}
	}
	return all
}

// filesOf returns the files in a directory of keys that have a half of the key with an ID, or else "".
func filesOf(dir, id string) (all []string) {
	entries, _ := os.ReadDir(dir) // a reload reports a directory that cannot be read
	for _, e := range entries {
		if !e.IsDir() && config.KeyID(e.Name()) == id {
			all = append(all, filepath.Join(dir, e.Name()))
		}
	}
	if all == nil {
		return []string{""}
	}
	return all
}

// withOthers adds the files of those keys that name no secret which can be replaced.
func withOthers(all []Held, named []config.NamedFile) []Held {
	for _, f := range named {
		if !slices.ContainsFunc(all, func(h Held) bool { return h.Key == f.Key && h.File == f.File }) {
			all = append(all, Held{File: f.File, Key: f.Key})
		}
	}
	return all
}

// Origin returns a config with the secrets that count now in the place of those that its files have.
func (l *Ledger) Origin(read *config.Origin) *config.Origin {
	if len(l.list()) == 0 {
		return read
	}
	c := *read
	l.Subscribers(&c.Subscribers)
	c.Admin.Token = l.inUse(api.SecretAdmin, c.Admin.Token)
	c.Peer.Keys = nil
	for _, key := range read.Peer.Keys {
		c.Peer.Keys = append(c.Peer.Keys, l.Counting(api.SecretPair, key)...)
	}
	c.Access.Keys = nil
	for _, k := range read.Access.Keys {
		for _, text := range l.Counting(api.SecretPull, k.Secret) {
			c.Access.Keys = append(c.Access.Keys, config.Secret{Name: k.Name, Secret: text})
		}
	}
	return &c
}

// Edge is [Ledger.Origin] for an edge.
func (l *Ledger) Edge(read *config.Edge) *config.Edge {
	if len(l.list()) == 0 {
		return read
	}
	c := *read
	l.Subscribers(&c.Subscribers.Subscribers)
	l.cluster(&c.Cluster)
	c.Admin.Token = l.inUse(api.SecretAdmin, c.Admin.Token)
	c.Admin.OriginToken = l.inUse(api.SecretAdmin, c.Admin.OriginToken)
	c.OriginKey = l.inUse(api.SecretPull, c.OriginKey)
	c.Issue.Key.Key = l.Key(c.Issue.Key.Key)
	c.Tokens.Keys, c.Tokens.DirKeys = l.keys(c.Tokens.Keys, c.Tokens.DirKeys)
	c.Routes = slices.Clone(c.Routes)
	for i := range c.Routes {
		r := &c.Routes[i]
		r.OriginKey = l.inUse(api.SecretPull, r.OriginKey)
		r.Tokens.Keys, r.Tokens.DirKeys = l.keys(r.Tokens.Keys, r.Tokens.DirKeys)
	}
	return &c
}

// Subscribers puts the secrets that count now in the place of the one that c has.
func (l *Ledger) Subscribers(c *config.Subscribers) {
	if c.Secret != "" {
		all := l.Counting(api.SecretSubscribers, c.Secret)
		c.Secret, c.Accept = all[0], all[1:]
	}
}

func (l *Ledger) cluster(c *config.Cluster) {
	if c.Secret == "" {
		return
	}
	var all []string
	for _, line := range append([]string{c.Secret}, c.Accept...) {
		for _, text := range l.Counting(api.SecretCluster, line) {
			if !slices.Contains(all, text) && len(all) < auth.MaxKeys {
				all = append(all, text)
			}
		}
	}
	c.Secret, c.Accept = all[0], all[1:]
}

func (l *Ledger) keys(listed []config.TokenKey, inDir []token.Key) ([]config.TokenKey, []token.Key) {
	listed, inDir = slices.Clone(listed), slices.Clone(inDir)
	for i := range listed {
		listed[i].Key = l.Key(listed[i].Key)
	}
	for i := range inDir {
		inDir[i] = l.Key(inDir[i])
	}
	return listed, inDir
}

// Key returns the key that is in use in the place of one, beside the others that count. It keeps the ID, so that no config
// and no program that signs tokens has to change.
func (l *Ledger) Key(read token.Key) token.Key {
	all := l.CountingKeys(read)
	return all[0].Beside(all[1:]...)
}

// CountingKeys returns the keys that count in the place of one, the one in use first. There is at least one.
func (l *Ledger) CountingKeys(read token.Key) (all []token.Key) {
	text := textOf(read)
	if text == "" {
		return []token.Key{read}
	}
	for _, text := range l.Counting(api.SecretLinks, text) {
		if k, err := token.ParseKey(read.ID, read.Alg, []byte(text)); err == nil { // a successor has the same algorithm
			k.Issuer, k.Paths = read.Issuer, read.Paths
			all = append(all, k)
		}
	}
	if len(all) == 0 {
		return []token.Key{read}
	}
	return all
}
