package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/node/config"
	"weir/node/system/localauth"
	"weir/node/system/machine"
	"weir/node/system/statedir"
)

// The variables of the environment that say where a node is.
const (
	envAdmin = "WEIR_ADMIN"
	envToken = "WEIR_TOKEN"
	envState = "WEIR_STATE"
)

// packageConfigs is where the package has the configs of its nodes.
const packageConfigs = "/etc/weir"

// usualAdmin is the admin listener of each kind of node in the package's configs. weir serve has the origin's.
var usualAdmin = map[string]string{config.KindOrigin: "http://127.0.0.1:9180", config.KindEdge: "http://127.0.0.1:9190", kindEncoder: "http://127.0.0.1:9181"}

// nodeKinds are the kinds of node that the package has units for, beside weir serve.
var nodeKinds = []string{config.KindOrigin, config.KindEdge, kindEncoder}

// A finder looks for the nodes that run on this machine.
type finder struct {
	getenv  func(string) string
	configs string   // the directory of the package's configs
	state   string   // the state directory that the user named; "": none
	states  []string // the default state directories
}

func thisMachine() finder {
	return finder{os.Getenv, packageConfigs, os.Getenv(envState), []string{config.DefaultState(), config.SystemState}}
}

// A localNode is a node that runs on this machine.
type localNode struct {
	statedir.Node
	kind string
}

// serves returns the processes of weir serve, and why it could not look for all.
func (f finder) serves() (all []localNode, hidden error) {
	states := []string{f.state}
	if f.state == "" {
		serve, err := config.ReadAdmin(filepath.Join(f.configs, config.ServeFile), config.KindServe)
		states, hidden = append(slices.Clone(f.states), serve.State), unlessMissing(err)
	}
	for _, dir := range slices.DeleteFunc(states, func(dir string) bool { return dir == "" }) {
		n, err := statedir.Find(dir)
		hidden = cmp.Or(hidden, unlessMissing(err))
		if err == nil {
			all = append(all, localNode{n, config.KindServe})
		}
	}
	return all, hidden
}

