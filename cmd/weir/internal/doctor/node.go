package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weir/node/config"
	"weir/node/system/machine"
)

// Configs say which config files to take: Files if there are any, else those that Dir has.
type Configs struct {
	Files []string
	Dir   string // of weir.yaml, origin.yaml, edge.yaml and encoder.yaml; "": none
}

// The kinds of node, as the package names their units and configs.
const (
	kindOrigin  = config.KindOrigin
	kindEdge    = config.KindEdge
	kindEncoder = "encoder"
	kindServe   = config.KindServe // only of processes and files: it has a node of the first two kinds
)

func kinds() []string { return []string{kindOrigin, kindEdge, kindEncoder} }

// A node is a config that was read. Either edge or origin is set; an encoder has an origin's config.
type node struct {
	file, kind string
	section    string // what comes before its keys in the file
	edge       *config.Edge
	origin     *config.Origin
}

// loadNodes reads the configs. Of those that nobody named, one that cannot be used is a finding and no error.
func (x *exam) loadNodes() (unread []Finding, err error) {
	for _, file := range x.Configs.Files {
		n, err := loadNamed(file)
		if err != nil {
			return nil, err
		}
		x.nodes = append(x.nodes, n...)
	}
	if len(x.Configs.Files) > 0 || x.Configs.Dir == "" {
		return nil, nil
	}
	// The package installs all configs. Where services are in use, the others' configs say nothing.
	used := slices.DeleteFunc(append(kinds(), kindServe), func(kind string) bool {
		return !slices.ContainsFunc(x.processes, func(p process) bool { return p.kind == kind && p.inUse })
	})
	if len(used) == 0 {
		used = kinds()
	}
	for _, kind := range used {
		file := filepath.Join(x.Configs.Dir, kind+".yaml")
		if kind == kindServe {
			file = filepath.Join(x.Configs.Dir, config.ServeFile)
		}
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		n, err := load(file, kind)
		if err == nil {
			x.nodes = append(x.nodes, n...)
			continue
		}
		first, _, _ := strings.Cut(err.Error(), "\n")
		f := Finding{Check: "config", Status: Problem, Found: first, Why: "The " + strings.Replace(kind, kindServe, "service", 1) + " does not start with this config.",
			Fix: []string{"weir check -q " + machine.Quote(file)}}
		if strings.HasSuffix(first, fs.ErrPermission.Error()) {
			f = Finding{Check: "config", Status: Unknown, Found: first, Advice: "Run weir doctor as root."}
		}
		unread = append(unread, f)
	}
	return unread, nil
}

func loadNamed(file string) ([]node, error) {
	kind, err := config.Detect(file)
	if err != nil {
		return nil, err
	}
	if kind == "" { // an edge's config has origins, so this is no valid one
		kind = kindOrigin
	}
	n, err := load(file, kind)
	if err == nil && kind == kindOrigin && len(n[0].origin.Encoder.Origins) > 0 {
		n[0].kind = kindEncoder
	}
	return n, err
}

func load(file, kind string) (_ []node, err error) {
	if kind == kindServe {
		c, _, err := config.CheckServe(file)
		if err != nil {
			return nil, err
		}
		return []node{{file: file, kind: kindOrigin, section: "origin.", origin: &c.Origin}, {file: file, kind: kindEdge, section: "edge.", edge: &c.Edge}}, nil
	}
	n := node{file: file, kind: kind}
	if kind == kindEdge {
		n.edge, _, err = config.LoadEdge(file)
	} else {
		n.origin, _, err = config.LoadOrigin(file)
	}
	return []node{n}, err
}

// tls returns the node's encrypted listener.
func (n *node) tls() *config.TLS {
	if n.edge != nil {
		return &n.edge.TLS
	}
	return &n.origin.TLS
}

// key names a key of this node's config.
func (n *node) key(name string) string { return fmt.Sprintf("%s%s in %s", n.section, name, n.file) }

// serves reports whether the viewers connect to n: they do to an edge, and to an origin only where there is
// no edge and it lets all in.
func (x *exam) serves(n node) bool {
	if n.kind != kindOrigin {
		return n.kind == kindEdge
	}
	edges := slices.ContainsFunc(x.nodes, func(n node) bool { return n.kind == kindEdge })
	reached := !config.Loopback(n.origin.Listen) || n.origin.TLS.Listen != ""
	return !edges && reached && n.origin.Access.Mode == config.AccessOpen
}
