package config

import (
	"cmp"
	"path/filepath"
	"slices"

	"weir/internal/storage/disk"
)

// A Dir is a directory in which a node keeps something.
type Dir struct {
	Key      string // that names it
	Path     string
	Keeps    []string       // in an operator's words
	Unusable disk.Condition // from this condition of its disk on, no node can start with it
	Without  []Flag         // start a node without it; nil: a node needs it
}

// An Outline is what a process has to know of a config before it touches any of the node's directories.
type Outline struct {
	Dirs  []Dir
	State string // of weir serve; "": the node is none
	Admin string // admin.listen
	Log   Log
}

// ReadOutline reads the outline of a config. kind is KindServe, KindOrigin, KindEdge, or "encoder" for weir encode. It
// reads no file that the config names, and leaves it to a full load to report wrong keys.
func ReadOutline(kind, file string, flags ...Flag) (Outline, error) {
	in := newInputs(kind, file, flags)
	switch kind {
	case KindServe:
		return in.serveOutline()
	case KindEdge:
		c := DefaultEdge()
		s, err := in.load(c)
		c.source = s
		return Outline{Dirs: c.dirs(""), Admin: c.Admin.Listen, Log: c.Log}, err
	}
	c := DefaultOrigin()
	s, err := in.loadWithoutEntries(c)
	c.source = s
	return Outline{Dirs: c.dirs("", kind == kindEncoder), Admin: c.Admin.Listen, Log: c.Log}, err
}

func (in *inputs) serveOutline() (Outline, error) {
	c := defaultServe()
	s, err := in.loadWithoutEntries(c)
	if err == nil {
		err = c.findState(s)
	}
	if err != nil || c.State == "" {
		return Outline{}, err
	}
	c.shareSections(s)
	c.applyPorts(s)
	c.applyState(s)
	state := []Dir{{Key: "state", Path: c.State, Keeps: []string{"keys"}, Unusable: disk.ReadOnly}}
	dirs := slices.Concat(state, c.Origin.dirs("origin.", false), c.Edge.dirs("edge."))
	return Outline{Dirs: dirs, State: c.State, Admin: c.Edge.Admin.Listen, Log: c.Edge.Log}, nil
}

// dirs lists the directories of an origin or a weir encode. Their keys get a prefix.
func (c *Origin) dirs(prefix string, encoder bool) []Dir {
	channels := Dir{Key: prefix + "encoder.channels_file", Path: dirOf(c.ChannelsFile(encoder)), Keeps: []string{"channels"}, Unusable: disk.Broken}
	if encoder && c.Database+c.DatabaseFile != "" || !encoder && c.Store.Dir == "" { // the records lie beside that file
		channels.Unusable = disk.ReadOnly
	}
	if encoder {
		return withPaths(channels)
	}
	return withPaths(
		Dir{Key: prefix + "store.dir", Path: c.Store.Dir, Keeps: []string{"channels", "subscribers", "settings", "videos", "the DVR"}, Unusable: disk.ReadOnly},
		channels,
		Dir{Key: prefix + "tls.acme.dir", Path: c.TLS.ACME.Dir, Keeps: []string{"certificates"}, Unusable: disk.Broken})
}

// dirs lists the directories of an edge, which serves as long as it can read its state.
func (c *Edge) dirs(prefix string) []Dir {
	state := Dir{Key: prefix + c.StateKey(), Path: cmp.Or(c.stateDirs()...), Unusable: disk.Broken,
		Keeps: []string{"blocks", "revocations", "the edge's copy of the subscribers"}}
	viewers := Dir{Key: prefix + "viewers.dir", Path: c.Viewers.Dir, Keeps: []string{"the counts of viewers"}, Unusable: disk.Hanging}
	cache := Dir{Key: prefix + "cache.disk.dir", Path: c.Cache.Disk.Dir, Keeps: []string{"the disk cache"}, Unusable: disk.ReadOnly}
	viewers.Without = []Flag{{Name: viewers.Key, Key: viewers.Key}}
	cache.Without = []Flag{{Name: cache.Key, Key: cache.Key}}
	if state.Key == cache.Key && c.Closed() { // without its state the edge would admit revoked tokens
		cache.Without = append(cache.Without, Flag{Name: cache.Key, Key: prefix + "cluster.state_dir", Values: []string{state.Path}})
	} else if state.Key == cache.Key {
		state.Path = ""
	}
	return withPaths(state, viewers, cache,
		Dir{Key: prefix + "tokens.revoked_file", Path: dirOf(c.Tokens.RevokedFile), Keeps: []string{"blocks", "revocations"}, Unusable: disk.Broken},
		Dir{Key: prefix + "tls.acme.dir", Path: c.TLS.ACME.Dir, Keeps: []string{"certificates"}, Unusable: disk.Broken})
}

func dirOf(file string) string {
	if file == "" {
		return ""
	}
	return filepath.Dir(file)
}

// withPaths leaves out the directories that the config does not have.
func withPaths(all ...Dir) []Dir {
	return slices.DeleteFunc(all, func(d Dir) bool { return d.Path == "" })
}