// nodes is serves, followed by the other nodes of the package.
func (f finder) nodes() (all []localNode, hidden error) {
	all, hidden = f.serves()
	for _, kind := range nodeKinds {
		a, err := config.ReadAdmin(filepath.Join(f.configs, kind+".yaml"), kind)
		hidden = cmp.Or(hidden, unlessMissing(err))
		if err == nil && machine.ServiceListens(a.Listen, a.TokenFile) {
			all = append(all, localNode{statedir.Node{URL: config.LocalURL(a.Listen), TokenFile: a.TokenFile}, kind})
		}
	}
	return all, hidden
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// A location is where a command finds its node.
type location struct {
	url    string
	node   *localNode // nil: it is none that was found on this machine
	hidden error      // why some nodes of this machine may not have been found
}

// locate returns where a command for that kind of node sends its requests. A flag wins over the environment, and that
// over what is found on this machine.
func (f finder) locate(kind, admin string) (location, error) {
	nodes, hidden := f.nodes()
	at := location{url: cmp.Or(admin, f.getenv(envAdmin)), hidden: hidden}
	own := slices.IndexFunc(nodes, func(n localNode) bool {
		return sameListener(at.url, n.URL) || at.url == "" && (n.kind == kind || n.kind == config.KindServe)
	})
	switch {
	case at.url == "" && f.state != "" && (own < 0 || nodes[own].kind != config.KindServe):
		return at, fmt.Errorf("%s is %s, and %w", envState, f.state, cmp.Or(hidden, errors.New("no weir serve runs on that directory")))
	case own >= 0:
		at.node, at.url = &nodes[own], nodes[own].URL // localhost may also lead to another program, at ::1
		return at, at.node.Err()
	case at.url == "" && kind == config.KindEdge && hidden != nil && !listens(usualAdmin[kind]) && listens(usualAdmin[config.KindOrigin]):
		at.url = usualAdmin[config.KindOrigin] // a weir serve whose state directory this user may not read
	case at.url == "" && disk.ConditionOf(hidden) != disk.Sound && !listens(usualAdmin[kind]) && !listens(usualAdmin[config.KindOrigin]):
		return at, hidden
	case at.url == "":
		at.url = usualAdmin[kind]
	}
	if n, ok := statedir.Ask(at.url); ok {
		return at, n.Err()
	}
	return at, nil
}

// target is locate, with the token. A token goes only to the node that it came with.
func (f finder) target(kind, admin, tokenFile string) (o api.Options, err error) {
	at, err := f.locate(kind, admin)
	if err != nil {
		return o, err
	}
	o = api.Options{Kind: kind}
	o.URL, o.Credential = localauth.For(at.url)
	const give = "give its admin token by " + envToken + " or --admin-token FILE"
	wrong := func(source string) string { return o.URL + " does not accept the token " + source + ": " + give }
	switch named := f.getenv(envAdmin); {
	case tokenFile != "":
		if o.Token, err = (statedir.Node{TokenFile: tokenFile}).Token(); err != nil {
			return o, usageError{fmt.Errorf("--admin-token: %v", err)} // not as a problem of a config
		}
		o.Refused = wrong("in " + tokenFile)
	case f.getenv(envToken) != "" && (named == "" || sameListener(named, o.URL)):
		if o.Token, err = config.ParseSecret(envToken, []byte(f.getenv(envToken)), 1); err != nil {
			return o, usageError{fmt.Errorf("%v", err)}
		}
		o.Refused = wrong("in " + envToken)
	case at.node != nil && at.node.TokenFile != "":
		o.Refused = wrong("in " + at.node.TokenFile)
		o.Token, err = at.node.Token() // the local credential may do without
		if disk.ConditionOf(err) != disk.Sound {
			o.Refused = fmt.Sprintf("this command needs the admin token of %s, and %v: %s", o.URL, err, give)
		} else if err != nil {
			o.Refused = fmt.Sprintf("this command needs the admin token of %s, and cannot read it (%v): run it with sudo, or %s", o.URL, err, give)
		}
	case f.getenv(envToken) != "":
		o.Refused = fmt.Sprintf("this command needs the admin token of %s, and %s is only sent to %s: give it by --admin-token FILE", o.URL, envToken, envAdmin)
	case errors.Is(at.hidden, fs.ErrPermission) && isLocal(o.URL):
		o.Refused = fmt.Sprintf("this command needs the admin token of %s, which only root and the service may read: run it with sudo, or %s", o.URL, give)
	default:
		o.Refused = fmt.Sprintf("this command needs a token for %s, and found none: %s", o.URL, give)
	}
	return o, nil
}

// sameListener reports whether two URLs differ in their spelling at most.
func sameListener(a, b string) bool {
	plain := func(s string) string {
		return strings.Replace(strings.ToLower(strings.TrimRight(s, "/")), "://localhost:", "://127.0.0.1:", 1)
	}
	return plain(a) == plain(b)
}

func isLocal(admin string) bool {
	u, err := url.Parse(admin)
	return err == nil && config.Loopback(u.Host)
}

// listens reports whether a program accepts connections at a URL.
func listens(admin string) bool {
	conn, err := net.DialTimeout("tcp", strings.TrimPrefix(admin, "http://"), 2*time.Second)
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// loadOrigin reads the config of an origin for a command other than weir origin. It may be that of a weir serve.
func loadOrigin(file string) (*config.Origin, config.Problems, error) {
	if !isServeConfig(file) {
		return config.LoadOrigin(file)
	}
	c, warnings, err := config.CheckServe(file, stateFlag()...)
	if err != nil {
		return nil, nil, err
	}
	return &c.Origin, warnings, nil
}

// loadEdge is loadOrigin for an edge, with the keys of weir serve's state directory.
func loadEdge(file string) (*config.Edge, config.Problems, error) {
	if !isServeConfig(file) {
		return config.LoadEdge(file)
	}
	c, warnings, err := config.LoadServe(file, stateFlag()...)
	if err != nil {
		return nil, nil, err
	}
	return &c.Edge, warnings, nil
}

func stateFlag() flags { return flags{}.add(envState, "state", os.Getenv(envState)) }

// isServeConfig reports whether a file is for weir serve. Loading it reports why it cannot be read.
func isServeConfig(file string) bool {
	kind, _ := config.Detect(file)
	return kind == config.KindServe
}
