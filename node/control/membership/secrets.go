package membership

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/token"
)

// A keyring collects the secrets that an origin sends to a new machine.
type keyring struct {
	store  *store
	origin *Origin
	dir    string
}

// secretsFor returns the files that a machine needs in its role, by their paths in its state directory. They are the
// files that weir serve has anyway, so weir secret replace changes them as on the first machine.
func (k *keyring) secretsFor(ctx context.Context, to machine) (map[string][]byte, error) {
	files, err := k.origin.Files(to.Role)
	if err != nil {
		return nil, err
	}
	var keys map[string]string
	switch to.Role {
	case api.PartEdge:
		keys, err = k.keysOfEdge()
	case api.PartOrigin:
		keys, err = k.keysOfOrigin()
	case api.PartEncoder:
		keys, err = k.keysOfEncoder(ctx, to)
	}
	for name, text := range keys {
		files[keyPath("", name)] = []byte(strings.TrimSpace(text) + "\n")
	}
	maps.DeleteFunc(files, func(name string, _ []byte) bool { return !mayHold(to.Role, name) })
	return files, err
}

// mayHold reports whether a machine of a role may have a file, by its path in the state directory.
func mayHold(role, name string) bool {
	inFile := secret.InFile(name)
	return len(inFile) == 0 || slices.ContainsFunc(inFile, func(s secret.Secret) bool { return s.IsHeldBy(role) })
}

// keysOfEdge returns what checks viewers and fetches for them. None of it signs a token or changes a record.
func (k *keyring) keysOfEdge() (map[string]string, error) {
	e := &k.origin.Config().Edge
	own, err := k.readKeys(config.SigningKeyFile, clusterKeyFile)
	if err != nil {
		return nil, err
	}
	links, err := config.ParseTokenKey("links", string(token.ES256), []byte(own[config.SigningKeyFile]))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", keyPath(k.dir, config.SigningKeyFile), err)
	}
	if e.Cluster.On() && e.Cluster.Secret == "" {
		return nil, cannotJoin("the origin's cluster has no secret: set edge.cluster.secret_file on its edges first")
	} else if e.Cluster.On() {
		own[clusterKeyFile] = e.Cluster.Secret
	}
	_, public := links.PEM()
	return map[string]string{
		config.PullKeyFile:           "edges " + e.OriginKey,
		config.PublicKeyFile:         string(public),
		config.SubscribersSecretFile: e.Subscribers.Secret,
		clusterKeyFile:               own[clusterKeyFile],
	}, nil
}

// keysOfOrigin returns all that it takes to run the service without the first machine.
func (k *keyring) keysOfOrigin() (map[string]string, error) {
	c := k.origin.Config()
	keys, err := k.keysOfEdge()
	if err != nil {
		return nil, err
	}
	own, err := k.readKeys(config.SigningKeyFile, peerKeyFile)
	if err != nil {
		return nil, err
	}
	pull, err := config.ReadFile(c.Origin.Access.KeysFile) // it may have the keys of CDNs too
	if err != nil {
		return nil, err
	}
	if file := c.Origin.DRM.SecretFile; file != "" { // origins give each other only the secret that they have made themselves
		content, err := config.ReadFile(file)
		if err != nil {
			return nil, err
		}
		keys[contentKeyFile] = string(content)
	}
	keys[config.PullKeyFile] = string(pull)
	keys[config.AdminTokenFile] = c.Edge.Admin.Token
	keys[config.SigningKeyFile] = own[config.SigningKeyFile]
	keys[peerKeyFile] = own[peerKeyFile]
	return keys, nil
}

// keysOfEncoder makes a stream key for this encoder alone. In a fleet it needs only the database.
func (k *keyring) keysOfEncoder(ctx context.Context, to machine) (map[string]string, error) {
	if k.store.inFleet() {
		return nil, nil
	}
	if err := k.withdrawKey(ctx, to); err != nil { // of an attempt that was interrupted
		return nil, err
	}
	made, err := k.origin.Publishers.Add(ctx, api.PublisherRequest{Name: to.publisher(), Channels: []string{"*"}})
	return map[string]string{encoderKeyFile: made.Secret}, err
}

func (k *keyring) withdrawKey(ctx context.Context, encoder machine) error {
	_, err := k.origin.Publishers.Withdraw(ctx, encoder.publisher())
	return unlessNotFound(err)
}

func unlessNotFound(err error) error {
	if err != nil && web.StatusOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}

func (k *keyring) readKeys(names ...string) (map[string]string, error) {
	keys := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(keyPath(k.dir, name))
		if err != nil {
			return nil, err
		}
		keys[name] = string(text)
	}
	return keys, nil
}
