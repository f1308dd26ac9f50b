package subscribers

import (
	"slices"

	"weir/internal/protocol/subscriber"
)

// SetSecrets has links made and the feed requested by the first secret, and the links of the others accepted too. All must
// check the same passwords as [Options.Secret]. Viewers are served meanwhile, and changes from the origin wait.
func (c *Copy) SetSecrets(secrets []string) error {
	all := make([]*subscriber.Keys, len(secrets))
	for i, secret := range secrets {
		all[i] = subscriber.NewKeys(secret)
	}
	c.applying.Lock()
	defer c.applying.Unlock()
	if slices.EqualFunc(all, c.table.secrets, func(a, b *subscriber.Keys) bool { return a.Credential() == b.Credential() }) {
		return nil
	}
	next, err := c.table.withSecrets(all)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.table = next
	c.dropAccounts()
	c.mu.Unlock()
	if c.o.Changed != nil && c.loaded.Load() {
		c.o.Changed()
	}
	return nil
}

func (c *Copy) secretInUse() *subscriber.Keys {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.table.secrets[0]
}

// withSecrets returns a table whose records have their codes by other secrets. It only reads t.
func (t *table) withSecrets(secrets []*subscriber.Keys) (*table, error) {
	next := newTable(t.live, secrets)
	next.packages, next.numbers = t.packages, t.numbers
	var scratch record
	for i := range t.chunks {
		for r := range t.in(i) {
			scratch = append(scratch[:0], r...)
			next.derive(scratch)
			if err := next.add(scratch); err != nil {
				return nil, err
			}
		}
	}
	return next, nil
}
