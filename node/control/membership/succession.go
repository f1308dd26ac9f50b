package membership

import (
	"bytes"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"weir/node/config"
)

// A successor has the first machine's config in config.KeysDir, where operators can edit it.
const (
	inheritedFile = "inherited.yaml"
	inheritedDir  = "inherited" // has the files that it names

	inheritedHead = `# This is the config of the whole service, which this origin has taken over from a machine that was removed.
# Edit it as you would a weir.yaml, and reload weir. All machines then follow it.
`
)

// The keys of the certificate for viewers.
const (
	certKey    = "edge.tls.cert_file"
	certKeyKey = "edge.tls.key_file"
)

// A succession is the state of the origin that has taken over from the first machine.
type succession struct {
	Inherited config.Layer `json:"inherited"` // the keys of inheritedFile
	// Local is what its own config said when it took over. That was meant for one machine, so such a key reaches the others
	// only once an operator changes it.
	Local source `json:"local"`
}

// A source is keys of a config, and the originals of the files that they name.
type source struct {
	Keys  config.Layer      `json:"keys"`
	Files map[string]string `json:"files"` // by their names in sharedDir; "" stands for an empty one
}

// author returns the origin whose config holds for the service: the first machine, or else the oldest.
func (v view) author() (machine, bool) {
	origins := joined(v.Origins)
	if len(origins) == 0 {
		return machine{}, false
	}
	first := slices.IndexFunc(origins, func(o machine) bool { return o.Invitation == "" })
	return origins[max(first, 0)], true
}

func (s *state) isSuccessor() bool {
	author, found := s.View.author()
	return found && author.Key == s.Self.Key && !s.isFirst() && !s.hasLeft()
}

// succeed takes over the config that this origin has received last. The caller holds sh.store.changing.
func (sh *SharedConfig) succeed(own source) error {
	s := sh.store.state.Load()
	contents, err := readFiles(keyPath(sh.dir, sharedDir), s.Shared.Files)
	if err != nil {
		return err
	}
	if err := writeFiles(keyPath(sh.dir, inheritedDir), contents); err != nil {
		return err
	}
	text, err := s.Shared.Keys.YAML()
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(inKeys(sharedDir)+"/"), []byte(inheritedDir+"/"))
	if err := writeFile(keyPath(sh.dir, inheritedFile), append([]byte(inheritedHead), text...)); err != nil {
		return err
	}
	next := &succession{Inherited: s.Shared.Keys, Local: own}
	sh.inherited = nil
	if err := sh.store.change(func(s *state) { s.Succession = next }); err != nil {
		return err
	}
	sh.log.Info("this origin has taken over the service's config", "file", keyPath(sh.dir, inheritedFile))
	return nil
}

// hasServicesCertificate reports whether this origin's certificate is valid for all names of the inherited one.
func (sh *SharedConfig) hasServicesCertificate() bool {
	dir := keyPath(sh.dir, inheritedDir)
	inherited, err := config.LoadCertificate(config.KeyPair{CertFile: filepath.Join(dir, certKey), KeyFile: filepath.Join(dir, certKeyKey)})
	if err != nil { // the service has none
		return false
	}
	own := sh.origin.Config().Edge.TLS.Certificate
	names := inherited.TLS().Leaf.DNSNames
	return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return !own.IsFor(name) })
}

// inherit returns the inherited config. The caller holds sh.store.changing.
func (sh *SharedConfig) inherit(own source) (source, error) {
	if sh.store.state.Load().Succession == nil {
		if err := sh.succeed(own); err != nil {
			return source{}, err
		}
	}
	if sh.inherited == nil {
		keys, files, err := config.ReadServiceKeys(keyPath(sh.dir, inheritedFile), inKeys(sharedDir))
		if err != nil {
			return source{}, err
		}
		sh.inherited = &source{keys, files}
	}
	return *sh.inherited, nil
}

// localKeys returns the keys that the successor keeps to itself while they are unchanged. A certificate for the service is
// none, since the operator renews it here, and may have done so before the succession.
func (sh *SharedConfig) localKeys() source {
	local := sh.store.state.Load().Succession.Local
	if local.Keys[certKey] != nil && sh.hasServicesCertificate() {
		local.Keys = maps.Clone(local.Keys)
		delete(local.Keys, certKey)
		delete(local.Keys, certKeyKey)
	}
	return local
}

// below returns the keys of s with those of upper laid over them, except those that are still as in local.
func (s source) below(upper, local source) source {
	both := source{maps.Clone(s.Keys), maps.Clone(s.Files)}
	for key, value := range upper.Keys {
		was, had := local.Keys[key]
		if had && reflect.DeepEqual(was, value) && maps.Equal(local.filesOf(key), upper.filesOf(key)) {
			continue
		}
		both.Keys[key] = value
		maps.DeleteFunc(both.Files, func(name, _ string) bool { return isFileOf(key, name) })
		maps.Copy(both.Files, upper.filesOf(key))
	}
	return both
}

func (s source) filesOf(key string) map[string]string {
	files := maps.Clone(s.Files)
	maps.DeleteFunc(files, func(name, _ string) bool { return !isFileOf(key, name) })
	return files
}

// isFileOf reports whether a key names a shared file: by itself, in an item of its list, or in its directory.
func isFileOf(key, name string) bool {
	rest, ok := strings.CutPrefix(name, key)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '/')
}

// Reload has a successor read the inherited config again, and pass it on. After an error the former one stays in force.
func (sh *SharedConfig) Reload() error {
	sh.store.changing.Lock()
	defer sh.store.changing.Unlock()
	if s := sh.store.state.Load(); s == nil || s.Succession == nil {
		return nil
	}
	former := sh.inherited
	sh.inherited = nil
	err := sh.publishShared()
	if err != nil {
		sh.inherited = former
	}
	return err
}
