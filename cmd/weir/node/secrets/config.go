package secrets

import (
	"slices"

	"weir/cmd/weir/config"
	"weir/edge/cluster/auth"
	"weir/internal/api"
	"weir/token"
)

// Held is a secret as a node's config has it.
type Held struct {
	Kind string // such as [api.SecretPull]
	Text string // "": the node has none
	File string // "": it is in none
}

// OfOrigin returns the secrets in an origin's config. The secret of content keys is not among them.
func OfOrigin(c *config.Origin) []Held {
	all := []Held{{api.SecretSubscribers, c.Subscribers.Secret, c.Subscribers.SecretFile}}
	for _, k := range c.Access.Keys {
		all = append(all, Held{api.SecretPull, k.Secret, c.Access.KeysFile})
	}
	return all
}

// OfEdge returns the secrets in an edge's config. Of each kind, the one that a command replaces comes first.
func OfEdge(c *config.Edge) []Held {
	all := []Held{
		{api.SecretLinks, textOf(c.Issue.Key.Key), c.Issue.Key.File},
		{api.SecretSubscribers, c.Subscribers.Secret, c.Subscribers.SecretFile},
		{api.SecretPull, c.OriginKey, c.OriginKeyFile},
		{api.SecretCluster, c.Cluster.Secret, c.Cluster.SecretFile},
	}
	addKeys := func(keys []config.TokenKey, inDir []token.Key) {
		for _, k := range keys {
			all = append(all, Held{api.SecretLinks, textOf(k.Key), k.File})
		}
		for _, k := range inDir {
			all = append(all, Held{api.SecretLinks, textOf(k), ""})
		}
	}
	addKeys(c.Tokens.Keys, c.Tokens.DirKeys)
	for i := range c.Routes {
		r := &c.Routes[i]
		all = append(all, Held{api.SecretPull, r.OriginKey, r.OriginKeyFile})
		addKeys(r.Tokens.Keys, r.Tokens.DirKeys)
	}
	return all
}

// Origin returns a config with the secrets that count now in the place of those that its files have.
func (l *Ledger) Origin(read *config.Origin) *config.Origin {
	if len(l.list()) == 0 {
		return read
	}
	c := *read
	l.subscribers(&c.Subscribers)
	c.Access.Keys = nil
	for _, k := range read.Access.Keys {
		for _, text := range l.counting(api.SecretPull, k.Secret) {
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
	l.subscribers(&c.Subscribers.Subscribers)
	l.cluster(&c.Cluster)
	c.OriginKey = l.inUse(api.SecretPull, c.OriginKey)
	c.Issue.Key.Key = l.key(c.Issue.Key.Key)
	c.Tokens.Keys, c.Tokens.DirKeys = l.keys(c.Tokens.Keys, c.Tokens.DirKeys)
	c.Routes = slices.Clone(c.Routes)
	for i := range c.Routes {
		r := &c.Routes[i]
		r.OriginKey = l.inUse(api.SecretPull, r.OriginKey)
		r.Tokens.Keys, r.Tokens.DirKeys = l.keys(r.Tokens.Keys, r.Tokens.DirKeys)
	}
	return &c
}

func (l *Ledger) subscribers(c *config.Subscribers) {
	if c.Secret != "" {
		all := l.counting(api.SecretSubscribers, c.Secret)
		c.Secret, c.Accept = all[0], all[1:]
	}
}

func (l *Ledger) cluster(c *config.Cluster) {
	if c.Secret == "" {
		return
	}
	var all []string
	for _, line := range append([]string{c.Secret}, c.Accept...) {
		for _, text := range l.counting(api.SecretCluster, line) {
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
		listed[i].Key = l.key(listed[i].Key)
	}
	for i := range inDir {
		inDir[i] = l.key(inDir[i])
	}
	return listed, inDir
}

// key returns the key that is in use in the place of one, beside the others that count. It keeps the ID, so that no config
// and no program that signs tokens has to change.
func (l *Ledger) key(read token.Key) token.Key {
	text := textOf(read)
	if text == "" {
		return read
	}
	var all []token.Key
	for _, text := range l.counting(api.SecretLinks, text) {
		if k, err := token.ParseKey(read.ID, read.Alg, []byte(text)); err == nil { // a successor has the same algorithm
			k.Issuer, k.Paths = read.Issuer, read.Paths
			all = append(all, k)
		}
	}
	if len(all) == 0 {
		return read
	}
	return all[0].Beside(all[1:]...)
}
