package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/token"
)

type secretCmd struct {
	List    secretListCmd    `cmd:"" help:"List which secrets each node has, by their IDs."`
	Replace secretReplaceCmd `cmd:"" help:"Replace a secret on all nodes, while viewers watch."`
	End     secretEndCmd     `cmd:"" help:"End the time in which the former secrets still count."`
	Save    secretSaveCmd    `cmd:"" help:"Write new secrets to the files that this machine's node may not change."`
}

// secretFlags are those of a command that any node takes.
type secretFlags struct {
	clientFlags `embed:""`

	ofOrigins bool // only origins have the secret
}

// client prefers an edge, which also reaches its origins.
func (f *secretFlags) client() (*api.Client, error) {
	nodes, _ := thisMachine().nodes() // clientFor reports what hides one
	has := func(kind string) bool {
		return slices.ContainsFunc(nodes, func(n localNode) bool { return n.kind == kind })
	}
	switch {
	case f.ofOrigins, has(config.KindOrigin) && !has(config.KindEdge):
		return f.clientFor(config.KindOrigin)
	case has(kindEncoder) && !has(config.KindEdge) && !has(config.KindServe):
		return f.clientFor(kindEncoder)
	}
	return f.clientFor(config.KindEdge)
}

type secretListCmd struct {
	secretFlags `embed:""`
}

// Run implements the command.
func (c *secretListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.secretFlags, e, func(a *api.Client) (api.Secrets, error) { return a.Secrets(ctx) }, func(all api.Secrets) error {
		for _, n := range all.Nodes {
			if n.Error != "" {
				all.Warnings = append(all.Warnings, n.Name+": "+n.Error)
			}
		}
		return printSecrets(e, all, "")
	})
}

// printSecrets prints the secrets of one name, or all.
func printSecrets(e env, all api.Secrets, name string) error {
	t := newTable()
	t.line("NODE", "SECRET", "IN USE", "ALSO COUNTS", "FILE")
	for _, n := range all.Nodes {
		for _, s := range n.Secrets {
			if name != "" && s.Name != name {
				continue
			}
			var others []string
			for _, other := range s.Others {
				others = append(others, termOf(other))
			}
			if s.Outdated {
				s.File += " (outdated)"
			}
			inUse := termOf(api.SecretTerm{ID: s.ID, Until: s.Until})
			t.line(printable(n.Name), printable(s.Name), inUse, dash(strings.Join(others, ", ")), dash(printable(s.File)))
		}
	}
	for _, warning := range all.Warnings {
		fmt.Fprintf(e.err, "warning: %s\n", printable(warning))
	}
	if all.Token != "" {
		fmt.Fprintf(e.err, "The node's file does not have the new admin token, which is: %s\n", printable(all.Token))
	}
	return t.print(e.out)
}

func termOf(t api.SecretTerm) string {
	switch id := printable(t.ID); {
	case !t.From.IsZero():
		return id + " in use from " + t.From.Local().Format(time.DateTime)
	case !t.Until.IsZero():
		return id + " until " + t.Until.Local().Format(time.DateTime)
	default:
		return id
	}
}

// secretChange is what the commands that change a secret have in common.
type secretChange struct {
	Name  string `arg:"" enum:"${secrets}" help:"The secret: ${secrets}."`
	Force bool   `help:"Go on although a node does not respond, or cannot take the change."`
	Yes   bool   `short:"y" help:"Confirm: required on a terminal, for links, subscribers and admin."`

	secretFlags `embed:""`
}

func (c *secretChange) request(ctx context.Context, e env, verb string, grace *time.Duration) error {
	how := secret.Named(c.Name).Replacement
	if how.Ends != "" {
		if err := confirm(e, c.Yes, how.Ends+" that the former secret has made stop working when its time is over"); err != nil {
			return err
		}
	}
	c.ofOrigins = how.AtOrigin
	req := api.SecretRequest{Grace: (*api.Seconds)(grace), Force: c.Force}
	return callAPI(&c.secretFlags, e, func(a *api.Client) (api.Secrets, error) { return a.ChangeSecret(ctx, c.Name, verb, req) },
		func(all api.Secrets) error { return printSecrets(e, all, c.Name) })
}

type secretReplaceCmd struct {
	secretChange `embed:""`

	Grace *time.Duration `placeholder:"DURATION" help:"For how long the former secret still counts (default: 30d for links and subscribers, 1d for content and pull, 10m for cluster, pair and fleet)."`
}

// Help implements kong's HelpProvider.
func (secretReplaceCmd) Help() string {
	var list strings.Builder
	for _, s := range secret.Replaceable() {
		does, _, _ := strings.Cut(s.Does, ".")
		fmt.Fprintf(&list, "  %-12s %s.\n", s.Name, does)
	}
	return `The node makes a new secret, and gives it to the edges of its cluster, to the origins of its pair or fleet, and to
those of admin.origins. It takes over only when all of them accept it. Nothing restarts.

` + list.String() + `
Before the former secret ends, make new links after links, send subscribers their new links after subscribers, and
give a CDN the new key after pull. After service make new invitations, and after admin log in again.

Examples:
  weir secret replace pull
  weir secret replace links --grace 7d --yes`
}

// Run implements the command.
func (c *secretReplaceCmd) Run(ctx context.Context, e env) error {
	return c.request(ctx, e, "replace", c.Grace)
}

type secretEndCmd struct {
	secretChange `embed:""`

	Grace time.Duration `placeholder:"DURATION" help:"Let them count for this long from now, unless they end sooner anyway."`
}

