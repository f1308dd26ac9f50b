package config

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"weir/internal/format/textfile"
	"weir/token"
)

// SystemState is the state directory of the package and of the container.
const SystemState = "/var/lib/weir"

// DefaultState returns the state directory of a weir serve that is given none: SystemState for root and for a user who
// may write to it, else one in the user's home; "": they have no home.
func DefaultState() string {
	if os.Geteuid() == 0 || unix.Access(SystemState, unix.W_OK) == nil {
		return SystemState
	}
	return UserState()
}

// UserState returns the state directory in this user's home, by the XDG Base Directory Specification; "": there is none.
func UserState() string {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "weir")
	}
	return below(os.Getenv("HOME"), ".local/state/weir")
}

// The directories in the state directory.
const (
	KeysDir   = "keys"   // the keys that weir serve makes
	OriginDir = "origin" // store.dir
	EdgeDir   = "edge"   // cluster.state_dir, which also has the edge's revocations, viewers' days and certificates
)

// The files in KeysDir.
const (
	AdminTokenFile = "admin.token"
	PullKeyFile    = "pull.key"      // with which edges fetch from the origin
	SigningKeyFile = "links.pem"     // signs viewers' tokens
	PublicKeyFile  = "links.pub.pem" // verifies them on other edges

	SubscribersSecretFile = "subscribers.secret" // behind subscribers' passwords and links
)

// NewKeys returns new content for each file in KeysDir.
func NewKeys() (map[string][]byte, error) {
	private, public, err := token.GenerateKey(token.ES256, KeyID(SigningKeyFile))
	return map[string][]byte{
		AdminTokenFile: []byte(rand.Text() + rand.Text() + "\n"),
		PullKeyFile:    []byte("edges " + rand.Text() + rand.Text() + "\n"),
		SigningKeyFile: private,
		PublicKeyFile:  public,

		SubscribersSecretFile: []byte(rand.Text() + rand.Text() + "\n"),
	}, err
}

// useKeys uses the keys of the state directory wherever the config names none of its own. Unless made is nil, it has
// the content of their files.
func (c *Serve) useKeys(s *source, made map[string][]byte) {
	use := func(name string, parse func(file string, text []byte) error) { c.useKey(s, made, name, parse) }
	c.useAdminToken(s, made)
	if a := &c.Origin.Access; a.Mode == AccessPullKey && a.KeysFile == "" {
		use(PullKeyFile, func(file string, text []byte) (err error) {
			a.KeysFile = file
			a.Keys, err = ParseSecrets(file, text)
			return err
		})
	}
	switch o, e := &c.Origin.Subscribers, &c.Edge.Subscribers.Subscribers; {
	case !o.On() && !e.On():
		use(SubscribersSecretFile, func(file string, text []byte) (err error) {
			o.SecretFile = file
			o.Secret, err = ParseSecret(file, text, minCluster)
			return err
		})
		*e = *o
	case !e.On():
		*e = *o
	case !o.On():
		*o = *e
	case o.Secret != e.Secret:
		s.badf("edge.subscribers.secret_file", "has another secret than origin.subscribers.secret_file: delete one of the two keys")
	}
	c.Edge.Subscribers.Optional = true
	use(SigningKeyFile, func(file string, text []byte) error {
		k, err := c.acceptLinks(file, text)
		if i := &c.Edge.Issue; err == nil && !i.Key.given() {
			i.Key = IssueKey{ID: k.ID, Alg: string(k.Alg), File: file, Key: k}
		}
		return err
	})
}

// useKey has parse read one file in KeysDir.
func (c *Serve) useKey(s *source, made map[string][]byte, name string, parse func(file string, text []byte) error) {
	file, text, ok := filepath.Join(c.State, KeysDir, name), made[name], true
	if made == nil {
		text, ok = s.readBytes("state", file, true)
	}
	if !ok {
		return
	}
	if err := parse(file, textfile.UTF8(text)); err != nil {
		s.badf("state", "%v; restore the file from a backup, or delete it to have a new key made", err)
	}
}

func (c *Serve) useAdminToken(s *source, made map[string][]byte) {
	if a := &c.Edge.Admin; a.TokenFile == "" {
		c.useKey(s, made, AdminTokenFile, func(file string, text []byte) (err error) {
			a.TokenFile = file
			a.Token, err = ParseSecret(file, text, minCluster)
			return err
		})
	}
}

// acceptLinks has the edge accept the tokens of either half of the service's key, unless all may watch.
func (c *Serve) acceptLinks(file string, text []byte) (token.Key, error) {
	k, err := ParseTokenKey(KeyID(file), string(token.ES256), text)
	if err != nil {
		return k, errorf("%s: %w", file, err)
	}
	if t := &c.Edge.Tokens; !c.Public {
		t.Keys = append(t.Keys, TokenKey{ID: k.ID, Alg: string(k.Alg), File: file, Key: k})
	}
	return k, nil
}
