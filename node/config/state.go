package config

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// servicePath returns the path of name in the directory that systemd gives its unit (StateDirectory= in
// systemd.exec(5)); "": there is none. A config made in code does not depend on the environment.
func (s *source) servicePath(name string) string {
	if s == nil || s.from == nil || s.serve {
		return ""
	}
	return below(cmp.Or(filepath.SplitList(os.Getenv("STATE_DIRECTORY"))...), name)
}

// below returns the path of name in dir; "": there is no dir.
func below(dir, name string) string {
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, name)
}

// stateDirs returns the directories in which an edge can keep state over a restart, the best first. The cache is
// last, since operators empty it. It takes "state" for no foreign directory.
func (c *Edge) stateDirs() []string {
	all := []string{c.Cluster.StateDir, c.Viewers.Dir, c.source.servicePath("edge"), below(c.Cache.Disk.Dir, "state")}
	return slices.DeleteFunc(all, func(dir string) bool { return dir == "" })
}

// StateKey returns the key that names the directory of an edge's state.
func (c *Edge) StateKey() string {
	switch {
	case c.Cluster.StateDir == "" && c.Viewers.Dir != "":
		return "viewers.dir"
	case c.Cluster.StateDir == "" && c.source.servicePath("edge") == "":
		return "cache.disk.dir"
	}
	return "cluster.state_dir"
}

// ViewersDir returns where the edge keeps the viewers' days; "": in memory.
func (c *Edge) ViewersDir() string {
	return cmp.Or(c.Viewers.Dir, below(cmp.Or(c.stateDirs()...), "viewers"))
}

// StateFile returns where the edge keeps a file of state: where it is already, or else in the best directory; "": nowhere.
func (c *Edge) StateFile(name string) string {
	for _, dir := range c.stateDirs() {
		if _, err := os.Stat(below(dir, name)); err == nil {
			return below(dir, name)
		}
	}
	return below(cmp.Or(c.stateDirs()...), name)
}

// KeySetFile returns where the edge keeps the keys that it has fetched from a URL, unless the set has a copy; "": nowhere.
func (c *Edge) KeySetFile(url string) string {
	digest := sha256.Sum256([]byte(url))
	return c.StateFile(fmt.Sprintf("key-set-%x.json", digest[:8]))
}

// RevokedFiles returns where the edge may have kept revocations without tokens.revoked_file. It writes to the first.
func (c *Edge) RevokedFiles() (files []string) {
	for _, dir := range c.stateDirs() {
		files = append(files, below(dir, "revoked.json"))
	}
	return files
}

// ChannelsFile returns the file for channels that the API adds; "": there is none. encoder: the node is a weir encode,
// which does not use store.dir.
func (c *Origin) ChannelsFile(encoder bool) string {
	switch {
	case c.Encoder.ChannelsFile != "":
		return c.Encoder.ChannelsFile
	case encoder:
		return c.source.servicePath("encoder-channels.json")
	case c.Store.Dir == "":
		return c.source.servicePath("origin-channels.json")
	}
	return ""
}

// ForgetsChannels returns a warning if a restart forgets what the API changes of channels, else "".
func (c *Origin) ForgetsChannels(encoder bool) string {
	switch {
	case c.ChannelsFile(encoder) != "", c.InFleet():
	case encoder:
		return "this encoder has no directory for added channels, so a restart forgets this change: set encoder.channels_file"
	case c.Store.Dir == "":
		return "this origin has no directory for added channels, so a restart forgets this change: set store.dir or encoder.channels_file"
	}
	return ""
}
