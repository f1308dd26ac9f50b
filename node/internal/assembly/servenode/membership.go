package servenode

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/control/settings"
)

// withPorts returns the config with the secrets that count now, and with the ports that the system has chosen.
func (s *Part) withPorts() *config.Serve {
	c, a := *s.current.Load(), s.CurrentAddrs()
	c.Origin, c.Edge = *s.Origin.Config().Get(), *s.Edge.Config().Get()
	c.Origin.Listen = cmp.Or(s.outer.addr(), c.Origin.Listen)
	c.Origin.Ingest.Listen = a.Ingest
	c.Origin.Fleet.Listen = cmp.Or(a.Fleet, c.Origin.Fleet.Listen)
	c.Edge.Cluster.Bind = cmp.Or(a.Gossip, c.Edge.Cluster.Bind)
	c.Edge.Cluster.Peers = cmp.Or(a.Peers, c.Edge.Cluster.Peers)
	return &c
}

// filesFor returns the copies with which a new machine serves as the others do from its first request on.
func (s *Part) filesFor(role string) (map[string][]byte, error) {
	var theirs config.Serve
	theirs.Origin.Store.Dir, theirs.Edge.Cluster.StateDir = config.OriginDir, config.EdgeDir
	theirs.Origin.Encoder.ChannelsFile = filepath.Join(config.OriginDir, config.EncoderChannelsFile)
	files := map[string][]byte{}
	switch role {
	case api.PartEncoder:
		files[settings.FileOf(&theirs.Origin, true)] = s.Settings.Copy(api.OnEncoder)
		return files, nil
	case api.PartEdge:
		files[settings.FileOf(&theirs.Edge, false)] = s.Settings.Copy(api.OnEdge)
	case api.PartOrigin:
		files[settings.FileOf(&theirs, false)] = s.Settings.Copy(api.OnAll)
	}
	for _, name := range []string{secrets.FileName, secrets.KeyFileName} { // by which former links still play
		text, err := os.ReadFile(s.Edge.Config().Get().StateFile(name))
		if errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read which secrets were replaced: %w", err)
		}
		files[filepath.Join(config.EdgeDir, name)] = text
	}
	return files, nil
}