// Run implements the command.
func (c *secretEndCmd) Run(ctx context.Context, e env) error {
	return c.request(ctx, e, "end", &c.Grace)
}

type secretSaveCmd struct {
	Config string `short:"c" placeholder:"FILE" help:"The node's config file (default: those of the nodes that run on this machine)."`
}

// Help implements kong's HelpProvider.
func (secretSaveCmd) Help() string {
	return `A node writes a new secret to its file by itself. If it may not, as in the package's /etc/weir, it uses the new
secret all the same, and this command updates the file. Run it with sudo. Owners and modes stay.
Root leaves out a file in a directory that another user may change: run the command as that user.`
}

// Run implements the command.
func (c *secretSaveCmd) Run(e env) error {
	nodes, err := c.nodes()
	failures := []error{err}
	var named []secrets.Held // by any of the nodes, which may share a file
	for _, n := range nodes {
		named = append(named, n.held...)
	}
	var changed []string
	for _, n := range nodes {
		save := n.ledger.Save
		if os.Geteuid() == 0 {
			save = n.ledger.SaveAsRoot
		}
		files, err := save(n.held, named...)
		changed, failures = append(changed, files...), append(failures, err)
	}
	for _, name := range changed {
		fmt.Fprintf(e.out, "%s has the new secret.\n", name)
	}
	err = errors.Join(failures...)
	if len(changed) == 0 && err == nil {
		fmt.Fprintln(e.out, "No file has a secret that was replaced.")
	}
	return err
}

func (c *secretSaveCmd) nodes() ([]nodeSecrets, error) {
	if c.Config == "" {
		return localSecrets()
	}
	n, err := readSecrets(c.Config, stateFlag())
	if err != nil {
		return nil, err
	}
	return []nodeSecrets{n}, nil
}

// nodeSecrets are the secrets that a node's config names, and which have replaced them.
type nodeSecrets struct {
	held   []secrets.Held
	ledger *secrets.Ledger
}

// localSecrets returns those of the nodes that run on this machine, and why some are missing.
func localSecrets() (all []nodeSecrets, _ error) {
	nodes, hidden := thisMachine().nodes()
	if len(nodes) == 0 {
		return nil, errors.Join(errors.New("no node runs on this machine: name its config by --config FILE"), hidden)
	}
	var failures []error
	for _, n := range nodes {
		found, err := n.secrets()
		if err == nil {
			all = append(all, found)
		}
		failures = append(failures, err)
	}
	return all, errors.Join(failures...)
}

func (n localNode) secrets() (nodeSecrets, error) {
	if n.kind == kindEncoder {
		c, _, err := config.LoadEncoder(filepath.Join(packageConfigs, n.kind+".yaml"))
		if err != nil {
			return nodeSecrets{}, withAdvice(usageError{err})
		}
		return encodersSecrets(c)
	}
	if n.kind != config.KindServe {
		return readSecrets(filepath.Join(packageConfigs, n.kind+".yaml"), nil)
	}
	if n.Config != "" && os.Geteuid() == 0 { // the node has announced it, and must not choose the files that root writes
		if err := secrets.CheckTrusted(n.Config); err != nil {
			return nodeSecrets{}, fmt.Errorf("the weir serve in %s names the config %q, but %w: run weir secret save as its user, or give --config FILE if you trust that file",
				n.State, n.Config, err)
		}
	}
	return readSecrets(n.Config, flags{}.add("--state", "state", n.State))
}

// readSecrets reads a node's config. A weir serve has that state, and may have no config file.
func readSecrets(file string, state flags) (nodeSecrets, error) {
	origin, edge, err := loadParts(file, state)
	if err != nil {
		return nodeSecrets{}, withAdvice(usageError{err})
	}
	if edge == nil && origin.Store.Dir == "" { // as an origin it would have no ledger
		return encodersSecrets(origin)
	}
	ledger, err := secrets.OpenLedger(origin, edge)
	return nodeSecrets{secrets.HeldSecrets(origin, edge), ledger}, err
}

func encodersSecrets(c *config.Origin) (nodeSecrets, error) {
	ofUnit := filepath.Join(config.DefaultState(), config.EncoderChannelsFile) // systemd tells only the unit its directory
	ledger, err := secrets.OpenEncodersLedger(cmp.Or(c.ChannelsFile(true), ofUnit))
	return nodeSecrets{secrets.OfEncoder(c), ledger}, err
}

// successorOf returns the key that the nodes on this machine use in the place of one, and whether that is another.
func successorOf(k token.Key) (_ token.Key, replaced bool) {
	nodes, _ := localSecrets() // a key is also used where no node runs, and by users who may not read a node's files
	for _, n := range nodes {
		if next := n.ledger.Key(k); secrets.KeyID(next) != secrets.KeyID(k) {
			return next, true
		}
	}
	return k, false
}

func loadParts(file string, state flags) (origin *config.Origin, edge *config.Edge, err error) {
	switch kind, _ := config.Detect(file); { // loading it reports why it cannot be read
	case file == "" || kind == config.KindServe:
		c, _, err := config.LoadServe(file, state...)
		if err != nil {
			return nil, nil, err
		}
		return &c.Origin, &c.Edge, nil
	case kind == config.KindEdge:
		edge, _, err = config.LoadEdge(file)
	default:
		origin, _, err = config.LoadOrigin(file)
	}
	return origin, edge, err
}
