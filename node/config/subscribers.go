package config

import "weir/internal/protocol/subscriber"

// Subscribers is the secret behind subscribers' passwords and links, which origins and edges share. Without it there are
// no subscribers.
type Subscribers struct {
	SecretFile string `yaml:"secret_file" kind:"file" live:"true"`

	Secret string   `yaml:"-" file:"secret_file" live:"true"`
	Accept []string `yaml:"-" file:"secret_file" live:"true"` // the secrets that count beside it while it is replaced
}

// EdgeSubscribers is how an edge admits subscribers.
type EdgeSubscribers struct {
	Subscribers `yaml:",embed"`

	Optional bool `yaml:"-"` // under weir serve, where the token keys say whether all may watch
}

// Required reports whether viewers who are no subscribers need a token, even if the edge has no token keys.
func (c *EdgeSubscribers) Required() bool { return c.On() && !c.Optional }

// SubscribersFile returns where the edge keeps its copy of the subscribers; "": nowhere.
func (c *Edge) SubscribersFile() string { return c.StateFile(SubscribersCopyFile) }

// The files of an edge's state directory that have customers' data.
const (
	SubscribersCopyFile = "subscribers.gz"
	ProfileChangesFile  = "profile-changes.json"
)

// Closed reports whether the viewers of some route need a token or a subscription.
func (c *Edge) Closed() bool { return c.AnyTokens() || c.Subscribers.Required() }

// On reports whether there are subscribers.
func (c *Subscribers) On() bool { return c.SecretFile != "" || c.Secret != "" }

// Secrets returns the secret that is in use, and then the others that count.
func (c *Subscribers) Secrets() []string { return append([]string{c.Secret}, c.Accept...) }

func subscribersOf(c any) *Subscribers {
	if o, ok := c.(*Origin); ok {
		return &o.Subscribers
	}
	return &c.(*Edge).Subscribers.Subscribers
}

// samePasswords reports whether a running node can change from one secret to another.
func (c *Subscribers) samePasswords(next *Subscribers) bool {
	return subscriber.NewKeys(c.Secret).HashID() == subscriber.NewKeys(next.Secret).HashID()
}

func (c *Subscribers) readFiles(s *source) {
	if c.SecretFile != "" {
		c.Secret = readSecret(s, "subscribers.secret_file", c.SecretFile, minCluster)
	}
}
